// Package sentinels simulates fleets of three or five Sentinels over one to three servers.
//
// The Sentinels are the real state machine. The servers are a small model of what Sentinels
// see of replication, which has its own simulation. Messages travel as values, so a seed
// costs a few milliseconds.
//
// Each seed has three acts: random faults of every kind, a planned failover under writes, and
// the loss of the primary together with a minority of the Sentinels. After each act the fleet
// has to agree on one primary.
package sentinels
