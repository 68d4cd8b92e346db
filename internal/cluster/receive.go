package cluster

import (
	"sigrun/internal/base/invariant"
	"sigrun/internal/cluster/wire"
)

// Receive handles a packet, and may keep parts of it. It reports whether the packet came from a
// member. Only then does the driver deliver a published message.
func (m *Machine) Receive(l *Link, p *wire.Packet) (fromMember bool) {
	c, debug := &m.c, &m.net.debug
	switch dropped := debug.Drop&(1<<p.Type) != 0; {
	case dropped && debug.CloseOnDrop, p.Light && l.sender == "":
		m.net.close(l)
		return false
	case dropped || l.closed:
		return false
	case !p.Light:
		l.sender, l.abilities = p.Sender, l.abilities|p.Flags&abilities
		if p.Marks&wire.Extended != 0 {
			l.abilities |= wire.ReadsExtensions
		}
	}
	revisions, ownIP := c.revisions, c.myself.addr.IP
	sender := m.senderOf(l, p)
	greets := l.inbound && (p.Type == wire.Ping || p.Type == wire.Meet)
	if greets {
		m.members.onGreeting(l, sender, p)
	}
	if sender != nil {
		sender.heardAt = c.now
		if !p.Light {
			m.dispatch(l, sender, p)
		}
	}
	// The answer comes after any UPDATE, so who gets it knows that its claim has been checked.
	if greets {
		m.net.heartbeat(l, wire.Pong)
	}
	if invariant.Enabled && sender == nil && l.inbound && p.Type != wire.Meet && ownIP != "" {
		invariant.Assert(c.revisions == revisions, "cluster: a stranger has changed the table")
	}
	return sender != nil
}

// senderOf returns the member that p comes from, or nil.
func (m *Machine) senderOf(l *Link, p *wire.Packet) *node {
	if !l.inbound && p.Type == wire.Pong {
		return m.members.identify(l, p)
	}
	sender := m.c.member(l.sender)
	switch {
	case sender == nil || sender == m.c.myself || l.Trusted() && l.node != sender:
		return nil
	case l.node == nil:
		m.net.bind(l, sender)
	}
	return sender
}

func (m *Machine) dispatch(l *Link, sender *node, p *wire.Packet) {
	const declared = wire.NoFailover | wire.PrimaryFailed
	sender.flags = sender.flags&^(declared|abilities) | p.Flags&declared | l.abilities
	sender.offset = p.Offset
	m.c.raiseCurrentEpoch(p.CurrentEpoch)
	switch p.Type {
	case wire.Ping, wire.Pong, wire.Meet:
		m.onHeartbeat(l, sender, p)
	case wire.Fail:
		m.health.onFail(sender, p.Failing)
	case wire.Update:
		m.slots.onUpdate(p.Claim)
	case wire.AuthRequest:
		m.election.onRequest(l, sender, p)
	case wire.AuthAck:
		m.election.onVote(sender, p)
	case wire.ManualStart:
		m.handover.onRequest(sender)
	}
}

func (m *Machine) onHeartbeat(l *Link, sender *node, p *wire.Packet) {
	m.members.onExtensions(sender, p)
	m.members.onGossip(sender, p.Gossip)
	if p.Primary == "" {
		m.slots.onPrimary(l, sender, p)
		m.election.onClaim(sender)
	} else {
		m.slots.onReplica(l, sender, p)
	}
	if p.Marks&wire.Paused != 0 {
		m.handover.onPaused(sender, p.Offset)
	}
	if p.Type == wire.Pong && !l.inbound {
		l.pongAt = m.c.now
		m.health.onPong(sender)
		m.net.onAnswer(l)
	}
	m.members.onBans(p.Extensions.Bans)
}
