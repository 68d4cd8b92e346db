package netio

import (
	"slices"
	"time"
)

const (
	// intakeFrom is the size in bytes from which a request needs a permit. permitMin is the least
	// that a permit counts for, because more arguments may follow the announced ones.
	intakeFrom = 128 << 10
	permitMin  = 512 << 10
	// permitsMin requests are always read, whatever their size.
	permitsMin = 2
	// After permitTime a slow sender no longer keeps others waiting. No request waits longer than intakeWait.
	permitTime = 200 * time.Millisecond
	intakeWait = 2 * time.Second
)

// intake bounds the memory of the large requests that a loop reads at the same time (see
// Options.Intake). The others wait in the order of their arrival, and TCP holds their senders
// back. That takes no longer in all than reading a little of each in turn.
type intake struct {
	reading []permit
	waiting []permit
	bytes   int // of those in reading
}

type permit struct {
	c     *Conn
	bytes int
	since int64 // by the clock's Mono
}

// intakeState is where a connection's unfinished request is in its loop's intake.
type intakeState uint8

const (
	intakeNone intakeState = iota
	intakeWaiting
	intakeAdmitted
)

// admits reports whether c, whose handler wants a large request, may be read now. If not, c is
// not polled for input until it may.
func (q *intake) admits(l *Loop, c *Conn) bool {
	in := c.largeInput()
	if in.intake != intakeNone { // one that waits only gets here when its peer hangs up
		return true
	}
	limit := l.srv.intakeLimit()
	if limit == 0 {
		return true
	}
	t := permit{c, max(min(c.want, limit), in.usual, permitMin), l.srv.opts.Clock.Mono()}
	if len(q.waiting) == 0 && q.fits(t, limit) {
		q.admit(t)
		return true
	}
	q.waiting, in.intake = append(q.waiting, t), intakeWaiting
	c.state |= isReadOff
	l.drv.poll(c)
	return false
}

// intakeLimit is each loop's share of Options.Intake.
func (s *Server) intakeLimit() int {
	if s.opts.Intake == nil {
		return 0
	}
	return s.opts.Intake() / int(s.active.Load())
}

func (q *intake) fits(t permit, limit int) bool {
	return limit == 0 || len(q.reading) < permitsMin || q.bytes+t.bytes <= limit
}

func (q *intake) admit(t permit) {
	q.reading, q.bytes = append(q.reading, t), q.bytes+t.bytes
	t.c.large.intake = intakeAdmitted
}

// leave forgets c's permit, if it has one: its request has been consumed, or c leaves the loop.
func (q *intake) leave(l *Loop, c *Conn) {
	if c.large == nil || c.large.intake == intakeNone {
		return
	}
	its := func(t permit) bool { return t.c == c }
	if c.large.intake == intakeWaiting {
		q.waiting = slices.DeleteFunc(q.waiting, its)
		listenAgain(l, c)
	} else if i := slices.IndexFunc(q.reading, its); i >= 0 {
		q.drop(i)
	}
	c.large.intake = intakeNone
	q.advance(l)
}

func (q *intake) drop(i int) {
	q.bytes -= q.reading[i].bytes
	q.reading = slices.Delete(q.reading, i, i+1)
}

// advance admits the waiting requests whose turn has come.
func (q *intake) advance(l *Loop) {
	if len(q.waiting) == 0 {
		return
	}
	now, limit := l.srv.opts.Clock.Mono(), l.srv.intakeLimit()
	for len(q.reading) > 0 && now-q.reading[0].since >= int64(permitTime) {
		q.drop(0)
	}
	for len(q.waiting) > 0 {
		t := q.waiting[0]
		if !q.fits(t, limit) && now-t.since < int64(intakeWait) {
			l.rest = 0 // Cron has to look again
			return
		}
		q.waiting = slices.Delete(q.waiting, 0, 1)
		t.since = now
		q.admit(t)
		listenAgain(l, t.c)
	}
}

func listenAgain(l *Loop, c *Conn) {
	if !c.Closing() {
		c.state &^= isReadOff
		l.drv.poll(c)
	}
}
