package parking_test

import (
	"testing"

	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/parking"
	"sigrun/internal/exec/session"
	"sigrun/internal/sys/thread"
)

// Two requests wait for a semaphore. If the first keeps its place although it will not ask again, the second one
// waits for ever.
func TestWhoKeepsItsPlaceAtTheSemaphore(t *testing.T) {
	for name, c := range map[string]struct {
		then  func(q *parking.Queue, s *session.Session)
		keeps bool
	}{
		"refused again": {keeps: true, then: func(q *parking.Queue, s *session.Session) {
			q.Retry(0)
			q.ParkForSemaphore(s, 0)
			q.Tried(s)
		}},
		"held back": {then: func(q *parking.Queue, s *session.Session) {
			q.Retry(0)
			q.Park(s, 0, thread.Stall{})
			q.Tried(s)
		}},
		"rejected": {then: func(q *parking.Queue, s *session.Session) {
			q.Retry(0)
			q.Tried(s)
		}},
		"closing": {then: func(q *parking.Queue, s *session.Session) {
			s.Set(session.Closing, true)
			q.Retry(0)
		}},
		"gone": {then: (*parking.Queue).Forget},
	} {
		t.Run(name, func(t *testing.T) {
			r := exectest.New(t)
			first, second := r.Connect(), r.Connect()
			wakes := 0
			m := &parking.Semaphore{Wake: func() { wakes++ }}
			q := &parking.Queue{Aging: new(thread.Aging), Semaphore: m, Counts: new(parking.Counts)}
			m.TryShare()
			exectest.Equal(t, "acquired while it is held", m.TryAcquire(first) || m.TryAcquire(second), false)
			q.ParkForSemaphore(first, 0)
			m.Release()
			exectest.Equal(t, "wakes by the release", wakes, 1)

			c.then(q, first)
			exectest.Equal(t, "the second is woken", wakes == 2, !c.keeps)
			exectest.Equal(t, "the second acquires", m.TryAcquire(second), !c.keeps)
		})
	}
}

func TestRunningRequestsDoNotStarveAWaiter(t *testing.T) {
	waiter := exectest.New(t).Connect()
	m := &parking.Semaphore{Wake: func() {}}
	exectest.Equal(t, "shared while nobody waits", m.TryShare(), true)
	exectest.Equal(t, "acquired while it is held", m.TryAcquire(waiter), false)
	exectest.Equal(t, "shared while somebody waits", m.TryShare(), false)
	m.Release()
	exectest.Equal(t, "acquired after the release", m.TryAcquire(waiter), true)
}
