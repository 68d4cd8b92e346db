package netio

// innerTurns is how a loop serves connections although its handler is not done with a
// Tick, and won't be for long: by turns within the one that runs, which have lists and
// output of their own. The one connection that stays with the Tick is left alone: it is
// ready before an inner turn has read anything. Letters for the handler, and for
// connections, wait until the Tick is over, for they may be about that one.
type innerTurns struct {
	gathered
	out      []byte
	requests int
	running  bool    // one is
	spared   []*Conn // that are to be closed, but stay with the Tick
	drv      any     // the driver's
}

// Ready is what Tick was called for. Only Tick may ask.
func (l *Loop) Ready() []*Conn { return l.ready }

// BeginTurns prepares for Turn: of all connections of the Tick that runs only stay
// remains, in the returned list, which replaces the one that Tick has got. What the
// handler has not consumed of the others comes again. Only Tick may call it; at its end
// it calls EndTurns.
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

// EndTurns ends what BeginTurns began. What has waited meanwhile comes after the Tick.
func (l *Loop) EndTurns() {
	n := l.inner
	if n == nil {
		return
	}
	l.inner = nil
	n.arena.Close(n.out)
	l.again = append(l.again, n.again...)
	for _, c := range l.ready {
		l.drv.poll(c) // who has input for it may wait
	}
	l.postCall(func(*Loop) {}) // the inbox is not empty
}

// spares reports whether c, which is to be closed, stays with the Tick that runs, at
// whose end it will be.
func (l *Loop) spares(c *Conn) bool {
	if l.inner == nil || !l.inner.running || !c.is(isReady) {
		return false
	}
	l.inner.spared = append(l.inner.spared, c)
	return true
}
