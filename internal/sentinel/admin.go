package sentinel

import (
	"slices"

	"sigrun/internal/repl/wire"
	"sigrun/internal/sentinel/conf"
	"sigrun/internal/sys/logs"
)

// Groups returns all groups, oldest first. The caller must not change the slice.
func (n *Node) Groups() []*Group { return n.core.groups }

// Group returns the group with that name, or nil.
func (n *Node) Group(name string) *Group { return n.core.findGroup(name) }

// Monitor adds a group. If its primary has a host name, call Resolved first. The error is a
// conf.Error.
func (n *Node) Monitor(saved conf.Group) error {
	c := &n.core
	switch {
	case !wire.IsWord(saved.Name):
		return conf.ErrName
	case c.findGroup(saved.Name) != nil:
		return conf.ErrDuplicate
	}

	g := &Group{
		core:        c,
		name:        saved.Name,
		policy:      saved.Policy,
		configEpoch: saved.ConfigEpoch,
		odownSince:  never,
	}
	g.ballot = ballot{group: g, Vote: Vote{Nobody, saved.VoteEpoch}, delayUntil: never}
	g.primary = newServer(g, wire.Primary, saved.Primary)
	for _, a := range saved.Replicas {
		if g.serverAt(a) == nil {
			g.addReplica(a)
		}
	}
	for _, p := range saved.Peers {
		duplicate := func(other *peer) bool { return other.runID == p.ID || c.same(other.addr, p.Addr) }
		if p.ID != c.id && !slices.ContainsFunc(g.peers, duplicate) {
			g.addPeer(p.ID, p.Addr)
		}
	}

	c.groups = append(c.groups, g)
	g.changed()
	g.emit(logs.Warning, "+monitor", g.primary.describe()+" quorum "+itoa(g.policy.Quorum))
	return nil
}

// forget drops all that the group has learned, except its epochs and its primary.
func (g *Group) forget() {
	for _, s := range g.servers() {
		s.disconnect()
	}
	for _, p := range g.peers {
		p.cmd.release()
	}
	g.primary = newServer(g, wire.Primary, g.serving().addr)
	g.replicas, g.peers = nil, nil
	g.failover = nil
	g.odownSince = never
	g.ballot.delayUntil = never
	g.changed()
}

// Remove is SENTINEL REMOVE. The group must not be used afterwards.
func (g *Group) Remove() {
	g.primary.warn("-monitor")
	g.awake = true // never cleared, so a late reply cannot add g to core.awake again
	g.forget()

	c := g.core
	isThis := func(other *Group) bool { return other == g }
	c.groups = slices.DeleteFunc(c.groups, isThis)
	c.awake = slices.DeleteFunc(c.awake, isThis)
}

// Reset is SENTINEL RESET: it forgets the replicas, the peers and any failover. Those that still exist are soon
// discovered again.
func (g *Group) Reset() {
	g.forget()
	// Delay the first dial, so that the client gets to see the empty group.
	g.primary.cmd.dialedAt = g.core.now
	g.primary.subscription.dialedAt = g.core.now
	g.primary.publisher.dialedAt = g.core.now
	g.primary.warn("+reset-master")
}

// Policy returns a copy of the group's settings.
func (g *Group) Policy() conf.Policy { return g.policy }

// SetPolicy is SENTINEL SET. change describes it for the event. New credentials take effect at once.
func (g *Group) SetPolicy(p conf.Policy, change string) {
	if p.User != g.policy.User || p.Password != g.policy.Password {
		for _, s := range g.servers() {
			s.disconnect()
		}
	}
	g.policy = p
	g.changed()
	g.emit(logs.Warning, "+set", g.primary.describe()+" "+change)
}

// Failover is SENTINEL FAILOVER. It only starts the failover, which may still be aborted. Forced also cuts short a
// handover that is running. The error is an Error.
func (g *Group) Failover(mode Mode) error {
	switch f := g.failover; {
	case mode == Forced && f.mayPause() && f.handover.wanted:
		f.mode = Forced
		f.abandonHandover("an operator has asked for FORCE")
		return nil
	case mode == Coordinated && g.primary.info.FailoverState == "":
		return Error("NOGOODPRIMARY Primary does not support FAILOVER command")
	case f != nil:
		return Error("INPROG Failover already in progress")
	case g.bestReplica(anyReplica) == nil:
		return Error("NOGOODSLAVE No suitable replica to promote")
	}
	g.core.logf(logs.Notice, "Executing user requested FAILOVER of '%s'", g.name)
	g.startFailover(mode)
	return nil
}

// ID returns the Sentinel's ID.
func (n *Node) ID() string { return n.core.id }

// Settings returns a copy of the settings.
func (n *Node) Settings() conf.Settings { return n.core.settings }

// Configure replaces the settings, and has the file saved even if they are the same.
func (n *Node) Configure(s conf.Settings) {
	c := &n.core
	if s.User != c.settings.User || s.Password != c.settings.Password {
		for _, g := range c.groups {
			for _, p := range g.peers {
				p.cmd.close()
			}
		}
	}
	c.settings = s
	c.saves.dirty = true
}

// Periods returns the periods, which the caller may change during this step.
func (n *Node) Periods() *conf.Periods { return &n.core.periods }

// CrashPoints returns the simulated failures, which the caller may change during this step.
func (n *Node) CrashPoints() *CrashPoints { return &n.core.crashPoints }

// WhenSaved calls done, in this step or a later one, once all changes so far are on disk or
// have failed to get there.
func (n *Node) WhenSaved(done func(saved bool)) { n.core.saves.whenSaved(done) }
