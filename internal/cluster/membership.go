package cluster

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"sigrun/internal/cluster/topology"
	"sigrun/internal/cluster/wire"
)

// membership decides which nodes belong to the cluster, and where they are.
type membership struct {
	c      *core
	net    *network
	health *detector

	knowsOwnIP bool // it was confirmed since the start; a container may come back with another
}

const (
	// maxNodes bounds the table and the bans, so that a packet can always count its entries.
	maxNodes = 1 << 14
	// smallCluster is how many nodes can afford to ping each other without the help of gossip.
	smallCluster = 64
	// clockTolerance is how far in the future a time in gossip may lie.
	clockTolerance = 500 * time.Millisecond
	// banTolerance is how much longer a ban may get as nodes pass it on in whole seconds.
	banTolerance = 2 * time.Second
)

func (m *membership) handshakeTimeout() time.Duration {
	return max(m.c.settings.NodeTimeout, time.Second)
}

func (m *membership) locate(n *node, e wire.Endpoint) {
	a := &n.addr
	a.IP, a.Port, a.TLSPort, a.BusPort = e.IP, int(e.Port), int(e.SecondPort), int(e.BusPort)
	if m.c.settings.TLS {
		a.Port, a.TLSPort = a.TLSPort, a.Port
	}
}

// relocate gives a known node the address e.
func (m *membership) relocate(n *node, e wire.Endpoint) {
	if e == m.net.endpoint(n) || e.IP == "" {
		return
	}
	m.locate(n, e)
	n.flags &^= wire.NoAddress
	m.net.close(n.out)
	n.dialedAt = 0
	m.c.changed()
	m.c.noticef("Address updated for node %s, now %s:%d", n, e.IP, e.Port)
}

// admit adds a node and dials it. It returns nil if the table is full.
func (m *membership) admit(id string, flags wire.Flags, e wire.Endpoint) *node {
	if len(m.c.nodes) >= maxNodes {
		return nil
	}
	n := m.c.add(id, flags)
	m.locate(n, e)
	m.net.dial(n)
	return n
}

// beginHandshake adds a nameless node at e. It returns nil if there already is one.
func (m *membership) beginHandshake(e wire.Endpoint, flags wire.Flags) *node {
	same := func(n *node) bool {
		return n.is(wire.Handshake) && n.addr.IP == e.IP && n.addr.BusPort == int(e.BusPort)
	}
	if slices.ContainsFunc(m.c.nodes, same) {
		return nil
	}
	return m.admit(m.c.newID(), wire.Handshake|flags, e)
}

func (m *membership) remove(n *node) {
	m.net.close(n.out)
	m.net.close(n.in)
	m.c.remove(n)
}

func (m *membership) learnOwnIP(ip string) {
	c := m.c
	m.knowsOwnIP = true
	if c.settings.Address.IP == "" && c.myself.addr.IP != ip {
		c.myself.addr.IP = ip
		c.changed()
		c.noticef("IP address for this node updated to %s", ip)
	}
}

// onGreeting handles a PING or MEET on an inbound link. sender is nil for a stranger.
func (m *membership) onGreeting(l *Link, sender *node, p *wire.Packet) {
	c, me, e := m.c, m.c.myself, p.Endpoint
	e.IP = cmp.Or(e.IP, l.remoteIP)
	meets := p.Type == wire.Meet
	// A forgotten node that still runs sends MEET by itself. If it was reset, an operator did.
	if wasReset := len(p.Gossip) == 0 && p.Primary == "" && p.Slots.Empty(); c.banned(p.Sender) && !wasReset {
		return
	}
	if meets || !m.knowsOwnIP && sender != nil || me.addr.IP == "" && len(c.nodes) > 1 {
		m.learnOwnIP(l.localIP)
	}
	switch {
	case sender != nil:
		m.relocate(sender, e)
		if meets && sender.out != nil && c.since(sender.out.createdAt) > m.handshakeTimeout() {
			m.net.close(sender.out) // it sees no link from us
		}
	case meets && l.node == nil && p.Sender != me.id:
		if n := m.beginHandshake(e, l.abilities); n != nil {
			m.net.bind(l, n)
		}
		m.onGossip(nil, p.Gossip)
	}
}

