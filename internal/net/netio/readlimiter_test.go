package netio

import (
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/memory"
)

type idleDriver struct{ driver }

func (idleDriver) poll(*Conn) {}

func TestIntake(t *testing.T) {
	clk := clock.NewManual(0)
	limiter := &memory.Limiter{}
	limiter.Configure(24<<20, true) // the reserve is 3 MiB
	l := &Loop{drv: idleDriver{}, srv: &Server{opts: Options{Clock: clk, Limiter: limiter}}}
	l.srv.active.Store(1)
	conns := make([]*Conn, 14)
	for i := range conns {
		conns[i] = &Conn{want: 1 << 20}
		l.mayReadLarge(conns[i])
	}
	expect := func(when string, heard int) {
		t.Helper()
		l.advanceReadLimiter()
		for i, c := range conns {
			if c.is(isReadOff) != (i >= heard) {
				t.Fatalf("%s: connection %d waits = %v, want %v", when, i, c.is(isReadOff), i >= heard)
			}
		}
	}
	expect("at first", 3)
	l.leaveReadLimiter(conns[1])
	expect("after a request", 4)
	l.leaveReadLimiter(conns[4])
	expect("after one has left the queue", 5)
	clk.Advance(200 * time.Millisecond)
	expect("behind slow senders", 8)
	clk.Advance(2 * time.Second)
	expect("after the longest wait", len(conns))
	for _, c := range conns {
		l.leaveReadLimiter(c)
	}
	for _, c := range conns {
		l.mayReadLarge(c)
	}
	expect("after all permits were returned", 3)
}
