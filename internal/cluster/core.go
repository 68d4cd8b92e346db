package cluster

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/sys/logs"
)

// core is the state that all parts of a machine share: the table of nodes, and the epochs.
type core struct {
	settings Settings
	random   *rng.Source
	newID    func() string
	now      instant
	toWall   time.Duration // Unix time minus now
	data     dataset

	myself *node
	nodes  []*node // myself first, then in insertion order, for deterministic iteration
	byID   map[string]*node
	bans   map[string]ban

	currentEpoch, lastVoteEpoch uint64

	migrating, importing openSlots
	// disowned is the slots that their owners no longer claim, so any node may take them. It is noSlots if empty.
	disowned slotSet
	down     bool   // cluster_state is fail
	paused   bool   // writes are paused for a manual failover
	term     uint32 // see Lease

	actions      []Action
	revisions    Revisions
	announcement urgency // how soon all nodes must get a heartbeat with this node's new state
}

// dataset describes the origin and freshness of the server's data.
type dataset struct {
	Replication
	currentAt instant // when the data was last known to be up to date
	foreign   bool    // the data does not come from this shard
	diverged  bool    // the offset is from a different replication history than the shard's
	lost      bool    // this primary started without its data, which a replica may still have
}

// ban keeps a forgotten node out. Valkey calls the bans its blacklist.
type ban struct {
	until  instant
	lifted bool // an operator has brought the node back, but gossip may still repeat the ban
}

// openSlots are slots that move key by key, each with the node at the other end.
type openSlots map[int]*node

// close removes the entries for the given slots.
func (open openSlots) close(slots slotSet) {
	maps.DeleteFunc(open, func(slot int, _ *node) bool { return slots.Has(slot) })
}

// closeWith removes the slots that are moving to or from n.
func (open openSlots) closeWith(n *node) {
	maps.DeleteFunc(open, func(_ int, peer *node) bool { return peer == n })
}

type urgency uint8

const (
	notNeeded urgency = iota
	nextTick
	atOnce
)

// minLeaseTime leaves room for a few ticks, however short the node timeout is.
const minLeaseTime = 5 * TickPeriod

func (c *core) do(a Action) { c.actions = append(c.actions, a) }

func (c *core) noticef(format string, args ...any) {
	c.do(Log{logs.Notice, fmt.Sprintf(format, args...)})
}

func (c *core) warnf(format string, args ...any) {
	c.do(Log{logs.Warning, fmt.Sprintf(format, args...)})
}

func (c *core) since(t instant) time.Duration { return c.now - t }

// wall converts t to the time since 1970. The zero instant stays 0.
func (c *core) wall(t instant) time.Duration {
	if t == 0 {
		return 0
	}
	return max(t+c.toWall, 0)
}

// intn returns a random number from 0 to n-1.
func (c *core) intn(n int) int { return int(c.random.Uint64n(uint64(n))) }

// changed records a change to the node table, making nodes.conf and the routing view stale.
func (c *core) changed() {
	c.revisions.File++
	c.revisions.View++
}

// saveBeforeSending records a change that must be durable before the next packet leaves.
func (c *core) saveBeforeSending() {
	c.revisions.File++
	c.revisions.MustSave = c.revisions.File
}

// announce schedules a heartbeat to all nodes.
func (c *core) announce(u urgency) { c.announcement = max(c.announcement, u) }

// member returns the node with this ID, or nil. A node in a handshake has no real ID yet.
func (c *core) member(id string) *node {
	if n := c.byID[id]; n != nil && !n.is(wire.Handshake) {
		return n
	}
	return nil
}

// contains reports whether n is still in the table.
func (c *core) contains(n *node) bool { return c.byID[n.id] == n }

func (c *core) add(id string, flags wire.Flags) *node {
	// Until the node names its shard, its own ID is as good as a random one.
	n := &node{id: id, shard: id, flags: flags, slots: noSlots, addedAt: c.now, lastMeetAt: c.now}
	c.nodes = append(c.nodes, n)
	c.byID[id] = n
	c.changed()
	return n
}

func (c *core) rename(n *node, id string) {
	delete(c.byID, n.id)
	n.id = id
	c.byID[id] = n
	c.changed()
}

// remove takes n out of the table. The caller has closed its links.
func (c *core) remove(n *node) {
	c.move(n.slots, n, nil)
	c.setRole(n, wire.Primary, nil)
	for _, r := range n.replicas {
		r.primary = nil
	}
	c.migrating.closeWith(n)
	c.importing.closeWith(n)

	// The caller may be in a loop over the nodes, so leave that slice as it is.
	c.nodes = slices.DeleteFunc(slices.Clone(c.nodes), func(other *node) bool { return other == n })
	delete(c.byID, n.id)
}

