package cluster

import (
	"time"

	"sigrun/internal/cluster/wire"
	"sigrun/internal/sys/logs"
)

// Action is something that the driver has to do: Dial, Send, Hangup or Log.
type Action interface{ action() }

// Dial opens a link. The driver answers with Connected or Lost.
type Dial struct {
	Link *Link
	Host string
	Port int
}

// Send queues a packet. It must not leave before nodes.conf is durable up to Revisions.MustSave.
type Send struct {
	Link   *Link
	Packet *wire.Packet
}

// Hangup closes a link. The machine ignores later events about it.
type Hangup struct{ Link *Link }

// Log writes a line to the server's log.
type Log struct {
	Level logs.Level
	Text  string
}

func (Dial) action()   {}
func (Send) action()   {}
func (Hangup) action() {}
func (Log) action()    {}

// Revisions count the changes of a machine's state. They only grow.
type Revisions struct {
	File     uint64 // revision of Machine.File (nodes.conf)
	MustSave uint64 // the last revision of the file that has a new epoch, vote or claim
	View     uint64 // revision of Machine.View (routing)
}

// Role is the replication state that the cluster requires of this server.
type Role struct {
	Primary    string // the ID of the node to follow; "" on a primary
	HoldWrites bool   // nothing may enter the replication stream
	RefuseSync bool   // replicas must not copy this node, because it has lost its data
}

// Lease says when a primary may acknowledge writes. It does not apply while the view is down,
// because no key is served then.
type Lease struct {
	// Until is when the lease expires, on the clock passed to Machine.At, or Forever. After that, writers wait for a
	// renewal.
	Until time.Duration
	// Term is incremented to invalidate pending writes: a write from an earlier term must never be acknowledged.
	Term uint32
}

const (
	// Forever is the value of Lease.Until for a node that cannot be replaced.
	Forever time.Duration = 1 << 62
	// Expired is a value of Lease.Until that is in the past on any clock.
	Expired = -Forever
)

// Error is the reply to a command that was refused.
type Error string

// Error returns the reply, starting with its code.
func (e Error) Error() string { return string(e) }
