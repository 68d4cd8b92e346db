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
	// since is when the command began, or last reacquired its worker lock. It is 0 for a command that is too quick to
	// be timed, which is never preempted.
	since clock.Mono
	// handedOver says that the command has left its loop, which another worker serves. Until it is
	// back, it must not use the loop or any connection.
	handedOver bool

	statsAtStart keyspace.Stats // copy of tx.Stats from when the section began
	promised     bool           // the detached command's reply acknowledges a write
	term         uint32         // the server's lease term when promised was set
}

// mayPreempt reports whether the running command may detach.
func (t *turn) mayPreempt() bool { return t.monitor != nil && t.since != 0 }

// forbidPreemption keeps the running command on its loop, unless it detaches by itself. Call it outside of a
// preemptible section.
func (t *turn) forbidPreemption() { t.since = 0 }

// beginSection starts a section of code during which the monitor may detach the command. It does nothing if the command
// is not preemptible.
func (t *turn) beginSection() {
	if !t.mayPreempt() {
		return
	}
	t.statsAtStart = t.tx.Stats
	t.tx.Locks.AllowPreemption(t.since)
	t.monitor.Began(t.workerLock, t.since)
}

// endSection ends the preemptible section, and reports whether there was one. If the worker has been preempted, it
// waits for the worker lock. The caller must hold no locks other than partition locks.
func (t *turn) endSection() (inSection bool) {
	since, attached := t.tx.Locks.EndPreemption()
	if attached {
		return since != 0
	}
	t.tx.Locks.Reattach()
	t.since = t.clock.Mono()
	return true
}

// resumeSection reopens the preemptible section that endSection closed, if any. inSection is the result of that call.
func (t *turn) resumeSection(inSection bool) {
	if inSection {
		t.beginSection()
	}
}

// detach voluntarily releases the worker lock until the next endSection, as a preemption would. Call it outside of a
// preemptible section.
func (t *turn) detach(how locking.DetachMode) {
	t.statsAtStart = t.tx.Stats
	t.tx.Locks.Detach(how)
}

const (
	// detachedShare is how long a command that has handed over its loop may hold the worker lock before it yields to
	// the loop.
	detachedShare = time.Millisecond
	// othersShare is how long giveWay sleeps without the worker lock, so that the loop can take it.
	othersShare = 100 * time.Microsecond
)

// giveWay briefly releases the worker lock if the command has held it for long. Transactions and scripts call it
// between their commands, outside of a preemptible section, because their sections are often too short for the monitor
// to catch.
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

// keyStats returns tx.Stats, or an earlier copy if a detached command may be changing them. The caller holds this
// worker's lock.
func (t *turn) keyStats() keyspace.Stats {
	if t.tx.Locks.Detached() {
		return t.statsAtStart
	}
	return t.tx.Stats
}

// resetKeyStats clears the worker's keyspace counters, such as hits and misses. The caller has locked all partitions.
func (t *turn) resetKeyStats() {
	t.tx.ResetStats()
	t.statsAtStart = keyspace.Stats{}
}
