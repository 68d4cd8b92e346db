package exec

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/storage/keyspace/locking"
)

// A script's own code runs in a preemptible section (see section.go), so a slow script detaches like any slow command,
// and the requests that need its partitions wait. After busy-reply-threshold the server enters state.Busy. Almost all
// requests then get an error, as in Valkey, so that a script which never ends does not go unnoticed.

// Interpret is called just before the script's own code starts. It makes that code preemptible until End.
func (sc *Script) Interpret() { sc.w.turn.beginSection() }

// resume makes the script preemptible again after turn.endSection, which returned inSection. A script that has handed
// over its loop detaches immediately, because the loop needs the worker lock for each turn. The exception is a script
// that holds all partitions: resuming all loops after each command would be expensive, and they could run no data
// command anyway.
func (sc *Script) resume(inSection bool) {
	t := &sc.w.turn
	if inSection && t.handedOver && !t.tx.Locks.All() {
		t.detach(locking.Working)
	} else {
		t.resumeSection(inSection)
	}
}

// GiveWay briefly releases the worker lock if the script has held it for long, so that the loop can serve other
// clients.
func (sc *Script) GiveWay(now clock.Mono) {
	t := &sc.w.turn
	if t.tx.Locks.Detached() {
		return
	}
	defer sc.resume(t.endSection())
	t.giveWay(now)
}

// DetachIdle detaches a script that has exceeded busy-reply-threshold, and calls becomeBusy the first time. It does
// nothing for a replayed script. If the script holds all partitions, other clients may lock them meanwhile in order to
// block, watch keys or disconnect.
func (sc *Script) DetachIdle(becomeBusy func()) {
	t := &sc.w.turn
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
