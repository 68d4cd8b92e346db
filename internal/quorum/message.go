package quorum

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/base/clock"
	"sigrun/internal/quorum/recovery"
)

// Envelope names the sender and the recipient of a message. A node ignores messages for another group or ID.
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

// Facts is the information about its server process that a member includes in each Report.
type Facts struct {
	Version     string
	Wall        clock.UnixMilli // the wall clock
	LocalPort   int             `json:",omitempty"`
	Ports       Ports           `json:",omitzero"`
	HasReplicas bool            `json:",omitempty"` // the member has ordinary replicas
	Sharded     bool            `json:",omitempty"` // the setting quorum-sharded
	// Priority is the setting quorum-priority, 0 or more.
	Priority int `json:",omitempty"`
	// Stopping says that the member is shutting down. It votes and stores entries during its last save, but runs no
	// commands.
	Stopping bool `json:",omitempty"`
	// Busy says that a slow script keeps the member from running commands.
	Busy bool `json:",omitempty"`
	// Downloaded counts snapshot bytes as the member receives them, and again as it verifies them. It shows that a
	// transfer is making progress.
	Downloaded int64 `json:",omitempty"`
	// RelayError says why the member cannot relay clients to the leader, or is "".
	RelayError string `json:",omitempty"`
	// Users is a digest of the member's ACL users with their passwords and rules, or "" if they are not known yet.
	Users string `json:",omitempty"`
	// Differs says that the member's data recently failed to match a Sample from the leader.
	Differs   bool      `json:",omitempty"`
	Conflicts Conflicts `json:",omitzero"`
}

// Conflicts lists configured settings that are not in effect on a member. The strings name settings, or are "".
type Conflicts struct {
	Ignored string `json:",omitempty"` // the member's files have other values than those in effect
	Failed  string `json:",omitempty"` // the member could not apply the group's values
	Open    bool   `json:",omitempty"` // the member's files ask for a password, but clients need none
}

// Report is a member's status. The leader sends one with each heartbeat, and each follower answers with its own.
type Report struct {
	Facts
	Term     uint64
	Level    int    // the highest format level that the member can read
	Commit   uint64 // the commit index stored on the member's disk
	Applied  uint64 // the offset that the member's keyspace has reached
	Backlog  uint64 `json:",omitempty"` // committed bytes received but not yet applied
	Loaded   bool   `json:",omitempty"` // the keyspace has caught up since it was last loaded
	DiskFull bool   `json:",omitempty"`
	Damaged  bool   `json:",omitempty"` // a corrupt file awaits repair, so a restart would lose the log
	LogFull  bool   `json:",omitempty"` // the member wants no more entries until it has applied some
	// NeedsSnapshotStart, unless 0, asks for a snapshot with at least this offset, because an effect before it has
	// failed.
	NeedsSnapshotStart uint64 `json:",omitempty"`
	// Terms is the digest of the member's History.
	Terms uint32      `json:",omitempty"`
	Clock ClockReport `json:",omitzero"`

	// Only the leader sets these.
	Serving bool           `json:",omitempty"`
	Members []MemberStatus `json:",omitempty"`
	// History is the sender's recent terms. The leader omits it if the follower has reported the same digest in Terms.
	// A candidate sends a report with only this field.
	History *History `json:",omitempty"`
}

// ClockReport is what members need beside Facts.Wall to compare their clocks.
type ClockReport struct {
	Record ClockRecord `json:",omitempty"`
	// Echo, in a follower's report, repeats Facts.Wall from the leader's report that is being answered.
	Echo clock.UnixMilli `json:",omitempty"`
	// GroupTime, which the leader sets, is the time of a majority of the clocks, or 0 if they do not agree.
	GroupTime clock.UnixMilli `json:",omitempty"`
}

// canServe reports whether the sender could lead soon: its data are loaded, and it is not shutting down.
func (r *Report) canServe() bool { return r.Loaded && !r.Stopping }

// Hello is a server's answer to a probe.
type Hello struct {
	ID       ID     // 0 while the server is quarantining damaged files
	Group    string // "" if the server is in no group
	Belonged bool   // the server is, or once was, in a group
	HasFiles bool   // the server has data files from before the group
	Serving  bool   // the server runs standalone and wants to bootstrap a group
	Self     Addr   // the server's address; zero until it has found itself in List
	List     []Addr // the server's quorum-members setting
	Layout   string
	Level    int
	Version  string
	InSight  []recovery.Copy // copies of data in the server's dir, from Config.Files

	// These fields are zero unless the server belongs to a group.
	Term       uint64
	Leads      bool
	Members    []Member
	MembersAge uint64 // log index of the last change to Members
	Standing   recovery.Standing

	// Shared is the settings and users at the end of the log, or nil. A member that starts needs them at once. They
	// include uncommitted entries, because a leader answers a change before its followers learn of the commit.
	Shared        *Shared `json:",omitempty"`
	SharedVersion SharedVersion
	// FileUsers holds the users from the member's config files, which Shared overrides, or is nil. A leader's driver
	// adds them for other shards.
	FileUsers *Shared `json:",omitempty"`
}
