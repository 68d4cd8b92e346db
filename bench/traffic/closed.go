package traffic

import (
	"fmt"
	"net"
	"runtime"
	"time"

	"sigrun/internal/tools/loadgen"
	"sigrun/test/harness"
)

const (
	// ReadBuffer is the size in bytes for cells that read replies themselves.
	ReadBuffer  = 64 << 10
	LoadTimeout = 15 * time.Minute // for a whole run: a server that hangs must not hang us
)

// Dialer connects to a server.
type Dialer = func(addr string) (net.Conn, error)

// ClosedLoop is load in which each connection sends a pipeline, waits for all of
// its replies, and sends the next one.
type ClosedLoop struct {
	Args     []string // one command; runs of '#' are numbers
	Suffix   []string // unless nil, a command that ends each pipeline and does not count
	Conns    int
	Pipeline int
	Total    int64
	Numbers  func(conn int) Numbers
	Dial     Dialer      // nil: over TCP
	NoNils   bool        // a nil reply is a mistake of the cell: the keys are there
	Refusals bool        // error replies count as replies
	Done     func() bool // if set, it says after replies whether to stop

	Reconnect bool // each pipeline gets a new connection
}

// Run sends load.total commands to addr, rounded up to whole pipelines, and
// returns how many were answered and how long that took. Ready is called when
// all connections stand and nothing was sent yet.
func (load ClosedLoop) Run(addr string, ready func()) (int64, time.Duration, error) {
	dial := load.Dial
	if dial == nil {
		dial = func(addr string) (net.Conn, error) { return net.Dial("tcp", addr) }
	}
	var g *loadgen.Generator
	plan := loadgen.Plan{
		Conns: load.Conns, Threads: min(load.Conns, runtime.GOMAXPROCS(0)), Batch: load.Pipeline,
		Connect: func(int) (net.Conn, error) { return dial(addr) },
		Source:  func(conn int) loadgen.Source { return newRequest(load.Args, load.Pipeline, load.Numbers(conn)) },
		Check:   failAfter(LoadTimeout), Reconnect: load.Reconnect,
	}
	if load.Suffix != nil {
		plan.Batch++
		plan.Source = func(conn int) loadgen.Source {
			return withSuffix(newRequest(load.Args, load.Pipeline, load.Numbers(conn)), load.Suffix)
		}
	}
	if load.Refusals {
		plan.Refused = func(int, loadgen.ReplyError) error { return nil }
	}
	if load.Done != nil {
		plan.Replied = func(_, _ int, _, _ time.Duration) {
			if load.Done() {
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
	if load.Total == 0 { // to the generator that would mean no limit
		return 0, 0, nil
	}
	got, err := g.Run(loadgen.Limit{Requests: load.Total})
	if err == nil && load.NoNils && got.Nils > 0 {
		err = fmt.Errorf("%d of %d keys were missing", got.Nils, got.Replies)
	}
	if err != nil {
		return 0, 0, fmt.Errorf("%s: %w", load.Args[0], err)
	}
	return got.Replies * int64(load.Pipeline) / int64(plan.Batch), got.Elapsed, nil
}

// SendTo runs the load on s, and returns how many commands were answered.
func (load ClosedLoop) SendTo(s *harness.Node) int64 {
	replies, _, err := load.Run(s.Addr, func() {})
	harness.Must(err)
	return replies
}

// Rate runs the load on s, and returns the commands per second.
func (load ClosedLoop) Rate(s *harness.Node) float64 {
	replies, took, err := load.Run(s.Addr, func() {})
	harness.Must(err)
	return float64(replies) / took.Seconds()
}

// Filling returns the load of one client, whose numbers come from src.
func Filling(args []string, pipeline int, total int64, src Numbers) ClosedLoop {
	return ClosedLoop{Args: args, Conns: 1, Pipeline: pipeline, Total: total, Numbers: func(int) Numbers { return src }}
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
