package scripting

import (
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace/shardlock"
)

// A script's own code runs in a section (see package turn), so a slow script leaves its loop like any
// slow command. It lends the gates of all loops, whose requests are parked unless they need no data.
//
// After busy-reply-threshold it sets the state Busy, and those requests get an error instead. The script
// takes the gates back for each command that it calls. Whoever holds a gate therefore knows that
// Busy and Wrote do not change.

// Interpret says that the script's own code runs from now on, until End.
func (sc *Script) Interpret() { sc.host.Turn.BeginSection() }

// GiveWay is turn.Turn.GiveWay for the script's own code. now is in monotonic nanoseconds.
func (sc *Script) GiveWay(now int64) {
	t := sc.host.Turn
	if t.Tx.Locks.Aside() {
		return
	}
	defer t.ResumeSection(t.EndSection())
	t.GiveWay(now)
}

// Refuse has the other clients get refusal from now on, for most of their commands. The script calls it
// again and again, outside of Call, so that they can use their shards to wait, watch and leave.
func (sc *Script) Refuse(refusal command.ReplyError) {
	h, t := sc.host, sc.host.Turn
	inSection := t.EndSection()
	if servesClient := t.Ticking || t.Detached; !servesClient {
		t.ResumeSection(inSection)
		return
	}
	if !sc.busy {
		sc.busy = true
		h.State.SetBusy(refusal)
	}
	t.StepAside(shardlock.Idle)
}

// Kill makes the script end soon: it calls no further command. Other loops may call Kill
// only while the state is Busy.
func (sc *Script) Kill() { sc.killed.Store(true) }

// Killed reports whether Kill was called.
func (sc *Script) Killed() bool { return sc.killed.Load() }
