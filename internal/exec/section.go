package exec

import (
	"time"

	"sigrun/internal/exec/preempt"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/keyspace/locking"
	"sigrun/internal/sys/thread"
)

// A section is a part of a command during which its worker may be preempted: the handler of a data
// command, or Lua code. Another goroutine may then take the loop and the worker lock at any moment. So code in a
// section uses only its arguments, its partitions, its reply buffer and what is safe for concurrent use.
// To reach anything else, such as its session, it calls EndSection first.

// preemption is the part of a turn that concerns slow commands.
type preemption struct {
	// Monitor is nil while the worker runs nothing that may be preempted.
	Monitor *preempt.Monitor
	// WorkerLock is the worker's worker lock, which the Monitor watches.
	WorkerLock *keyspace.WorkerLock
	// Since is when the command began, or last got its worker lock back, in monotonic nanoseconds. It is 0
	// for a command that is too quick to be timed, and such a one is never preempted.
	Since int64
	// HandedOver says that the command has left its loop, which another worker serves. Until it is
	// back, it must not use the loop or any connection.
	HandedOver bool

	keyStats keyspace.Stats // Tx.Stats when the section began
	promised bool           // a detached command has made a promise,
	term     uint32         // in this term of the lease
}

// MayPreempt reports whether the running command may detach.
func (t *turn) MayPreempt() bool { return t.Monitor != nil && t.Since != 0 }

// ForbidPreemption keeps the running command on its loop, unless it detaches by itself. Call it
// outside of a section.
func (t *turn) ForbidPreemption() { t.Since = 0 }

// BeginSection begins a section, if the worker may be preempted.
func (t *turn) BeginSection() {
	if !t.MayPreempt() {
		return
	}
	t.keyStats = t.Tx.Stats
	t.Tx.Locks.AllowPreemption(t.Since)
	t.Monitor.Began(t.WorkerLock, t.Since)
}

// EndSection ends the section, and reports whether there was one. If the worker has been preempted,
// it waits for the worker lock. The caller must hold no lock but partitions.
func (t *turn) EndSection() (inSection bool) {
	since, attached := t.Tx.Locks.EndPreemption()
	if attached {
		return since != 0
	}
	t.Tx.Locks.Reattach()
	t.Since = t.Clock.Mono()
	return true
}

// ResumeSection undoes EndSection, whose result it takes.
func (t *turn) ResumeSection(inSection bool) {
	if inSection {
		t.BeginSection()
	}
}

// Detach is a preemption that the worker chooses itself, outside of a section. It lasts until EndSection.
func (t *turn) Detach(how locking.DetachMode) {
	t.keyStats = t.Tx.Stats
	t.Tx.Locks.Detach(how)
}

const (
	// detachedShare is how long a detached command keeps a worker lock from its loop.
	detachedShare = time.Millisecond
	// othersShare is how long it then leaves the worker lock to a loop that wants it.
	othersShare = 100 * time.Microsecond
)

// GiveWay lets others have a turn if the command has held its worker lock for long. A command that consists
// of many short ones calls it between them, outside of a section, because the monitor would rarely
// find it in one. now is in monotonic nanoseconds.
func (t *turn) GiveWay(now int64) {
	share := preempt.Limit
	if t.HandedOver {
		share = detachedShare
	}
	if !t.MayPreempt() || now-t.Since < int64(share) {
		return
	}
	if t.HandedOver && !t.Tx.Locks.Wanted() {
		return
	}
	t.Detach(locking.Working)
	thread.ShortSleep(othersShare)
	t.EndSection()
}

// KeyStats returns Tx.Stats, or an earlier state of them if the worker is detached. The caller holds the
// worker's worker lock.
func (t *turn) KeyStats() keyspace.Stats {
	if t.Tx.Locks.Detached() {
		return t.keyStats
	}
	return t.Tx.Stats
}

// ResetKeyStats clears them. The caller has locked all partitions.
func (t *turn) ResetKeyStats() { t.Tx.Stats, t.keyStats = keyspace.Stats{}, keyspace.Stats{} }
