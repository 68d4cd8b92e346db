// Package wire encodes and parses the packets of the cluster bus, as Valkey 9.1 and Redis 6.2
// to 8 exchange them. It does no I/O. All integers are big endian.
//
//	 0  "RCmb"               32  replication offset u64   2246  second port u16
//	 4  total length u32     40  sender [40]              2248  bus port u16
//	 8  version u16          80  slots [2048]             2250  node flags u16
//	10  port u16           2128  its primary [40]         2252  cluster is down u8
//	12  type u16           2168  announced IP [46]        2253  packet flags [3]
//	14  gossip count u16   2214  extension count u16      2256  body
//	16  current epoch u64
//	24  config epoch u64
//
// A light packet has the top bit of its type set, and its body begins at byte 16.
//
// Text from the bus ends up in replies, logs and nodes.conf, so [Parse] checks all of it.
package wire

import "sigrun/internal/cluster/topology"

// Type is the kind of a packet.
type Type uint16

// The types of packets.
const (
	Ping         Type = iota // a heartbeat that asks for a Pong
	Pong                     // a heartbeat that gets no answer
	Meet                     // a Ping that also asks the receiver to add the sender
	Fail                     // a majority cannot reach a node
	Publish                  // a message of PUBLISH
	AuthRequest              // a replica asks for votes
	AuthAck                  // a vote
	Update                   // the receiver's idea of some slots is outdated
	ManualStart              // MFSTART: a replica asks its primary to pause for a manual failover
	Module                   // a message between Valkey's modules, which Sigrun ignores
	PublishShard             // a message of SPUBLISH
	Types                    // the number of packet types
)

var typeNames = [Types]string{
	Ping:         "ping",
	Pong:         "pong",
	Meet:         "meet",
	Fail:         "fail",
	Publish:      "publish",
	AuthRequest:  "auth-req",
	AuthAck:      "auth-ack",
	Update:       "update",
	ManualStart:  "mfstart",
	Module:       "module",
	PublishShard: "publishshard",
}

// String returns the name in CLUSTER INFO. t is below Types.
func (t Type) String() string { return typeNames[t] }

// Heartbeat reports whether packets of this type carry gossip and extensions.
func (t Type) Heartbeat() bool { return t <= Meet }

// Publishes reports whether packets of this type carry a message for subscribers.
func (t Type) Publishes() bool { return t == Publish || t == PublishShard }

// Flags describe a node.
type Flags uint16

// The flags of a node.
const (
	Primary Flags = 1 << iota
	Replica
	Suspected // PFAIL: unreachable from one node
	Failed    // FAIL: unreachable from a majority
	Myself
	Handshake       // the node's address is known, but not yet its ID
	NoAddress       // the node's ID is known, but not its address
	MustMeet        // send the node MEET instead of PING
	HadReplicas     // the primary has had replicas, so replicas may migrate to it
	NoFailover      // the node never starts an election by itself
	ReadsExtensions // the node accepts heartbeats with extensions
	ReadsLight      // the node accepts light packets (Valkey 8.0 and later, not Redis)
	MeetsAgain      // the node accepts a repeated MEET, and light MODULE packets
	PrimaryFailed   // the replica considers its primary Failed
)

// Any reports whether f has at least one of the flags.
func (f Flags) Any(flags Flags) bool { return f&flags != 0 }

// Marks are the flags of a packet.
type Marks uint8

// The flags of a packet.
const (
	Paused   Marks = 1 << iota // the sender holds writes back for a manual failover
	ForceAck                   // vote although the sender's primary seems well
	Extended                   // the sender knows extensions
)

// Endpoint is where a node listens. Port is the TLS port under tls-cluster and the plain one
// otherwise. SecondPort is the other one.
type Endpoint struct {
	IP                        string
	Port, SecondPort, BusPort uint16
}

// Header is what every full packet says about its sender. A replica gives the Slots and
// ConfigEpoch of its primary.
type Header struct {
	Sender                    string
	Primary                   string   // ID of the sender's primary; "" if the sender is a primary
	Endpoint                  Endpoint // if IP is empty, the receiver uses the socket's remote IP
	CurrentEpoch, ConfigEpoch uint64
	Offset                    int64
	Slots                     *topology.SlotSet
	Flags                     Flags
	Marks                     Marks
	Down                      bool
}

// Gossip is what the sender knows about a third node.
type Gossip struct {
	ID                     string
	Endpoint               Endpoint
	PingSent, PongReceived uint32 // Unix seconds
	Flags                  Flags
}

// Ban asks the receiver to forget a node.
type Ban struct {
	ID      string
	Seconds uint64 // how long the node must not be added again
}

// Extensions are the optional parts of a heartbeat. Zero values are not sent.
type Extensions struct {
	Labels  topology.Labels
	ShardID string
	Bans    []Ban

	Priority uint32 // cluster-replica-priority
}

// Claim says that a primary serves slots as of an epoch.
type Claim struct {
	ID    string
	Epoch uint64
	Slots *topology.SlotSet
}

// Packet is one cluster bus message. Type determines which of the fields after Header are used. A packet is immutable
// once built, so packets may share memory with each other and with their sender.
type Packet struct {
	Type  Type
	Light bool // there is no Header
	Header

	Gossip           []Gossip   // Ping, Pong, Meet
	Extensions       Extensions // Ping, Pong, Meet
	Failing          string     // Fail: the node's ID
	Claim            Claim      // Update
	Channel, Message []byte     // Publish, PublishShard
}

// Sizes in bytes.
const (
	IDLength     = 40
	PrefixLength = 16 // what Length needs; also the header of a light packet
	HeaderLength = 2256
	GossipLength = 104

	ipLength        = 46
	slotsLength     = len(topology.SlotSet{})
	reservedLength  = 30
	extensionHeader = 8 // also the alignment of extensions
	moduleIDLength  = 8
)

const (
	signature = "RCmb"
	version   = 1
	lightBit  = 0x8000 // set in the type field of a light packet

	// Offsets in the prefix.
	lengthAt  = 4
	versionAt = 8
	typeAt    = 12
)

// The types of extensions.
const (
	extHostname = iota
	extName
	extBan
	extShardID
	extClientIPv4 // Redis 8 sends a secret under this number
	extClientIPv6
	extClientPort
	extClientTLSPort
	extZone

	extPriority = 0x5300 // Sigrun's own, far from the numbers that Valkey and Redis give out
)
