package quorum

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/quorum/recovery"
)

// Envelope names the two ends of a message. A node ignores what is meant for another group or identity.
type Envelope struct {
	Group    string
	From, To ID
	FromAddr Addr
}

// Message goes from one member to another. It may be lost, delayed or overtaken. Nobody changes it once it is sent.
// Exactly one of Raft, Report and Sample is set.
type Message struct {
	Envelope
	Raft   *pb.Message
	Report *Report
	Sample *Sample
}

// Bulk reports whether m may be large. Other messages should not have to queue behind such ones.
func (m Message) Bulk() bool { return m.Raft.GetType() == pb.MsgApp || m.Sample != nil }

// Facts is what a member tells about its server.
type Facts struct {
	Version     string
	Wall        int64 // the wall clock, in Unix milliseconds
	LocalPort   int   `json:",omitempty"`
	Ports       Ports `json:",omitzero"`
	HasReplicas bool  `json:",omitempty"` // ordinary replicas follow it
	Sharded     bool  `json:",omitempty"` // it has the setting quorum-sharded
	// Priority is the setting quorum-priority, 0 or more. A release that lacks the setting reports the default, 0.
	Priority int `json:",omitempty"`
	// Stopping says that it shuts down. It votes and stores entries during its last save, but runs no commands.
	Stopping bool `json:",omitempty"`
	// Downloaded counts the bytes of snapshots as its process receives them, and again as it checks them. It shows
	// that a transfer makes progress.
	Downloaded int64 `json:",omitempty"`
	// RelayError says why it cannot relay clients to the leader, or is "".
	RelayError string `json:",omitempty"`
	// Users is a digest of its users with their passwords and rules, or "" if they are not known yet.
	Users string `json:",omitempty"`
	// Differs says that its data have lately differed from a Sample of the leader.
	Differs   bool      `json:",omitempty"`
	Conflicts Conflicts `json:",omitzero"`
}

// Conflicts is what an operator has configured, and a member does not obey. The texts name settings, or are "".
type Conflicts struct {
	Ignored string `json:",omitempty"` // the member's files have other values than those in effect
	Failed  string `json:",omitempty"` // the member could not apply the group's values
	Open    bool   `json:",omitempty"` // the member's files ask for a password, but clients need none
}

// Report is a member's condition. The leader sends its own with each heartbeat, and each follower answers with its own.
type Report struct {
	Facts
	Term     uint64
	Level    int    // the highest format level that it can read
	Commit   uint64 // the commit index that its disk has
	Applied  uint64 // the offset that its data has reached
	Backlog  uint64 `json:",omitempty"` // committed bytes that it has and has yet to apply
	Loaded   bool   `json:",omitempty"` // its data has caught up since it was last loaded
	DiskFull bool   `json:",omitempty"`
	Damaged  bool   `json:",omitempty"` // it has yet to replace a bad file, so a restart would lose its log
	LogFull  bool   `json:",omitempty"` // it wants no more entries until it has applied some
	// NeedsSnapshotStart, unless 0, asks for a snapshot with at least this offset, because an effect before it has
	// failed.
	NeedsSnapshotStart uint64 `json:",omitempty"`
	// Terms is the digest of its History.
	Terms uint32      `json:",omitempty"`
	Clock ClockReport `json:",omitzero"`

	// Only the leader sets these.
	Serving bool           `json:",omitempty"`
	Members []MemberStatus `json:",omitempty"`
	// History is nil for a follower that has reported the same digest. A candidate sends a report with nothing else.
	History *History `json:",omitempty"`
}

// ClockReport is what members need beside Facts.Wall to compare their clocks. Times are in Unix milliseconds.
type ClockReport struct {
	Record ClockRecord `json:",omitempty"`
	// Echo is the Wall of the leader's report that a follower answers.
	Echo int64 `json:",omitempty"`
	// GroupTime, which the leader sets, is the time of a majority of the clocks, or 0 if they do not agree.
	GroupTime int64 `json:",omitempty"`
}

// canServe is the member's data.canServe.
func (r *Report) canServe() bool { return r.Loaded && !r.Stopping }

// Hello is a server's answer to a probe.
type Hello struct {
	ID       ID     // 0 while it sets damaged files aside
	Group    string // "" if it belongs to none
	Belonged bool   // it belongs to a group, or has in the past
	HasFiles bool   // it has data from before the group
	Serving  bool   // it serves clients on its own, and wants to found a group
	Self     Addr   // zero until it has found itself in its list
	List     []Addr // its setting quorum-members
	Layout   string
	Level    int
	Version  string
	InSight  []recovery.Copy // of its Config.Files

	// These are zero unless it belongs to a group.
	Term       uint64
	Leads      bool
	Members    []Member
	MembersAge uint64 // Metadata.Index
	Standing   recovery.Standing

	// Shared is the settings and users at the end of the log, or nil. A member that starts needs them at once. They
	// include uncommitted entries, because a leader answers a change before its followers learn of the commit.
	Shared        *Shared `json:",omitempty"`
	SharedVersion SharedVersion
	// FileUsers has the users that Shared overrides, or is nil. A leader's driver adds them for other shards.
	FileUsers *Shared `json:",omitempty"`
}
