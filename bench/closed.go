package main

import (
	"fmt"
	"net"
	"runtime"
	"time"

	"sigrun/internal/tools/loadgen"
	"sigrun/test/harness"
)

const (
	readBuffer  = 64 << 10
	loadTimeout = 15 * time.Minute // for a whole run: a server that hangs must not hang us
)

type dialer = func(addr string) (net.Conn, error)

// closedLoop is load in which each connection sends a pipeline, waits for all of
// its replies, and sends the next one.
type closedLoop struct {
	args     []string // one command; runs of '#' are numbers
	suffix   []string // unless nil, a command that ends each pipeline and does not count
	conns    int
	pipeline int
	total    int64
	numbers  func(conn int) numbers
	dial     dialer      // nil: over TCP
	noNils   bool        // a nil reply is a mistake of the cell: the keys are there
	refusals bool        // error replies count as replies
	done     func() bool // if set, it says after replies whether to stop
}

// run sends load.total commands to addr, rounded up to whole pipelines, and
// returns how many were answered and how long that took. Ready is called when
// all connections stand and nothing was sent yet.
func (load closedLoop) run(addr string, ready func()) (int64, time.Duration, error) {
	dial := load.dial
	if dial == nil {
		dial = func(addr string) (net.Conn, error) { return net.Dial("tcp", addr) }
	}
	var g *loadgen.Generator
	plan := loadgen.Plan{
		Conns: load.conns, Threads: min(load.conns, runtime.GOMAXPROCS(0)), Batch: load.pipeline,
		Connect: func(int) (net.Conn, error) { return dial(addr) },
		Source:  func(conn int) loadgen.Source { return newRequest(load.args, load.pipeline, load.numbers(conn)) },
		Check:   failAfter(loadTimeout),
	}
	if load.suffix != nil {
		plan.Batch++
		plan.Source = func(conn int) loadgen.Source {
			return withSuffix(newRequest(load.args, load.pipeline, load.numbers(conn)), load.suffix)
		}
	}
	if load.refusals {
		plan.Refused = func(int, loadgen.ReplyError) error { return nil }
	}
	if load.done != nil {
		plan.Replied = func(_, _ int, _, _ time.Duration) {
			if load.done() {
				g.Stop()
			}
		}
	}
	g, err := loadgen.Connect(plan)
	if err != nil {
		return 0, 0, err
	}
	defer g.Close()
	ready()
	if load.total == 0 { // to the generator that would mean no limit
		return 0, 0, nil
	}
	got, err := g.Run(loadgen.Limit{Requests: load.total})
	if err == nil && load.noNils && got.Nils > 0 {
		err = fmt.Errorf("%d of %d keys were missing", got.Nils, got.Replies)
	}
	if err != nil {
		return 0, 0, fmt.Errorf("%s: %w", load.args[0], err)
	}
	return got.Replies * int64(load.pipeline) / int64(plan.Batch), got.Elapsed, nil
}

// sendTo runs the load on s, and returns how many commands were answered.
func (load closedLoop) sendTo(s *harness.Node) int64 {
	replies, _, err := load.run(s.Addr, func() {})
	harness.Must(err)
	return replies
}

// rate runs the load on s, and returns the commands per second.
func (load closedLoop) rate(s *harness.Node) float64 {
	replies, took, err := load.run(s.Addr, func() {})
	harness.Must(err)
	return float64(replies) / took.Seconds()
}

// filling returns the load of one client, whose numbers come from src.
func filling(args []string, pipeline int, total int64, src numbers) closedLoop {
	return closedLoop{args: args, conns: 1, pipeline: pipeline, total: total, numbers: func(int) numbers { return src }}
}

// failAfter returns a check that fails once the time is up.
func failAfter(limit time.Duration) func() error {
	begin := time.Now()
	return func() error {
		if time.Since(begin) > limit {
			return fmt.Errorf("the load did not end within %v", limit)
		}
		return nil
	}
}
