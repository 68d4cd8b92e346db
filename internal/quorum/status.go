package quorum

import (
	"slices"
	"time"
)

// Conditions is what a node's state means for clients. The driver applies it after each step.
type Conditions struct {
	Group   string // "" while the member is in no group
	Self    ID
	Term    uint64
	Serving bool // this member runs the clients' commands
	// Leader is the member that serves, as far as this one knows. It is zero if there is none.
	Leader Member
	// Elected says that there is a leader, even if it does not serve yet.
	Elected bool
	Loaded  bool // the data have caught up since they were last loaded
	Level   int  // the group's format level
	// Replaying says that the data lack committed writes that the member's log has, and are about to get them.
	Replaying bool
	// Confirmed says that the settings and users have caught up with those of a leader since the process started.
	Confirmed bool

	// These fields are false unless this member is the leader.
	FollowersBehind bool // writes should wait for the followers to apply earlier ones
	DisksFull       bool // writes must be refused
}

// Conditions returns the present conditions.
func (n *Node) Conditions() Conditions {
	c := Conditions{Group: n.group, Self: n.id, Loaded: n.data.loaded(), Level: n.committed.meta.Level}
	c.Term, c.Replaying, c.Confirmed = n.raft.term(), n.data.replays(), n.data.confirmed
	c.Elected = n.raft != nil && n.raft.leader != 0
	if t := n.leadership; t != nil {
		c.Serving, c.FollowersBehind, c.DisksFull = t.serving, t.followers.allBehind(), t.followers.disksFull()
	}
	if r := n.election.report; c.Serving || c.Elected && r != nil && r.Serving {
		addr, _ := n.discovery.addrOf(n.raft.leader)
		c.Leader = Member{Addr: addr, ID: n.raft.leader, Voter: true}
	}
	return c
}

// Synced appends to dst the offset up to which each follower has synced the effects. Only a leader has followers.
func (n *Node) Synced(dst []uint64) []uint64 {
	if t := n.leadership; t != nil {
		for _, f := range t.followers.all {
			if f.heard && !f.silent {
				dst = append(dst, t.followers.offset(f))
			}
		}
	}
	return dst
}

// State is the health of a group, as INFO names it.
type State string

// The states of a group.
const (
	StateOK       State = "ok" // all members are well, and the group can lose any one of them
	StateForming  State = "forming"
	StateDegraded State = "degraded" // the group serves, but does not qualify for StateOK
	StateNoLeader State = "no-leader"
)

// MinSafeMembers is the size of the smallest group that can lose a member.
const MinSafeMembers = 3

// Role is what a member does, as INFO names it.
type Role string

// The roles of a member.
const (
	RoleLeader   Role = "leader"
	RoleFollower Role = "follower"
	RoleJoining  Role = "joining"
	RoleLoading  Role = "loading"
	RoleDown     Role = "down"
)

// MemberStatus describes one member.
type MemberStatus struct {
	Member
	Facts
	Role     Role
	Up       bool          // reachable under this ID, not stopping, undamaged, and keeping up
	DiskFull bool          `json:",omitempty"`
	Offset   uint64        // the member has synced the effects up to this offset
	Lag      uint64        // committed bytes that the member has not applied
	LastSeen time.Duration // time since the member last responded; negative if never
	// ClockError is how far the member's clock is ahead of the group's time, or 0 if the two agree within a second.
	ClockError time.Duration `json:",omitempty"`
}

// TakesClients reports whether cluster clients should be told of a member. That includes a follower which has answered
// a new leader but has yet to report, and so counts as loading. Clients renew their maps at that very moment, and would
// know no other node when the leader fails.
func (m MemberStatus) TakesClients() bool {
	hasReported := m.Version != ""
	return m.Role == RoleLeader || m.Role == RoleFollower || m.Role == RoleLoading && !hasReported
}

// isImpaired reports whether a member degrades the group even while it is up.
func (m MemberStatus) isImpaired() bool {
	return m.DiskFull || m.RelayError != "" || m.ClockError != 0 || m.Differs || m.Conflicts.Open || m.Busy
}

// Status is what INFO shows. A follower repeats what its leader has told it.
type Status struct {
	State        State
	Group        string
	Self         Member
	Leader       Addr // zero if there is no leader
	Served       bool // the leader runs commands, possibly while the group is still forming
	Term         uint64
	Level        int
	Voters       int
	VotersUp     int
	CommitOffset uint64
	Members      []MemberStatus // shared; must not be modified
	Problem      string         // what an operator has to repair, or ""

	LogSize, SnapshotSize int64 // bytes; LogSize counts only the log since the snapshot
	Snapshotting          bool
	Standalone            bool // the server serves on its own, and has not begun to bootstrap the group
}

