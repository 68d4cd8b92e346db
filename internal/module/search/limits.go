package search

import (
	"errors"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/memory/budget"
)

// minChunkTime is how long a cursor may take, whatever its timeout, to get to its first document.
// It cannot pause before that.
const minChunkTime = 500 * time.Millisecond

// Limits enforces the time and memory limits of one query.
//
// The command's budget enforces the memory limit and search-max-timeout (the ceiling). When it is spent, the command
// fails. The timer enforces the query's own timeout. When that expires, the search ends, but the results so far can
// still be written.
type Limits struct {
	ctx      *command.Ctx
	request  *Request
	reader   *reader // polled on every deadline check, to end the time slice
	clock    clock.Clock
	timer    budget.Budget
	deadline func() bool // the timer's deadline check
	ceiling  int64       // search-max-timeout in milliseconds; 0 for none

	// arrived and began are the start times of the command and of its current attempt.
	arrived, began clock.Mono

	cannotPause bool // a cursor that stopped now would have to do the same work again
	searchEnded bool
	late        bool // the timeout expired before EndSearch
}

func (l *Limits) init(s *Service, reader *reader, r *Request) {
	l.ctx, l.request, l.reader, l.clock = reader.ctx, r, reader, s.Clock
	l.ceiling = s.Config.Int(SettingMaxTimeout)
	l.deadline = l.expired
	l.arrived = s.Clock.Mono()
	reader.beginSlice(l.arrived)
	l.timer.SetPollSteps(s.Slice.Steps)
	b := l.Budget()
	b.SetPollSteps(s.Slice.Steps)
	b.SetLocks(reader)
	b.SetDeadline(func() bool {
		if !l.timer.Check() { // work charged only to the budget also counts toward the timeout
			l.reader.poll()
		}
		return l.over(l.arrived, l.ceiling)
	})
}

// end makes the command's budget, which outlives l, stop calling l and the reader. The ceiling still applies.
func (l *Limits) end() {
	b := l.Budget()
	b.SetLocks(nil)
	if errors.Is(b.Err(), budget.ErrDeadline) {
		return // the budget no longer checks its deadline, and setting a new one would clear the error
	}
	source, arrived, ceiling := l.clock, l.arrived, l.ceiling
	b.SetDeadline(func() bool { return hasPassed(source, arrived, ceiling) })
}

// start resets the timeout for a new attempt at the query.
func (l *Limits) start() {
	l.cannotPause = false
	l.searchEnded = false
	l.late = false
	l.began = l.clock.Mono()
	l.reader.beginSlice(l.began)
	l.timer.SetDeadline(l.deadline)
}

// hasPassed reports whether limit milliseconds have elapsed since a monotonic time. A limit of 0 never passes.
func hasPassed(c clock.Clock, since clock.Mono, limit int64) bool {
	return limit > 0 && c.Mono().Sub(since).Milliseconds() >= limit
}

func (l *Limits) over(since clock.Mono, limit int64) bool { return hasPassed(l.clock, since, limit) }

// expired is the timer's deadline check. A spent budget and search-max-timeout stop a query at any stage. The query's
// own timeout stops only the search, not the writing of the reply, and excludes the waits between time slices.
func (l *Limits) expired() bool {
	l.reader.poll()
	began, timeout := l.began.Add(l.reader.waited), l.request.Timeout
	switch {
	case l.Budget().Spent(), l.over(l.arrived, l.ceiling):
		return true
	case l.searchEnded:
		return false
	case l.request.Chunk == 0: // not a cursor
		return l.over(began, timeout)
	case l.cannotPause:
		return l.over(began, timeout) && l.over(began, minChunkTime.Milliseconds())
	}
	return l.over(began, timeout) || l.over(l.arrived, (l.ceiling+1)/2) // pause well before the ceiling
}

// Budget returns the command's budget. Once it is spent, the query fails.
func (l *Limits) Budget() *budget.Budget { return l.ctx.Budget() }

// Expired counts a small piece of work and reports whether the query has to stop.
func (l *Limits) Expired() bool { return !l.timer.Work(1) }

// ChargeReply charges the budget for the reply so far, plus more bytes that are about to be written. It reports whether
// the query may continue.
func (l *Limits) ChargeReply(more int) bool {
	const bytesPerStep = 64
	if !l.Budget().Work(1+more/bytesPerStep) || !l.ctx.ChargeReply(more) {
		return false
	}
	if l.ctx.W.Mark()+more > l.reader.prepared {
		l.reader.prepareReply(more)
	}
	return true
}

// EndSearch stops the query's own clock, so that what has been found can be written. It may be called again.
func (l *Limits) EndSearch() {
	if l.searchEnded {
		return
	}
	l.late = l.timer.Spent()
	l.searchEnded = true
	l.timer.SetDeadline(l.deadline)
	l.timer.Check()
}

// NoteProgress says that a cursor has got further since Match, so that it can pause from now on.
func (l *Limits) NoteProgress() { l.cannotPause = l.cannotPause && l.timer.Spent() }

// Paused reports whether a cursor has run out of time for this chunk and can resume later without losing results.
func (l *Limits) Paused() bool {
	isCursor := l.request.Chunk > 0
	mayPause := isCursor && !l.cannotPause && !l.searchEnded
	return mayPause && l.timer.Spent() && !l.Budget().Spent()
}

// timedOut reports whether the result lacks something because of a limit.
func (l *Limits) timedOut() bool {
	stoppedForGood := l.timer.Spent() && !l.Paused()
	return l.late || stoppedForGood || l.Budget().Spent()
}

// cutShort reports whether a limit has ended the writing of the reply.
func (l *Limits) cutShort() bool {
	stoppedWhileWriting := l.searchEnded && l.timer.Spent()
	return stoppedWhileWriting || l.Budget().Spent()
}
