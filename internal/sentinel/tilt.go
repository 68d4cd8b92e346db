package sentinel

import (
	"time"

	"sigrun/internal/sys/logs"
)

// tilt is the state of TILT mode ("TILT mode" in Valkey's description).
//
// Failure detection compares the present time with that of the last reply. After the process has stalled, or a clock
// has jumped, every instance seems to have been silent. Steps normally follow each other within 100 ms, so a Sentinel
// notices such a gap. For a while it then goes on monitoring and voting, but marks nothing as down and reconfigures
// no server.
type tilt struct {
	on        bool
	enteredAt time.Duration
	count     int64
}

// setTime moves the node to the moment m, and enters or leaves TILT. The wall clock counts too, because the monotonic
// one stands still while a machine is suspended.
func (c *core) setTime(m Moment) {
	elapsed := m.Now - c.now
	wallElapsed := m.Wall.Sub(c.wall)
	c.now, c.wall = m.Now, m.Wall

	jumpedAhead := max(elapsed, wallElapsed) > c.periods.TiltTrigger.Duration()
	jumpedBack := wallElapsed < -minTick
	switch {
	case jumpedAhead || jumpedBack:
		c.tilt = tilt{on: true, enteredAt: c.now, count: c.tilt.count + 1}
		c.do(Event{logs.Warning, "+tilt", "#tilt mode entered"})
	case c.tilt.on && c.since(c.tilt.enteredAt) >= c.periods.Tilt.Duration():
		c.tilt.on = false
		c.do(Event{logs.Warning, "-tilt", "#tilt mode exited"})
	}
}

// Tilt tells whether the node is in TILT, for how long, and how often it has entered it.
func (n *Node) Tilt() (on bool, since time.Duration, total int64) {
	t := n.core.tilt
	return t.on, n.core.since(t.enteredAt), t.count
}
