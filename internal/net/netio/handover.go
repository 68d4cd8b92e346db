package netio

import "sigrun/internal/sys/bigbuf"

// The hand-over keeps one slow command from stalling all connections of its loop.
//
// Running commands on a pool of goroutines would do that too, but a switch of threads costs more than most commands.
// Nor can we send only the slow ones there, since we learn that a command is slow when it is already running, and its
// stack cannot move. So the command stays where it is and the loop moves, much as Go's scheduler takes the processor
// from a thread that blocks:
//
//	the slow Tick   ──── Detach, HandOver ·······(touches nothing of the loop)······· Rejoin ────▶
//	a substitute                     └──── turn ──── turn ──── turn ──── turn ────────┘
//
// The slow Tick keeps one connection, and the arenas that its views point into. The loop goes on
// sending that connection's earlier output, but does not read from it, deliver its mail, move it
// or end it. The substitute gets new arenas. Several Ticks of one loop may be away at the same time.
//
// A slow Tick must rejoin before it returns, because it returns into Loop.turn. Each driver has its
// own way to pass the loop between goroutines: see relay, and netLoop.handOver.

// Detached is what a slow Tick has taken from its loop.
type Detached struct {
	conn  *Conn
	arena bigbuf.Arena
	out   []byte
	in    []byte // the driver's input arena, if it has one
}

// Detach ends the running Tick for all connections but stay. Their unconsumed input comes again in a
// later turn. Out is new and empty afterwards, and the Tick may go on appending to the old one.
//
// The Tick itself may call Detach, or a goroutine that knows that the Tick is not using the loop. The
// caller owns the loop until it calls HandOver.
func (l *Loop) Detach(stay *Conn) *Detached {
	for _, c := range l.ready {
		if c == stay {
			continue
		}
		l.keep(c)
		if c.carry != nil {
			l.offerAgain(c)
		}
	}
	l.ready, l.carried = nil, 0
	stay.state |= isDetached
	stay.suspend()
	l.detached++

	// The output arena leaves with the slow Tick, so unsent output moves to the queues.
	for _, c := range l.dirty {
		l.spill(c, 0)
	}
	d := &Detached{conn: stay, arena: l.arena, out: l.Out}
	l.arena, l.segs = bigbuf.Arena{}, l.segs[:0]
	l.Out = l.arena.Reset(nil)
	return d
}

// HandOver lets another goroutine run the loop. The caller must not use it any more.
func (l *Loop) HandOver(d *Detached) { l.drv.handOver(d) }

// Rejoin waits until the loop is between two turns, and gives it back to the Tick that detached as d. That Tick must
// call it before returning, and must hold no lock that the loop may wait for. Rejoin restores the Tick's Out, and
// returns the slice to use in place of the Tick's ready argument.
func (l *Loop) Rejoin(d *Detached) (ready []*Conn) {
	l.drv.rejoin(d)
	l.detached--
	l.arena.Close(l.Out)
	l.arena, l.Out = d.arena, d.out

	c := d.conn
	c.state &^= isDetached
	l.ready = append(l.ready, c)
	if c.is(isClosing) {
		l.closing = append(l.closing, c) // endClosing skipped c while it was detached
		return l.ready
	}
	c.listen()
	l.postMail(c) // deliver has skipped c while it was detached
	return l.ready
}

// closeAll closes the connections of a stopping loop. It reports whether the loop can exit, which it must not while a
// Tick is detached.
func (l *Loop) closeAll() (done bool) {
	l.Conns(func(c *Conn) bool {
		c.Close(ErrServerClosed)
		return true
	})
	l.turn()
	return l.detached == 0
}
