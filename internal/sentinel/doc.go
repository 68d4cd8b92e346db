// Package sentinel is Valkey's Sentinel protocol as a state machine. It has no clock, socket,
// file or goroutine. Package sentinel/daemon drives it in a process, and test/sim/sentinel
// drives whole fleets of it from one seed.
//
// A driver makes a step in three parts: it calls Node.At with the time, reports one event by
// calling a method, and carries out Node.Actions in order. It calls Node.Tick when
// Node.NextTick has come, which any step may bring forward.
//
// Events mostly just record facts. Group.advance draws the conclusions, at the end of the
// same step. So a failover moves at the speed of replies, not at that of a timer.
//
// # Terms
//
// A group is one monitored primary, its replicas and its peers. A peer is another Sentinel.
// An instance is a server or a peer. It is down (SDOWN) if this Sentinel thinks so. A primary
// is objectively down (ODOWN) if a quorum does. An epoch numbers an election, and the config
// epoch is that of the election which chose the present primary.
//
// # Invariants
//
//  1. A Sentinel votes once per group and epoch. The vote is on disk before anybody hears of it,
//     unless the disk fails and the primary cannot be replaced without that vote.
//  2. A leader has the votes of a majority, and promotes one server. So an epoch has at most
//     one primary. Only an operator can start a failover that goes without the votes.
//  3. The highest config epoch wins, and a group's config epoch never falls.
//  4. No server is told to follow a server with its own run ID.
//  5. An operator's failover never delays an automatic one, here or at a peer.
package sentinel
