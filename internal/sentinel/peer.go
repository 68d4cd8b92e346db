package sentinel

import (
	"slices"
	"time"

	"sigrun/internal/repl/wire"
	"sigrun/internal/sys/logs"
)

// Nobody stands for the candidate in a question that asks for no vote, and in an answer
// that gives none.
const Nobody = "*"

// Vote names a Sentinel as the leader for an epoch.
type Vote struct {
	Leader string
	Epoch  int64
}

// peer is another Sentinel of a group.
type peer struct {
	instance
	heardAt time.Duration // its last hello
	askedAt time.Duration
	asking  LinkID // the connection with an unanswered question
	answer  answer
	vote    Vote // the last that it has told
}

// answer is a peer's last reply about the present primary.
type answer struct {
	to          Vote // what the question proposed
	askedAt, at time.Duration
	down        bool
	voteEpoch   int64
}

func (p *peer) usable() bool { return p.cmd.greeted && !p.down() }

func (p *peer) saysDown() bool {
	return p.answer.down && p.c.since(p.answer.at) <= 5*p.c.periods.Ask.Duration()
}

// ask asks whether the primary is down, and for the vote proposed. It repeats the same
// question only after period.
func (p *peer) ask(proposed Vote, period time.Duration) {
	c, primary := p.c, p.g.primary
	if !p.cmd.ready() || p.asking == p.cmd.id || p.answer.to == proposed && !c.reached(p.askedAt+period) {
		return
	}
	p.asking, p.askedAt = p.cmd.id, c.now
	at := c.shown(primary.addr)
	p.cmd.send(func(r Reply) {
		p.asking = 0
		p.g.touch()
		if primary == p.g.primary {
			p.answer = answer{to: proposed, askedAt: p.askedAt, at: c.now}
			p.record(r)
		}
	}, "SENTINEL", "is-master-down-by-addr", at.Host, itoa(at.Port), itoa(proposed.Epoch), proposed.Leader)
}

func (p *peer) record(r Reply) {
	if len(r.Elems) != 3 {
		return
	}
	epoch, _ := wire.ParseEpoch(r.Elems[2].Text)
	p.answer.down, p.answer.voteEpoch = r.Elems[0].Text == "1", epoch
	if v := (Vote{r.Elems[1].Text, epoch}); v.Leader != Nobody && v != p.vote {
		p.vote = v
		p.c.logf(logs.Notice, "%s voted for %s %d", p.runID, v.Leader, v.Epoch)
	}
}

// count returns the number of Sentinels of which something holds. This one always counts.
func (g *Group) count(holds func(*peer) bool) int64 {
	n := int64(1)
	for _, p := range g.peers {
		if holds(p) {
			n++
		}
	}
	return n
}

func (g *Group) majority() int64 { return int64(len(g.peers)+1)/2 + 1 }

func (g *Group) peer(id string) *peer {
	for _, p := range g.peers {
		if p.runID == id {
			return p
		}
	}
	return nil
}

func (g *Group) addPeer(id string, addr wire.Addr) *peer {
	shared := newProbe(g.c)
	for _, other := range g.c.groups {
		if p := other.peer(id); p != nil && p.addr == addr {
			shared = p.cmd
		}
	}
	p := &peer{instance: newInstance(g, wire.Sentinel, addr, shared), heardAt: g.c.now, askedAt: never}
	p.runID = id
	g.peers = append(g.peers, p)
	g.changed()
	return p
}

// forgetPeer removes a peer from all groups, and returns those that had it.
func (c *core) forgetPeer(id string) (from []*Group) {
	for _, g := range c.groups {
		if p := g.peer(id); p != nil {
			p.cmd.release()
			g.peers = slices.DeleteFunc(g.peers, func(other *peer) bool { return other == p })
			g.changed()
			from = append(from, g)
		}
	}
	return from
}

// meet returns the peer that has sent a hello. No two peers keep the same ID or address, or
// one vote would count twice.
func (g *Group) meet(id string, addr wire.Addr) *peer {
	c, known := g.c, g.peer(id)
	if known != nil && c.same(known.addr, addr) {
		return known
	}
	for _, other := range c.groups {
		if i := slices.IndexFunc(other.peers, func(p *peer) bool { return p.runID != id && c.same(p.addr, addr) }); i >= 0 {
			other.peers[i].notice("+sentinel-invalid-addr")
			c.forgetPeer(other.peers[i].runID)
		}
	}
	if known == nil {
		p := g.addPeer(id, addr)
		p.notice("+sentinel")
		return p
	}
	g.emit(logs.Notice, "+sentinel-address-switch", g.primary.describe()+" ip "+addr.Host+" port "+itoa(addr.Port)+" for "+id)
	groups := c.forgetPeer(id)
	for _, other := range groups {
		other.addPeer(id, addr)
	}
	if len(groups) > 1 {
		g.emit(logs.Notice, "+sentinel-address-update", g.peer(id).describe()+" "+itoa(len(groups)-1)+" additional matching instances")
	}
	return g.peer(id)
}
