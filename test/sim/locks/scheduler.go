// Package locks simulates the worker locks, detached locks and partition locks of package locking.
//
// It runs the real source of that package, compiled against the mutexes and atomics of this one (variants.Locks). Each
// of their operations first lets a seeded scheduler choose which thread goes on, so a seed repeats an interleaving
// exactly. How thread.Mutex sleeps and wakes is not simulated, and neither is package exec: the workers of the test
// follow its rules by hand.
package locks

import (
	"iter"
	"slices"

	"sigrun/internal/base/event"
	"sigrun/internal/sys/thread"
	"sigrun/test/sim"
)

// The invariants.
const (
	Exclusion  sim.Invariant = "a shard or a gate has one user at a time"
	NoDeadlock sim.Invariant = "some thread can go on"
	NoLivelock sim.Invariant = "all threads end"
)

// maxSteps is far more than a run takes.
const maxSteps = 1_000_000

// Bug is the name of the planted bug that is switched on, or empty.
var Bug string

// The state of the scheduler is global, because the zero value of a Mutex has to find it.
var (
	world   *sim.World
	threads []*coroutine
	running *coroutine
)

// coroutine is a simulated thread.
type coroutine struct {
	name    string
	ready   func() bool
	resume  func() (ready func() bool, alive bool)
	suspend func(ready func() bool) bool
}

// Run runs main and the threads that it starts, one step at a time. After a violation they stay suspended.
func Run(w *sim.World, main func()) {
	world, threads, running = w, nil, nil
	Go("main", main)
	burst := sim.Pick(w, 1, 4, 16, 64) // some races need one thread to get far while another stands still
	for step := 0; len(threads) > 0; step++ {
		if step == maxSteps {
			w.Failf(NoLivelock, "%v still run", threads)
		}
		if running == nil || !running.ready() || w.OneIn(burst) {
			running = pick()
		}
		ready, alive := running.resume()
		running.ready = ready
		if !alive {
			threads = slices.DeleteFunc(threads, func(c *coroutine) bool { return c == running })
			running = nil
		}
	}
}

func pick() *coroutine {
	ready := slices.DeleteFunc(slices.Clone(threads), func(c *coroutine) bool { return !c.ready() })
	if len(ready) == 0 {
		world.Failf(NoDeadlock, "%v all wait", threads)
	}
	return sim.Pick(world, ready...)
}

// String returns the thread's name.
func (c *coroutine) String() string { return c.name }

// Go starts a thread. The result reports whether it has ended.
func Go(name string, f func()) (ended func() bool) {
	c := &coroutine{name: name, ready: always}
	c.resume, _ = iter.Pull(func(suspend func(func() bool) bool) {
		c.suspend = suspend
		f()
	})
	threads = append(threads, c)
	return func() bool { return !slices.Contains(threads, c) }
}

func always() bool { return true }

// Await lets other threads run, and returns at a moment at which ready is true.
func Await(ready func() bool) { running.suspend(ready) }

// Yield lets other threads run.
func Yield() { Await(always) }

// These need no simulation.
type (
	// Aging is thread.Aging.
	Aging = thread.Aging
	// Age is thread.Age.
	Age = thread.Age
)

// Mutex is a thread.Mutex whose waiters wait in the scheduler.
type Mutex struct {
	thread.Mutex
	locked bool
}

// Lock locks m.
func (m *Mutex) Lock() {
	Await(func() bool { return !m.locked })
	m.locked = m.Mutex.TryLock()
}

// TryLock locks m if it is free.
func (m *Mutex) TryLock() bool {
	Yield()
	m.locked = true // by this thread or by another
	return m.Mutex.TryLock()
}

// TryLockSpinning is TryLock.
func (m *Mutex) TryLockSpinning() bool { return m.TryLock() }

// LockUnlessStalled may run out of patience at any step.
func (m *Mutex) LockUnlessStalled() event.Event {
	for !m.TryLock() {
		if world.OneIn(8) {
			m.Mutex.MarkStalled()
		}
		if stall := m.Stall(); stall.Exists() {
			return stall
		}
	}
	return event.Event{}
}

// MarkStalled marks m as stalled.
func (m *Mutex) MarkStalled() {
	Yield()
	m.Mutex.MarkStalled()
}

// Unlock unlocks m.
func (m *Mutex) Unlock() {
	Yield()
	m.locked = false
	m.Mutex.Unlock()
}

// The types of package atomic.
type (
	// Bool stands in for atomic.Bool.
	Bool = word[bool]
	// Int64 stands in for atomic.Int64.
	Int64 struct{ word[int64] }
	// Pointer stands in for atomic.Pointer.
	Pointer[T any] = word[*T]
)

type word[T comparable] struct{ value T }

// Load returns the value.
func (w *word[T]) Load() T {
	Yield()
	return w.value
}

// Add adds n and returns the sum.
func (w *Int64) Add(n int64) int64 {
	w.value = w.Load() + n
	return w.value
}

// Store sets the value.
func (w *word[T]) Store(value T) { w.Swap(value) }

// Swap sets the value and returns the old one.
func (w *word[T]) Swap(value T) T {
	old := w.Load()
	w.value = value
	return old
}

// CompareAndSwap sets the value if it is old.
func (w *word[T]) CompareAndSwap(old, value T) bool {
	equal := w.Load() == old
	if equal {
		w.value = value
	}
	return equal
}
