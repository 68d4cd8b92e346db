package netio

import "slices"

// holds is a loop's part in holding output back.
type holds struct {
	conns    []*Conn // have output behind a barrier
	barrier  uint64  // of all output of this turn; 0 for none
	guarded  uint64  // the guard's last answer
	outdated bool    // there is output that is newer than that answer
}

// guard notes that c has new output that needs the guard's barrier.
func (h *holds) guard(c *Conn) {
	c.state |= isGuarded
	h.outdated = true
}

// takeBarrier returns the barrier of the output that c has got since its last flush. Usually one
// answer of the guard serves a whole turn, but Drained and Closed may add output in between.
func (h *holds) takeBarrier(l *Loop, c *Conn) uint64 {
	barrier := h.barrier
	if c.is(isExempt) && !c.is(isGuarded) {
		barrier = 0
	}
	c.state &^= isExempt
	if c.out != nil {
		barrier = max(barrier, c.out.TakeRequired())
	}
	if !c.is(isGuarded) {
		return barrier
	}
	c.state &^= isGuarded
	if h.outdated {
		h.guarded, h.outdated = l.srv.barriers.askGuard(), false
	}
	return max(barrier, h.guarded)
}

// holdBack puts this turn's output of c behind its barrier, unless that has been released.
// It reports whether c has held output. Every flush begins with it.
func (h *holds) holdBack(l *Loop, c *Conn) bool {
	barrier := h.takeBarrier(l, c) // before passedFor, which sees a Revoke
	if acks := c.is(isAcking); !l.srv.barriers.passedFor(c).Lets(barrier, acks) {
		l.spill(c, 0)
		if c.out != nil && c.out.End() > c.outStart {
			c.out.Hold(c.outStart, barrier, acks)
		}
	}
	return c.out != nil && c.out.Held()
}

// remember adds c to the connections that wait for a barrier.
func (h *holds) remember(l *Loop, c *Conn) {
	c.state |= isHeld
	h.conns = append(h.conns, c)
	if len(h.conns) == 1 {
		l.counts.held.Store(true)
	}
	if !c.out.Blocked(l.srv.barriers.passedFor(c)) {
		h.postUnhold(l) // the release came before it could see the flag
	}
}

// forget undoes remember for a connection that leaves the loop.
func (h *holds) forget(c *Conn) {
	if c.is(isHeld) {
		c.state &^= isHeld
		i := slices.Index(h.conns, c)
		h.conns = slices.Delete(h.conns, i, i+1)
	}
}

// postUnhold has l call unhold. Any goroutine may call it.
func (*holds) postUnhold(l *Loop) { l.postCall(func(l *Loop) { l.holds.unhold(l) }) }

// unhold schedules a flush of the held connections whose first barrier has been released. Those
// that have further ones return to the list then.
func (h *holds) unhold(l *Loop) {
	h.conns = slices.DeleteFunc(h.conns, func(c *Conn) bool {
		if !c.is(isClosing) {
			if c.out != nil && c.out.Blocked(l.srv.barriers.passedFor(c)) {
				return false
			}
			l.touch(c)
		}
		c.state &^= isHeld
		return true
	})
	if len(h.conns) == 0 {
		l.counts.held.Store(false)
	}
}

// closeDropped closes the connections of l that Server.Revoke has ended.
func (h *holds) closeDropped(l *Loop) {
	l.Conns(func(c *Conn) bool {
		if l.srv.barriers.dropped(c) {
			c.Close(ErrDropped)
		}
		return true
	})
	h.unhold(l) // in one pass, where forget would search the list for each
}
