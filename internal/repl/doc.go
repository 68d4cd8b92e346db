// Package repl is Valkey's replication protocol as a state machine. It has no clock, socket, file or goroutine.
// Package repl/link drives it in a server, and test/sim drives whole fleets of it from one seed. Both make their
// steps with package repl/drive.
//
// The protocol is described in "Replication" (https://valkey.io/topics/replication/).
// docs/operating/replication.md lists where Sigrun differs.
//
// # Terms
//
// The stream is the bytes of all writes. An offset counts them: a node at offset N has
// applied N bytes, and asks for N+1 on the wire. A history is a stream with a name, its
// replication ID. The backlog is the end of the stream that a node still holds. A peer
// is a connection from a replica. A link is a connection to the primary. An archiver is a peer that
// only stores the stream, with the timestamps in it (timestamps.go).
//
// Every node has both sides, because a replica may have replicas of its own.
//
// # The protocol
//
// A replica connects, introduces itself with REPLCONF, and sends PSYNC with its ID and offset (handshake.go). The
// primary answers in one of three ways (sync.go):
//
//   - +CONTINUE, a partial sync. The backlog still has that place, and the stream follows.
//   - +FULLRESYNC with a new position. A snapshot follows, and then the stream from that position.
//   - +DUALCHANNELSYNC. The replica fetches the snapshot on a second connection. On the first one it asks for the
//     stream from the snapshot's position, and buffers that while it loads.
//
// From then on the primary sends every write, and the replica acknowledges its offset each second and on request.
//
// A promoted replica takes a new ID, but remembers the old one and where it branched off (history.go). So the other
// replicas of the old primary can continue with a partial sync. FAILOVER swaps the roles of a primary and a replica
// without losing a write (failover.go).
//
// # Driving a Node
//
// A driver makes a step in three parts. It calls Node.At with the time and the extent of the stream, reports one event
// by calling a method, and carries out Node.Actions in order. No write may enter the stream during a step, unless the
// event's comment says that it "may run concurrently with writes".
//
// # Invariants
//
//  1. Two nodes with the same ID and offset have the same data.
//  2. Only one node ever appends to a history. A node therefore takes a new ID when it
//     becomes a primary, and when its data changes without the stream.
//  3. A node drops its peers when its ID changes, so no peer receives bytes of one
//     history under the name of another.
//
// Node.Check asserts the last two, and what a single node can know of the first. The simulation
// calls it after every event, and so does a server that is built with -tags invariants.
package repl