// setRole makes n a Primary, or a Replica of primary, which is nil if it is unknown.
func (c *core) setRole(n *node, role wire.Flags, primary *node) {
	if old := n.primary; old != nil {
		old.replicas = slices.DeleteFunc(old.replicas, func(r *node) bool { return r == n })
		if len(old.replicas) == 0 {
			old.flags &^= wire.HadReplicas
		}
		n.flags |= wire.HadReplicas // if n is being promoted, its shard has had a replica: n itself
	}

	n.flags = n.flags&^(wire.Primary|wire.Replica) | role
	n.primary = primary
	n.requestedVotesAt = 0

	if primary != nil {
		n.flags &^= wire.HadReplicas
		primary.flags |= wire.HadReplicas
		primary.replicas = append(primary.replicas, n)
		n.shard = primary.shard
	}
	c.changed()
}

// setShard puts a primary and its replicas into a shard.
func (c *core) setShard(n *node, shard string) {
	elsewhere := func(r *node) bool { return r.shard != shard }
	if !elsewhere(n) && !slices.ContainsFunc(n.replicas, elsewhere) {
		return
	}
	n.shard = shard
	for _, r := range n.replicas {
		r.shard = shard
	}
	c.changed()
}

// move reassigns slots, all of which must belong to from. A nil node means no owner.
func (c *core) move(slots slotSet, from, to *node) {
	if from == to || slots.Empty() {
		return
	}

	if from != nil {
		from.setSlots(from.slots.Without(slots))
	}
	switch {
	case to == nil:
	case to.slotCount == 0:
		to.setSlots(slots)
	default:
		to.setSlots(to.slots.Union(slots))
	}
	if c.disowned != noSlots {
		c.setDisowned(c.disowned.Without(slots))
	}

	c.changed()
	if from == c.myself || to == c.myself {
		c.saveBeforeSending()
		c.announce(nextTick)
	}
}

func (c *core) setDisowned(slots slotSet) {
	c.disowned = slots
	if slots.Empty() {
		c.disowned = noSlots
	}
}

// share is a subset of slots that have the same owner, or no owner.
type share struct {
	owner *node
	slots slotSet
}

// splitByOwner divides slots among their owners.
func (c *core) splitByOwner(slots slotSet) (shares []share) {
	// A failover passes on exactly the slots of one node. Then the set can be shared, not copied.
	for _, n := range c.nodes {
		if n.isVoter() && *n.slots == *slots {
			return []share{{n, n.slots}}
		}
	}

	for _, n := range c.nodes {
		if n.isVoter() && n.slots.Overlaps(slots) {
			shares = append(shares, share{n, slots.Intersect(n.slots)})
			slots = slots.Without(n.slots)
		}
	}
	if !slots.Empty() {
		shares = append(shares, share{nil, slots})
	}
	return shares
}

// assign gives slots to a primary, regardless of their current owners. If to is nil, they become unassigned.
func (c *core) assign(slots slotSet, to *node) {
	for _, s := range c.splitByOwner(slots) {
		c.move(s.slots, s.owner, to)
	}
}

func (c *core) raiseCurrentEpoch(epoch uint64) {
	if epoch > c.currentEpoch {
		c.currentEpoch = epoch
		c.saveBeforeSending()
	}
}

// raiseEpoch raises the configEpoch of n.
func (c *core) raiseEpoch(n *node, epoch uint64) {
	c.raiseCurrentEpoch(epoch)
	if epoch > n.epoch {
		n.epoch = epoch
		c.saveBeforeSending()
	}
}

// bumpEpoch gives this node the highest epoch, without an election.
func (c *core) bumpEpoch() {
	c.raiseEpoch(c.myself, c.currentEpoch+1)
	c.announce(atOnce)
}

// offset returns the replication offset that this node announces. Elections rank replicas by offset, so a replica
// announces 0 unless its data comes from the shard's replication history.
func (c *core) offset() int64 {
	if c.myself.is(wire.Replica) && (c.data.diverged || !c.data.HasHistory) {
		return 0
	}
	return c.data.Offset
}

// offsetIsFinal reports whether this primary has stopped its writes for a manual failover.
func (c *core) offsetIsFinal() bool { return c.paused && c.data.WritesHeld }

func (c *core) banned(id string) bool {
	b := c.bans[id]
	return b.until > c.now && !b.lifted
}

// pingInterval is how old the last answer of a node may get before it is pinged.
func (c *core) pingInterval() time.Duration {
	if c.settings.PingInterval > 0 {
		return c.settings.PingInterval
	}
	return c.settings.NodeTimeout / 2
}

// leaseTime is how long the write lease lasts after a majority of the voters was last heard from.
func (c *core) leaseTime() time.Duration {
	return max(c.settings.NodeTimeout, 2*c.pingInterval(), minLeaseTime)
}
