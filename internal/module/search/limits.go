package search

import (
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/sys/budget"
)

// minChunkTime is how long a cursor may take, whatever its timeout, to get to its first document.
// It cannot pause before that.
const minChunkTime = 500 * time.Millisecond

// Limits are the time and the memory of one query.
//
// The command's budget has the memory and the operator's ceiling on time. When it is spent, the
// command fails. The timer has the query's own timeout. When that is over, the search ends, but what
// it has found can still be written.
type Limits struct {
	ctx     *command.Ctx
	request *Request
	clock   clock.Clock
	timer   budget.Budget
	ceiling int64 // milliseconds; 0 for none

	arrived, began int64 // the command and its current attempt, in monotonic nanoseconds

	conflict    bool // the attempt has met a busy shard, and is void
	cannotPause bool // a cursor that stopped now would have to do the same work again
	searchEnded bool
	late        bool // the time was over before EndSearch
}

func (s *Service) newLimits(c *command.Ctx, r *Request) *Limits {
	l := &Limits{ctx: c, request: r, clock: s.Clock, ceiling: s.Config.Int(SettingMaxTimeout)}
	l.arrived = s.Clock.Mono()
	c.Budget().SetDeadline(func() bool {
		l.timer.Check() // work that only the budget hears of takes time too
		return l.over(l.arrived, l.ceiling)
	})
	return l
}

// start begins an attempt.
func (l *Limits) start() {
	l.conflict = false
	l.cannotPause = false
	l.searchEnded = false
	l.late = false
	l.began = l.clock.Mono()
	l.timer.SetDeadline(l.expired)
}

// over reports whether a limit in milliseconds, unless it is 0, has passed since a time.
func (l *Limits) over(since, limit int64) bool {
	return limit > 0 && time.Duration(l.clock.Mono()-since).Milliseconds() >= limit
}

// expired is the deadline of the timer. A conflict, a spent budget and the ceiling stop a query at any stage. Its own
// timeout stops only the search, and not the writing of the reply.
func (l *Limits) expired() bool {
	timeout := l.request.Timeout
	switch {
	case l.conflict, l.Budget().Spent(), l.over(l.arrived, l.ceiling):
		return true
	case l.searchEnded:
		return false
	case l.request.Chunk == 0: // not a cursor
		return l.over(l.began, timeout)
	case l.cannotPause:
		return l.over(l.began, timeout) && l.over(l.began, minChunkTime.Milliseconds())
	}
	return l.over(l.began, timeout) || l.over(l.arrived, (l.ceiling+1)/2) // pause before the ceiling ends it
}

// Budget is the command's. Once it is spent, the query fails.
func (l *Limits) Budget() *budget.Budget { return l.ctx.Budget() }

// Expired counts a small piece of work and reports whether the query has to stop.
func (l *Limits) Expired() bool { return !l.timer.Work(1) }

// ChargeReply charges the reply so far and more bytes that follow, and reports whether the query may go on.
func (l *Limits) ChargeReply(more int) bool {
	const bytesPerStep = 64
	return l.Budget().Work(1+more/bytesPerStep) && l.ctx.ChargeReply(more)
}

// EndSearch stops the query's own clock, so that what has been found can be written.
func (l *Limits) EndSearch() {
	l.late = l.timer.Spent()
	l.searchEnded = true
	l.timer.SetDeadline(l.expired)
	l.timer.Check()
}

// NoteProgress says that a cursor has got further since Match, so that it can pause from now on.
func (l *Limits) NoteProgress() { l.cannotPause = l.cannotPause && l.timer.Spent() }

// Paused reports whether the time for a cursor's chunk is over, and nothing is lost by that.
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
