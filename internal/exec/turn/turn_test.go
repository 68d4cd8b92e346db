package turn_test

import (
	"testing"
	"time"

	"sigrun/internal/command"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/turn"
	"sigrun/internal/net/netio"
)

func TestTimeStandsStill(t *testing.T) {
	r := exectest.New(t)
	nested := &command.Ctx{Origin: command.FromScript}
	first := r.Turn.Micros(nested)
	r.Clock.Advance(time.Second)
	exectest.Equal(t, "in a script", r.Turn.Micros(nested), first)
	exectest.Equal(t, "in a request", r.Turn.Micros(&command.Ctx{}), first+1e6)
	exectest.Equal(t, "for keys", r.Tx.Now(), exectest.Start)
	r.Turn.Begin(r.Turn.Loop)
	exectest.Equal(t, "for keys in the next turn", r.Tx.Now(), exectest.Start+1000)
}

func TestDeferredCallsRunOnceInOrder(t *testing.T) {
	r := exectest.New(t)
	calls := ""
	r.Turn.Defer(func() { calls += "a" })
	r.Turn.Defer(func() { calls += "b" })
	exectest.Equal(t, "in the tick", calls, "")
	r.NextTick(0)
	r.NextTick(0)
	exectest.Equal(t, "afterwards", calls, "ab")
}

func TestOwns(t *testing.T) {
	r := exectest.New(t)
	s := r.Connect()
	exectest.Equal(t, "its own session", r.Turn.Owns(s), true)
	exectest.Equal(t, "one that is moving", (&turn.Turn{Loop: new(netio.Loop)}).Owns(s), false)
	exectest.Equal(t, "an internal one", (&turn.Turn{Worker: session.NoWorker}).Owns(r.Sessions.NewInternal()), false)
	r.Sessions.Move(s, 1)
	exectest.Equal(t, "one that has moved", r.Turn.Owns(s), false)
}
