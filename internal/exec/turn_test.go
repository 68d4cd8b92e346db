package exec

import (
	"testing"
	"time"

	"sigrun/internal/command"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/netio"
)

func TestTimeStandsStill(t *testing.T) {
	r := newWorkerRig(t)
	nested := &command.Ctx{Origin: command.FromScript}
	first := r.w.turn.wallTime(nested)
	r.Clock.Advance(time.Second)
	exectest.Equal(t, "in a script", r.w.turn.wallTime(nested), first)
	exectest.Equal(t, "in a request", r.w.turn.wallTime(&command.Ctx{}), first.Add(time.Second))
	exectest.Equal(t, "for keys", r.Tx.Now(), exectest.Start)
	r.w.turn.begin(r.w.turn.loop)
	exectest.Equal(t, "for keys in the next turn", r.Tx.Now(), exectest.Start+1000)
}

func TestDeferredCallsRunOnceInOrder(t *testing.T) {
	r := newWorkerRig(t)
	calls := ""
	r.w.turn.atEndOfTick(func() { calls += "a" })
	r.w.turn.atEndOfTick(func() { calls += "b" })
	exectest.Equal(t, "in the tick", calls, "")
	r.NextTick(0)
	r.NextTick(0)
	exectest.Equal(t, "afterwards", calls, "ab")
}

func TestOwns(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	exectest.Equal(t, "its own session", r.w.turn.owns(s), true)
	exectest.Equal(t, "one that is moving", (&turn{loop: new(netio.Loop)}).owns(s), false)
	exectest.Equal(t, "an internal one", (&turn{loopIndex: session.NoWorker}).owns(r.Sessions.NewInternal()), false)
	r.Sessions.Move(s, 1)
	exectest.Equal(t, "one that has moved", r.w.turn.owns(s), false)
}
