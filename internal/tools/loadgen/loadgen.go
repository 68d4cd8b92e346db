// Package loadgen is the load generator behind sigrun benchmark and the project's own benchmarks.
// It sends prepared batches of commands over many connections, and reports when each reply came.
//
// In a closed loop, a connection sends its next batch when the last one is answered. A server that
// stalls then also stalls the load, so few requests see the stall. Gil Tene calls this coordinated
// omission. In an open loop, batches are due at a fixed rate whatever the server does, and their
// latency counts from the time that they were due.
//
// A generator must be cheaper than the server. On Linux a batch costs one write, one read and a
// share of an epoll_wait. Replies are counted but not decoded, and nothing is allocated.
package loadgen

import (
	"cmp"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
)

// Source returns the next batch of one connection. The bytes need to last only until the next call.
type Source func() []byte

// Plan describes a load. Connections are numbered from 0, and thread conn % Threads serves each.
// The functions run on the threads, so they must be quick, and safe for concurrent use if there
// are several threads.
type Plan struct {
	Conns   int // at least 1
	Threads int // 1 to Conns

	// Connect returns a TCP or Unix connection, or the result of [Secure]. The generator closes it.
	Connect func(conn int) (net.Conn, error)
	// Source is called once for each connection.
	Source func(conn int) Source
	// Batch is the number of requests in each batch.
	Batch int

	Rate      float64 // requests per second in all; 0 for no limit
	Open      bool    // keep to Rate without waiting for replies
	OwnCore   bool    // never sleep or yield while waiting
	Reconnect bool    // use a new connection for each batch; not with Open

	// The remaining fields are optional.

	// Clock replaces the monotonic clock.
	Clock func() time.Duration
	// Replied reports n replies that arrived at now, to requests that were due at due.
	Replied func(conn, n int, due, now time.Duration)
	// Refused is called for each error reply. If it returns nil, the load continues; see [Counter].
	Refused func(conn int, reply ReplyError) error
	// Check runs between any two waits, which last at most 50 ms. An error aborts the run.
	Check func() error
}

// Limit says when a run stops sending. Zero fields set no limit.
type Limit struct {
	Requests int64 // rounded up to whole batches
	Duration time.Duration
}

// Result is what a run got.
type Result struct {
	Replies int64
	Nils    int64 // null replies, and null elements of replies
	Elapsed time.Duration
}

// Generator holds the connections of a load.
type Generator struct {
	plan    Plan
	workers []*worker
	left    atomic.Int64 // requests that the run may still send
	failed  atomic.Bool
}

// Connect opens all connections and sends nothing. The caller closes the generator.
func Connect(plan Plan) (*Generator, error) {
	if plan.Clock == nil {
		plan.Clock = func() time.Duration { return time.Duration(clock.Real.Mono()) }
	}
	g := &Generator{plan: plan}
	if err := g.connect(); err != nil {
		g.Close()
		return nil, err
	}
	return g, nil
}

func (g *Generator) connect() error {
	for range g.plan.Threads {
		w, err := newWorker(g)
		if err != nil {
			return err
		}
		g.workers = append(g.workers, w)
	}
	for id := range g.plan.Conns {
		if err := g.workers[id%len(g.workers)].add(id); err != nil {
			return err
		}
	}
	return nil
}

// Run sends load until the limit or [Generator.Stop], and then waits for all replies. It may be
// called again unless it failed.
func (g *Generator) Run(limit Limit) (Result, error) {
	g.left.Store(cmp.Or(limit.Requests, math.MaxInt64))
	begin := g.plan.Clock()
	errs := make([]error, len(g.workers))
	var running sync.WaitGroup
	for i, w := range g.workers {
		running.Go(func() {
			errs[i] = w.run(newSchedule(&g.plan, i, begin, limit.Duration))
			if errs[i] != nil {
				g.failed.Store(true)
			}
		})
	}

	running.Wait()
	var total Result
	for _, w := range g.workers {
		total.Replies += w.result.Replies
		total.Nils += w.result.Nils
		total.Elapsed = max(total.Elapsed, w.result.Elapsed)
	}
	return total, cmp.Or(errs...)
}

// Stop makes the current run send nothing more. Any goroutine may call it.
func (g *Generator) Stop() { g.left.Store(0) }

// Close closes the connections. No run may be in progress.
func (g *Generator) Close() {
	for _, w := range g.workers {
		w.poller.close()
	}
}
