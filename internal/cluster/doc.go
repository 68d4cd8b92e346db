// Package cluster is one node's part in the protocol of Valkey Cluster, as a pure state machine.
// It has no socket, file, clock or goroutine. Package bus drives it in a server, and
// test/sim/cluster in a simulation.
//
// # The protocol
//
// The source is the Redis Cluster specification, and Valkey 9.1's behaviour where that is silent.
//
// Keys are divided among 16,384 hash slots. A shard is a primary that serves some slots, and its
// replicas. Every node has a link to every other, and exchanges heartbeats over it. A heartbeat
// tells the sender's role and slots, and carries gossip about a few other nodes.
//
// There is no log of decisions. Each primary claims its slots with a number, its configEpoch, and
// of two claims on a slot the higher number wins. The currentEpoch is the highest epoch that a node
// has seen. The primaries with slots are the voters. A majority of them declares a silent primary
// failed, and elects one of its replicas for a new epoch.
//
// Sigrun adds a lease for writes and a safer end of slot migrations. Neither needs a new kind of
// packet, so Valkey nodes can share the cluster.
//
// # Driving the machine
//
// A step is [Machine.At], one or more events, and then [Machine.Actions]. Besides performing
// those, a driver keeps three things up to date: nodes.conf ([Machine.File]), routing
// ([Machine.View]) and replication ([Machine.Role]). It acknowledges a write only within the lease.
// The order of all that matters for safety, so every driver leaves it to a [Stepper].
//
// # Parts
//
// Each part of the machine uses only those above it:
//
//	core            the table of nodes, their roles and slots, and the epochs
//	network         links, heartbeats and gossip
//	poll            asking a majority whether it knows a newer claim
//	detector        PFAIL, FAIL, and whether the cluster is up
//	lease           until when a primary cannot have been replaced
//	transfers       who has the slots at the end of an atomic migration
//	ownership       claims on slots, changes of role, epoch collisions
//	membership      handshakes, addresses, forgotten nodes
//	election        running for the place of a failed primary, and voting
//	manualFailover  failovers in which the primary takes part
//	Admin           what operators ask for
//
// # Invariants
//
//  1. In one node's table a slot has at most one owner, and that is a primary.
//  2. An epoch, a vote or a claim is on disk before another node hears of it.
//  3. A node votes at most once in an epoch, so an epoch has at most one winner.
//  4. A packet from an unknown node changes nothing in the table, unless it is a MEET. Only a node
//     that knows no address of its own yet learns that from any PING.
//  5. Epochs never go back, except by CLUSTER RESET HARD.
//
// [Machine.Verify] asserts them.
package cluster
