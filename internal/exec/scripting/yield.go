package scripting

import (
	"sigrun/internal/command"
	"sigrun/internal/exec/state"
	"sigrun/internal/storage/keyspace"
)

// A slow script must not leave all other clients without an answer. When it first yields,
// it sets the state Busy and lends the gates of all loops (keyspace.Txn.Lend). The loops
// run again, but admission refuses every command that could touch data. The script takes
// the gates back for each command that it calls. Whoever holds a gate therefore knows that
// the script is between two commands, and that Busy does not change.

// Yielder lets the script's own loop serve its other clients in the middle of a tick.
type Yielder interface {
	// Gates returns the gates of all loops.
	Gates() []*keyspace.Gate
	// SuspendTick takes all other clients out of the running tick.
	SuspendTick()
	// ServeOthers makes one turn of the loop for them.
	ServeOthers()
	// ResumeTick undoes SuspendTick.
	ResumeTick()
}

// Yield lets other clients be served from now on. Most of their commands get refusal. The
// script calls Yield again and again, outside of Call, for the clients of its own loop.
func (sc *Script) Yield(refusal command.ReplyError) {
	h := sc.host
	if !h.Turn.Ticking {
		return
	}
	if !sc.yielding {
		sc.yielding = true
		h.Yielder.SuspendTick()
		h.State.SetBusy(refusal)
		h.Turn.Tx.Lend(h.Yielder.Gates())
	}
	h.Yielder.ServeOthers()
}

func (sc *Script) stopYielding() {
	if !sc.yielding {
		return
	}
	sc.yielding = false
	sc.host.Turn.Tx.Retake()
	sc.host.State.Set(state.Busy, false)
	sc.host.Yielder.ResumeTick()
}

// Kill makes the script end soon: it calls no further command. Other loops may call Kill
// only while the script yields.
func (sc *Script) Kill() { sc.killed.Store(true) }

// Killed reports whether Kill was called.
func (sc *Script) Killed() bool { return sc.killed.Load() }
