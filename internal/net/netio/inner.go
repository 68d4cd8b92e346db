package netio

// innerTurns lets a loop serve connections during a Tick that takes long, as with a slow script.
// Inner turns run inside that Tick, with their own lists and output. They leave alone the one
// connection that stays with the Tick: it is marked ready before they read anything. Messages for
// the handler and for connections wait until the Tick ends, because they may concern that
// connection.
type innerTurns struct {
	gathered
	out      []byte
	requests int
	running  bool    // an inner turn is running
	spared   []*Conn // closing connections that stay with the Tick until it ends
	drv      any     // the driver's
}

// Ready returns the connections of the running Tick. Only Tick may call it.
func (l *Loop) Ready() []*Conn { return l.ready }

// BeginTurns prepares for Turn. It removes all connections but stay from the running Tick, and
// returns the list that replaces Tick's argument. The unconsumed input of the others comes again in
// a later turn. Only Tick may call it, and must call EndTurns before it returns.
func (l *Loop) BeginTurns(stay *Conn) (ready []*Conn) {
	for _, c := range l.ready {
		if c == stay {
			ready = append(ready, c)
			continue
		}
		l.keep(c)
		if c.carry != nil && !c.is(isAgain) {
			c.state |= isAgain
			l.again = append(l.again, c)
		}
	}
	l.ready = ready
	l.inner = &innerTurns{}
	l.inner.out = l.inner.arena.Reset(nil)
	l.inner.again, l.again = l.again, nil
	return ready
}

// Turn serves the loop's connections in the middle of a Tick, without waiting for
// input. The handler is called as usual, except for Message, and for Cron, which only
// the net driver calls. Output queued earlier is sent first. Out and Requests are
// restored afterwards.
func (l *Loop) Turn() {
	l.flushDirty()
	l.swapInner()
	l.inner.running = true
	l.drv.innerTurn()
	l.inner.running = false
	l.swapInner()
	l.closing = append(l.closing, l.inner.spared...)
	clear(l.inner.spared)
	l.inner.spared = l.inner.spared[:0]
}

func (l *Loop) swapInner() {
	n := l.inner
	l.gathered, n.gathered = n.gathered, l.gathered
	l.Out, n.out = n.out, l.Out
	l.Requests, n.requests = n.requests, l.Requests
}

// EndTurns ends what BeginTurns began. Work that was deferred meanwhile runs after the Tick.
func (l *Loop) EndTurns() {
	n := l.inner
	if n == nil {
		return
	}
	l.inner = nil
	n.arena.Close(n.out)
	l.again = append(l.again, n.again...)
	for _, c := range l.ready {
		l.drv.poll(c) // its reader may be waiting with input
	}
	l.postCall(func(*Loop) {}) // the inbox is not empty
}

// spares reports whether the closing connection c belongs to the outer Tick. If so, it closes when that ends.
func (l *Loop) spares(c *Conn) bool {
	if l.inner == nil || !l.inner.running || !c.is(isReady) {
		return false
	}
	l.inner.spared = append(l.inner.spared, c)
	return true
}
