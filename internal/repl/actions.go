package repl

import "sigrun/internal/sys/logs"

// PeerID names a connection from a replica. It is the connection's client ID.
type PeerID uint64

// LinkID names a connection to the primary. It is never 0 and never reused, so a node
// ignores late events of a link that it has hung up.
type LinkID uint64

// Action is something that the driver has to do.
type Action interface{ isAction() }

type action struct{}

func (action) isAction() {}

// Actions about the node itself.
type (
	// Log writes a line to the server's log.
	Log struct {
		action
		Level logs.Level
		Text  string
	}
	// SetHistory sets the replication ID of the stream from its current end on. The driver keeps a backlog, and saves
	// the ID with the data. With an empty ID it does neither.
	SetHistory struct {
		action
		ID string
	}
	// Rebase sets the current offset and the selected database of the stream. It is always followed by a SetHistory
	// action.
	Rebase struct {
		action
		Offset int64
		DB     int
	}
	// Append adds commands that change no data to the stream.
	Append struct {
		action
		RESP string
	}
)

// Actions about peers.
type (
	// Reply sends text to a peer.
	Reply struct {
		action
		Peer PeerID
		Text string
	}
	// Identify probes a replica's version by sending Commands, without arguments or login, to its listening port. The
	// driver calls Primary.Identified within a few seconds.
	Identify struct {
		action
		Peer     PeerID
		Addr     Addr
		Commands []string
	}
	// SendLog looks for the offset From of the history ID in the log of the node's quorum group.
	// The driver calls Primary.LogMissing, or else Primary.LogFound. It then sends the log until
	// Primary.LogSent returns true.
	SendLog struct {
		action
		Peer PeerID
		ID   string
		From int64
	}
	// TakeSnapshot asks for a snapshot at the end of the stream. Within the same step the
	// driver calls Primary.SnapshotTaken or Primary.SnapshotImpossible. If another snapshot
	// is under way it calls neither, and the node asks again later.
	TakeSnapshot struct {
		action
		Format Format
	}
	// SendSnapshot sends the snapshot that was just taken, with its framing. The driver
	// calls Primary.SnapshotSent or Primary.Failed for each peer.
	SendSnapshot struct {
		action
		Peers []PeerID
	}
	// Retain keeps the stream after offset From for a peer. If Pin is set, the peer will
	// never read it, and it only has to stay in the backlog until Release.
	Retain struct {
		action
		Peer PeerID
		From int64
		Pin  bool
	}
	// Release undoes Retain.
	Release struct {
		action
		Peer PeerID
	}
	// SendStream starts sending the retained stream, and all that follows.
	SendStream struct {
		action
		Peer PeerID
	}
	// Drop forgets a peer and sends it no more of the stream. It closes the connection,
	// after sending what is queued if Flush is set.
	Drop struct {
		action
		Peer  PeerID
		Flush bool
	}
)

// Actions about links. A link reports each line that it reads with Replica.Line, until
// Load, Buffer or Apply says otherwise. It reports any failure with Replica.Lost.
type (
	// Dial connects to the primary. The driver then calls Replica.Connected.
	Dial struct {
		action
		Link LinkID
		Addr Addr
	}
	// Send sends text to the primary.
	Send struct {
		action
		Link LinkID
		Text string
	}
	// Load reads a snapshot of Size bytes, or one that ends with Mark if Size is -1. The
	// driver calls Replica.Discard before it drops the old data, and then Replica.Loaded
	// or Replica.LoadFailed.
	Load struct {
		action
		Link LinkID
		Size int64
		Mark string
	}
	// Buffer collects the stream until Apply.
	Buffer struct {
		action
		Link LinkID
	}
	// Apply applies the stream and appends it to the node's own. The driver answers
	// REPLCONF GETACK with Ack, and calls Replica.Diverged if a command fails.
	Apply struct {
		action
		Link LinkID
	}
	// Hangup closes a link. Nothing more from it may change the data.
	Hangup struct {
		action
		Link LinkID
	}
)
