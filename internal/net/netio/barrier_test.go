package netio

import (
	"errors"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/testkit"
)

// guardAt calls SetGuard with a function that returns the value of the result, initially barrier.
func guardAt(s *Server, barrier uint64) *atomic.Uint64 {
	at := new(atomic.Uint64)
	at.Store(barrier)
	s.SetGuard(at.Load)
	return at
}

// awaitHeld waits until exactly n bytes are unsent, and a barrier holds some of them.
func awaitHeld(t *testing.T, c *Conn, n int) {
	t.Helper()
	testkit.Eventually(t, "held output", func() bool {
		held := make(chan bool, 1)
		look := func(*Loop) { held <- c.out != nil && c.out.Held() && c.is(isHeld) && c.Pending() == n }
		return c.Post(look) && <-held
	})
}

func (h *lines) expectClosed(c *Conn, want error) {
	h.t.Helper()
	testkit.Eventually(h.t, "Closed", func() bool { _, closed := h.closedWith(c.ID); return closed })
	if err, _ := h.closedWith(c.ID); !errors.Is(err, want) {
		h.t.Errorf("closed with %v, want %v", err, want)
	}
}

// expectNothing expects the connection to end without another byte, maybe by a reset.
func (c *client) expectNothing() {
	c.t.Helper()
	if rest, err := io.ReadAll(c.r); len(rest) > 0 || err != nil && !testkit.IsClosed(err) {
		c.t.Fatalf("got %q, %v; want the end", rest, err)
	}
}

// outputs are the ways to make the line "+out".
var outputs = map[string]func(l *Loop, c *Conn){
	"Queue": func(l *Loop, c *Conn) {
		l.Out = append(l.Out, "+out\n"...)
		l.Queue(c, len(l.Out)-5, len(l.Out))
	},
	"QueueShared": func(l *Loop, c *Conn) { l.QueueShared(c, bigbuf.Keep(nil, []byte("+out\n")), 0) },
	"Write":       func(_ *Loop, c *Conn) { c.Write([]byte("+out\n")) },
	"Send": func(l *Loop, c *Conn) {
		b := []byte("+out\n")
		c.Write(b[l.Send(c, 0, 0, b, ""):])
	},
}

func TestGuardHoldsAllOutput(t *testing.T) {
	drivers(t, func(t *testing.T, o Options) {
		s, h, addr := start(t, o)
		c, conn, at := dial(t, addr), h.only(), guardAt(s, 0)
		for _, output := range outputs {
			conn.Post(func(l *Loop) { output(l, conn) })
			c.expect("+out") // the barrier has been released
			at.Add(1)
			conn.Post(func(l *Loop) { output(l, conn) })
			awaitHeld(t, conn, 5)
			s.Release(at.Load())
			c.expect("+out")
		}

		at.Add(1)
		c.send("echo a\nslow\n")
		<-h.away
		s.Release(at.Load())
		c.expect("+a")
		at.Add(1)
		h.finish <- struct{}{}
		awaitHeld(t, conn, len("+slow\n"))
		s.Release(at.Load())
		c.expect("+slow")
	})
}

func TestGuardHoldsOutputOfOpen(t *testing.T) {
	drivers(t, func(t *testing.T, o Options) {
		s, h, addr := start(t, o)
		guardAt(s, 1)
		h.refuse.Store(true)
		c := dial(t, addr)
		awaitHeld(t, h.only(), len("-full\n"))
		s.Release(1)
		c.expect("-full")
		c.expectEOF()
	})
}

// Drained makes output in a turn that may have asked the guard already.
func TestGuardHoldsOutputOfDrained(t *testing.T) {
	drivers(t, func(t *testing.T, o Options) {
		s, h, addr := start(t, o)
		c, conn, at := dial(t, addr), h.only(), guardAt(s, 1)
		c.send("big %d\n", 2*netBacklog)
		awaitHeld(t, conn, 2*netBacklog+1)
		conn.Post(func(l *Loop) {
			h.session(conn).drained = func() {
				at.Store(2)
				outputs["Queue"](l, conn)
			}
			s.Release(1)
			conn.Write([]byte("+last\n"))
		})
		c.expect(strings.Repeat("x", 2*netBacklog))
		c.expect("+last")
		awaitHeld(t, conn, 5)
		s.Release(2)
		c.expect("+out")
	})
}

