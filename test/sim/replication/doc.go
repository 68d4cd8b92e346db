// Package replication simulates fleets of primaries and replicas.
//
// Each server is a real repl.Node, which exchanges real protocol bytes and is driven by the real package repl/drive.
// Around it are models of the data, the feed, the files and the connections. Their real counterparts have their own
// tests; this package tests the protocol's decisions. Every fleet checks the invariants in oracle.go.
//
// In the tests of this package, a seed chooses the fleet, its settings and the kinds of fault (faults_test.go). Clients
// write while faults strike. Then the faults stop, and the fleet has to converge. The simulation of Sentinel uses the
// same servers, through the exported names.
package replication
