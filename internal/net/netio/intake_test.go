package netio

import (
	"testing"

	"sigrun/internal/base/clock"
)

type idleDriver struct{ driver }

func (idleDriver) poll(*Conn) {}

func TestIntake(t *testing.T) {
	clk := clock.NewManual(0)
	l := &Loop{drv: idleDriver{}, srv: &Server{opts: Options{Clock: clk, Intake: func() int { return 3 << 20 }}}}
	l.srv.active.Store(1)
	conns := make([]*Conn, 14)
	for i := range conns {
		conns[i] = &Conn{want: 1 << 20}
		l.intake.admits(l, conns[i])
	}
	expect := func(when string, heard int) {
		t.Helper()
		l.intake.advance(l)
		for i, c := range conns {
			if c.is(isReadOff) != (i >= heard) {
				t.Fatalf("%s: connection %d waits: %v", when, i, c.is(isReadOff))
			}
		}
	}
	expect("at first", 3)
	l.intake.leave(l, conns[1])
	expect("after a request", 4)
	l.intake.leave(l, conns[4])
	expect("after one has left the queue", 5)
	clk.Advance(permitTime)
	expect("behind slow senders", 8)
	clk.Advance(intakeWait)
	expect("after the longest wait", len(conns))
	for _, c := range conns {
		l.intake.leave(l, c)
	}
	if l.intake.bytes != 0 || len(l.intake.reading) != 0 {
		t.Errorf("left over: %+v", l.intake)
	}
}
