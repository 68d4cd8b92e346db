// Package preempt notices commands that take long, and makes their workers detach.
//
// A handler cannot be expected to notice that it is slow: there are hundreds, and most of their time goes into loops
// deep in the data structures. So a worker stores the time at which its command began, and a Monitor checks those times
// from another thread.
//
// The obvious monitor polls every few milliseconds. But nearly all commands that might be slow are quick, and on a
// lightly loaded server the polling costs more than they do. So the Monitor sleeps on a watchdog timer. A worker that
// begins a section makes sure that the timer expires 2 to 3 ms after its command began. The worker postpones the timer
// as further commands begin. It stops the timer when its tick ends, unless ticks follow each other closely. Quick
// commands thus wake no thread.
//
// One timer can watch only one worker, because postponing it would hide the slow command of another. So the Monitor
// does poll for a while when the sections of two workers overlap. It also polls after a slow command, so that it
// preempts the next ones right at Limit. Workers leave the timer alone meanwhile, and write to no shared memory.
package preempt

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/ds/cowlist"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/thread"
)

// Limit is how long a command may run before it is preempted. A hand-over costs about a twentieth of it.
const Limit = 2 * time.Millisecond

const (
	// latest is the longest that a command can run before the watchdog timer expires.
	latest = 3 * time.Millisecond
	// calmPeriod is the polling interval while the monitor has seen only quick commands.
	calmPeriod = 2 * Limit
	// calmScans is how many scans in a row must find no slow command before the monitor stops polling.
	calmScans = 50
	// steadyTicks is how many ticks must set the timer in quick succession before it is left running between ticks.
	// Stopping it that often costs about as much as one needless expiry: in a virtual machine, 4 µs against 30.
	steadyTicks = 8
)

// everyWorkerLock is the value of Monitor.watched while the monitor polls, or will once the timer has expired.
var everyWorkerLock = new(keyspace.WorkerLock)

// Monitor watches the preemptible sections of some worker locks. It is safe for concurrent use.
type Monitor struct {
	// Clock must be the clock from which the workers take the start times of their sections.
	Clock clock.Clock
	// MayBlock, unless nil, reports whether detaching may wait for a disk. The monitor then leaves
	// that to another goroutine, and goes on watching.
	MayBlock func() bool

	workerLocks cowlist.List[*keyspace.WorkerLock]
	running     sync.WaitGroup

	mu      thread.Mutex // serializes setting the timer and writing the fields below
	timer   thread.Timer
	watched atomic.Pointer[keyspace.WorkerLock] // the lock that the timer watches; nil if stopped
	since   clock.Atomic[clock.Mono]            // start of the command that last set the timer
	streak  atomic.Int32                        // ticks that set the timer in quick succession, up to steadyTicks
	closed  atomic.Bool
}

// Start starts the monitor's goroutine, and takes over a stopped timer.
func (m *Monitor) Start(timer thread.Timer) {
	m.timer = timer
	m.running.Go(m.run)
}

// Close ends the goroutine and frees the timer. Later sections are not preempted. Call it once.
func (m *Monitor) Close() {
	m.mu.Lock()
	m.closed.Store(true)
	m.watched.Store(everyWorkerLock) // keeps the workers away from the timer
	m.timer.Set(0)
	m.mu.Unlock()
	m.running.Wait()
	m.timer.Close()
}

// Watch adds g to the worker locks that the monitor checks for slow commands.
func (m *Monitor) Watch(g *keyspace.WorkerLock) { m.workerLocks.Add(g) }

// Began makes sure that the monitor will check g in time. Call it after each AllowPreemption by the owner of g, with
// the same since.
func (m *Monitor) Began(g *keyspace.WorkerLock, since clock.Mono) {
	watched := m.watched.Load()
	covered := watched == everyWorkerLock || watched == g && since.Sub(m.since.Load()) <= latest-Limit
	if !covered {
		m.setTimer(g, since)
	}
}

func (m *Monitor) setTimer(g *keyspace.WorkerLock, since clock.Mono) {
	m.mu.Lock()
	defer m.mu.Unlock()
	previous := m.watched.Load()
	if previous == everyWorkerLock {
		return
	}
	// Store before checking the previous worker. Then either we see its open section here, or it sees the new value in
	// Began.
	m.watched.Store(g)
	overlaps := previous != nil && previous != g && previous.PreemptibleSince() != 0
	if overlaps {
		m.watched.Store(everyWorkerLock)
		m.timer.Set(0)
		return
	}
	afterPause := previous == nil && since.Sub(m.since.Load()) > latest-Limit
	if afterPause {
		m.streak.Store(0)
	}
	m.since.Store(since)
	m.timer.Set(latest - m.Clock.Mono().Sub(since))
}

// Idle tells the monitor that the owner of g has no more preemptible work for now, so the timer can be stopped.
// Omitting the call only costs a wake-up.
func (m *Monitor) Idle(g *keyspace.WorkerLock) {
	if m.watched.Load() == g && m.streak.Load() < steadyTicks {
		m.stopTimer(g)
	}
}

func (m *Monitor) stopTimer(g *keyspace.WorkerLock) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.watched.Load() == g {
		m.watched.Store(nil)
		m.streak.Add(1)
		m.timer.Stop()
	}
}

func (m *Monitor) run() {
	sleep := clock.Sleep
	if thread.Spare.Load() {
		// Go's timers are late while the other processors are busy, which is when they matter here.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		thread.UseShortTimeSlices()
		sleep = thread.SleepOnProcessor
	}
	for !m.closed.Load() {
		m.timer.Wait()
		if m.watched.Load() == everyWorkerLock {
			m.poll(sleep)
		}
		for !m.prepareToWait() {
			m.poll(sleep)
		}
	}
}

// prepareToWait stops the timer, so that the next preemptible section sets it again. It returns false if a section is
// open, in which case the monitor has to poll.
func (m *Monitor) prepareToWait() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed.Load() {
		return true
	}
	m.timer.Stop()
	m.watched.Store(nil) // store before checking, so that no new section is missed
	for _, g := range m.workerLocks.Load() {
		if g.PreemptibleSince() != 0 {
			m.watched.Store(everyWorkerLock)
			return false
		}
	}
	return true
}

// poll scans the worker locks until it has seen only quick commands for a while. Each scan can cost a loop a context
// switch, so scans stay infrequent until one finds a command that has run for more than half of Limit.
func (m *Monitor) poll(sleep func(time.Duration)) {
	sawSlow := false
	for calm := 0; calm < calmScans && !m.closed.Load(); calm++ {
		seen := m.scan()
		if seen.oldest > Limit/2 {
			calm, sawSlow = 0, true
		}
		if sawSlow {
			sleep(seen.next)
		} else {
			sleep(calmPeriod)
		}
	}
}

// scanResult is the result of one scan of the worker locks.
type scanResult struct {
	oldest time.Duration // the age of the oldest section
	next   time.Duration // the time until another section can reach Limit
}

// scan checks all worker locks once, and preempts the commands that have reached Limit.
func (m *Monitor) scan() scanResult {
	seen := scanResult{next: Limit}
	now := m.Clock.Mono()
	for _, g := range m.workerLocks.Load() {
		since := g.PreemptibleSince()
		if since == 0 {
			continue
		}
		age := now.Sub(since)
		seen.oldest = max(seen.oldest, age)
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
