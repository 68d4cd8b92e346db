package exec

import (
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/exec/internal/preempt"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/keyspace/locking"
	"sigrun/internal/sys/thread"
)

// A section is a part of a command during which its worker may be preempted: the handler of a data
// command, or Lua code. Another goroutine may then take the loop and the worker lock at any moment. So code in a
// section uses only its arguments, its partitions, its reply buffer and what is safe for concurrent use.
// To reach anything else, such as its session, it calls endSection first.

// preemption is the part of a turn that concerns slow commands.
type preemption struct {
	// monitor is nil while the worker runs nothing that may be preempted.
	monitor *preempt.Monitor
	// workerLock is the worker's worker lock, which the monitor watches.
	workerLock *keyspace.WorkerLock
	// since is when the command began, or last got its worker lock back. It is 0
	// for a command that is too quick to be timed, and such a one is never preempted.
	since clock.Mono
	// handedOver says that the command has left its loop, which another worker serves. Until it is
	// back, it must not use the loop or any connection.
	handedOver bool

	statsAtStart keyspace.Stats // Tx.Stats when the section began
	promised     bool           // a detached command has made a promise,
	term         uint32         // in this term of the lease
}

// mayPreempt reports whether the running command may detach.
func (t *turn) mayPreempt() bool { return t.monitor != nil && t.since != 0 }

// forbidPreemption keeps the running command on its loop, unless it detaches by itself. Call it
// outside of a section.
func (t *turn) forbidPreemption() { t.since = 0 }

// beginSection begins a section, if the worker may be preempted.
func (t *turn) beginSection() {
	if !t.mayPreempt() {
		return
	}
	t.statsAtStart = t.tx.Stats
	t.tx.Locks.AllowPreemption(t.since)
	t.monitor.Began(t.workerLock, t.since)
}

// endSection ends the section, and reports whether there was one. If the worker has been preempted,
// it waits for the worker lock. The caller must hold no lock but partitions.
func (t *turn) endSection() (inSection bool) {
	since, attached := t.tx.Locks.EndPreemption()
	if attached {
		return since != 0
	}
	t.tx.Locks.Reattach()
	t.since = t.clock.Mono()
	return true
}

// resumeSection undoes endSection, whose result it takes.
func (t *turn) resumeSection(inSection bool) {
	if inSection {
		t.beginSection()
	}
}

// detach is a preemption that the worker chooses itself, outside of a section. It lasts until endSection.
func (t *turn) detach(how locking.DetachMode) {
	t.statsAtStart = t.tx.Stats
	t.tx.Locks.Detach(how)
}

const (
	// detachedShare is how long a detached command keeps a worker lock from its loop.
	detachedShare = time.Millisecond
	// othersShare is how long it then leaves the worker lock to a loop that wants it.
	othersShare = 100 * time.Microsecond
)

// giveWay lets others have a turn if the command has held its worker lock for long. A command that consists
// of many short ones calls it between them, outside of a section, because the monitor would rarely
// find it in one.
func (t *turn) giveWay(now clock.Mono) {
	share := preempt.Limit
	if t.handedOver {
		share = detachedShare
	}
	if !t.mayPreempt() || now.Sub(t.since) < share {
		return
	}
	if t.handedOver && !t.tx.Locks.Wanted() {
		return
	}
	t.detach(locking.Working)
	thread.ShortSleep(othersShare)
	t.endSection()
}

// keyStats returns tx.Stats, or an earlier state of them if the worker is detached. The caller holds the
// worker's worker lock.
func (t *turn) keyStats() keyspace.Stats {
	if t.tx.Locks.Detached() {
		return t.statsAtStart
	}
	return t.tx.Stats
}

// resetKeyStats clears them. The caller has locked all partitions.
func (t *turn) resetKeyStats() { t.tx.Stats, t.statsAtStart = keyspace.Stats{}, keyspace.Stats{} }
