package sentinel

import (
	"cmp"
	"time"

	"sigrun/internal/net/resp"
	"sigrun/internal/repl/wire"
	"sigrun/internal/sentinel/conf"
	"sigrun/internal/sys/logs"
)

// minTick is the least time between regular ticks. Jitter adds up to as much again, so that Sentinels do not act in
// lockstep.
const minTick = 50 * time.Millisecond

// Moment is the time of a step, by both clocks.
type Moment struct {
	Now  time.Duration // monotonic
	Wall time.Time
}

// Node is the state of one Sentinel. It is not safe for concurrent use.
type Node struct {
	core core
}

// New returns a Sentinel in its first step. f comes from conf.Parse or from a Save, has an ID, and is on disk. If it
// could not be saved, report that with Saved.
func New(f conf.File, o Options, m Moment) *Node {
	n := &Node{core{
		opt:      o,
		id:       f.ID,
		epoch:    f.CurrentEpoch,
		settings: f.Settings,
		periods:  conf.DefaultPeriods(),
		now:      m.Now,
		wall:     m.Wall,
		nextTick: m.Now,
		links:    map[LinkID]*link{},
		names:    map[string]*lookup{},
	}}
	c := &n.core
	for host, ip := range o.Resolved {
		c.names[host] = &lookup{ip: ip, answered: true, startedAt: m.Now}
	}

	c.logf(logs.Notice, "Sentinel ID is %s", f.ID)
	for _, g := range f.Groups {
		if err := n.Monitor(g); err != nil {
			panic("BUG: the file was not checked: " + err.Error())
		}
	}
	c.saves = saves{savedEpoch: f.CurrentEpoch} // Monitor has asked for a save, but the file has all this
	return n
}

// At begins a step. If too much time has passed since the last one, the node enters TILT.
func (n *Node) At(m Moment) { n.core.setTime(m) }

// Actions ends a step, and returns what the driver has to do. The slice is valid until the next step.
func (n *Node) Actions() []Action {
	c := &n.core
	for i := 0; i < len(c.awake); i++ { // the slice grows if a group wakes itself again
		g := c.awake[i]
		g.awake = false
		g.advance()
	}
	c.awake = c.awake[:0]

	if c.saves.due(c.now) {
		c.saves.begin(c.epoch)
		c.do(Save{c.file()})
	}

	actions := c.actions
	c.actions = c.actions[:0]
	return actions
}

// NextTick returns when Tick is due, by the monotonic clock.
func (n *Node) NextTick() time.Duration { return n.core.nextTick }

// Tick wakes all groups for their periodic work, and schedules the next tick.
func (n *Node) Tick() {
	c := &n.core
	c.nextTick = c.now + minTick + c.jitter(minTick)
	c.forgetUnknownNames()
	for _, g := range c.groups {
		g.wake()
	}
}

// Connected reports that a link is open. localIP is this end of it. Like the other events of links, it is ignored
// after a Hangup.
func (n *Node) Connected(id LinkID, localIP string) {
	l := n.core.links[id]
	if l == nil {
		return
	}
	l.up = true
	l.localIP = localIP
	l.heardAt = n.core.now
	l.group.wake()
}

// Lost reports that a link could not be opened, or has ended.
func (n *Node) Lost(id LinkID) {
	if l := n.core.links[id]; l != nil {
		l.close()
		l.group.wake()
	}
}

// Received reports a reply or a message from a link.
func (n *Node) Received(id LinkID, r resp.Reply) {
	if l := n.core.links[id]; l != nil {
		l.receive(r)
	}
}

// Resolved reports the IP address of a host. If ip is "", the last good answer stays.
func (n *Node) Resolved(host, ip string) {
	c := &n.core
	before := cmp.Or(c.names[host], &lookup{startedAt: c.now})
	c.names[host] = &lookup{ip: cmp.Or(ip, before.ip), answered: true, startedAt: before.startedAt}
	for _, g := range before.waiting {
		g.wake()
	}

	moved := ip != "" && ip != before.ip
	if moved {
		c.saves.dirty = true
	}
	if moved || !before.answered {
		for _, g := range c.groups {
			g.primary.info.invalidate() // the primary may list a replica under this host name
		}
	}
}

// Saved reports the end of a Save.
func (n *Node) Saved(err error) {
	c := &n.core
	switch {
	case err == nil:
		c.logf(logs.Notice, "Sentinel new configuration saved on disk")
	case !c.saves.failing:
		c.logf(logs.Warning, "WARNING: Sentinel was not able to save the new configuration on disk!!!: %v", err)
		if c.settings.DurableVotes {
			c.logf(logs.Warning, "This Sentinel votes only as a last resort until it can save its configuration. "+
				"It tries again every second.")
		}
	}
	c.saves.end(c.now, err == nil)
}

// Hello reports a hello message that a peer has sent directly to this Sentinel. The node trusts it, so the driver has
// to check the sender's rights.
func (n *Node) Hello(text string) {
	if h, relevant := n.core.parseHello(text); relevant {
		sender := h.registerSender()
		h.accept(sender)
	}
}

// Ask is SENTINEL IS-PRIMARY-DOWN-BY-ADDR: a peer asks whether this Sentinel finds a primary down. Unless the proposed
// leader is Nobody, it also asks for a vote. Ask calls reply once, in this step or after the vote has been saved.
func (n *Node) Ask(primary wire.Addr, proposed Vote, reply func(down bool, v Vote)) {
	c := &n.core
	for _, g := range c.groups {
		if !g.primary.isAt(primary) {
			continue
		}
		down := g.primary.down() && !c.tilt.on
		wantsVote := proposed.Leader != Nobody && wire.IsWord(proposed.Leader) && proposed.Epoch <= wire.MaxEpoch
		// A candidate that asks about a primary which this Sentinel has replaced is out of date.
		replaced := g.serving() != g.primary
		if wantsVote && !replaced {
			g.ballot.cast(proposed, func(v Vote) { reply(down, v) })
		} else {
			reply(down, noVote)
		}
		return
	}
	c.resolve(primary.Host) // the peer may know the primary by a name
	reply(false, noVote)
}
