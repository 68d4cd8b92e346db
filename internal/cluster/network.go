package cluster

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"sigrun/internal/cluster/wire"
)

// network keeps a link to every node, and builds the packets that go out.
type network struct {
	c        *core
	debug    Debug
	suspects []*node // as of the last tick
	ticks    int
	pings    uint64 // how many were sent
}

const (
	abilities = wire.ReadsExtensions | wire.ReadsLight | wire.MeetsAgain

	leastGossip     = 3  // entries in a heartbeat
	randomPingTicks = 10 // between two pings of a random node
	randomPingDraws = 5
	dialsPerTimeout = 20
)

// close closes l, which may be nil.
func (t *network) close(l *Link) {
	if l == nil || l.closed {
		return
	}
	l.open, l.closed = false, true
	t.c.do(Hangup{l})
	switch n := l.node; {
	case n == nil:
	case l.inbound:
		n.in, n.greetedAt = nil, t.c.now
	default:
		// A node that cannot be pinged must time out like one that does not answer.
		n.out, n.pingSent = nil, cmp.Or(n.pingSent, t.c.now)
	}
}

// bind records that an inbound link comes from n.
func (t *network) bind(l *Link, n *node) {
	t.close(n.in)
	l.node, n.in = n, l
	n.dialedAt = 0 // it is back, so dial it at the next tick
}

func (t *network) dial(n *node) {
	c := t.c
	if n.is(wire.NoAddress) || t.debug.NoReconnect {
		return
	}
	n.out, n.dialedAt, n.pingSent = &Link{node: n, createdAt: c.now}, c.now, cmp.Or(n.pingSent, c.now)
	c.do(Dial{n.out, n.addr.IP, n.addr.BusPort})
}

// send drops p unless l is open.
func (t *network) send(l *Link, p *wire.Packet) {
	if l != nil && l.open {
		t.c.do(Send{l, p})
	}
}

func (t *network) broadcast(p *wire.Packet) {
	for _, n := range t.c.nodes {
		if !n.is(wire.Handshake) {
			t.send(n.out, p)
		}
	}
}

func (t *network) endpoint(n *node) wire.Endpoint {
	a, tls := &n.addr, t.c.settings.TLS
	return wire.Endpoint{IP: a.IP, Port: uint16(a.NodePort(tls)), SecondPort: uint16(a.NodePort(!tls)), BusPort: uint16(a.BusPort)}
}

// packet returns a packet with this node's header.
func (t *network) packet(kind wire.Type) *wire.Packet {
	c, me := t.c, t.c.myself
	p := &wire.Packet{Type: kind, Header: wire.Header{Sender: me.id, Endpoint: t.endpoint(me), Flags: me.flags | abilities,
		CurrentEpoch: c.currentEpoch, ConfigEpoch: me.leader().epoch, Slots: me.leader().slots, Offset: c.offset(), Down: c.down}}
	p.Endpoint.IP = c.settings.Address.IP
	if me.primary != nil {
		p.Primary = me.primary.id
		if me.primary.is(wire.Failed) {
			p.Flags |= wire.PrimaryFailed
		}
	}
	if c.paused && c.data.WritesHeld {
		p.Marks |= wire.Paused
	}
	return p
}

// heartbeat sends a PING, PONG or MEET. Its gossip includes the nodes in about.
func (t *network) heartbeat(l *Link, kind wire.Type, about ...*node) {
	if l == nil || !l.open {
		return
	}
	p := t.packet(kind)
	p.Marks |= wire.Extended
	p.Gossip = t.gossip(l.node, about)
	able := l.abilities
	if l.node != nil {
		able |= l.node.flags
	}
	if able.Any(wire.ReadsExtensions) {
		p.Extensions = t.extensions(able)
	}
	t.send(l, p)
}

func (t *network) ping(n *node) {
	kind := wire.Ping
	if n.is(wire.MustMeet) {
		kind, n.greetedAt = wire.Meet, t.c.now
	}
	n.pingSent = cmp.Or(n.pingSent, t.c.now)
	if n.connected() {
		t.pings++
		n.out.pings = append(n.out.pings, t.pings)
		t.heartbeat(n.out, kind)
	}
}

// tell sends this node's state to others, without asking for an answer.
func (t *network) tell(nodes []*node, about ...*node) {
	for _, n := range nodes {
		if !n.is(wire.Handshake) {
			t.heartbeat(n.out, wire.Pong, about...)
		}
	}
}

