// Package sentinel simulates fleets of three or five Sentinels over one to three servers.
//
// The Sentinels are the real state machine. The servers are a small model of what Sentinels
// see of replication, which has its own simulation. Messages travel as values, so a seed
// costs a few milliseconds.
//
// Each seed has four acts: random faults of every kind, a planned failover under writes, the loss
// of the primary together with a minority of the Sentinels, and an operator's failover of a
// primary that does not cooperate. After each act the fleet has to agree on one primary.
//
// A Sentinel that cannot save votes as a last resort. The invariants about votes excuse a vote only
// if its save has really failed, after the primary had been down for a second. Only an epoch with
// such a vote may have two primaries.
package sentinel
