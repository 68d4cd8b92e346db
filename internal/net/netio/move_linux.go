//go:build linux && !portable

package netio

import (
	"slices"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"sigrun/internal/net/netio/balance"
)

// Connections move between epoll loops, because the number of loops in use follows the load.
//
// Spreading connections over all loops from the start would need no moves. But on cheap commands a second loop can
// lower the throughput: batches shrink, and wake-ups multiply. So package balance adds loops only when that pays, and
// since clients keep their connections for long, the existing ones have to move.
//
// A Conn has no lock, so its ownership is passed on in three steps:
//
//  1. Between two turns, the old loop removes the connection from its table and its epoll set. It skips one that has
//     output to flush, or that is suspended or closing.
//  2. It stores the new loop in Conn.loop, and posts a call of take there. Nobody owns the connection now.
//  3. The new loop inserts the connection and calls Handler.Moved.
//
// Input waits in the socket meanwhile. Messages wait in the connection's own mailbox, and so keep their order; see
// inbox.go. A loop that is out of use tries the skipped connections again after each Cron.
//
// Connections travel in batches, one for each pair of loops, because the handler stops all loops for a move.

// Connections are balanced by count. Idle and busy ones are counted separately, or a loop could get only idle ones.
const (
	idleConns = iota
	busyConns // input in this or the previous Cron period, or still buffered
	connKinds
)

// byKind returns the loop's connections, split into idle and busy.
func (e *epollLoop) byKind() (kinds [connKinds][]*Conn) {
	for c := range e.l.Conns {
		kind := idleConns
		if e.l.epoch-c.seen <= 1 || c.is(isAgain) {
			kind = busyConns
		}
		kinds[kind] = append(kinds[kind], c)
	}
	return kinds
}

// postMove has the loop call move at the end of a turn. Any goroutine may call it.
func (e *epollLoop) postMove(move func()) {
	e.l.postCall(func(*Loop) { e.moves = append(e.moves, move) })
}

// Transfer asks epoll loop from to give half of its idle connections, and half of its busy ones,
// to loop to. Any goroutine may call it.
func (s *Server) Transfer(from, to int) {
	e := s.epolls[from]
	e.postMove(func() {
		for _, conns := range e.byKind() {
			e.give(conns, len(conns)/2, s.epolls[to])
		}
	})
}

// resize puts the first n loops in use, and spreads the connections evenly over them. Each loop that was in use counts
// its own connections, and the last one to do so plans the moves. Only the balancer calls resize.
func (s *Server) resize(n int) {
	before := s.Active()
	s.planning.Add(1)
	s.active.Store(int32(n))
	counts := [connKinds][]int{make([]int, before), make([]int, before)}
	var counted atomic.Int32
	for i, e := range s.epolls[:before] {
		e.postMove(func() {
			for kind, conns := range e.byKind() {
				counts[kind][i] = len(conns)
			}
			isLast := counted.Add(1) == int32(before)
			if isLast {
				s.spread(counts)
				s.planning.Add(-1)
			}
		})
	}
}

func (s *Server) spread(counts [connKinds][]int) {
	for kind := range counts {
		for _, t := range balance.Spread(counts[kind], s.Active()) {
			e := s.epolls[t.From]
			e.postMove(func() { e.give(e.byKind()[kind], t.Conns, s.epolls[t.To]) })
		}
	}
}

// giveRest moves the remaining connections of a deactivated loop to an active one.
func (e *epollLoop) giveRest() {
	s := e.l.srv
	e.give(slices.Collect(e.l.Conns), e.l.NumConns(), s.epolls[e.l.Index%s.Active()])
}

// give moves n of conns to another loop, or as many as can move now. It overwrites conns.
func (e *epollLoop) give(conns []*Conn, n int, to *epollLoop) {
	l := e.l
	if to == e || l.srv.isClosing() {
		return
	}
	conns = slices.DeleteFunc(conns, (*Conn).mustStay)
	n = min(n, len(conns))
	var batch []*Conn
	for i := range n {
		// Neighbours tend to come from one application and to be equally heavy, so pick at even distances.
		c := conns[int64(i+1)*int64(len(conns))/int64(n)-1]
		l.remove(c)
		if err := e.set.ctl(unix.EPOLL_CTL_DEL, int(c.fd), 0, 0, 0); err != nil {
			l.insert(c)
			c.Close(err)
			continue
		}
		c.seen -= l.epoch // epochs are per loop, so make seen relative; register converts it back
		c.loop.Store(to.l)
		batch = append(batch, c)
	}
	l.again = slices.DeleteFunc(l.again, func(c *Conn) bool { return c.Loop() != l })
	if len(batch) > 0 {
		to.l.postCall(func(*Loop) { to.take(batch, l) })
	}
}

func (c *Conn) mustStay() bool {
	isEnding := c.is(isClosing|isFlushing) || c.tls != nil && c.tls.end != nil
	mayNotFit := c.subscriber.Load() && c.Loop().srv.opts.Limiter.Limit() > 0
	return isEnding || mayNotFit || c.is(isHeld|isDirty|isSuspended)
}

// take takes in connections from another loop.
func (e *epollLoop) take(batch []*Conn, from *Loop) {
	l := e.l
	errs := make([]error, len(batch))
	for i, c := range batch {
		errs[i] = e.register(c)
		if c.is(isAgain) {
			l.again = append(l.again, c)
		}
	}
	l.srv.handler.Moved(batch, from)
	for i, c := range batch {
		l.deliver(c)
		switch {
		case errs[i] != nil:
			c.Close(errs[i])
		case l.srv.barriers.dropped(c): // a Revoke has missed c between two loops
			c.Close(ErrDropped)
		}
	}
}

// adopt takes in a new connection.
func (e *epollLoop) adopt(c *Conn) {
	srv := e.l.srv
	err := e.register(c)
	c.generation = srv.barriers.generation.Load()
	srv.handler.Open(c)
	switch {
	case err != nil:
		c.Close(err)
	case srv.barriers.dropped(c):
		c.Close(ErrDropped)
	case c.tls != nil:
		e.firstInput(c)
	}
}

// register adds c to the loop and its epoll set. After an error, the caller tells the handler of c and then closes it.
func (e *epollLoop) register(c *Conn) error {
	e.l.insert(c)
	c.seen += e.l.epoch
	c.setLowWater(0) // only the old loop knew that it had to clear the mark
	if e.l.stopped {
		return ErrServerClosed
	}
	return e.set.ctl(unix.EPOLL_CTL_ADD, int(c.fd), eventsOf(c), c.slot, int32(c.ID))
}
