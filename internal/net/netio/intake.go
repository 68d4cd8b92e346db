package netio

// This file connects a loop to package intake, which explains the permits for large requests.

// mayReadLarge reports whether c, whose handler wants a large request, may be read now. If not, c is not polled for
// input until it has a permit.
func (l *Loop) mayReadLarge(c *Conn) bool {
	in := c.largeInput()
	if in.inIntake {
		return true // a connection that still waits gets an event only when its peer hangs up
	}
	limit := l.srv.intakeLimit()
	if limit == 0 {
		return true
	}
	in.inIntake = true
	granted := l.intake.Enter(c, max(min(c.want, limit), in.usual), limit, l.srv.opts.Clock.Mono())
	if !granted {
		c.state |= isReadOff
		l.drv.poll(c)
	}
	return granted
}

// intakeLimit is each loop's share of Options.Intake.
func (s *Server) intakeLimit() int {
	if s.opts.Intake == nil {
		return 0
	}
	return s.opts.Intake() / int(s.active.Load())
}

// leaveIntake is called when a large request of c has been consumed, or c leaves the loop.
func (l *Loop) leaveIntake(c *Conn) {
	if c.large == nil || !c.large.inIntake {
		return
	}
	c.large.inIntake = false
	if waited := l.intake.Leave(c); waited {
		l.pollInput(c)
	}
	l.advanceIntake()
}

// advanceIntake resumes reading from the connections whose turn has come.
func (l *Loop) advanceIntake() {
	for l.intake.HasWaiters() {
		c, ok := l.intake.Next(l.srv.intakeLimit(), l.srv.opts.Clock.Mono())
		if !ok {
			l.rest = 0 // only Cron notices that a permit or a wait has timed out
			return
		}
		l.pollInput(c)
	}
}

func (l *Loop) pollInput(c *Conn) {
	if !c.Closing() {
		c.state &^= isReadOff
		l.drv.poll(c)
	}
}
