package cluster

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"sigrun/internal/cluster/wire"
)

// network keeps a link to every node, and builds the packets that go out.
//
// It sends heartbeats as the Redis Cluster specification describes under "Heartbeat and gossip messages". Once a second
// it pings a random node, and it pings any node whose last answer is older than half the node timeout. The receiver
// answers with a PONG. Both packets carry the sender's role and slots, plus gossip: the address and health of about a
// tenth of the other nodes. A node's state thus spreads without every node having to ask every other.
type network struct {
	c        *core
	debug    Debug
	suspects []*node // the nodes that were PFAIL at the last tick
	ticks    int
	pings    uint64 // pings sent so far; also the sequence number of the latest ping
}

const (
	// abilities are the optional parts of the protocol, all of which Sigrun knows.
	abilities = wire.ReadsExtensions | wire.ReadsLight | wire.MeetsAgain

	minGossip       = 3  // entries in a heartbeat
	randomPingTicks = 10 // ticks between pings to a random node
	randomPingDraws = 5  // nodes sampled per random ping; the node with the oldest PONG is pinged
	dialsPerTimeout = 20 // attempts to reach a node within one node timeout
)

// close closes l, which may be nil.
func (t *network) close(l *Link) {
	if l == nil || l.closed {
		return
	}
	l.open = false
	l.closed = true
	t.c.do(Hangup{l})

	switch n := l.node; {
	case n == nil:
	case l.inbound:
		n.in = nil
		n.lastMeetAt = t.c.now
	default:
		n.out = nil
		t.expectAnswer(n) // a node that cannot be pinged must time out like one that does not answer
	}
}

// expectAnswer starts the timeout of n, unless it is running.
func (t *network) expectAnswer(n *node) { n.pingSent = cmp.Or(n.pingSent, t.c.now) }

// bind records that an inbound link comes from n.
func (t *network) bind(l *Link, n *node) {
	t.close(n.in)
	l.node = n
	n.in = l
	n.dialedAt = 0 // n is reachable again, so dial it at the next tick
}

