package loadgen

import (
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// echo returns a plan for a server that sends back what it gets, so requests are written as replies. The server starts
// echoing once the callback returns.
func echo(t *testing.T, request string, batch int, beforeEcho func(net.Conn)) Plan {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go func() {
				defer c.Close()
				beforeEcho(c)
				_, _ = io.Copy(c, c)
			}()
		}
	}()
	source := NewTemplate([]byte(strings.Repeat(request, batch))).Next
	return Plan{Conns: 3, Threads: 1, Batch: batch, Source: func(int) Source { return source },
		Connect: func(int) (net.Conn, error) { return net.Dial("tcp", l.Addr().String()) }}
}

func run(t *testing.T, plan Plan, limit Limit) (Result, error) {
	g, err := Connect(plan)
	testkit.NoError(t, err)
	defer g.Close()
	return g.Run(limit)
}

func TestWholeBatches(t *testing.T) {
	for name, change := range map[string]func(*Plan){
		"closed":    func(*Plan) {},
		"threads":   func(p *Plan) { p.Threads = 3 },
		"paced":     func(p *Plan) { p.Threads, p.Rate = 2, 1e5 },
		"open":      func(p *Plan) { p.Threads, p.Rate, p.Open = 2, 1e5, true },
		"reconnect": func(p *Plan) { p.Reconnect = true },
	} {
		var accepted atomic.Int64
		plan := echo(t, "$-1\r\n", 16, func(net.Conn) { accepted.Add(1) })
		change(&plan)
		got, err := run(t, plan, Limit{Requests: 1000})
		if err != nil || got.Replies != 1008 || got.Nils != 1008 || plan.Rate > 0 && got.Elapsed < 10*time.Millisecond {
			t.Errorf("%s: got %+v, %v, want 1008 replies and nils, and at least 10 ms with a rate", name, got, err)
		}
		if n := accepted.Load(); (n == 63) != plan.Reconnect {
			t.Errorf("%s: %d connections, want 63 if and only if Reconnect is set", name, n)
		}
	}
}

// The echo server stops reading while nobody takes its output, so a blocking write would hang.
func TestBatchLargerThanSocketBuffers(t *testing.T) {
	plan := echo(t, "$1000000\r\n"+strings.Repeat("x", 1e6)+"\r\n", 16, func(net.Conn) {})
	plan.Conns, plan.Rate, plan.Open = 1, 1e6, true
	if got, err := run(t, plan, Limit{Requests: 32}); err != nil || got.Replies != 32 {
		t.Errorf("got %+v, %v, want 32 replies", got, err)
	}
}

// The server stalls for the first 100 ms of a clock that then stands still. An open loop charges
// that to every request that was due meanwhile. The closed loop is the control: it sees three.
func TestOpenLoopCountsFromDueTime(t *testing.T) {
	const stall = 100 * time.Millisecond
	for open, want := range map[bool]time.Duration{true: (99 + 60) * 40 / 2, false: 3 * 50} {
		resume := make(chan struct{})
		plan := echo(t, "+OK\r\n", 1, func(net.Conn) { <-resume })
		var now, waited time.Duration
		plan.Rate, plan.Open = 1000, open
		plan.Clock = func() time.Duration { return now }
		plan.Replied = func(_, _ int, due, now time.Duration) { waited += now - due }
		plan.Check = func() error {
			if now == stall/2 {
				close(resume)
			}
			now = min(stall, now+stall/2)
			return nil
		}
		if _, err := run(t, plan, Limit{Requests: 40}); err != nil || waited != want*time.Millisecond {
			t.Errorf("open %v: the requests waited %v in all, want %d ms; %v", open, waited, want, err)
		}
	}
}

func TestDuration(t *testing.T) {
	plan := echo(t, "+OK\r\n", 1, func(net.Conn) {})
	plan.Threads, plan.Rate, plan.Open = 3, 1000, true
	if got, err := run(t, plan, Limit{Duration: 20 * time.Millisecond}); err != nil || got.Replies != 20 {
		t.Errorf("got %+v, %v, want 20 replies", got, err)
	}
}

func TestOneFailureEndsAllThreads(t *testing.T) {
	var accepted atomic.Int64
	plan := echo(t, "+OK\r\n", 1, func(c net.Conn) {
		if accepted.Add(1) == 1 {
			_, _ = io.ReadFull(c, make([]byte, len("+OK\r\n")))
			c.Close()
		}
	})
	plan.Threads = 3
	if _, err := run(t, plan, Limit{}); !errors.Is(err, ErrClosed) {
		t.Errorf("got %v, want ErrClosed", err)
	}
}

func TestRepliesInPieces(t *testing.T) {
	const stream = "+OK\r\n:12\r\n$3\r\na\r\n\r\n$0\r\n\r\n$-1\r\n*-1\r\n*0\r\n" +
		"*3\r\n$1\r\nx\r\n$-1\r\n:7\r\n*2\r\n*2\r\n+a\r\n+b\r\n*0\r\n" +
		">2\r\n+push\r\n*1\r\n$1\r\nk\r\n%1\r\n,1.5\r\n~2\r\n#t\r\n_\r\n|1\r\n+a\r\n(1\r\n=5\r\ntxt:x\r\n+last\r\n"
	for size := 1; size <= len(stream); size++ {
		var c Counter
		for at := 0; at < len(stream); at += size {
			testkit.NoError(t, c.Add([]byte(stream[at:min(at+size, len(stream))])))
		}
		if c.Replies != 12 || c.Nils != 4 {
			t.Errorf("in pieces of %d: %d replies, %d nils, want 12, 4", size, c.Replies, c.Nils)
		}
	}
	c, whole := Counter{}, []byte(stream)
	testkit.Allocs(t, 0, func() { _ = c.Add(whole) })
}

func TestRepliesThatFail(t *testing.T) {
	for stream, want := range map[string]string{
		"+OK\r\n-ERR no\r\n":      "ERR no",
		"*2\r\n+a\r\n-ERR in\r\n": "ERR in",
		"$12x\r\n":                "bad length",
		"+OK\n":                   "malformed",
		"?x\r\n":                  "unexpected reply type",
	} {
		var c Counter
		if err := c.Add([]byte(stream)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", stream, err, want)
		}
	}
}
