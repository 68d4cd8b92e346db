// Package parking holds what a loop has put off because of a slow command, which usually holds its shards.
//
// A parked request has changed nothing and holds nothing. It stays in its connection's input, and starts
// again with admission when the stall has ended.
package parking

import (
	"slices"
	"sync/atomic"

	"sigrun/internal/base/event"
	"sigrun/internal/exec/session"
	"sigrun/internal/sys/thread"
)

// Counts are the numbers that INFO reports about the requests of all loops.
type Counts struct {
	Parked   atomic.Int64 // now
	Parkings atomic.Int64 // how often a request has been parked
}

// Queue is the parked requests and the other work of one loop. The loop's gate guards it.
type Queue struct {
	Aging  *thread.Aging
	Counts *Counts
	// Post passes a message to the loop.
	Post func(m any)

	sessions []waiting[*session.Session] // oldest first
	messages []waiting[any]
}

type waiting[T any] struct {
	what  T
	stall event.Event
}

// Park holds s with the request that begins at offset start of its input, until the stall has ended.
// Without a stall, s tries again when any stall ends or the urgency falls, or else at the next cron.
func (q *Queue) Park(s *session.Session, start int, stall event.Event) {
	s.Park(start)
	q.sessions = append(q.sessions, waiting[*session.Session]{what: s, stall: stall})
	if stall.Exists() {
		q.Aging.Refused(&s.Input.Age)
	}
	q.Counts.Parked.Add(1)
	q.Counts.Parkings.Add(1)
}

// Tried follows a further try of a parked request. Unless that was parked again, it ends the request's aging.
func (q *Queue) Tried(s *session.Session) {
	last := len(q.sessions) - 1
	parkedAgain := last >= 0 && q.sessions[last].what == s
	if !parkedAgain {
		s.Set(session.Parked, false)
		q.Aging.Served(&s.Input.Age)
	}
}

// Forget drops the parked request of a session that will run nothing more, if it has one.
func (q *Queue) Forget(s *session.Session) {
	if !s.Is(session.Parked) {
		return
	}
	if i := slices.IndexFunc(q.sessions, func(w waiting[*session.Session]) bool { return w.what == s }); i >= 0 {
		q.sessions = slices.Delete(q.sessions, i, i+1)
		q.Counts.Parked.Add(-1)
	}
	q.Aging.Served(&s.Input.Age)
}

// PostAfter has m posted to the loop when the stall has ended.
func (q *Queue) PostAfter(stall event.Event, m any) {
	q.messages = append(q.messages, waiting[any]{what: m, stall: stall})
}

// Empty reports whether nothing waits.
func (q *Queue) Empty() bool { return len(q.sessions)+len(q.messages) == 0 }

// Retry resumes all whose stalls have ended. It runs on the loop, at the time now in Unix milliseconds.
func (q *Queue) Retry(now int64) {
	q.release(now, event.Event.Fired)
	q.messages = slices.DeleteFunc(q.messages, func(w waiting[any]) bool {
		ended := w.stall.Fired()
		if ended {
			q.Post(w.what)
		}
		return ended
	})
}

// ReleaseAll lets each parked request start again, even if its stall goes on.
func (q *Queue) ReleaseAll(now int64) { q.release(now, func(event.Event) bool { return true }) }

func (q *Queue) release(now int64, chosen func(event.Event) bool) {
	q.sessions = slices.DeleteFunc(q.sessions, func(w waiting[*session.Session]) bool {
		if !chosen(w.stall) {
			return false
		}
		w.what.Release(now)
		q.Counts.Parked.Add(-1)
		return true
	})
}

// HoldsBack reports whether a request of s that may be slow has to wait for one that slow commands keep
// overtaking. At first that is only the clients whose last command was slow. If that does not help, it is all.
func (q *Queue) HoldsBack(s *session.Session) bool {
	urgency := q.Aging.Urgency()
	if urgency <= s.Input.Age.Urgency() {
		return false
	}
	return urgency == thread.Starving || s.Is(session.WasSlow)
}
