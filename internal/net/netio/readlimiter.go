package netio

// This file connects a loop to package readlimit, which explains the permits for large requests.

// mayReadLarge reports whether c, whose handler wants a large request, may be read now. If not, c is not polled for
// input until it has a permit.
func (l *Loop) mayReadLarge(c *Conn) bool {
	in := c.largeInput()
	if in.inReadLimiter {
		return true // a connection that still waits gets an event only when its peer hangs up
	}
	limit := l.srv.readLimit()
	if limit == 0 {
		return true
	}
	in.inReadLimiter = true
	granted := l.readLimiter.Enter(c, max(min(c.want, limit), in.usual), limit, l.srv.opts.Clock.Mono())
	if !granted {
		c.state |= isReadOff
		l.drv.poll(c)
	}
	return granted
}

// readLimit returns how many bytes the large requests that are arriving at one loop should take, or 0 for any number.
func (s *Server) readLimit() int {
	if s.opts.Limiter.Limit() == 0 {
		return 0
	}
	return int(s.opts.Limiter.Reserve()) / int(s.active.Load())
}

// leaveReadLimiter is called when a large request of c has been consumed, or c leaves the loop.
func (l *Loop) leaveReadLimiter(c *Conn) {
	if c.large == nil || !c.large.inReadLimiter {
		return
	}
	c.large.inReadLimiter = false
	if waited := l.readLimiter.Leave(c); waited {
		l.pollInput(c)
	}
	l.advanceReadLimiter()
}

// advanceReadLimiter resumes reading from the connections whose turn has come.
func (l *Loop) advanceReadLimiter() {
	room := l.srv.opts.Limiter.Room()
	for l.readLimiter.HasWaiters() {
		if room < 0 { // even requests that have waited too long must not all be read at once
			l.rest = 0
			return
		}
		c, ok := l.readLimiter.Next(l.srv.readLimit(), l.srv.opts.Clock.Mono())
		if !ok {
			l.rest = 0 // only Cron notices that a permit or a wait has timed out
			return
		}
		room -= int64(c.want)
		l.pollInput(c)
	}
}

func (l *Loop) pollInput(c *Conn) {
	if !c.Closing() {
		c.state &^= isReadOff
		l.drv.poll(c)
	}
}
