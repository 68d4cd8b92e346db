// Package sentinel is Valkey's Sentinel protocol as a state machine. It has no clock, socket, file or goroutine.
// Package sentinel/daemon drives it, both in a process and in the simulation test/sim/sentinel.
//
// The protocol is described in "High availability with Valkey Sentinel" (https://valkey.io/topics/sentinel/),
// mostly in its part "Algorithms and internals". docs/operating/high-availability.md lists where Sigrun differs.
//
// # Terms
//
// A group is one monitored primary, its replicas and its peers. A peer is another Sentinel. An instance is a server
// or a peer. An epoch numbers an election, like a term in Raft. The config epoch of a group is the epoch of the
// election that chose its present primary.
//
// # The protocol
//
//  1. Monitoring (monitor.go). A Sentinel sends PING to all instances and INFO to all servers. The primary's INFO
//     lists its replicas.
//  2. Discovery (hello.go). Sentinels publish hello messages on each server and to each other. That is how they find
//     each other, and how the result of a failover spreads.
//  3. Failure detection (detect.go). An instance that misses its PINGs is subjectively down (SDOWN). A primary is
//     objectively down (ODOWN) once a quorum of Sentinels says that it is down.
//  4. Election (election.go). A Sentinel that sees ODOWN starts a new epoch and asks its peers for their votes.
//  5. Failover (failover.go). The winner selects a replica (selection.go), promotes it, and points the other replicas
//     to it (reconfigure.go). If the old primary still works, it can hand its role over instead (handover.go).
//  6. Repair (repair.go). Between failovers, every Sentinel corrects servers that follow the wrong primary.
//
// A Sentinel that cannot trust its clock suspends the steps from 3 on (tilt.go).
//
// # Driving a Node
//
// A driver makes a step in three parts. It calls Node.At with the time, reports one event by calling a method, and
// carries out Node.Actions in order. It calls Node.Tick when Node.NextTick has come, and any step may bring that
// time forward.
//
// Most events only record a fact and wake its group. Group.advance draws the conclusions at the end of the same
// step. So a failover moves at the speed of replies, and does not wait for a timer.
//
// # Invariants
//
//  1. A Sentinel votes once per group and epoch. The vote is on disk before anybody hears of it, unless the disk
//     fails and the primary cannot be replaced without that vote.
//  2. A leader has the votes of a majority, and promotes one server. So an epoch has at most one primary. Only an
//     operator can start a failover that goes without the votes.
//  3. The highest config epoch wins, and a group's config epoch never falls.
//  4. No server is told to follow a server with its own run ID.
//  5. An operator's failover never delays an automatic one, here or at a peer.
package sentinel
