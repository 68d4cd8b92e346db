package shadow

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
)

const (
	maxQueuedLines = 4096
	maxQueuedBytes = 8 << 20
	linesPerTurn   = 512
	meanPause      = 10 * time.Millisecond // between two visits to the queue
)

// sampler handles the traffic of one old primary.
type sampler struct {
	*run
	monitor *remote.Conn
	queue   queue
	// tools has the addresses of the connections of Sigrun's own tools, such as old. Only drain uses it after start.
	tools map[string]bool

	// Only the goroutine of work uses the remaining fields.
	old      *remote.Conn
	new      []*remote.Conn // in the order of Options.New
	checker  checker
	suspects map[string]*suspect // by call.identity
}

func newSampler(r *run, node *deployment.Primary) *sampler {
	s := &sampler{
		run: r, monitor: connect(node), tools: map[string]bool{},
		old: connect(node), suspects: map[string]*suspect{},
	}
	for _, node := range r.New {
		s.new = append(s.new, connect(node))
	}
	s.checker = newChecker(r, s.old, s.new[0])
	return s
}

// start starts the monitor, and finds the tools that are connected already.
func (s *sampler) start(ctx context.Context) error {
	if err := s.monitor.StartMonitor(ctx); err != nil {
		return err
	}
	clients, err := s.old.Clients(ctx)
	for _, fields := range clients {
		if strings.HasPrefix(fields["name"], remote.ToolPrefix) {
			s.tools[fields["addr"]] = true
		}
	}
	if remote.Refused(err) { // the monitor has seen old give its name
		return nil
	}
	return err
}

func (s *sampler) close() {
	s.monitor.Close()
	s.old.Close()
	for _, conn := range s.new {
		conn.Close()
	}
}

// namesTool is in the line with which a tool names its connection.
var namesTool = []byte(`"CLIENT" "SETNAME" "` + remote.ToolPrefix)

// drain moves the lines of MONITOR into the queue until ctx ends. It leaves out the commands of a copier, and the
// sampler's own, which would otherwise be repeated for ever.
func (s *sampler) drain(ctx context.Context) error {
	defer s.queue.close()
	err := s.monitor.ReadMonitor(ctx, func(line remote.MonitorLine) {
		if bytes.Contains(line, namesTool) && len(s.tools) < maxEntries {
			s.tools[string(line.Client())] = true
		}
		if !s.tools[string(line.Client())] {
			s.queue.add(line)
		}
	})
	if errors.Is(err, remote.ErrMonitorLags) {
		s.tally.note(fmt.Sprintf("The sampling of %s ended early, because %v.", s.monitor.Addr, remote.ErrMonitorLags))
		return nil
	}
	return err
}

// work handles the queued lines until the queue is closed and all mismatches are settled.
func (s *sampler) work(ctx context.Context) error {
	defer s.abandonSuspects()
	random := rng.NewRandom()
	for {
		lines, dropped, isClosed := s.queue.take()
		s.tally.drop(dropped)
		if err := s.handle(ctx, lines); err != nil {
			return err
		}
		if isClosed && len(s.suspects) == 0 {
			return nil
		}
		// The pause is random, so that the checks of a key cannot fall in step with a periodic writer.
		if !clock.SleepContext(ctx, time.Duration(random.Uint64()%uint64(2*meanPause))) {
			return context.Cause(ctx)
		}
	}
}

// handle takes turns between new lines and suspects, whose keys may not hold still for long.
func (s *sampler) handle(ctx context.Context, lines []remote.MonitorLine) error {
	for turn := range slices.Chunk(lines, linesPerTurn) {
		if err := s.recheck(ctx); err != nil {
			return err
		}
		reads, err := s.triage(ctx, turn)
		if err != nil {
			return err
		}
		if err := s.compare(ctx, reads); err != nil {
			return err
		}
	}
	return s.recheck(ctx)
}

// triage returns the reads to repeat, and counts the outcomes of all other lines.
func (s *sampler) triage(ctx context.Context, lines []remote.MonitorLine) (reads []*call, err error) {
	for _, line := range lines {
		if line == nil {
			s.checker.forgetClients()
			continue
		}
		parsed, ok := line.Parse()
		if !ok {
			s.checker.forgetClients()
			s.tally.drop(1)
			continue
		}
		c := s.newCall(parsed)
		result, err := s.checker.check(ctx, c)
		if err != nil {
			return nil, err
		}
		if result.kind != accepted || !c.isRead() {
			s.tally.count(c, result, 1)
		} else if reason := s.whyNotRepeat(c); reason != "" {
			s.tally.count(c, skip(reason), 1)
		} else {
			reads = append(reads, c)
		}
	}
	return reads, nil
}

// whyNotRepeat returns "" for a read that is to be repeated, and charges that read to MaxReads.
func (s *sampler) whyNotRepeat(c *call) string {
	reason := unrepeatable(c)
	if reason == "" && !s.admitRead() {
		return overLimit
	}
	return reason
}

// queue passes lines from one goroutine to another. It never makes the first one wait.
type queue struct {
	mu       sync.Mutex
	lines    []remote.MonitorLine // nil marks where lines were dropped
	size     int                  // bytes in lines
	dropped  int64
	isClosed bool
}

// add copies a line into the queue. It drops a line that is nil or does not fit.
func (q *queue) add(line remote.MonitorLine) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if line != nil && len(q.lines) < maxQueuedLines && q.size < maxQueuedBytes {
		q.lines = append(q.lines, slices.Clone(line))
		q.size += len(line)
		return
	}
	q.dropped++
	if len(q.lines) == 0 || q.lines[len(q.lines)-1] != nil {
		q.lines = append(q.lines, nil)
	}
}

// take empties the queue. dropped counts the lines since the last call.
func (q *queue) take() (lines []remote.MonitorLine, dropped int64, isClosed bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	lines, dropped = q.lines, q.dropped
	q.lines, q.size, q.dropped = nil, 0, 0
	return lines, dropped, q.isClosed
}

func (q *queue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.isClosed = true
}
