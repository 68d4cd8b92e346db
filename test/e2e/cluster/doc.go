// Package cluster tests clusters of real processes. With SIGRUN_TESTS=all, Sigrun works beside Valkey and Redis in
// them. Otherwise more Sigruns take the place of Valkey, or recordings of its replies do.
//
// The node timeout is long, so a stalled machine causes no failover. A test that wants one
// shortens the timeout after it has killed a node. Races and timing are left to test/sim/cluster.
package cluster
