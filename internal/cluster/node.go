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

// noSlots is the shared empty set. Fields documented as "noSlots if empty" can be tested with a pointer comparison.
var noSlots = new(topology.SlotSet)

// node is what this node knows about a member of the cluster, or about itself. The fields that
// every tick reads come first.
type node struct {
	flags      wire.Flags
	unanswered bool // loaded from nodes.conf, and no PONG received since startup
	slotCount  int
	out, in    *Link // outbound and inbound links; either may be nil

	pingSent instant // when the oldest unanswered ping was sent, or 0
	pongAt   instant // time of the node's last PONG, to us or as reported by gossip
	heardAt  instant // when we last received data from the node

	pings pingNumbers

	id, shard string
	addr      topology.Address
	epoch     uint64 // configEpoch; a replica keeps the value it had as a primary
	slots     slotSet
	primary   *node // nil for a primary, and for a replica whose primary is unknown
	replicas  []*node
	offset    int64  // replication offset
	priority  uint32 // cluster-replica-priority; known only for the other replicas of this node's primary

	reports map[*node]instant // when each voter last reported the node as failing

	addedAt          instant
	dialedAt         instant
	lastMeetAt       instant // when we last sent the node a MEET, or lost its inbound link
	failedAt         instant
	requestedVotesAt instant // when the node last asked for votes in its current role
	reportedAt       instant // when we last told the node's replicas that it is failing
	orphanedAt       instant // when the node was first seen without a working replica
}

// pingNumbers holds sequence numbers (from network.pings) of pings sent to one node.
type pingNumbers struct {
	answered    uint64 // the last ping that the node answered
	polledAfter uint64 // a poll needs an answer to a ping with a higher number than this
}

// is reports whether n has at least one of the flags.
func (n *node) is(flags wire.Flags) bool { return n.flags.Any(flags) }

// failing reports whether n is PFAIL or FAIL.
func (n *node) failing() bool { return n.is(wire.Suspected | wire.Failed) }

// isVoter reports whether n counts towards majorities, as all primaries with slots do.
func (n *node) isVoter() bool { return n.slotCount > 0 }

func (n *node) primaryOrSelf() *node { return cmp.Or(n.primary, n) }

func (n *node) connected() bool { return n.out != nil && n.out.open }

func (n *node) setSlots(slots slotSet) {
	n.slots = slots
	n.slotCount = slots.Len()
	if n.slotCount == 0 {
		n.slots = noSlots
	}
}

// String names n in the log.
func (n *node) String() string {
	name := n.addr.Name
	if name == "" {
		port := cmp.Or(n.addr.Port, n.addr.TLSPort)
		name = n.addr.IP + ":" + strconv.Itoa(port)
	}
	return n.id + " (" + name + ")"
}

// Link is a connection on the bus. Two nodes have two links between them. Each sends its requests
// over the link that it has dialed, and gets the answers there.
type Link struct {
	Conn any // belongs to the driver

	node              *node  // nil until an inbound link is known to come from a member
	sender            string // sender ID in the last full packet received
	remoteIP, localIP string // set for inbound links only
	createdAt         instant
	pongAt            instant
	pings             []uint64   // sequence numbers of unanswered pings, oldest first
	abilities         wire.Flags // the optional parts of the protocol that the other end knows
	inbound           bool
	open, closed      bool // neither is set while the link is being dialed
}

// Trusted reports whether l leads to a member of the cluster.
func (l *Link) Trusted() bool { return l.node != nil && !l.node.is(wire.Handshake) }
