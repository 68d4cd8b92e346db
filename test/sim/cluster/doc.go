// Package cluster runs the real state machine of the cluster bus on many simulated hosts.
//
// A server's data is only a history and an offset, and links carry whole packets. A sample of the
// packets goes through the wire format, and every restart goes through the text of nodes.conf.
//
// TestFleets plays random faults and checks invariants. The scenarios each pin down one rule of
// the protocol. TestScale measures a large cluster.
package cluster
