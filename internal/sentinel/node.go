package sentinel

import (
	"cmp"
	"time"

	"sigrun/internal/repl/wire"
	"sigrun/internal/sentinel/conf"
	"sigrun/internal/sys/logs"
)

// minTick is the least time between regular ticks. Chance adds as much again, so that
// Sentinels do not act in step.
const minTick = 50 * time.Millisecond

// Moment is the time of a step, by both clocks.
type Moment struct {
	Now  time.Duration // monotonic
	Wall time.Time
}

// Node is the state of one Sentinel. It is not safe for concurrent use.
type Node struct {
	c        core
	tiltedAt time.Duration
	tilts    int64
}

// New returns a Sentinel in its first step. f comes from conf.Parse or from a Save, has an
// ID, and is on disk. If it could not be saved, report that with Saved.
func New(f conf.File, o Options, m Moment) *Node {
	n := &Node{c: core{opt: o, id: f.ID, epoch: f.CurrentEpoch, settings: f.Settings, periods: conf.DefaultPeriods(),
		now: m.Now, nextTick: m.Now, wall: m.Wall, links: map[LinkID]*link{}, names: map[string]*lookup{}}}
	for host, ip := range o.Resolved {
		n.c.names[host] = &lookup{ip: ip, answered: true, startedAt: m.Now}
	}
	n.c.logf(logs.Notice, "Sentinel ID is %s", f.ID)
	for _, g := range f.Groups {
		if err := n.Monitor(g); err != nil {
			panic("BUG: the file was not checked: " + err.Error())
		}
	}
	n.c.store = store{savedEpoch: f.CurrentEpoch}
	return n
}

// At begins a step. If the process has stalled or a clock has jumped, all times on record
// mislead. The node then enters TILT: for a while it only watches. The wall clock counts
// because the monotonic one stands still while a machine is suspended.
func (n *Node) At(m Moment) {
	c := &n.c
	passed, wallPassed := m.Now-c.now, m.Wall.Sub(c.wall)
	c.now, c.wall = m.Now, m.Wall
	switch {
	case max(passed, wallPassed) > c.periods.TiltTrigger.Duration() || wallPassed < -minTick:
		c.tilted, n.tiltedAt = true, c.now
		n.tilts++
		c.do(Event{logs.Warning, "+tilt", "#tilt mode entered"})
	case c.tilted && c.since(n.tiltedAt) >= c.periods.Tilt.Duration():
		c.tilted = false
		c.do(Event{logs.Warning, "-tilt", "#tilt mode exited"})
	}
}

// Tilt tells whether the node is in TILT, for how long, and how often it has entered it.
func (n *Node) Tilt() (on bool, since time.Duration, total int64) {
	return n.c.tilted, n.c.since(n.tiltedAt), n.tilts
}

// Actions ends a step, and returns what the driver has to do. The slice is valid until the
// next step.
func (n *Node) Actions() []Action {
	c := &n.c
	for i := 0; i < len(c.touched); i++ { // a group may touch itself again
		c.touched[i].touched = false
		c.touched[i].advance()
	}
	if c.store.begin(c.now, c.epoch) {
		c.do(Save{c.file()})
	}
	actions := c.actions
	c.touched, c.actions = c.touched[:0], c.actions[:0]
	return actions
}

// NextTick returns when Tick is due, by the monotonic clock.
func (n *Node) NextTick() time.Duration { return n.c.nextTick }

// Tick lets time pass.
func (n *Node) Tick() {
	n.c.nextTick = n.c.now + minTick + n.c.jitter(minTick)
	n.c.forgetUnknownNames()
	for _, g := range n.c.groups {
		g.touch()
	}
}

// Connected reports that a link is open. localIP is this end of it. Like the other events of
// links, it is ignored after a Hangup.
func (n *Node) Connected(id LinkID, localIP string) {
	if l := n.c.links[id]; l != nil {
		l.up, l.localIP, l.heardAt = true, localIP, n.c.now
		l.group.touch()
	}
}

// Lost reports that a link could not be opened, or has ended.
func (n *Node) Lost(id LinkID) {
	if l := n.c.links[id]; l != nil {
		l.close()
		l.group.touch()
	}
}

// Received reports a reply or a message from a link.
func (n *Node) Received(id LinkID, r Reply) {
	if l := n.c.links[id]; l != nil {
		if len(l.pending) > 0 && l.pending[0] != nil {
			l.group.touch()
		}
		l.receive(r)
	}
}

// Resolved reports the IP address of a host. If ip is "", the last good answer stays.
func (n *Node) Resolved(host, ip string) {
	c := &n.c
	before := cmp.Or(c.names[host], &lookup{startedAt: c.now})
	c.names[host] = &lookup{ip: cmp.Or(ip, before.ip), answered: true, startedAt: before.startedAt}
	for _, g := range before.waiting {
		g.touch()
	}
	moved := ip != "" && ip != before.ip
	c.store.dirty = c.store.dirty || moved
	if moved || !before.answered {
		for _, g := range c.groups {
			g.primary.info.refresh() // it may list a replica by this name
		}
	}
}

// Saved reports the end of a Save.
func (n *Node) Saved(err error) {
	switch c := &n.c; {
	case err == nil:
		c.logf(logs.Notice, "Sentinel new configuration saved on disk")
	case !c.store.failing:
		c.logf(logs.Warning, "WARNING: Sentinel was not able to save the new configuration on disk!!!: %v", err)
		if c.settings.DurableVotes {
			c.logf(logs.Warning, "This Sentinel votes only as a last resort until it can save its configuration. "+
				"It tries again every second.")
		}
	}
	n.c.store.end(n.c.now, err == nil)
}

// Hello reports a hello message that a peer has published here. The node believes it, so the
// driver has to check the sender's rights.
func (n *Node) Hello(text string) {
	if h, relevant := n.c.parseHello(text); relevant {
		h.believe(h.sender())
	}
}

// Ask is SENTINEL IS-PRIMARY-DOWN-BY-ADDR. It calls reply once, in this step or a later one.
func (n *Node) Ask(primary wire.Addr, proposed Vote, reply func(down bool, v Vote)) {
	for _, g := range n.c.groups {
		if !g.primary.isAt(primary) {
			continue
		}
		down := g.primary.down() && !n.c.tilted
		// A candidate that asks about a primary which this Sentinel has replaced is behind.
		if proposed.Leader == Nobody || !wire.IsWord(proposed.Leader) || proposed.Epoch > wire.MaxEpoch || g.serving() != g.primary {
			reply(down, Vote{Leader: Nobody})
		} else {
			g.vote(proposed, func(v Vote) { reply(down, v) })
		}
		return
	}
	n.c.resolve(primary.Host) // the peer may know the primary by a name
	reply(false, Vote{Leader: Nobody})
}