// identify checks who has answered on an outbound link. It returns nil if that ends the link.
func (m *membership) identify(l *Link, p *wire.Packet) *node {
	c, n := m.c, l.node
	switch known := c.byID[p.Sender]; {
	case n.is(wire.Handshake) && known != nil:
		if known != c.myself {
			e := p.Endpoint
			e.IP = cmp.Or(e.IP, n.addr.IP)
			m.relocate(known, e)
		}
		m.remove(n)
		return nil
	case n.is(wire.Handshake):
		c.rename(n, p.Sender)
		n.flags = n.flags&^wire.Handshake | p.Flags&wire.Primary
		if b, ok := c.bans[n.id]; ok {
			c.bans[n.id] = ban{until: b.until, lifted: true}
		}
		c.noticef("Successfully completed handshake with %s", n)
		m.net.tell(c.nodes, n)
	case known != n:
		c.noticef("PONG contains mismatching sender ID. About node %s in shard %s", n, n.shard)
		n.flags |= wire.NoAddress
		m.locate(n, wire.Endpoint{})
		m.net.close(l)
		m.health.markFailed(n)
		m.health.declareFailed(n)
		return nil
	}
	return n
}

// onGossip handles what sender says about others. sender is nil for a stranger's MEET.
func (m *membership) onGossip(sender *node, entries []wire.Gossip) {
	c := m.c
	for i := range entries {
		g := &entries[i]
		switch n := c.byID[g.ID]; {
		case n == nil:
			if !g.Flags.Any(wire.NoAddress|wire.Handshake) && g.Endpoint.IP != "" && !c.banned(g.ID) {
				m.admit(g.ID, g.Flags&(wire.Primary|wire.Replica|wire.Failed|wire.NoFailover), g.Endpoint)
			}
		case sender != nil && !n.is(wire.Myself|wire.Handshake):
			m.compare(sender, n, g)
		}
	}
}

// compare takes over what sender knows better about n.
func (m *membership) compare(sender, n *node, g *wire.Gossip) {
	c, failing := m.c, g.Flags.Any(wire.Suspected|wire.Failed)
	if sender.votes() {
		m.health.report(sender, n, failing)
	}
	switch {
	case failing || g.Flags.Any(wire.NoAddress):
	case n.failing(), n.heardAt == 0 && !n.connected() && g.PingSent == 0 && g.PongReceived != 0:
		// Two nodes that have both moved can find each other only through a third.
		m.relocate(n, g.Endpoint)
	case n.pingSent == 0 && m.health.countReports(n) == 0 && c.since(n.heardAt) < m.hearsayLimit():
		if at := time.Duration(g.PongReceived)*time.Second - c.toWall; at <= c.now+clockTolerance {
			n.pongAt = max(n.pongAt, min(at, c.now)) // this saves a ping
		}
	}
}

// hearsayLimit is how long gossip can stand in for a node's own word. Gossip says nothing about
// roles and slots, so a missed announcement would otherwise be made up for only by chance.
func (m *membership) hearsayLimit() time.Duration {
	if len(m.c.nodes) <= smallCluster {
		return 0
	}
	return m.c.settings.NodeTimeout + time.Duration(len(m.c.nodes))*time.Second/2
}

// onExtensions takes over the labels and the shard of sender.
func (m *membership) onExtensions(sender *node, p *wire.Packet) {
	e := &p.Extensions
	if e.ShardID != "" && p.Primary == "" {
		m.c.setShard(sender, e.ShardID)
	}
	// A node sends no extensions at all until it has learned that we read them.
	withheld := p.Marks&wire.Extended != 0 && e.ShardID == "" && e.Labels == topology.Labels{}
	if !withheld && sender.addr.Labels != e.Labels {
		sender.addr.Labels = e.Labels
		m.c.changed()
	}
}

func (m *membership) onBans(bans []wire.Ban) {
	c := m.c
	for _, b := range bans {
		until := c.now + time.Duration(min(b.Seconds, math.MaxInt32))*time.Second
		n := c.member(b.ID)
		if n != nil && n != c.myself && n != c.myself.primary && until > c.bans[b.ID].until+banTolerance {
			m.forget(n, until)
		}
	}
}

func (m *membership) forget(n *node, until instant) {
	if len(m.c.bans) < maxNodes {
		m.c.bans[n.id] = ban{until: until}
	}
	m.remove(n)
}

// tend gives up a handshake that takes too long, and greets a node that does not seem to know
// us. It reports whether n is still in the table.
func (m *membership) tend(n *node) bool {
	switch c := m.c; {
	case n.is(wire.Handshake) && c.since(n.addedAt) > m.handshakeTimeout():
		c.warnf("Clusterbus handshake timeout %s:%d", n.addr.IP, n.addr.BusPort)
		m.remove(n)
		return false
	case n.in == nil && n.connected() && n.is(wire.MeetsAgain) && !n.failing() && c.since(n.greetedAt) > m.handshakeTimeout():
		c.noticef("Sending MEET packet to node %s because there is no inbound link for it", n)
		n.flags |= wire.MustMeet
		m.net.ping(n)
	}
	return true
}

func (m *membership) expireBans() {
	maps.DeleteFunc(m.c.bans, func(_ string, b ban) bool { return m.c.since(b.until) > banTolerance })
}
