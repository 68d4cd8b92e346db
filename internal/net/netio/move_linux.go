//go:build linux && !portable

package netio

import "golang.org/x/sys/unix"

// Connections move between epoll loops, because the number of loops in use follows the load.
//
// Spreading connections over all loops from the start would need no moves. But on cheap commands a second loop can
// lower the throughput: batches shrink, and wake-ups multiply. So package balance adds a loop only when that pays, and
// since clients keep their connections for long, the existing ones have to move.
//
// A Conn has no lock, so its ownership is passed on in three steps:
//
//  1. Between two turns, the old loop removes the connection from its table and its epoll set. It skips one that is on
//     any of its work lists, that is suspended or closing, or whose move the handler refuses.
//  2. It stores the new loop in Conn.loop, and posts a call of adopt there. Nobody owns the connection now.
//  3. The new loop inserts the connection and calls Handler.Moved.
//
// Input waits in the socket meanwhile. Messages wait in the connection's own mailbox, and so keep their order; see
// inbox.go. A loop that has to give up all its connections tries the skipped ones again after each Cron.

// Transfer asks epoll loop from to give half of its idle connections, and half of its active ones,
// to loop to. Any goroutine may call it.
func (s *Server) Transfer(from, to int) {
	target := s.loops[to]
	s.loops[from].postCall(func(l *Loop) {
		l.drv.(*epollLoop).move = transfer{pending: true, to: target}
	})
}

// transfer is a move of connections that a loop has been asked for.
type transfer struct {
	pending bool
	all     bool  // every connection, to the loops in use; else half of them
	to      *Loop // unless all
}

// carryOut moves connections at the end of a turn, when none of them is in use.
func (e *epollLoop) carryOut() {
	t := e.move
	e.move = transfer{}
	l := e.l
	if l.srv.isClosing() || t.all && l.Index < l.srv.Active() {
		e.leaving = false
		return
	}
	turn := [2]int{} // counts idle and active connections separately
	for _, c := range l.conns {
		if c == nil {
			continue
		}
		to := t.to
		if t.all {
			to = l.srv.chooseActive()
		} else {
			kind := 0
			if l.epoch-c.seen <= 1 {
				kind = 1
			}
			turn[kind]++
			if turn[kind]%2 != 0 {
				continue
			}
		}
		if to != l {
			e.give(c, to)
		}
	}
	e.leaving = t.all && l.NumConns() > 0 && l.Index >= l.srv.Active()
}

// give moves c to another loop, unless its state forbids that.
func (e *epollLoop) give(c *Conn, to *Loop) {
	l := e.l
	if c.is(isClosing|isFlushing|isHeld|isAgain|isDirty|isSuspended) || !l.srv.mayMove(c, to) {
		return
	}
	l.remove(c)
	if err := e.set.ctl(unix.EPOLL_CTL_DEL, int(c.fd), 0, 0, 0); err != nil {
		l.insert(c)
		c.Close(err)
		return
	}
	c.loop.Store(to)
	to.postCall(func(now *Loop) { now.drv.(*epollLoop).adopt(c, l) })
}

func (s *Server) mayMove(c *Conn, to *Loop) bool {
	return s.mover == nil || s.mover.Moving(c, to)
}

// adopt takes c in, as a new connection or from another loop.
func (e *epollLoop) adopt(c *Conn, from *Loop) {
	l := e.l
	l.insert(c)
	c.seen = l.epoch
	c.setLowWater(0) // only the old loop knew that it had to clear the mark
	err := ErrServerClosed
	if !l.stopped {
		err = e.set.ctl(unix.EPOLL_CTL_ADD, int(c.fd), eventsOf(c), c.slot, int32(c.ID))
	}
	if from == nil {
		c.born = l.srv.barriers.generation.Load()
		l.srv.handler.Open(c)
	} else {
		l.srv.handler.Moved(c, from)
		l.deliver(c)
	}
	switch {
	case err != nil:
		c.Close(err)
	case l.srv.barriers.dropped(c): // a Revoke has missed c between two loops
		c.Close(ErrDropped)
	case c.tls != nil && from == nil:
		e.firstInput(c)
	}
}
