package cluster

import (
	"sigrun/internal/base/invariant"
	"sigrun/internal/cluster/wire"
)

// Receive handles a packet, and may keep parts of it. It reports whether the packet came from a
// member. Only then does the driver deliver a published message.
func (m *Machine) Receive(l *Link, p *wire.Packet) (fromMember bool) {
	if !m.admit(l, p) {
		return false
	}
	c := &m.c
	revisions := c.revisions
	knewOwnIP := c.myself.addr.IP != ""

	sender := m.senderOf(l, p)
	wantsPong := l.inbound && (p.Type == wire.Ping || p.Type == wire.Meet)
	if wantsPong {
		m.members.onPingOrMeet(l, sender, p)
	}
	if sender != nil {
		sender.heardAt = c.now
		if !p.Light {
			m.dispatch(l, sender, p)
		}
	}
	// The PONG follows any UPDATE, so its receiver knows that we have checked its claim.
	if wantsPong {
		m.net.heartbeat(l, wire.Pong)
	}

	if invariant.Enabled && sender == nil && l.inbound && p.Type != wire.Meet && knewOwnIP {
		invariant.Assert(c.revisions == revisions, "cluster: an unknown node has changed the table")
	}
	return sender != nil
}

// admit reports whether p is to be handled, and notes what it says about the other end of l.
func (m *Machine) admit(l *Link, p *wire.Packet) bool {
	debug := &m.net.debug
	dropped := debug.Drop&(1<<p.Type) != 0
	anonymous := p.Light && l.sender == "" // a light packet relies on an earlier full one
	switch {
	case anonymous, dropped && debug.CloseOnDrop:
		m.net.close(l)
		return false
	case dropped, l.closed:
		return false
	case p.Light:
		return true
	}

	l.sender = p.Sender
	l.abilities |= p.Flags & abilities
	if p.Marks&wire.Extended != 0 {
		l.abilities |= wire.ReadsExtensions
	}
	return true
}

// senderOf returns the member that p comes from, or nil.
func (m *Machine) senderOf(l *Link, p *wire.Packet) *node {
	if !l.inbound && p.Type == wire.Pong {
		return m.members.identify(l, p)
	}

	sender := m.c.member(l.sender)
	belongsToAnother := l.Trusted() && l.node != sender
	if sender == nil || sender == m.c.myself || belongsToAnother {
		return nil
	}
	if l.node == nil {
		m.net.bind(l, sender)
	}
	return sender
}

// dispatch handles a full packet from a member.
func (m *Machine) dispatch(l *Link, sender *node, p *wire.Packet) {
	const selfDeclared = wire.NoFailover | wire.PrimaryFailed
	sender.flags &^= selfDeclared | abilities
	sender.flags |= p.Flags&selfDeclared | l.abilities
	sender.offset = p.Offset
	m.c.raiseCurrentEpoch(p.CurrentEpoch)

	switch p.Type {
	case wire.Ping, wire.Pong, wire.Meet:
		m.onHeartbeat(l, sender, p)
	case wire.Fail:
		m.detector.onFail(sender, p.Failing)
	case wire.Update:
		m.ownership.onUpdate(p.Claim)
	case wire.AuthRequest:
		m.election.onVoteRequest(l, sender, p)
	case wire.AuthAck:
		m.election.onVote(sender, p)
	case wire.ManualStart:
		m.manual.onRequest(sender)
	}
}

func (m *Machine) onHeartbeat(l *Link, sender *node, p *wire.Packet) {
	m.members.onExtensions(sender, p)
	m.members.onGossip(sender, p.Gossip)

	if p.Primary == "" {
		m.ownership.onPrimary(l, sender, p)
		m.election.onClaim(sender)
	} else {
		m.ownership.onReplica(l, sender, p)
	}
	if p.Marks&wire.Paused != 0 {
		m.manual.onPaused(sender, p.Offset)
	}

	answersPing := p.Type == wire.Pong && !l.inbound
	if answersPing {
		l.pongAt = m.c.now
		m.detector.onPong(sender)
		m.net.onAnswer(l)
	}
	m.members.onBans(p.Extensions.Bans) // last, because it may remove the sender
}
