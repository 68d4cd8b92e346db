package sentinel

import (
	"slices"

	"sigrun/internal/repl/wire"
	"sigrun/internal/sentinel/conf"
	"sigrun/internal/sys/logs"
)

// Groups returns all groups, oldest first. The caller must not change the slice.
func (n *Node) Groups() []*Group { return n.c.groups }

// Group returns the group with that name, or nil.
func (n *Node) Group(name string) *Group { return n.c.group(name) }

// Monitor adds a group. If its primary has a host name, call Resolved first. The error is a
// conf.Error.
func (n *Node) Monitor(saved conf.Group) error {
	c := &n.c
	switch {
	case !wire.IsWord(saved.Name):
		return conf.ErrName
	case c.group(saved.Name) != nil:
		return conf.ErrDuplicate
	}
	g := &Group{c: c, name: saved.Name, policy: saved.Policy, configEpoch: saved.ConfigEpoch, odownSince: never,
		ballot: ballot{Vote: Vote{Nobody, saved.VoteEpoch}, holdUntil: never}}
	g.primary = newServer(g, wire.Primary, saved.Primary)
	for _, a := range saved.Replicas {
		if g.serverAt(a) == nil {
			g.addReplica(a)
		}
	}
	for _, p := range saved.Peers {
		if p.ID != c.id && !slices.ContainsFunc(g.peers, func(o *peer) bool { return o.runID == p.ID || c.same(o.addr, p.Addr) }) {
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
	g.replicas, g.peers, g.failover, g.odownSince, g.ballot.holdUntil = nil, nil, nil, never, never
	g.changed()
}

// Remove is SENTINEL REMOVE.
func (g *Group) Remove() {
	g.primary.warn("-monitor")
	g.touched = true // for good, so that a late answer cannot make it advance
	g.forget()
	isThis := func(other *Group) bool { return other == g }
	g.c.groups, g.c.touched = slices.DeleteFunc(g.c.groups, isThis), slices.DeleteFunc(g.c.touched, isThis)
}

// Reset is SENTINEL RESET.
func (g *Group) Reset() {
	g.forget()
	g.primary.cmd.dialedAt, g.primary.subscription.dialedAt = g.c.now, g.c.now // so the client can see the empty group
	g.primary.warn("+reset-master")
}

// Policy returns a copy of the group's settings.
func (g *Group) Policy() conf.Policy { return g.policy }

// SetPolicy is SENTINEL SET. change describes it for the event.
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

// Failover is SENTINEL FAILOVER. The error is an Error.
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
	case g.bestReplica(nil) == nil:
		return Error("NOGOODSLAVE No suitable replica to promote")
	}
	g.c.logf(logs.Notice, "Executing user requested FAILOVER of '%s'", g.name)
	g.stand(mode)
	return nil
}

// ID returns the Sentinel's ID.
func (n *Node) ID() string { return n.c.id }

// Settings returns a copy of the settings.
func (n *Node) Settings() conf.Settings { return n.c.settings }

// Configure replaces the settings, and has the file saved even if they are the same.
func (n *Node) Configure(s conf.Settings) {
	c := &n.c
	if s.User != c.settings.User || s.Password != c.settings.Password {
		for _, g := range c.groups {
			for _, p := range g.peers {
				p.cmd.close()
			}
		}
	}
	c.settings, c.store.dirty = s, true
}

// Periods returns the periods, which the caller may change during this step.
func (n *Node) Periods() *conf.Periods { return &n.c.periods }

// CrashPoints returns the simulated failures, which the caller may change during this step.
func (n *Node) CrashPoints() *CrashPoints { return &n.c.crashes }

// WhenSaved calls done, in this step or a later one, once all changes so far are on disk or
// have failed to get there.
func (n *Node) WhenSaved(done func(saved bool)) { n.c.store.whenSaved(done) }

// file returns what has to survive a restart.
func (c *core) file() conf.File {
	f := conf.File{Settings: c.settings, ID: c.id, CurrentEpoch: c.epoch}
	for _, g := range c.groups {
		saved := conf.Group{Policy: g.policy, Name: g.name, VoteEpoch: g.ballot.Epoch}
		saved.Primary, saved.ConfigEpoch = g.Primary()
		for _, s := range g.servers() {
			if s != g.serving() {
				saved.Replicas = append(saved.Replicas, c.shown(s.addr))
			}
		}
		for _, p := range g.peers {
			saved.Peers = append(saved.Peers, conf.Peer{Addr: c.shown(p.addr), ID: p.runID})
		}
		f.Groups = append(f.Groups, saved)
	}
	return f
}
