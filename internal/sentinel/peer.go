package sentinel

import (
	"fmt"
	"slices"
	"time"

	"sigrun/internal/net/resp"
	"sigrun/internal/repl/wire"
	"sigrun/internal/sys/logs"
)

// answerLife is how many ask periods a peer's opinion about the primary counts for.
const answerLife = 5

// peer is another Sentinel of a group.
type peer struct {
	instance
	heardAt time.Duration // when the peer's last hello arrived
	askedAt time.Duration
	asking  LinkID // the connection with an unanswered question, or 0
	answer  answer
	vote    Vote // the last vote that the peer reported
}

// answer is a peer's last reply to SENTINEL IS-MASTER-DOWN-BY-ADDR about the present primary.
type answer struct {
	proposed   Vote // the vote that we asked for
	askedAt    time.Duration
	receivedAt time.Duration
	down       bool
	voteEpoch  int64
}

// saysDown reports whether the peer has recently found the primary down.
func (p *peer) saysDown() bool {
	return p.answer.down && p.core.since(p.answer.receivedAt) <= answerLife*p.core.periods.Ask.Duration()
}

// ask asks whether the primary is down, and for the proposed vote. It repeats the same question only after period.
func (p *peer) ask(proposed Vote, period time.Duration) {
	c := p.core
	if !p.cmd.ready() || p.asking == p.cmd.id {
		return
	}
	if p.answer.proposed == proposed && !c.reached(p.askedAt+period) {
		return
	}

	p.asking = p.cmd.id
	p.askedAt = c.now
	primary := p.group.primary
	onReply := func(r resp.Reply) {
		p.asking = 0
		p.group.wake()
		if primary == p.group.primary {
			p.recordAnswer(proposed, r)
		}
	}
	at := c.shown(primary.addr)
	p.cmd.send(onReply, "SENTINEL", "is-master-down-by-addr",
		at.Host, itoa(at.Port), itoa(proposed.Epoch), proposed.Leader)
}

// recordAnswer reads the reply [down, leader, epoch]. Any other reply counts as "not down", without a vote.
func (p *peer) recordAnswer(proposed Vote, r resp.Reply) {
	p.answer = answer{proposed: proposed, askedAt: p.askedAt, receivedAt: p.core.now}
	if len(r.Elems) != 3 {
		return
	}
	v := Vote{Leader: r.Elems[1].Text}
	v.Epoch, _ = wire.ParseEpoch(r.Elems[2].Text)
	p.answer.down = r.Elems[0].Text == "1"
	p.answer.voteEpoch = v.Epoch

	if v.Leader != Nobody && v != p.vote {
		p.vote = v
		p.core.logf(logs.Notice, "%s voted for %s %d", p.runID, v.Leader, v.Epoch)
	}
}

// countSentinels counts the peers that match, and this Sentinel.
func (g *Group) countSentinels(matches func(*peer) bool) int64 {
	n := int64(1)
	for _, p := range g.peers {
		if matches(p) {
			n++
		}
	}
	return n
}

// majority is more than half of all known Sentinels, whether or not they are up.
func (g *Group) majority() int64 { return int64(len(g.peers)+1)/2 + 1 }

// findPeer returns the peer with that ID, or nil.
func (g *Group) findPeer(id string) *peer {
	for _, p := range g.peers {
		if p.runID == id {
			return p
		}
	}
	return nil
}

// addPeer adds a peer. If another group has it too, the two share the link.
func (g *Group) addPeer(id string, addr wire.Addr) *peer {
	cmd := newCommandLink(g.core)
	for _, other := range g.core.groups {
		if p := other.findPeer(id); p != nil && p.addr == addr {
			cmd = p.cmd
		}
	}
	p := &peer{instance: newInstance(g, wire.Sentinel, addr, cmd), heardAt: g.core.now, askedAt: never}
	p.runID = id
	g.peers = append(g.peers, p)
	g.changed()
	return p
}

// forgetPeer removes a peer from all groups, and returns those that had it.
func (c *core) forgetPeer(id string) (from []*Group) {
	for _, g := range c.groups {
		if p := g.findPeer(id); p != nil {
			p.cmd.release()
			g.peers = slices.DeleteFunc(g.peers, func(other *peer) bool { return other == p })
			g.changed()
			from = append(from, g)
		}
	}
	return from
}

// discoverPeer returns the peer that has sent a hello, after adding or moving it if necessary. No two peers keep the
// same ID or address, or one vote would count twice.
func (g *Group) discoverPeer(id string, addr wire.Addr) *peer {
	known := g.findPeer(id)
	if known != nil && g.core.same(known.addr, addr) {
		return known
	}

	g.core.forgetOtherPeersAt(addr, id)
	if known != nil {
		return g.movePeer(id, addr)
	}
	p := g.addPeer(id, addr)
	p.notice("+sentinel")
	return p
}

// forgetOtherPeersAt removes the peers whose address now belongs to the Sentinel with that ID.
func (c *core) forgetOtherPeersAt(addr wire.Addr, id string) {
	displaced := func(p *peer) bool { return p.runID != id && c.same(p.addr, addr) }
	for _, g := range c.groups {
		if i := slices.IndexFunc(g.peers, displaced); i >= 0 {
			g.peers[i].notice("+sentinel-invalid-addr")
			c.forgetPeer(g.peers[i].runID)
		}
	}
}

// movePeer gives a peer a new address in all groups, and returns its new entry in this one.
func (g *Group) movePeer(id string, addr wire.Addr) *peer {
	g.emit(logs.Notice, "+sentinel-address-switch",
		fmt.Sprintf("%s ip %s port %d for %s", g.primary.describe(), addr.Host, addr.Port, id))
	groups := g.core.forgetPeer(id)
	for _, other := range groups {
		other.addPeer(id, addr)
	}

	moved := g.findPeer(id)
	if others := len(groups) - 1; others > 0 {
		g.emit(logs.Notice, "+sentinel-address-update",
			fmt.Sprintf("%s %d additional matching instances", moved.describe(), others))
	}
	return moved
}
