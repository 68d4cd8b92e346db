package thread

import (
	"runtime"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/invariant"
)

// Mutex is a lock for critical sections that usually take a few microseconds. On Linux a waiter
// sleeps in the kernel, which wakes it directly. A sync.Mutex goes through Go's scheduler instead.
// On a busy core, that takes two more threads and a tenth of a millisecond to resume a goroutine
// locked to its thread. The zero value is unlocked. A Mutex must not be copied.
//
// A newcomer may take a free lock ahead of a waiter that is still waking up, but only
// once. After that the lock is granted, and only a thread that has slept may take it.
// Otherwise this is the second mutex in Drepper, "Futexes Are Tricky" (2011).
//
// A critical section that turns out to be long is marked as a stall. LockUnlessStalled does not
// wait for its end, so an event loop can do something else meanwhile.
type Mutex struct {
	state  futex
	passed atomic.Int32 // number of waiters that woke up but lost the lock to another thread
	stalls event.Signal // fires when a stall ends
}

// States of a Mutex.
const (
	free    = iota
	held    // locked, and no waiter is asleep
	wanted  // held, and a waiter may be asleep
	stalled // held for long, and a waiter may be asleep
	granted // free, but reserved for waiters that have slept
)

// StallThreshold is how long LockUnlessStalled waits before it marks a stall.
const StallThreshold = time.Millisecond

// Lock locks m.
func (m *Mutex) Lock() {
	if !m.state.CompareAndSwap(free, held) {
		m.wait(false)
	}
}

// TryLock locks m if it is free, and reports whether it did.
func (m *Mutex) TryLock() bool { return m.state.CompareAndSwap(free, held) }

// TryLockSpinning is TryLock that keeps trying for about a microsecond.
func (m *Mutex) TryLockSpinning() bool {
	for range spins {
		if m.state.Load() == free && m.TryLock() {
			return true
		}
	}
	return false
}

// LockUnlessStalled locks m and returns the zero Event. If m is marked as stalled, or stays locked for longer than
// StallThreshold, it instead returns an event that fires when the stall ends.
func (m *Mutex) LockUnlessStalled() event.Event {
	if m.state.CompareAndSwap(free, held) {
		return event.Event{}
	}
	return m.wait(true)
}

// MarkStalled says that m will stay locked for long, so that the callers of LockUnlessStalled stop waiting. It does
// nothing if m is free. Any goroutine may call it.
func (m *Mutex) MarkStalled() {
	for {
		state := m.state.Load()
		if state != held && state != wanted {
			return
		}
		if !m.state.CompareAndSwap(state, stalled) {
			continue
		}
		if state == wanted {
			m.state.wakeAll()
		}
		return
	}
}

// Stall returns an event that fires when the current stall of m ends, or the zero Event if m is not stalled.
func (m *Mutex) Stall() event.Event {
	end := m.stalls.Next()
	if m.state.Load() != stalled {
		return event.Event{}
	}
	return end
}

// Unlock unlocks m, which any goroutine may do.
func (m *Mutex) Unlock() {
	if !m.state.CompareAndSwap(held, free) {
		m.handOver()
	}
}

// AwaitHolder returns once the present holder of m has unlocked it. If m is free, it writes nothing.
func (m *Mutex) AwaitHolder() {
	if m.state.Load() != free {
		m.Lock()
		defer m.Unlock()
	}
}

// Wanted reports whether m, which must be locked, may have waiters.
func (m *Mutex) Wanted() bool {
	state := m.state.Load()
	return state == wanted || state == stalled
}

func (m *Mutex) handOver() {
	invariant.Assert(m.Wanted(), "unlocking a mutex that is not locked")
	next := uint32(free)
	if m.passed.Load() > 0 {
		next = granted
	}
	m.release(next)
}

// release makes the state free or granted, and wakes a waiter.
func (m *Mutex) release(next uint32) {
	before := m.state.Swap(next)
	if next == granted && m.passed.Load() == 0 {
		// The waiter has given up meanwhile. A newcomer that saw an earlier grant could still fall asleep on this one.
		m.state.CompareAndSwap(granted, free)
	}
	m.state.wakeOne()
	if before == stalled {
		m.stalls.Fire()
	}
}

// spins is how often a waiter looks at a held lock before it blocks. That takes about a microsecond, which is less than
// falling asleep and waking up.
const spins = 1000

// maxYields is how often a waiter calls Gosched before it blocks, if no processor is spare. A thread in futex keeps its
// P for up to 10 ms, which can starve the holder.
const maxYields = 100

// wait locks m. If impatient is set and m stalls, it gives up and returns the event for the end of the stall.
func (m *Mutex) wait(giveUpOnStall bool) event.Event {
	if m.TryLockSpinning() {
		return event.Event{}
	}
	w := waiter{m: m}
	if giveUpOnStall {
		w.deadline = clock.Real.Mono().Add(StallThreshold)
	}
	for !w.take() {
		if stall := w.giveUp(); stall.Exists() {
			return stall
		}
		w.sleep()
	}
	return event.Event{}
}

// waiter is one call of Mutex.wait.
type waiter struct {
	m        *Mutex
	deadline clock.Mono // 0 for none
	sleeps   int
	passed   bool // this waiter is counted in m.passed
}

// take locks the mutex if the waiter may have it now.
func (w *waiter) take() bool {
	if !w.mayTake(w.m.state.Load()) {
		return false
	}
	// Others may still sleep, so the next Unlock has to wake one.
	if !w.m.state.CompareAndSwap(free, wanted) && !w.m.state.CompareAndSwap(granted, wanted) {
		return false
	}
	if w.passed {
		w.m.passed.Add(-1)
	}
	return true
}

// mayTake reports whether w may lock a mutex in this state. A granted mutex is reserved for waiters that have slept,
// unless they have all given up.
func (w *waiter) mayTake(state uint32) bool {
	return state == free || state == granted && (w.sleeps > 0 || w.m.passed.Load() == 0)
}

// giveUp returns the end-of-stall event if w has a deadline and the mutex is stalled. Otherwise it returns the zero
// Event, and w keeps waiting.
func (w *waiter) giveUp() event.Event {
	if w.deadline == 0 {
		return event.Event{}
	}
	if clock.Real.Mono() >= w.deadline {
		w.m.MarkStalled()
	}
	stall := w.m.Stall()
	if stall.Exists() && w.passed {
		w.m.passed.Add(-1)
		w.m.state.CompareAndSwap(granted, free) // the stall may have ended just now
		w.m.state.wakeOne()
	}
	return stall
}

// sleep returns when the state may have changed.
func (w *waiter) sleep() {
	m := w.m
	m.state.CompareAndSwap(held, wanted)
	state := m.state.Load()
	if state == held || w.mayTake(state) {
		return
	}
	if w.sleeps > 0 && !w.passed {
		w.passed = true
		m.passed.Add(1)
	}
	w.sleeps++
	switch {
	case w.sleeps <= maxYields && !Spare.Load():
		runtime.Gosched()
	case w.deadline == 0:
		m.state.wait(state, 0)
	default:
		m.state.wait(state, max(w.deadline.Sub(clock.Real.Mono()), 1))
	}
}