func TestQueueAfter(t *testing.T) {
	drivers(t, func(t *testing.T, o Options) {
		s, h, addr := start(t, o)
		c, conn := dial(t, addr), h.only()
		at := guardAt(s, 100)
		c.send("after 0\n")
		c.expect("+after")

		c.send("after 5\nafter 3\n") // the highest barrier applies
		awaitHeld(t, conn, 14)
		s.Release(4)
		c.send("after 0\n") // behind held output
		awaitHeld(t, conn, 21)
		s.Release(5)
		for range 3 {
			c.expect("+after")
		}

		c.send("after 0\npush a\n") // other output makes the guard's barrier apply
		awaitHeld(t, conn, 10)
		s.Release(100)
		c.expect("+after")
		c.expect("+a")

		at.Store(101)
		c.send("after 102\npush b\n") // the guard does not replace a higher explicit barrier
		awaitHeld(t, conn, 10)
		s.Release(101)
		c.send("after 0\n")
		awaitHeld(t, conn, 17)
		s.Release(102)
		c.expect("+after")
		c.expect("+b")
		c.expect("+after")

		at.Store(200)
		conn.Post(func(l *Loop) {
			l.SetBarrier(103)
			l.Out = append(l.Out, "+set\n"...)
			l.QueueAfter(conn, len(l.Out)-5, len(l.Out), 0)
		})
		awaitHeld(t, conn, 5)
		s.Release(103)
		c.expect("+set")
	})
}

func TestReleaseSkipsBlockedConnections(t *testing.T) {
	drivers(t, func(t *testing.T, o Options) {
		s, h, addr := start(t, o)
		c, conn := dial(t, addr), h.only()
		c.send("barrier 9\nbig %d\n", 2*netBacklog)
		awaitHeld(t, conn, 2*netBacklog+7)
		before := h.backlog.Load()
		for n := range uint64(9) {
			s.Release(n)
			awaitHeld(t, conn, 2*netBacklog+7)
		}
		if again := h.backlog.Load() - before; again > 0 {
			t.Errorf("%d needless flushes", again)
		}
		s.Release(9)
		c.expect("+held")
	})
}

func TestRevokeDropsHeldOutput(t *testing.T) {
	drivers(t, func(t *testing.T, o Options) {
		s, h, addr := start(t, o)
		for i, request := range []string{"echo ab\n", "quit\n"} {
			barrier := uint64(i + 1)
			c, conn := dial(t, addr), h.only()
			c.send("barrier %d\n%s", barrier, request)
			awaitHeld(t, conn, 10+i)
			conn.Post(func(l *Loop) { // this turn flushes before the loop learns of the Revoke
				s.Revoke()
				s.Release(barrier)
				l.touch(conn)
			})
			c.expectNothing()
			h.expectClosed(conn, ErrDropped)
		}
		fresh := dial(t, addr)
		fresh.send("echo alive\n")
		fresh.expect("+alive")
	})
}

// Revoke is called after the output is queued and before the guard runs, so the guard returns 0.
func TestRevokeBeforeTheGuardAnswers(t *testing.T) {
	drivers(t, func(t *testing.T, o Options) {
		s, h, addr := start(t, o)
		s.SetGuard(func() uint64 {
			s.Revoke()
			return 0
		})
		for _, output := range outputs {
			c, conn := dial(t, addr), h.only()
			conn.Post(func(l *Loop) { output(l, conn) })
			c.expectNothing()
			h.expectClosed(conn, ErrDropped)
		}
	})
}

func TestRevokeDuringASlowTick(t *testing.T) {
	drivers(t, func(t *testing.T, o Options) {
		s, h, addr := start(t, o)
		c := dial(t, addr)
		c.send("slow\n")
		conn := <-h.away
		s.Revoke()
		h.finish <- struct{}{}
		c.expectNothing()
		h.expectClosed(conn, ErrDropped)
	})
}

func TestLease(t *testing.T) {
	drivers(t, func(t *testing.T, o Options) {
		now := clock.NewManual(0)
		o.Clock = now
		s, _, addr := start(t, o)
		writer, reader := dial(t, addr), dial(t, addr)
		renew := func(term uint32) bool { return s.SetLease(term, now.Mono().Add(time.Minute)) }
		promiseLate := func() {
			now.Advance(time.Minute)
			writer.send("promise 0\n")
			testkit.Eventually(t, "held output", func() bool {
				return slices.ContainsFunc(s.Loops(), func(l *Loop) bool { return l.counts.held.Load() })
			})
		}
		renew(0)
		writer.send("promise 0\n")
		writer.expect("+done")

		promiseLate()
		reader.send("echo free\n")
		reader.expect("+free")
		if !renew(0) {
			t.Error("the lease had not run out")
		}
		writer.expect("+done")

		promiseLate()
		renew(1)
		reader.send("promise 0\n")
		reader.expect("+done")
		now.Advance(time.Second) // trigger a Cron
		writer.expectEOF()
	})
}
