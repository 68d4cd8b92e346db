package benchmark

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"sigrun/internal/tools/loadgen"
)

// maxLatency is the longest latency that can be recorded.
const maxLatency = 24 * time.Hour

// measurement is what all rounds of one test found on one target.
type measurement struct {
	test   test
	target *target

	payload            int // bytes of a value, or of all commands of the command line
	requests, unserved int64
	elapsed            time.Duration
	latencies          *hdrhistogram.Histogram // microseconds
	rates              *hdrhistogram.Histogram // requests per second, of each progressInterval
	cpuSeconds         float64                 // CPU time used by all the servers
	cpuUnknown         bool
}

func newMeasurement(t test, on *target, digits int) *measurement {
	return &measurement{test: t, target: on, latencies: newLatencies(digits), rates: hdrhistogram.New(1, 1e10, 3)}
}

func newLatencies(digits int) *hdrhistogram.Histogram {
	return hdrhistogram.New(1, maxLatency.Microseconds(), digits)
}

// recorder takes the latencies of one thread.
type recorder struct {
	latencies       *hdrhistogram.Histogram
	replies, micros atomic.Int64 // sums, which the progress line reads meanwhile
	_               [64]byte     // keeps the threads off each other's cache lines
}

type recorders []recorder

func (all recorders) record(conn, n int, due, now time.Duration) {
	r := &all[conn%len(all)]
	micros := min(now-due, maxLatency).Microseconds()
	_ = r.latencies.RecordValues(micros, int64(n)) // cannot fail: micros is capped at maxLatency
	r.replies.Add(int64(n))
	r.micros.Add(int64(n) * micros)
}

func (all recorders) reset(digits int) {
	for i := range all {
		all[i] = recorder{latencies: newLatencies(digits)}
	}
}

// threadsFor returns the number of threads that the report names; 0 means a single one.
func (l *loadOptions) threadsFor(t *target) int {
	if t.cluster != nil {
		return cmp.Or(l.threads, len(t.nodes))
	}
	return l.threads
}

// connect prepares the target and the generator for a round of m.
func (p *program) connect(m *measurement) (*loadgen.Generator, recorders, error) {
	load, work := &p.opts.load, &p.opts.work
	bytesPerSequence := maxBytes / int64(load.clients) / int64(work.pipeline)
	sequence, requests, err := m.test.encode(work.dataSize, bytesPerSequence)
	if err != nil {
		return nil, nil, err
	}

	m.payload = work.dataSize
	if len(work.command) > 0 {
		m.payload = len(sequence)
	}
	if err := m.target.setUp(m.test.setup); err != nil {
		return nil, nil, err
	}

	workers := max(load.threadsFor(m.target), 1)
	if load.keepAlive == 0 { // connecting blocks a worker, and must not delay other clients
		workers = maxThreads
	}
	threads := make(recorders, min(workers, load.clients))
	batches := &workload{opts: work, target: m.target, sequence: sequence}
	g, err := loadgen.Connect(loadgen.Plan{
		Conns:     load.clients,
		Threads:   len(threads),
		Connect:   m.target.dial,
		Reconnect: load.keepAlive == 0,
		Source:    batches.source,
		Batch:     requests * work.pipeline,
		Rate:      float64(cmp.Or(load.rate, load.rps)),
		Open:      load.rate > 0,
		Replied:   threads.record,
		Refused:   m.target.checkErrorReply,
	})
	return g, threads, err
}

// measure adds a round to m.
func (p *program) measure(m *measurement) error {
	g, threads, err := p.connect(m)
	if err != nil {
		return err
	}
	defer g.Close()

	load := &p.opts.load
	if load.warmup > 0 {
		discarded := newMeasurement(test{title: "Warming up " + m.test.title}, m.target, p.opts.precision)
		if err := p.drive(g, threads, loadgen.Limit{Duration: seconds(load.warmup)}, discarded); err != nil {
			return err
		}
	}

	before, knownBefore := p.serverCPU(m.target)
	limit := loadgen.Limit{Requests: int64(load.requests), Duration: seconds(load.duration)}
	if err := p.drive(g, threads, limit, m); err != nil {
		return err
	}
	after, knownAfter := p.serverCPU(m.target)
	m.cpuSeconds += after - before
	m.cpuUnknown = m.cpuUnknown || !knownBefore || !knownAfter
	return nil
}

// serverCPU returns the CPU time of the target's servers. It asks only if the report has a place for the answer.
func (p *program) serverCPU(t *target) (seconds float64, known bool) {
	short := p.opts.quiet || p.opts.csv
	if short && !p.opts.json && p.opts.compare == "" {
		return 0, false
	}
	return t.cpuSeconds()
}

// drive runs the load up to the limit, and adds the replies to m.
func (p *program) drive(g *loadgen.Generator, threads recorders, limit loadgen.Limit, m *measurement) error {
	threads.reset(p.opts.precision)
	stop := p.progress.follow(m, threads, limit)
	result, err := g.Run(limit)
	stop()
	if reply, ok := errors.AsType[loadgen.ReplyError](err); ok {
		return errors.New("Error from server: " + reply.Text)
	}
	if err != nil {
		return fmt.Errorf("Error: %w", err)
	}

	m.requests += result.Replies
	m.unserved += m.target.cluster.takeUnserved()
	m.elapsed += max(result.Elapsed, limit.Duration, 1)
	for i := range threads {
		m.latencies.Merge(threads[i].latencies)
	}
	return nil
}
