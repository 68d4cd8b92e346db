package quorum

import (
	"slices"
	"time"

	"sigrun/internal/quorum"
)

// This file is the model of package transport's connections for messages. One leads to the machine that its name led
// to when it was dialled, and delivers nothing that follows a lost packet.

// route names one of the two connections from a process to another machine's name.
type route struct {
	named *machine
	bulk  bool
}

type connection struct {
	to     *machine
	peer   *process      // the connection ends when this process does
	padAt  time.Duration // the first message from then on follows a large frame
	endsAt time.Duration // unless 0, it has stalled, and is given up then
}

// name is where the name of a machine leads.
type name struct {
	staleTo    *machine // the one that has its former address
	staleUntil time.Duration
}

// lookUp returns the machine to which the name of m leads.
func (n *network) lookUp(m *machine) *machine {
	if entry := n.names[m.index]; n.g.w.Now() < entry.staleUntil {
		return entry.staleTo
	}
	return m
}

// connection returns the open connection of a route, which it dials if there is none.
func (n *network) connection(from *process, r route) *connection {
	c := from.connections[r]
	givenUp := c != nil && c.endsAt != 0 && n.g.w.Now() >= c.endsAt
	if c == nil || givenUp || c.peer != c.to.proc {
		to := n.lookUp(r.named)
		c = &connection{to: to, peer: to.proc}
		from.connections[r] = c
	}
	return c
}

// outlastStalls waits until the stalled connections are given up. They lose messages even after a fault has ended.
func (n *network) outlastStalls() {
	now := n.g.w.Now()
	end := now
	for _, m := range n.g.where(func(m *machine) bool { return m.proc != nil }) {
		for _, c := range m.proc.connections {
			end = max(end, c.endsAt)
		}
	}
	if end > now {
		n.g.w.Advance(end - now)
	}
}

// largeEntries is the number of bytes from which on entries fill a packet.
const largeEntries = 20

func fillsPacket(m quorum.Message) bool {
	size := 0
	for _, e := range m.Raft.GetEntries() {
		size += len(e.GetData())
	}
	return size >= largeEntries
}

// stalls reports whether m does not get through c, because a packet of it or an earlier one is lost.
func (n *network) stalls(from *machine, c *connection, m quorum.Message) bool {
	g, l, now := n.g, n.link(from, c.to), n.g.w.Now()
	padded := now >= c.padAt && !g.flaws.sendsNoPadding
	if padded {
		c.padAt = now + g.set.timeout
	}
	tooLarge := now < l.narrowUntil && (padded || fillsPacket(m))
	blocked := now < l.blocksEntriesUntil && m.Bulk()
	if c.endsAt == 0 && (tooLarge || blocked) {
		c.endsAt = now + g.set.timeout
	}
	return c.endsAt != 0
}

func (n *network) send(from *process, named *machine, m quorum.Message) {
	if n.tap != nil {
		n.tap(from.m, named, m)
	}
	r := route{named, m.Bulk()}
	c := n.connection(from, r)
	if n.stalls(from.m, c, m) {
		n.breakLink(from, named, n.g.set.timeout)
		return
	}
	hangUp := func(noticedWithin time.Duration) {
		if from.connections[r] == c {
			delete(from.connections, r)
		}
		n.breakLink(from, named, noticedWithin)
	}
	err := n.carry(from.m, c.to, func(p *process) {
		if m.To != p.node.Conditions().Self && !n.g.flaws.keepsWrongLinks {
			hangUp(latency)
		}
		p.post(func() { p.receive(m) })
	})
	switch {
	case err == errTimeout:
		hangUp(n.g.set.timeout)
	case err != nil:
		hangUp(latency)
	}
}

// moveAddresses restarts some machines, each with the address of the next one. Their names follow after lag.
func (n *network) moveAddresses(machines []*machine, lag time.Duration) {
	w := n.g.w
	w.Logf("=== %v pass their addresses on, and their names lag for %v", machines, lag)
	for i, m := range machines {
		n.names[m.index] = name{staleTo: machines[(i+1)%len(machines)], staleUntil: w.Now() + lag}
		m.kill(min(w.UpTo(quorum.Beat), lag))
	}
}

// moveSomeAddresses strikes m and some other members. They must all have their folders, because an empty server that
// has the address of a member that is down does take that member's place.
func (g *group) moveSomeAddresses(m *machine, lag time.Duration) {
	if !g.mayDestroy() || !slices.Contains(g.members(), m) {
		return
	}
	others := slices.DeleteFunc(g.members(), func(o *machine) bool { return o == m })
	g.net.moveAddresses(append(others[g.w.Intn(len(others)):], m), lag)
	g.count(m, "addresses moved")
}

// narrow makes the links from m lose large packets for d.
func (n *network) narrow(m *machine, d time.Duration) {
	for _, other := range n.g.others(m) {
		n.link(m, other).narrowUntil = n.g.w.Now() + d
	}
}

// narrowTowards is narrow for the links to m.
func (n *network) narrowTowards(m *machine, d time.Duration) {
	for _, other := range n.g.others(m) {
		n.link(other, m).narrowUntil = n.g.w.Now() + d
	}
}

// blockEntries stops the connections on which m sends entries, but not those for its heartbeats.
func (n *network) blockEntries(m *machine, d time.Duration) {
	for _, other := range n.g.others(m) {
		n.link(m, other).blocksEntriesUntil = n.g.w.Now() + d
	}
}
