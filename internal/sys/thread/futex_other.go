//go:build !linux

package thread

import (
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
)

// futex is a word on which goroutines can sleep. A channel stands in for Linux's futex(2). It keeps
// one wake-up, so that none is lost between the look at the word and the sleep.
type futex struct {
	atomic.Uint32
	once     sync.Once
	wakeups  chan struct{}
	sleepers atomic.Int32
}

func (f *futex) channel() chan struct{} {
	f.once.Do(func() { f.wakeups = make(chan struct{}, 1) })
	return f.wakeups
}

// wait sleeps until wakeOne, or for at most limit unless that is 0. It returns at once if the word
// is not expected, and may also return for no reason.
func (f *futex) wait(expected uint32, limit time.Duration) {
	var timeout <-chan time.Time
	if limit > 0 {
		timer := clock.NewTimer(limit)
		defer timer.Stop()
		timeout = timer.C
	}
	f.sleepers.Add(1)
	defer f.sleepers.Add(-1)
	if f.Load() != expected {
		return
	}
	select {
	case <-f.channel():
	case <-timeout:
	}
}

// wakeOne wakes one sleeper, or the next one.
func (f *futex) wakeOne() {
	select {
	case f.channel() <- struct{}{}:
	default:
	}
}

// wakeAll wakes the sleepers. It can miss some that are just falling asleep.
func (f *futex) wakeAll() {
	for range f.sleepers.Load() {
		f.wakeOne()
	}
}
