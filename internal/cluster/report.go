package cluster

import (
	"cmp"
	"slices"
	"time"

	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/cluster/wire"
)

// Revisions returns the present revisions.
func (m *Machine) Revisions() Revisions { return m.c.revisions }

// Member describes a node for the CLUSTER commands.
type Member struct {
	nodesconf.Node
	Offset  int64 // replication offset; 0 for a replica that has not synchronized
	Reports int   // number of other voters that report the node as failing
}

// Members describes all nodes, starting with this one.
func (m *Machine) Members() []Member {
	all := make([]Member, len(m.c.nodes))
	for i, n := range m.c.nodes {
		all[i] = m.describe(n)
	}
	return all
}

// Member describes the node with this ID, if there is one.
func (m *Machine) Member(id string) (_ Member, ok bool) {
	if n := m.c.byID[id]; n != nil {
		return m.describe(n), true
	}
	return Member{}, false
}

// Myself describes this node.
func (m *Machine) Myself() Member { return m.describe(m.c.myself) }

func (m *Machine) describe(n *node) Member {
	c := &m.c
	d := Member{
		Node: nodesconf.Node{
			ID:           n.id,
			ShardID:      n.shard,
			Address:      n.addr,
			Flags:        n.flags,
			Epoch:        n.primaryOrSelf().epoch,
			Slots:        n.slots,
			Connected:    n.connected(),
			PingSent:     c.wall(n.pingSent).Milliseconds(),
			PongReceived: c.wall(n.pongAt).Milliseconds(),
		},
		Offset:  n.offset,
		Reports: m.detector.countReports(n),
	}
	if n.primary != nil {
		d.Primary = n.primary.id
	}
	if n == c.myself {
		d.Connected = true
		d.Offset = c.offset()
		d.Open = listOpenSlots(c)
	}
	return d
}

// listOpenSlots returns the open slots in ascending order. One that is open both ways counts as migrating.
func listOpenSlots(c *core) (open []nodesconf.OpenSlot) {
	for slot, peer := range c.migrating {
		open = append(open, nodesconf.OpenSlot{Slot: slot, Peer: peer.id})
	}
	for slot, peer := range c.importing {
		if c.migrating[slot] == nil {
			open = append(open, nodesconf.OpenSlot{Slot: slot, Peer: peer.id, Importing: true})
		}
	}
	slices.SortFunc(open, func(a, b nodesconf.OpenSlot) int { return cmp.Compare(a.Slot, b.Slot) })
	return open
}

// File returns the content of nodes.conf.
func (m *Machine) File() *nodesconf.File {
	f := &nodesconf.File{
		Nodes:         make([]nodesconf.Node, 0, len(m.c.nodes)),
		CurrentEpoch:  m.c.currentEpoch,
		LastVoteEpoch: m.c.lastVoteEpoch,
		Disputed:      *m.transfers.disputed(),
	}
	for _, n := range m.c.nodes {
		if !n.is(wire.Handshake) {
			f.Nodes = append(f.Nodes, m.describe(n).Node)
		}
	}
	return f
}

// View builds a view for routing. That takes time in proportion to the nodes and slots.
func (m *Machine) View() *topology.View {
	c := &m.c
	var nodes []*topology.Node
	for _, n := range c.nodes {
		if n.is(wire.Handshake) {
			continue
		}
		nodes = append(nodes, &topology.Node{
			ID:      n.id,
			ShardID: n.shard,
			Address: n.addr,
			Replica: n.is(wire.Replica),
			Slots:   *n.slots,
		})
	}

	myself := nodes[0]
	v := topology.NewView(myself, nodes...)
	v.Down = c.down
	v.Unsettled = *m.Unsettled()
	for _, n := range c.nodes {
		if n.primary != nil {
			v.Nodes[n.id].Primary = v.Nodes[n.primary.id]
		}
	}
	for slot, peer := range c.migrating {
		v.Migrating[slot] = v.Nodes[peer.id]
	}
	for slot, peer := range c.importing {
		v.Importing[slot] = v.Nodes[peer.id]
	}
	return v
}

// Unsettled returns the slots whose owner is still undecided at the end of an atomic migration. The set is read-only.
func (m *Machine) Unsettled() *topology.SlotSet { return m.transfers.unsettled() }

// Reserving reports whether Admin.Reserve still waits for other nodes.
func (m *Machine) Reserving(slots *topology.SlotSet) bool { return m.transfers.reserving(slots) }

// Reachable reports whether a node is known, and neither PFAIL nor FAIL.
func (m *Machine) Reachable(id string) bool {
	n := m.c.byID[id]
	return n != nil && !n.failing()
}

// FailoverPause reports whether this primary holds writes back for a manual failover, and for how much longer at most.
func (m *Machine) FailoverPause() (left time.Duration, paused bool) {
	return m.manual.deadline - m.c.now, m.c.paused
}

// Down reports whether cluster_state is fail.
func (m *Machine) Down() bool { return m.c.down }

// Tally counts some of the nodes, the voters among them, and their slots.
type Tally struct{ Nodes, Voters, Slots int }

func (t *Tally) add(n *node) {
	t.Nodes++
	if n.isVoter() {
		t.Voters++
		t.Slots += n.slotCount
	}
}

// Summary is the machine's part of CLUSTER INFO.
type Summary struct {
	All, Suspected, Failed Tally
	CurrentEpoch, MyEpoch  uint64
}

// Summary counts the nodes.
func (m *Machine) Summary() Summary {
	s := Summary{CurrentEpoch: m.c.currentEpoch, MyEpoch: m.c.myself.primaryOrSelf().epoch}
	for _, n := range m.c.nodes {
		s.All.add(n)
		switch {
		case n.is(wire.Failed):
			s.Failed.add(n)
		case n.is(wire.Suspected):
			s.Suspected.add(n)
		}
	}
	return s
}

// LinkInfo describes a link for CLUSTER LINKS.
type LinkInfo struct {
	Link    *Link
	Node    string
	Inbound bool
	Created int64 // Unix milliseconds
}

// Links describes the links to and from the nodes in the table.
func (m *Machine) Links() (all []LinkInfo) {
	for _, n := range m.c.nodes {
		for _, l := range []*Link{n.out, n.in} {
			if l != nil {
				created := m.c.wall(l.createdAt).Milliseconds()
				all = append(all, LinkInfo{Link: l, Node: n.id, Inbound: l.inbound, Created: created})
			}
		}
	}
	return all
}
