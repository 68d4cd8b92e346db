package cluster

import (
	"time"

	"sigrun/internal/cluster/topology"
)

// TickPeriod is how often the driver calls Tick.
const TickPeriod = 100 * time.Millisecond

// Settings is the configuration of a node. No duration is longer than a year.
type Settings struct {
	Address topology.Address // what the node announces; without an IP it learns one from others
	TLS     bool             // tls-cluster

	NodeTimeout    time.Duration // cluster-node-timeout
	PingInterval   time.Duration // cluster-ping-interval; 0 for half of NodeTimeout
	ManualTimeout  time.Duration // cluster-manual-failover-timeout
	BanFor         time.Duration // cluster-blacklist-ttl
	ReplPingPeriod time.Duration // repl-ping-replica-period

	GossipPercent    int // cluster-message-gossip-perc
	ValidityFactor   int // cluster-replica-validity-factor
	MigrationBarrier int // cluster-migration-barrier

	Priority uint32 // cluster-replica-priority

	FullCoverage     bool // cluster-require-full-coverage
	ReplicaMigration bool // cluster-allow-replica-migration
	NoFailover       bool // cluster-replica-no-failover
	EmptyFailover    bool // a replica without its primary's data may start an election
}

// Replication is what the driver has observed of the server's data.
type Replication struct {
	Following  string        // the ID of the primary that the server follows, or ""
	Offset     int64         // replication offset in bytes
	HasHistory bool          // the data is complete as of some replication offset
	LinkUp     bool          // a replica is applying its primary's stream
	Silence    time.Duration // time since the replica last heard from its primary
	Refusing   bool          // a replica keeps its data, because its primary has come back empty
	WritesHeld bool          // Role.HoldWrites is in effect, so Offset stands still
}

// Debug holds the switches of the command DEBUG. The zero value is normal operation.
type Debug struct {
	Drop         uint32 // bit t drops incoming packets of type t
	CloseOnDrop  bool   // a dropped packet also closes its link
	NoRandomPing bool   // ping a node only when its last answer is too old
	NoReconnect  bool   // dial no node
}