// update tells the other end of l which slots owner has.
func (t *network) update(l *Link, owner *node) {
	p := t.packet(wire.Update)
	p.Claim = wire.Claim{ID: owner.id, Epoch: owner.epoch, Slots: owner.slots.Without(t.c.disowned)}
	t.send(l, p)
}

// gossip describes a run of nodes that begins at a random one, and all suspects.
func (t *network) gossip(to *node, about []*node) []wire.Gossip {
	c := t.c
	wanted := max(leastGossip, len(c.nodes)*c.settings.GossipPercent/100)
	entries := make([]wire.Gossip, 0, wanted+len(t.suspects)+len(about))
	add := func(n *node) {
		if n != to && !n.is(wire.Myself|wire.Handshake|wire.NoAddress) {
			entries = append(entries, wire.Gossip{ID: n.id, Endpoint: t.endpoint(n), Flags: n.flags,
				PingSent: uint32(c.wall(n.pingSent) / time.Second), PongReceived: uint32(c.wall(n.pongAt) / time.Second)})
		}
	}
	for i, start := 0, c.intn(len(c.nodes)); i < len(c.nodes) && len(entries) < wanted; i++ {
		if n := c.nodes[(start+i)%len(c.nodes)]; !n.is(wire.Suspected) && (n.out != nil || n.votes()) {
			add(n)
		}
	}
	for _, n := range t.suspects {
		if c.byID[n.id] == n {
			add(n)
		}
	}
	for _, n := range about {
		add(n)
	}
	return entries
}

func (t *network) extensions(receiver wire.Flags) wire.Extensions {
	c := t.c
	e := wire.Extensions{Labels: c.myself.addr.Labels, ShardID: c.myself.shard}
	if !receiver.Any(wire.ReadsLight) {
		e.Labels.ClientIPv4 = "" // this extension means something else to Redis 8
	}
	if len(c.bans) == 0 {
		return e
	}
	for _, id := range slices.Sorted(maps.Keys(c.bans)) {
		if left := (c.bans[id].until - c.now) / time.Second; left > 0 && c.banned(id) {
			e.Bans = append(e.Bans, wire.Ban{ID: id, Seconds: uint64(left)})
		}
	}
	return e
}

// publish sends a message to all nodes, or to those of this shard.
func (t *network) publish(kind wire.Type, channel, message []byte) {
	light := &wire.Packet{Type: kind, Light: true, Channel: channel, Message: message}
	var full *wire.Packet
	for _, n := range t.c.nodes {
		switch {
		case !n.connected() || n.is(wire.Handshake) || kind == wire.PublishShard && n.shard != t.c.myself.shard:
		case n.out.abilities.Any(wire.ReadsLight) && n.in != nil && n.out.pongAt > n.in.createdAt:
			t.send(n.out, light) // it has answered since it knows us, so it knows whose link this is
		default:
			if full == nil {
				full = t.packet(kind)
				full.Channel, full.Message = channel, message
			}
			t.send(n.out, full)
		}
	}
}

// tend dials n, pings it, or replaces a link that seems stuck.
func (t *network) tend(n *node) {
	c, timeout := t.c, t.c.settings.NodeTimeout
	switch {
	case n.out == nil:
		if c.since(n.dialedAt) >= timeout/dialsPerTimeout {
			t.dial(n)
		}
	case n.pingSent == 0:
		if c.since(n.pongAt) > c.pingInterval() {
			t.ping(n)
		}
	case c.since(n.out.createdAt) <= timeout:
	case c.since(max(n.pingSent, n.heardAt)) > timeout/2, !n.out.open:
		t.close(n.out)
	case c.since(max(n.pingSent, n.dialedAt)) > timeout:
		// It talks, but has not answered. If it has restarted unnoticed, a write ends the old link.
		n.dialedAt = c.now
		t.ping(n)
	}
}

// tick pings, once a second, the longest silent of a few random nodes.
func (t *network) tick() {
	t.ticks++
	if t.ticks%randomPingTicks != 0 || t.debug.NoRandomPing {
		return
	}
	var oldest *node
	for range randomPingDraws {
		n := t.c.nodes[t.c.intn(len(t.c.nodes))]
		if n.connected() && n.pingSent == 0 && (oldest == nil || n.pongAt < oldest.pongAt) {
			oldest = n
		}
	}
	if oldest != nil {
		t.ping(oldest)
	}
}
