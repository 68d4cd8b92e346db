// Package preempt notices commands that take long, and makes their workers step aside.
//
// A handler cannot be expected to notice that it is slow: there are hundreds, and most of their time goes into loops
// deep in the data structures. A timer for each command would notice, but costs more than most commands do.
//
// So a worker only stores the time at which its command began, and one Monitor looks at those times every few
// milliseconds, as the monitor thread of Go's runtime looks at threads in system calls. The Monitor runs only while
// commands that may take long are running, so a load of GET and SET never pays for it.
package preempt

import (
	"runtime"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/ds/cowlist"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/thread"
)

// Limit is how long a command may run before it is preempted. A hand-over costs about a twentieth of it.
const Limit = 2 * time.Millisecond

// quietLooks is how often the monitor looks in vain before it ends.
const quietLooks = 2

// Each look costs the loops a switch of threads. So after calmLooks in a row at nothing but quick commands, the
// monitor looks only once in calmPeriod, until it finds one that has run for half of Limit.
const (
	calmLooks  = 50
	calmPeriod = 2 * Limit
)

// States of a Monitor.
const (
	stopped = iota
	quiet   // no section has begun since its last look
	needed
)

// Monitor watches the preemptible sections of some gates. It is safe for concurrent use.
type Monitor struct {
	// Clock is the one by whose Mono the sections begin.
	Clock clock.Clock
	// MayBlock, unless nil, reports whether stepping aside may wait for a disk. The monitor then leaves
	// that to another goroutine, and goes on watching.
	MayBlock func() bool

	state atomic.Int32
	gates cowlist.List[*keyspace.Gate]
}

// Watch adds a gate.
func (m *Monitor) Watch(g *keyspace.Gate) { m.gates.Add(g) }

// Began must follow the beginning of each section. It never blocks.
func (m *Monitor) Began() {
	// The load spares the loops a write to a shared cache line for each command.
	if m.state.Load() != needed && m.state.Swap(needed) == stopped {
		go m.run()
	}
}

// run looks at the gates until no section has been open for a while.
func (m *Monitor) run() {
	sleep := clock.Sleep
	if thread.Spare.Load() {
		// Go's timers are late while the other processors are busy, which is when they matter here.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		thread.Hurry()
		sleep = thread.Doze
	}
	var pace backOff
	for idle := 0; ; idle++ {
		// A section that begins after this Swap sets the state again, and look sees any earlier one.
		began := m.state.Swap(quiet) == needed
		seen := m.look()
		if began || seen.open {
			idle = 0
		}
		if idle >= quietLooks && m.state.CompareAndSwap(quiet, stopped) {
			return
		}
		sleep(pace.pause(seen))
	}
}

// backOff stretches the pauses of a monitor that sees nothing but quick commands.
type backOff struct {
	calm int // looks since the last one that found a command past half of Limit
}

// pause returns how long to sleep after a look.
func (b *backOff) pause(seen sight) time.Duration {
	if seen.oldest > Limit/2 {
		b.calm = 0
		return seen.next
	}
	b.calm++
	if b.calm > calmLooks {
		return calmPeriod
	}
	return seen.next
}

// sight is what one look has found.
type sight struct {
	open   bool          // there was a section
	oldest time.Duration // the age of the oldest
	next   time.Duration // how soon the next one can be overdue
}

// look preempts the sections that are overdue.
func (m *Monitor) look() sight {
	seen := sight{next: Limit}
	now := m.Clock.Mono()
	for _, g := range m.gates.Load() {
		since := g.PreemptibleSince()
		if since == 0 {
			continue
		}
		age := time.Duration(now - since)
		seen.open, seen.oldest = true, max(seen.oldest, age)
		if age < Limit {
			seen.next = min(seen.next, Limit-age)
		} else if m.MayBlock != nil && m.MayBlock() {
			// Passing since makes a late preemption harmless: it does nothing once that section has ended.
			go g.Preempt(since)
		} else {
			g.Preempt(since)
		}
	}
	return seen
}
