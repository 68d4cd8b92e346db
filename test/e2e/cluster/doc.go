// Package cluster tests clusters of real processes, in which Sigrun works beside Valkey and Redis.
//
// The node timeout is long, so a stalled machine causes no failover. A test that wants one
// shortens the timeout after it has killed a node. Races and timing are left to test/sim/cluster.
package cluster