func (t *network) dial(n *node) {
	if n.is(wire.NoAddress) || t.debug.NoReconnect {
		return
	}
	n.out = &Link{node: n, createdAt: t.c.now}
	n.dialedAt = t.c.now
	t.expectAnswer(n)
	t.c.do(Dial{n.out, n.addr.IP, n.addr.BusPort})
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

// endpoint returns the address of n as packets carry it.
func (t *network) endpoint(n *node) wire.Endpoint {
	tls := t.c.settings.TLS
	return wire.Endpoint{
		IP:         n.addr.IP,
		Port:       uint16(n.addr.NodePort(tls)),
		SecondPort: uint16(n.addr.NodePort(!tls)),
		BusPort:    uint16(n.addr.BusPort),
	}
}

// packet returns a packet with this node's header.
func (t *network) packet(kind wire.Type) *wire.Packet {
	c, me := t.c, t.c.myself
	p := &wire.Packet{Type: kind, Header: wire.Header{
		Sender:       me.id,
		Endpoint:     t.endpoint(me),
		Flags:        me.flags | abilities,
		CurrentEpoch: c.currentEpoch,
		ConfigEpoch:  me.primaryOrSelf().epoch,
		Slots:        me.primaryOrSelf().slots,
		Offset:       c.offset(),
		Down:         c.down,
	}}
	p.Endpoint.IP = c.settings.Address.IP // only a configured IP; without one, the receiver takes the socket's

	if me.primary != nil {
		p.Primary = me.primary.id
		if me.primary.is(wire.Failed) {
			p.Flags |= wire.PrimaryFailed
		}
	}
	if c.offsetIsFinal() {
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

	receiver := l.abilities
	if l.node != nil {
		receiver |= l.node.flags
	}
	if receiver.Any(wire.ReadsExtensions) {
		p.Extensions = t.extensions(receiver)
		// Only rivals need the priority, and Valkey logs each extension that it does not know.
		if l.node != nil && l.node.primary != nil && l.node.primary == t.c.myself.primary {
			p.Extensions.Priority = t.c.settings.Priority
		}
	}
	t.send(l, p)
}

// ping sends a PING, or a MEET if n may not know this node.
func (t *network) ping(n *node) {
	kind := wire.Ping
	if n.is(wire.MustMeet) {
		kind = wire.Meet
		n.lastMeetAt = t.c.now
	}
	t.expectAnswer(n)
	if n.connected() {
		t.pings++
		n.out.pings = append(n.out.pings, t.pings)
		t.heartbeat(n.out, kind)
	}
}

// sendPongs tells nodes this node's state. A PONG that nobody has asked for gets no answer.
func (t *network) sendPongs(nodes []*node, about ...*node) {
	for _, n := range nodes {
		if !n.is(wire.Handshake) {
			t.heartbeat(n.out, wire.Pong, about...)
		}
	}
}

// sendUpdate tells the other end of l which slots owner has.
func (t *network) sendUpdate(l *Link, owner *node) {
	p := t.packet(wire.Update)
	p.Claim = wire.Claim{ID: owner.id, Epoch: owner.epoch, Slots: owner.slots.Without(t.c.disowned)}
	t.send(l, p)
}

// gossip returns the gossip entries for a heartbeat: consecutive nodes from a random position in the table, plus the
// nodes in about. It includes all PFAIL nodes, because FAIL needs recent reports from a majority.
func (t *network) gossip(to *node, about []*node) []wire.Gossip {
	c := t.c
	wanted := max(minGossip, len(c.nodes)*c.settings.GossipPercent/100)
	entries := make([]wire.Gossip, 0, wanted+len(t.suspects)+len(about))
	add := func(n *node) {
		if n != to && !n.is(wire.Myself|wire.Handshake|wire.NoAddress) {
			entries = append(entries, t.gossipAbout(n))
		}
	}

	start := c.intn(len(c.nodes))
	for i := 0; i < len(c.nodes) && len(entries) < wanted; i++ {
		n := c.nodes[(start+i)%len(c.nodes)]
		matters := n.out != nil || n.isVoter()
		if matters && !n.is(wire.Suspected) {
			add(n)
		}
	}
	for _, n := range t.suspects {
		if c.contains(n) {
			add(n)
		}
	}
	for _, n := range about {
		add(n)
	}
	return entries
}

func (t *network) gossipAbout(n *node) wire.Gossip {
	return wire.Gossip{
		ID:           n.id,
		Endpoint:     t.endpoint(n),
		Flags:        n.flags,
		PingSent:     uint32(t.c.wall(n.pingSent) / time.Second),
		PongReceived: uint32(t.c.wall(n.pongAt) / time.Second),
	}
}

func (t *network) extensions(receiver wire.Flags) wire.Extensions {
	c := t.c
	e := wire.Extensions{Labels: c.myself.addr.Labels, ShardID: c.myself.shard}
	if !receiver.Any(wire.ReadsLight) {
		e.Labels.ClientIPv4 = "" // the receiver may be Redis 8, which uses this extension type differently
	}
	if len(c.bans) == 0 {
		return e
	}
	for _, id := range slices.Sorted(maps.Keys(c.bans)) {
		secondsLeft := (c.bans[id].until - c.now) / time.Second
		if secondsLeft > 0 && c.banned(id) {
			e.Bans = append(e.Bans, wire.Ban{ID: id, Seconds: uint64(secondsLeft)})
		}
	}
	return e
}

// publish sends a message to all nodes, or to those of this shard.
func (t *network) publish(kind wire.Type, channel, message []byte) {
	light := &wire.Packet{Type: kind, Light: true, Channel: channel, Message: message}
	var full *wire.Packet
	for _, n := range t.c.nodes {
		inScope := kind != wire.PublishShard || n.shard == t.c.myself.shard
		if !inScope || !n.connected() || n.is(wire.Handshake) {
			continue
		}
		if takesLightPackets(n) {
			t.send(n.out, light)
			continue
		}
		if full == nil {
			full = t.packet(kind)
			full.Channel = channel
			full.Message = message
		}
		t.send(n.out, full)
	}
}

// takesLightPackets reports whether n, which is connected, can tell who sends a packet without a
// header. It can if it has answered on this link since it learned of us.
func takesLightPackets(n *node) bool {
	return n.out.abilities.Any(wire.ReadsLight) && n.in != nil && n.out.pongAt > n.in.createdAt
}

// maintainLink dials n, pings it, or replaces a link that seems stuck.
func (t *network) maintainLink(n *node) {
	c := t.c
	switch {
	case n.out == nil:
		if c.since(n.dialedAt) >= c.settings.NodeTimeout/dialsPerTimeout {
			t.dial(n)
		}
	case n.pingSent == 0:
		if c.since(n.pongAt) > c.pingInterval() {
			t.ping(n)
		}
	case c.since(n.out.createdAt) > c.settings.NodeTimeout:
		t.chaseAnswer(n)
	}
}

// chaseAnswer handles an unanswered ping to n. Only the link may be broken, so it reconnects after half the node
// timeout.
func (t *network) chaseAnswer(n *node) {
	c := t.c
	silence := c.since(max(n.pingSent, n.heardAt))
	switch {
	case silence > c.settings.NodeTimeout/2 || !n.out.open:
		t.close(n.out)
	case c.since(max(n.pingSent, n.dialedAt)) > c.settings.NodeTimeout:
		// n sends packets but has not answered our ping. If it restarted unnoticed, writing to the old link will break
		// it.
		n.dialedAt = c.now
		t.ping(n)
	}
}

// pingRandomNode is called every tick. Once a second, it pings one of a few random nodes.
func (t *network) pingRandomNode() {
	t.ticks++
	if t.ticks%randomPingTicks != 0 || t.debug.NoRandomPing {
		return
	}

	var oldest *node
	for range randomPingDraws {
		n := t.c.nodes[t.c.intn(len(t.c.nodes))]
		idle := n.connected() && n.pingSent == 0
		if idle && (oldest == nil || n.pongAt < oldest.pongAt) {
			oldest = n
		}
	}
	if oldest != nil {
		t.ping(oldest)
	}
}
