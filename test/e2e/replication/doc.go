// Package replication tests replication between servers that run inside the test process. The
// race detector, the invariants and the check for leaked goroutines therefore cover both
// sides, and a test can make either disk fail. The rig comes from test/e2e/fleets.
package replication
