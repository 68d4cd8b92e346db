package thread

import (
	"runtime"
	"sync/atomic"
	"syscall"
	"unsafe"

	"sigrun/internal/base/invariant"
)

// Mutex is a lock for critical sections of a few microseconds. A waiter sleeps in the
// kernel, which wakes it directly. A sync.Mutex goes through Go's scheduler instead. On
// a busy core, that takes two more threads and a tenth of a millisecond to resume a
// goroutine locked to its thread. The zero value is unlocked. A Mutex must not be
// copied.
//
// A newcomer may take a free lock ahead of a waiter that is still waking up, but only
// once. After that the lock is granted, and only a thread that has slept may take it.
// Otherwise this is the second mutex in Drepper, "Futexes Are Tricky" (2011).
type Mutex struct {
	state  atomic.Uint32
	passed atomic.Int32 // how many still wait although they were woken
}

// States of a Mutex.
const (
	free    = iota
	held    // and nobody sleeps
	wanted  // held, and a waiter may be asleep
	granted // free, but reserved for waiters that have slept
)

// Lock locks m.
func (m *Mutex) Lock() {
	if !m.state.CompareAndSwap(free, held) {
		m.wait()
	}
}

// TryLock locks m if it is free, and reports whether it did.
func (m *Mutex) TryLock() bool { return m.state.CompareAndSwap(free, held) }

// Unlock unlocks m, which any goroutine may do.
func (m *Mutex) Unlock() {
	if !m.state.CompareAndSwap(held, free) {
		m.handOver()
	}
}

// Wanted reports whether m, which must be locked, may have waiters.
func (m *Mutex) Wanted() bool { return m.state.Load() == wanted }

func (m *Mutex) handOver() {
	invariant.Assert(m.Wanted(), "unlocking a mutex that is not locked")
	next := uint32(free)
	if m.passed.Load() > 0 {
		next = granted
	}
	m.state.Store(next)
	m.wake()
}

// wake wakes one sleeping waiter.
func (m *Mutex) wake() {
	_, _, _ = syscall.RawSyscall(syscall.SYS_FUTEX, uintptr(unsafe.Pointer(&m.state)), futexWake, 1)
}

// spins is how often a waiter looks at a held lock before it blocks. That takes about a microsecond, which is less than
// falling asleep and waking up.
const spins = 1000

// maxYields is how often a waiter calls Gosched before it blocks, if no processor is spare. A thread in futex keeps its
// P for up to 10 ms, which can starve the holder.
const maxYields = 100

func (m *Mutex) wait() {
	for range spins {
		if m.state.Load() == free && m.TryLock() {
			return
		}
	}
	slept, passed := false, false
	for turns := 0; ; turns++ {
		state := m.state.Load()
		switch {
		case state == free, state == granted && slept:
			if !m.state.CompareAndSwap(state, wanted) { // others may still sleep
				continue
			}
			if passed {
				m.passed.Add(-1)
			}
			return
		case state == held:
			if !m.state.CompareAndSwap(held, wanted) {
				continue
			}
			state = wanted
		}
		if slept && !passed {
			passed = true
			m.passed.Add(1)
		}
		slept = true
		if turns < maxYields && !Spare.Load() {
			runtime.Gosched()
			continue
		}
		// It returns at once if the state is another one by now.
		_, _, _ = syscall.Syscall6(syscall.SYS_FUTEX, uintptr(unsafe.Pointer(&m.state)), futexWait, uintptr(state), 0,
			0, 0)
	}
}

// Operations of futex(2), for the threads of one process.
const (
	futexPrivate = 128
	futexWait    = 0 | futexPrivate
	futexWake    = 1 | futexPrivate
)
