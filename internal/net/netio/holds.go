package netio

import "slices"

// A loop holds back the output whose barrier has not been released; see barrier.go.
//
// The output arena is reused in the next turn, so such output moves to the connection's queue, marked with its
// barrier. Later output queues up behind it, even if it needs no barrier, because replies must keep their order.
//
// Releases come from other goroutines, thousands of times a second. Waking every loop each time, to look at every
// connection, would cost too much. So a loop lists its connections with held output, and sets counters.held while
// there are any. A release wakes only the loops with that flag.
//
// No wake-up is lost, because each side writes before it reads. A release stores the position and then reads the flag.
// addHeld sets the flag and then reads the position again. At least one of them sees the other's write.

// holds tracks the output of one loop that is waiting for barriers.
type holds struct {
	conns    []*Conn // connections with output behind a barrier
	barrier  uint64  // applies to all output of this turn; 0 for none
	guarded  uint64  // cached result of askGuard
	outdated bool    // output has been queued since guarded was cached
}

// guard records that c has new output that must wait for the default barrier; see Server.SetGuard.
func (h *holds) guard(c *Conn) {
	c.state |= isGuarded
	h.outdated = true
}

// takeBarrier returns the barrier of the output that c has got since its last flush. Usually one
// answer of the guard serves a whole turn, but Drained and Closed may add output in between.
func (l *Loop) takeBarrier(c *Conn) uint64 {
	barrier := l.holds.barrier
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
	if l.holds.outdated {
		l.holds.guarded, l.holds.outdated = l.srv.barriers.askGuard(), false
	}
	return max(barrier, l.holds.guarded)
}

// holdBack puts this turn's output of c behind its barrier, unless that has been released.
// It reports whether c has held output. Every flush begins with it.
func (l *Loop) holdBack(c *Conn) bool {
	barrier := l.takeBarrier(c) // the guard must answer before passedFor checks for a Revoke
	if acks := c.is(isAcking); !l.srv.barriers.passedFor(c).Lets(barrier, acks) {
		l.spill(c, 0)
		if c.out != nil && c.out.End() > c.outStart {
			c.out.Hold(c.outStart, barrier, acks)
		}
	}
	return c.out != nil && c.out.Held()
}

// addHeld adds c to the connections that wait for a barrier.
func (l *Loop) addHeld(c *Conn) {
	c.state |= isHeld
	l.holds.conns = append(l.holds.conns, c)
	if len(l.holds.conns) == 1 {
		l.counts.held.Store(true)
	}
	if !c.out.Blocked(l.srv.barriers.passedFor(c)) {
		l.postUnhold() // a release since holdBack may have missed the flag
	}
}

// removeHeld undoes addHeld for a connection that leaves the loop.
func (l *Loop) removeHeld(c *Conn) {
	if c.is(isHeld) {
		c.state &^= isHeld
		i := slices.Index(l.holds.conns, c)
		l.holds.conns = slices.Delete(l.holds.conns, i, i+1)
	}
}

// postUnhold has l call unhold. Any goroutine may call it.
func (l *Loop) postUnhold() { l.postCall((*Loop).unhold) }

// unhold schedules a flush of each held connection whose first barrier has been released. The flush lists the
// connection again if it has more barriers.
func (l *Loop) unhold() {
	l.holds.conns = slices.DeleteFunc(l.holds.conns, func(c *Conn) bool {
		if !c.is(isClosing) {
			if c.out != nil && c.out.Blocked(l.srv.barriers.passedFor(c)) {
				return false
			}
			l.touch(c)
		}
		c.state &^= isHeld
		return true
	})
	if len(l.holds.conns) == 0 {
		l.counts.held.Store(false)
	}
}

// closeDropped closes the connections of l that Server.Revoke has ended.
func (l *Loop) closeDropped() {
	l.Conns(func(c *Conn) bool {
		if l.srv.barriers.dropped(c) {
			c.Close(ErrDropped)
		}
		return true
	})
	l.unhold() // prune the list in one pass; removeHeld would search it per connection
}
