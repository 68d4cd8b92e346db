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
//
// As in the Redis Cluster specification ("Node handshake"), a node joins in one of two ways. An
// operator's CLUSTER MEET starts a handshake: we know only an address, send a MEET there, and learn
// the node's ID from its PONG. Its side does the same with our address. Or a member gossips about
// the node, and we believe that. A PING from an unknown node gets a PONG and nothing else, so two
// clusters never merge by accident.
type membership struct {
	c        *core
	net      *network
	detector *detector

	knowsOwnIP bool // our IP was confirmed since startup; a restarted container may get a new IP
}

const (
	// maxNodes limits the number of nodes and of bans, so that a packet's 16-bit entry counts cannot overflow.
	maxNodes = 1 << 14
	// smallCluster is the largest cluster size at which nodes always ping each other directly instead of relying on
	// gossiped pong times.
	smallCluster = 64
	// clockTolerance is how far in the future a time in gossip may lie.
	clockTolerance = 500 * time.Millisecond
	// banTolerance is how much longer a ban may get as nodes pass it on in whole seconds.
	banTolerance = 2 * time.Second
)

func (m *membership) handshakeTimeout() time.Duration {
	return max(m.c.settings.NodeTimeout, time.Second)
}

// setEndpoint sets the address of n from e, the form that packets carry.
func (m *membership) setEndpoint(n *node, e wire.Endpoint) {
	a := &n.addr
	a.IP = e.IP
	a.BusPort = int(e.BusPort)
	a.Port, a.TLSPort = int(e.Port), int(e.SecondPort)
	if m.c.settings.TLS {
		a.Port, a.TLSPort = a.TLSPort, a.Port
	}
}

// relocate gives a known node the address e, and connects to it there.
func (m *membership) relocate(n *node, e wire.Endpoint) {
	if e == m.net.endpoint(n) || e.IP == "" {
		return
	}
	m.setEndpoint(n, e)
	n.flags &^= wire.NoAddress
	m.net.close(n.out)
	n.dialedAt = 0
	m.c.changed()
	m.c.noticef("Address updated for node %s, now %s:%d", n, e.IP, e.Port)
}

// add adds a node and dials it. It returns nil if the table is full.
func (m *membership) add(id string, flags wire.Flags, e wire.Endpoint) *node {
	if len(m.c.nodes) >= maxNodes {
		return nil
	}
	n := m.c.add(id, flags)
	m.setEndpoint(n, e)
	m.net.dial(n)
	return n
}

