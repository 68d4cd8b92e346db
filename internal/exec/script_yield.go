package exec

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/storage/keyspace/locking"
)

// A script's own code runs in a section (see package turn), so a slow script leaves its loop like any
// slow command, and the requests that need its partitions are parked. After busy-reply-threshold the state is Busy.
// Almost all requests then get an error, as in Valkey, so that a script which never ends does not go unnoticed.

// Interpret says that the script's own code runs from now on, until End.
func (sc *Script) Interpret() { sc.host.w.turn.beginSection() }

// resume undoes turn.turn.endSection, whose result it takes. A script that has left its loop detaches again at once,
// because that loop needs the worker lock for each turn. Not so with all partitions: lending all worker locks for each
// command would cost much, and the loops could run no data command anyway.
func (sc *Script) resume(inSection bool) {
	t := &sc.host.w.turn
	if inSection && t.handedOver && !t.tx.Locks.All() {
		t.detach(locking.Working)
	} else {
		t.resumeSection(inSection)
	}
}

// giveWay is turn.turn.giveWay for the script's own code.
func (sc *Script) GiveWay(now clock.Mono) {
	t := &sc.host.w.turn
	if t.tx.Locks.Detached() {
		return
	}
	defer sc.resume(t.endSection())
	t.giveWay(now)
}

// DetachIdle is giveWay for a script that is past busy-reply-threshold. The first time, it calls becomeBusy, unless
// the script is replayed. A script with all partitions lets the other clients lock them to wait, watch and leave.
func (sc *Script) DetachIdle(becomeBusy func()) {
	t := &sc.host.w.turn
	inSection := t.endSection()
	if servesClient := t.ticking || t.handedOver; !servesClient {
		t.resumeSection(inSection)
		return
	}
	if !sc.busy {
		sc.busy = true
		becomeBusy()
	}
	t.detach(locking.Idle)
}

// Kill makes the script end soon: it calls no further command. It returns false instead if the script has written.
// Any goroutine may call Kill, Killed and Wrote.
func (sc *Script) Kill() bool { return sc.decide(scriptKilled) }

// Killed reports whether Kill has succeeded.
func (sc *Script) Killed() bool { return sc.killState.Load() == scriptKilled }

// Wrote reports whether the script has called a write command.
func (sc *Script) Wrote() bool { return sc.killState.Load() == scriptWrote }

// decide gives the script a fate, unless it has another one.
func (sc *Script) decide(killState int32) bool {
	return sc.killState.Load() == killState || sc.killState.CompareAndSwap(scriptKillable, killState)
}
