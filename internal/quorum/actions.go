package quorum

import (
	"time"

	"sigrun/internal/quorum/recovery"
	"sigrun/internal/quorum/wal"
	"sigrun/internal/sys/logs"
)

// Action is something that the driver has to do: a Job, or one of the other types of this file. The driver carries
// actions out in their order, and never waits for one.
type Action any

// Log adds a line to the server's log.
type Log struct {
	Level logs.Level
	Text  string
}

// Fail ends the process after an error that makes it unsafe for the member to continue.
type Fail struct{ Err error }

// Send sends a message. If the link breaks, or drops messages, the driver calls Node.Unreachable.
type Send struct {
	To      Addr
	Message Message
}

// Probe asks the server at an address for its Node.Hello. The driver calls Node.Probed within about a timeout.
type Probe struct{ To Addr }

// Write changes the log on disk. The driver calls Run, which may take long, and then Node.Written.
type Write struct{ Run func() error }

// Release sends the client replies that were waiting for the effects before Offset to commit.
type Release struct{ Offset uint64 }

// SetLease lets the leader answer reads without waiting for a commit, until a time on the node's clock. 0 ends the
// lease.
type SetLease struct{ Until time.Duration }

// Fence blocks all further output to clients, and kills a running script even if it has written. A Depose job comes
// next.
type Fence struct{}

// ClosePipes closes the client connections that a member relays to this one.
type ClosePipes struct{ Via ID }

// Answer ends a request by calling Done with Err.
type Answer struct {
	Done func(error)
	Err  error
}

// TakeSnapshot writes the current keyspace to a wal.Draft. The driver reports the offset at which the snapshot starts
// to Node.SnapshotStarted, finishes the draft with Snapshot and that offset, and calls Node.SnapshotTaken. Jobs keep
// running meanwhile. The snapshot must fail if the keyspace holds changes that have no offset in the feed.
type TakeSnapshot struct {
	Snapshot wal.Snapshot
	Founds   bool // this is the first snapshot of a new group
	Recovers bool // Node.Recover is creating the new group
}

// Discard removes a snapshot that is of no use. That may take long.
type Discard struct{ Staged *wal.Staged }

// SendSnapshot sends the log's snapshot file to a member, whose driver calls Node.SnapshotReceived. Then this driver
// calls Node.SnapshotSent.
type SendSnapshot struct {
	To       Addr
	Transfer Transfer
}

// Transfer is the header of a snapshot that is sent to another member.
type Transfer struct {
	Envelope
	Term uint64 // the sending leader's term
}

// Job is work on the keyspace. Only one runs at a time, and the driver calls Node.Done when it ends.
type Job interface{ isJob() }

type job struct{}

func (job) isJob() {}

// Result is the outcome of a Job.
type Result struct {
	// Offset is, after Resign and Depose, the end of the last effect in the keyspace. After a failed Apply it is a
	// boundary between two atomic units of the feed, and all effects before it succeeded.
	Offset   uint64
	Snapshot wal.Snapshot // the snapshot that a Load job loaded
	Err      error
}

// LoadFiles loads the data that the server had before it founded the group, if any. They have the offset 0.
type LoadFiles struct{ job }

// Load replaces the data by the log's snapshot. Clients must not see the data from now until Follow. If the folder is
// gone, the error is wal.ErrNoSpace, and the old data must still be there for Rescue.
type Load struct{ job }

// Follow lets clients read the keyspace, which holds exactly the committed effects of Group up to Offset.
type Follow struct {
	job
	Group  string
	Offset uint64
}

// Apply runs committed effects. They start at the keyspace's current offset and end on a boundary between atomic units
// of the feed. After an error, clients must not see the data. The driver owns the slice Effects, but not its bytes.
//
// A unit can have any size, so it may come in several jobs. The driver collects it, and the node keeps no copy.
type Apply struct {
	job
	Effects    [][]byte
	Continues  bool // Effects follow what the driver has collected; otherwise it drops that
	Unfinished bool // the driver only collects Effects
}

// Configure puts the shared settings and users into effect.
type Configure struct {
	job
	Shared  *Shared // nil if the group has changed nothing
	Version SharedVersion
	// Confirmed is the value of Conditions.Confirmed after the job. When it first becomes true, a Configure job runs
	// even if no setting has changed.
	Confirmed bool
}

// Lead lets clients change the data. Once it is done, the driver passes the effects from Offset on to Node.Replicate.
type Lead struct {
	job
	Group  string
	Term   uint64
	Offset uint64
}

// Resign stops running commands for a leadership transfer. Clients get their pending replies as the writes commit, and
// then their connections close.
type Resign struct{ job }

// Depose stops running commands, closes all connections, and drops the replies that still wait for a commit. Clients
// must not see the data until Follow. An error means that the keyspace holds changes that never reached the feed, such
// as half a script.
type Depose struct{ job }

// RescueFile is the name of the RDB file in dir that Rescue writes.
const RescueFile = recovery.RescueFile

// Rescue writes the data to RescueFile, although their last changes may never be committed.
type Rescue struct{ job }
