//go:build !portable

package netio

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/thread"
	"sigrun/internal/testkit"
)

func openSet(t *testing.T) *epollSet {
	set := new(epollSet)
	testkit.NoError(t, set.open())
	t.Cleanup(set.release)
	return set
}

// endsByItself fails the test unless sleep returns, and without events.
func endsByItself(t *testing.T, what string, sleep func() int) {
	t.Helper()
	var events atomic.Int64
	events.Store(-1)
	go func() { events.Store(int64(sleep())) }()
	testkit.Eventually(t, what, func() bool { return events.Load() >= 0 })
	if n := events.Load(); n != 0 {
		t.Errorf("%s: %d events, want 0", what, n)
	}
}

// A sleep that keeps its processor ends by itself, even without a deadline. An ordinary one waits for an event.
func TestSleeperKeepsItsProcessorAfterEvents(t *testing.T) {
	defer thread.Spare.Store(thread.Spare.Swap(true))
	set := openSet(t)
	var s sleeper
	set.wake()
	if n := s.sleep(set, 0, never); n != 1 {
		t.Fatalf("%d events after a wake-up, want 1", n)
	}

	endsByItself(t, "a sleep soon after an event", func() int { return s.sleep(set, 1, never) })
	if s.keepUntil != clock.Mono(1).Add(keepFor) {
		t.Errorf("keepUntil = %d, want %d", s.keepUntil, int64(1+keepFor))
	}
	if set.deadline != never && set.deadline != s.keepUntil {
		t.Errorf("timer deadline = %d, want %d or never", set.deadline, s.keepUntil)
	}
	s.sleep(set, 2, 3)
	if s.keepUntil != clock.Mono(1).Add(keepFor) {
		t.Error("a sleep without events changed keepUntil")
	}
}

func TestTimerEndsSleepsByTheEarliestDeadline(t *testing.T) {
	const soon, late = clock.Mono(time.Millisecond), clock.Mono(time.Hour)
	set := openSet(t)
	sleepUntilExpiry := func() (events int) {
		for set.deadline != never { // signals end a sleep early
			events += set.sleep()
		}
		return events
	}
	// The same deadlines each time, as with a manual clock that stands still.
	for _, deadlines := range [][]clock.Mono{{soon}, {soon}, {late, soon}, {soon, late, never}} {
		for _, deadline := range deadlines {
			set.wakeBy(deadline, 0)
		}
		if set.deadline != soon {
			t.Fatalf("timer deadline after %v = %d, want the earliest", deadlines, set.deadline)
		}
		endsByItself(t, fmt.Sprint("a sleep after ", deadlines), sleepUntilExpiry)
	}
}

// A busy loop never sleeps, so it has to notice the expiry among other events.
func TestExpiryIsNoEvent(t *testing.T) {
	set := openSet(t)
	set.wakeBy(1, 0)
	testkit.Eventually(t, "the expiry", func() bool {
		set.wake()
		if n := set.pollNow(); n != 1 || set.events[0].Fd != wakeKey {
			t.Fatalf("events = %v, want only the wake-up", set.events[:n])
		}
		return set.deadline == never
	})
}
