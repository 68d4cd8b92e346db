package exec

import (
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/quota"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/waits"
	"sigrun/internal/net/netio"
)

func TestOnlyASlowedUserRunsOutOfTime(t *testing.T) {
	for spent, isSlowed := range map[int64]bool{0: false, 50_000: true} {
		r := newWorkerRig(t)
		r.Set(config.UserMaxCommandsPerSecond, "default 1000000")
		r.w.engine.ConfigureUsers()
		s, users := r.Connect(), &r.w.users
		s.Join(false)
		s.Account.Lane.Charge(r.w.turn.began, quota.Cost{Commands: spent})
		if !users.begin(s, false) || !users.mayGoOn() {
			t.Fatalf("after %d commands a request has to wait, want it to run", spent)
		}
		r.Clock.Advance(turnTime)
		if users.mayGoOn() == isSlowed || users.inTurn() != isSlowed {
			t.Errorf("after %d commands: goes on %v, in a turn %v; want a turn that ends only if slowed",
				spent, users.mayGoOn(), users.inTurn())
		}
	}
}

func TestTurnsGiveWayForOneTick(t *testing.T) {
	r := newWorkerRig(t)
	slowed, other := r.Connect(), r.Connect()
	slowed.Wait = &waits.Request{Wait: &command.Wait{Reason: command.ForRate}}
	slowed.Set(session.Retrying, true)
	r.w.users.slows = true
	alone, both := []*netio.Conn{slowed.Conn}, []*netio.Conn{slowed.Conn, other.Conn}
	for i, tick := range []struct {
		ready  []*netio.Conn
		yields bool
	}{{alone, false}, {both, true}, {both, false}, {both, true}, {alone, false}} {
		r.w.users.beginTick(tick.ready)
		if slowed.Is(session.Yielded) != tick.yields || other.Is(session.Yielded) {
			t.Errorf("tick %d: the slowed user yields %v, and the other %v; want %v and false",
				i, slowed.Is(session.Yielded), other.Is(session.Yielded), tick.yields)
		}
		slowed.Set(session.Yielded, false)
	}
}