// beginHandshake adds a node at e with a temporary random ID. It returns nil if a handshake with e is in progress or
// the table is full.
func (m *membership) beginHandshake(e wire.Endpoint, flags wire.Flags) *node {
	same := func(n *node) bool {
		return n.is(wire.Handshake) && n.addr.IP == e.IP && n.addr.BusPort == int(e.BusPort)
	}
	if slices.ContainsFunc(m.c.nodes, same) {
		return nil
	}
	return m.add(m.c.newID(), wire.Handshake|flags, e)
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

// onPingOrMeet handles a PING or MEET on an inbound link. sender is nil for an unknown node.
func (m *membership) onPingOrMeet(l *Link, sender *node, p *wire.Packet) {
	c, me := m.c, m.c.myself

	// Ignore the automatic MEETs of a forgotten node that is still running. A MEET from a node that has been reset must
	// be an operator's, so accept it.
	wasReset := len(p.Gossip) == 0 && p.Primary == "" && p.Slots.Empty()
	if c.banned(p.Sender) && !wasReset {
		return
	}

	// The address at which others reach this node is the local end of their links.
	isMeet := p.Type == wire.Meet
	firstFromMember := sender != nil && !m.knowsOwnIP
	lacksIP := me.addr.IP == "" && len(c.nodes) > 1
	if isMeet || firstFromMember || lacksIP {
		m.learnOwnIP(l.localIP)
	}

	e := p.Endpoint
	e.IP = cmp.Or(e.IP, l.remoteIP)
	switch {
	case sender != nil:
		m.relocate(sender, e)
		if isMeet && sender.out != nil && c.since(sender.out.createdAt) > m.handshakeTimeout() {
			m.net.close(sender.out) // the sender sees no link from us, so reconnect
		}
	case isMeet && l.node == nil && p.Sender != me.id:
		if n := m.beginHandshake(e, l.abilities); n != nil {
			m.net.bind(l, n)
		}
		m.onGossip(nil, p.Gossip)
	}
}

// identify returns the node that sent a PONG on an outbound link. It closes the link and returns nil if the sender's ID
// is not the expected one, or if a handshake reached a known node.
func (m *membership) identify(l *Link, p *wire.Packet) *node {
	n := l.node
	known := m.c.byID[p.Sender]
	switch {
	case n.is(wire.Handshake) && known != nil:
		m.mergeHandshake(n, known, p.Endpoint)
		return nil
	case n.is(wire.Handshake):
		m.completeHandshake(n, p)
	case known != n:
		m.dropAddress(l)
		return nil
	}
	return n
}

// mergeHandshake ends the handshake n, which has reached a node that is in the table already.
func (m *membership) mergeHandshake(n, known *node, e wire.Endpoint) {
	if known != m.c.myself {
		e.IP = cmp.Or(e.IP, n.addr.IP)
		m.relocate(known, e)
	}
	m.remove(n)
}

// completeHandshake makes n a member, and tells all nodes of it.
func (m *membership) completeHandshake(n *node, p *wire.Packet) {
	c := m.c
	c.rename(n, p.Sender)
	n.flags &^= wire.Handshake
	n.flags |= p.Flags & wire.Primary
	if b, ok := c.bans[n.id]; ok {
		c.bans[n.id] = ban{until: b.until, lifted: true}
	}
	c.noticef("Successfully completed handshake with %s", n)
	m.net.sendPongs(c.nodes, n)
}

// dropAddress gives up the address that l leads to, because another node answers there now.
func (m *membership) dropAddress(l *Link) {
	n := l.node
	m.c.noticef("PONG contains mismatching sender ID. About node %s in shard %s", n, n.shard)
	n.flags |= wire.NoAddress
	m.setEndpoint(n, wire.Endpoint{})
	m.net.close(l)
	m.detector.markFailed(n)
	m.detector.broadcastFail(n)
}

// onGossip handles what sender says about others. sender is nil for the MEET of an unknown node,
// which can only introduce further nodes.
func (m *membership) onGossip(sender *node, entries []wire.Gossip) {
	for i := range entries {
		g := &entries[i]
		switch n := m.c.byID[g.ID]; {
		case n == nil:
			m.addFromGossip(g)
		case sender != nil && !n.is(wire.Myself|wire.Handshake):
			m.updateFromGossip(sender, n, g)
		}
	}
}

func (m *membership) addFromGossip(g *wire.Gossip) {
	const believed = wire.Primary | wire.Replica | wire.Failed | wire.NoFailover
	reachable := !g.Flags.Any(wire.NoAddress|wire.Handshake) && g.Endpoint.IP != ""
	if reachable && !m.c.banned(g.ID) {
		m.add(g.ID, g.Flags&believed, g.Endpoint)
	}
}

// updateFromGossip updates the failure reports, address and pong time of n from sender's gossip.
func (m *membership) updateFromGossip(sender, n *node, g *wire.Gossip) {
	c := m.c
	failing := g.Flags.Any(wire.Suspected | wire.Failed)
	if sender.isVoter() {
		m.detector.onReport(sender, n, failing)
	}
	if failing || g.Flags.Any(wire.NoAddress) {
		return
	}

	// Two nodes that have both moved can find each other only through a third.
	neverReached := n.heardAt == 0 && !n.connected()
	senderReaches := g.PingSent == 0 && g.PongReceived != 0
	if n.failing() || neverReached && senderReaches {
		m.relocate(n, g.Endpoint)
		return
	}

	// If no node suspects n, treat its PONG to the sender as a PONG to us. That saves a ping.
	undoubted := n.pingSent == 0 && m.detector.countReports(n) == 0
	if undoubted && c.since(n.heardAt) < m.gossipTrustTime() {
		pongAt := time.Duration(g.PongReceived)*time.Second - c.toWall
		if pongAt <= c.now+clockTolerance {
			n.pongAt = max(n.pongAt, min(pongAt, c.now))
		}
	}
}

// gossipTrustTime is how long gossip can replace a node's own heartbeats. Gossip says nothing about
// roles and slots, so without a limit we would catch up on a missed change only by chance.
func (m *membership) gossipTrustTime() time.Duration {
	const perNode = time.Second / 2
	if len(m.c.nodes) <= smallCluster {
		return 0
	}
	return m.c.settings.NodeTimeout + time.Duration(len(m.c.nodes))*perNode
}

// onExtensions records the labels and shard ID that sender announces.
func (m *membership) onExtensions(sender *node, p *wire.Packet) {
	e := &p.Extensions
	if e.ShardID != "" && p.Primary == "" {
		m.c.setShard(sender, e.ShardID)
	}

	// A node sends no extensions at all until it has learned that we read them.
	withheld := p.Marks&wire.Extended != 0 && e.ShardID == "" && e.Labels == topology.Labels{}
	if withheld {
		return
	}
	sender.priority = e.Priority
	if sender.addr.Labels != e.Labels {
		sender.addr.Labels = e.Labels
		m.c.changed()
	}
}

// onBans forgets the nodes that another node has forgotten, so one CLUSTER FORGET reaches all.
func (m *membership) onBans(bans []wire.Ban) {
	c := m.c
	for _, b := range bans {
		n := c.member(b.ID)
		if n == nil || n == c.myself || n == c.myself.primary {
			continue
		}
		until := c.now + time.Duration(min(b.Seconds, math.MaxInt32))*time.Second
		isNew := until > c.bans[b.ID].until+banTolerance // ignore gossip that repeats a lifted ban
		if isNew {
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

func (m *membership) expireBans() {
	maps.DeleteFunc(m.c.bans, func(_ string, b ban) bool { return m.c.since(b.until) > banTolerance })
}

func (m *membership) handshakeOverdue(n *node) bool {
	return n.is(wire.Handshake) && m.c.since(n.addedAt) > m.handshakeTimeout()
}

func (m *membership) abandonHandshake(n *node) {
	m.c.warnf("Clusterbus handshake timeout %s:%d", n.addr.IP, n.addr.BusPort)
	m.remove(n)
}

// meetAgainIfUnknown repeats the MEET if n answers but opens no link to us. Its side of the
// handshake may have timed out.
func (m *membership) meetAgainIfUnknown(n *node) {
	oneSided := n.in == nil && n.connected() && !n.failing()
	if oneSided && n.is(wire.MeetsAgain) && m.c.since(n.lastMeetAt) > m.handshakeTimeout() {
		m.c.noticef("Sending MEET packet to node %s because there is no inbound link for it", n)
		n.flags |= wire.MustMeet
		m.net.ping(n)
	}
}