// Status describes the group.
func (n *Node) Status() Status {
	meta := n.committed.meta
	s := Status{
		Group: n.group, Term: n.raft.term(), Level: meta.Level, CommitOffset: n.committed.end,
		Problem: n.discovery.firstProblem(), Snapshotting: n.snapshots.inProgress(),
		Standalone: n.cfg.Serving && n.group == "" && n.founding == nil && !n.discovery.belonged(),
	}
	if n.raft != nil {
		s.LogSize, s.SnapshotSize = n.log.Growth(), n.log.Snapshot().Size
	}
	s.Self, _ = meta.member(n.id)
	s.Self.Addr, s.Self.ID = n.discovery.ownAddr(), n.id
	s.Members = n.discovery.reportedMembers()
	switch {
	case n.leadership != nil:
		s.Leader = s.Self.Addr
		s.CommitOffset = max(s.CommitOffset, n.leadership.effects.released)
	case n.election.report != nil:
		s.Leader, _ = n.discovery.addrOf(n.raft.leader)
	default:
		s.Members = n.discovery.statuses()
	}
	for _, m := range s.Members {
		if m.Voter {
			s.Voters++
		}
		if m.Voter && m.Up {
			s.VotersUp++
		}
	}
	s.Served = n.Conditions().Leader.ID != 0
	s.State = s.state(n)
	return s
}

// reportedMembers is the leader's view of the members, or nil without a leader.
func (d *discovery) reportedMembers() []MemberStatus {
	switch n := d.n; {
	case n.leadership != nil:
		return n.leadership.followers.statuses()
	case n.election.report != nil:
		return n.election.report.Members
	}
	return nil
}

func (s *Status) state(n *Node) State {
	meta := n.committed.meta
	mayBeNew := len(meta.Members) > 0 || n.group != "" || !n.discovery.anyBelonged() || n.discovery.anyLeads()
	isRecovered := len(meta.Replaces) > 0 // a recovered group serves before the others have joined
	anyNotReady := slices.ContainsFunc(s.Members, MemberStatus.isImpaired)
	switch {
	case !meta.Formed && mayBeNew && !isRecovered:
		return StateForming
	case !s.Served:
		return StateNoLeader
	case s.VotersUp < max(len(s.Members), MinSafeMembers), anyNotReady, !meta.Formed, !n.data.confirmed:
		return StateDegraded
	}
	return StateOK
}

// statuses is the leader's view of the members.
func (fs *followers) statuses() (all []MemberStatus) {
	n, released := fs.t.n, fs.t.effects.released
	for _, m := range n.committed.meta.Members {
		s := MemberStatus{Member: m, Role: RoleDown, Lag: released, LastSeen: -1}
		s.Up = fs.settled(m) && fs.keepsUp(m) && !fs.holdsUpCommit(m) && !fs.isDamaged(m)
		s.DiskFull, s.ClockError = !fs.hasRoom(m), fs.t.clocks.errorOf(m)
		switch f := fs.of(m.ID); {
		case m.ID == n.id:
			s.Facts, s.Role, s.Offset, s.Lag, s.LastSeen = n.cfg.Facts(), RoleLeader, released, n.data.backlog(), 0
		case f != nil && f.heard:
			s.Facts, s.Offset, s.LastSeen = f.report.Facts, fs.offset(f), n.now-f.heardAt
			s.Lag = released - min(s.Offset, released) + f.report.Backlog
			if fs.up(m) {
				s.Role = followerRole(m, f.report.Loaded)
			}
		}
		all = append(all, s)
	}
	return all
}

func followerRole(m Member, loaded bool) Role {
	switch {
	case !m.Voter:
		return RoleJoining
	case !loaded:
		return RoleLoading
	}
	return RoleFollower
}

// statuses describes the members from probe results alone, for when there is no report from a leader.
func (d *discovery) statuses() (all []MemberStatus) {
	n := d.n
	members := n.committed.meta.Members
	if len(members) == 0 {
		for _, addr := range n.cfg.Members {
			members = append(members, Member{Addr: addr})
		}
	}
	for _, m := range members {
		s := MemberStatus{Member: m, Role: RoleDown, LastSeen: -1}
		if m.Addr == d.ownAddr() {
			s.Facts, s.Role, s.LastSeen = n.cfg.Facts(), followerRole(m, n.data.loaded()), 0
		}
		for _, c := range d.contacts {
			if c.addr == m.Addr && c.addr != d.ownAddr() {
				c.describe(&s, n.now)
			}
		}
		s.Up = s.Role == RoleFollower
		all = append(all, s)
	}
	return all
}

func (c *contact) describe(s *MemberStatus, now time.Duration) {
	if c.seenAt != 0 {
		s.LastSeen = now - c.seenAt
	}
	if c.hello == nil {
		return
	}
	s.Version, s.Role = c.hello.Version, RoleJoining
	if c.hello.ID == s.ID && s.Voter {
		s.Role = RoleFollower
	}
}
