// Package replication simulates fleets of primaries and replicas. Each server is a real
// repl.Node that exchanges real protocol bytes. Around it are models of the data, the feed
// and the files, and a driver that mirrors package repl/link. Those real parts have their
// own tests; this package tests the protocol's decisions.
//
// A seed chooses the fleet, its settings and the kinds of fault. Clients write while faults
// strike, and then the faults stop and the fleet has to converge. oracle_test.go lists the
// invariants, and faults_test.go the faults.
package replication
