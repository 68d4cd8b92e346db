// Package cluster runs a cluster on simulated hosts, under faults.
//
// These parts are the server's own code:
//
//   - cluster.Machine, the protocol of the bus;
//   - cluster.Stepper, which holds packets back for nodes.conf, decides when routing and replication
//     change and in which order, and limits the lease meanwhile;
//   - migration.Machine and migration.Stepper: atomic slot migration, the checks of ESTABLISH, the wait
//     for replicas, and which keys are hidden, paused and deleted;
//   - the text of nodes.conf at every restart, and the wire format for a sample of the packets.
//
// The simulation models the input and output around them. Links carry whole packets. A save and an
// update of routing each take a random time, as they do on their goroutines in package bus. A node
// takes a write if its view has the slot and nothing restricts it. Replication copies an offset, and
// in TestMigrations also a list of commands.
//
// TestFleets and TestMigrations play random faults and check invariants. Each control breaks one rule
// in the model or in a stepper, and must end in a violation. The scenarios each pin down one rule of
// the protocol. TestScale measures a large cluster.
package cluster
