package cluster

import (
	"cmp"
	"strconv"
	"time"

	"sigrun/internal/cluster/topology"
	"sigrun/internal/cluster/wire"
)

// instant is a reading of the monotonic clock. Zero means never, and lies decades in the past.
type instant = time.Duration

// clockBase is added to the driver's clock, so that the zero instant lies far in the past.
const clockBase = 1 << 60

// slotSet is never changed in place, so nodes, packets and files can share one.
type slotSet = *topology.SlotSet

var noSlots = new(topology.SlotSet)

// node is what this node knows about a member of the cluster, or about itself.
type node struct {
	flags      wire.Flags
	unanswered bool // it comes from nodes.conf, and has not answered since the start
	slotCount  int
	out, in    *Link // either may be nil

	pingSent instant // the oldest ping without an answer
	pongAt   instant // its last answer to us, or to another node as gossip tells
	heardAt  instant // the last bytes from it

	pings pingNumbers

	id, shard string
	addr      topology.Address
	epoch     uint64 // its configEpoch; a replica keeps the one that it had as a primary
	slots     slotSet
	primary   *node
	replicas  []*node
	offset    int64

	reports map[*node]instant // who says that it is failing, and when they last did

	addedAt    instant
	dialedAt   instant
	greetedAt  instant // when we last sent it a MEET, or lost its inbound link
	failedAt   instant
	stoodAt    instant // when it last asked for votes, in its present role
	alertedAt  instant // when we last told its replicas that it is failing
	orphanedAt instant // since when it has had no working replica
}

// pingNumbers name pings to a node, as network.pings counts them.
type pingNumbers struct {
	answered    uint64 // the last one that it has answered
	polledAfter uint64 // a poll waits for its answer to a later one
}

func (n *node) is(flags wire.Flags) bool { return n.flags.Any(flags) }

func (n *node) failing() bool { return n.is(wire.Suspected | wire.Failed) }

// votes reports whether n counts towards majorities, as all primaries with slots do.
func (n *node) votes() bool { return n.slotCount > 0 }

// leader returns the primary of n, or else n itself.
func (n *node) leader() *node { return cmp.Or(n.primary, n) }

func (n *node) connected() bool { return n.out != nil && n.out.open }

func (n *node) setSlots(slots slotSet) {
	n.slots, n.slotCount = slots, slots.Len()
	if n.slotCount == 0 {
		n.slots = noSlots
	}
}

// String names n in the log.
func (n *node) String() string {
	return n.id + " (" + cmp.Or(n.addr.Name, n.addr.IP+":"+strconv.Itoa(cmp.Or(n.addr.Port, n.addr.TLSPort))) + ")"
}

// Link is a connection on the bus. A node sends its requests over the link that it has dialed,
// and gets the answers there.
type Link struct {
	Conn any // belongs to the driver

	node              *node  // nil until an inbound link is known to come from a member
	sender            string // the ID in its last full packet
	remoteIP, localIP string // of an inbound link
	createdAt         instant
	pongAt            instant
	pings             []uint64   // the numbers of those without an answer, oldest first
	abilities         wire.Flags // of the other end
	inbound           bool
	open, closed      bool
}

// Trusted reports whether l leads to a member of the cluster.
func (l *Link) Trusted() bool { return l.node != nil && !l.node.is(wire.Handshake) }
