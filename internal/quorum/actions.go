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

// Fail ends the process, because the member can no longer keep its promises.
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

// Release lets the replies go that wait for the effects before an offset.
type Release struct{ Offset uint64 }

// SetLease lets reads go without a commit of their own, until a time on the node's clock. 0 ends the lease.
type SetLease struct{ Until time.Duration }

// Fence holds back all further output, and ends a running script even if it has written. Depose follows.
type Fence struct{}

// ClosePipes closes the client connections that a member relays to this one.
type ClosePipes struct{ Via ID }

// Answer ends a request by calling Done with Err.
type Answer struct {
	Done func(error)
	Err  error
}

// TakeSnapshot writes the data as they are now to a wal.Draft. The driver reports its cut to Node.SnapshotStarted,
// finishes the draft with Snapshot and the offset of that cut, and calls Node.SnapshotTaken. Jobs go on meanwhile. It
// must fail if the data hold changes without an offset.
type TakeSnapshot struct {
	Snapshot wal.Snapshot
	Founds   bool // it is the first of a new group
	Recovers bool // that group comes from Node.Recover
}

// Discard removes a snapshot that is of no use. That may take long.
type Discard struct{ Staged *wal.Staged }

// SendSnapshot sends the log's snapshot file to a member, whose driver calls Node.SnapshotReceived. Then this driver
// calls Node.SnapshotSent.
type SendSnapshot struct {
	To       Addr
	Transfer Transfer
}

// Transfer is the header of a snapshot on its way.
type Transfer struct {
	Envelope
	Term uint64 // of the leader that sends it
}

// Job is work on the keyspace. Only one runs at a time, and the driver calls Node.Done when it ends.
type Job interface{ isJob() }

type job struct{}

func (job) isJob() {}

// Result is the outcome of a Job.
type Result struct {
	// Offset lies after the last effect that the data hold, for Resign and Depose. For an Apply that has failed, it
	// lies between two units, and all effects before it were sound.
	Offset   uint64
	Snapshot wal.Snapshot // of Load: the one that was loaded
	Err      error
}

// LoadFiles loads the data that the server had before it founded the group, if any. They have the offset 0.
type LoadFiles struct{ job }

// Load replaces the data by the log's snapshot. Clients must not see the data from now until Follow. If the folder is
// gone, the error is wal.ErrNoSpace, and the old data must still be there for Rescue.
type Load struct{ job }

// Follow says that the data are the committed prefix of a group up to an offset. Clients may read them.
type Follow struct {
	job
	Group  string
	Offset uint64
}

// Apply runs committed effects. Together they are whole units, and begin at the offset of the data. After an error,
// clients must not see the data.
type Apply struct {
	job
	Effects [][]byte
}

// Configure puts the shared settings and users into effect.
type Configure struct {
	job
	Shared  *Shared // nil if the group has changed nothing
	Version SharedVersion
	// Confirmed is what Conditions.Confirmed will be after the job. The first such job comes even without a change.
	Confirmed bool
}

// Lead lets clients change the data. Once it is done, the driver passes the effects from Offset on to Node.Replicate.
type Lead struct {
	job
	Group  string
	Term   uint64
	Offset uint64
}

// Resign stops running commands. Clients get the replies that Release lets go, and then their connections close.
type Resign struct{ job }

// Depose stops running commands, closes all connections, and drops the replies that were not released. Clients must not
// see the data until Follow. Its error says that the data hold changes without an offset, such as half a script.
type Depose struct{ job }

// RescueFile is the name of the RDB file in dir that Rescue writes.
const RescueFile = recovery.RescueFile

// Rescue writes the data to RescueFile, although their last changes may never be committed.
type Rescue struct{ job }
