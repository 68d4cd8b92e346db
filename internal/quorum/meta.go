package quorum

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/base/clock"
)

// ID is the identity of a member. It is random, and lives and dies with the member's directory. 0 is nobody.
type ID uint64

// Member is one entry in a group's membership.
type Member struct {
	Addr  Addr
	ID    ID   // 0 while no server has joined at this address
	Voter bool // false for a learner, which gets the log but has no vote
}

// Metadata is all that a group replicates besides the data. A value never changes: a change makes a copy.
type Metadata struct {
	Members []Member
	Formed  bool // all initial members have become voters
	// Serves allows the leader to run commands. It is set once the group has formed, or from the start if the group was
	// created by a recovery or by a server that was already serving clients.
	Serves bool
	Level  int    // the format level
	Layout string // the settings that shape the keyspace; see fitTogether
	Shared *Shared
	Index  uint64 // index of the entry that last changed Members

	// Replaces has the recovery.Origin of each group that this one was recovered from, directly or not.
	Replaces []string `json:",omitempty"`
}

// Shared is the settings and users that were changed in the running group. They override what each member's
// files said at the time. The values are bytes because they need not be UTF-8, which JSON requires of a string.
type Shared struct {
	Settings map[string][]byte `json:",omitempty"` // setting name to value
	Users    map[string][]byte `json:",omitempty"` // hex-encoded user name to full ACL rules; nil if deleted
	Roles    map[string][]byte `json:",omitempty"` // role name to full ACL rules; nil if deleted
	// AllUsers says that Users and Roles are complete, as they are after ACL LOAD. Others in a member's files do not
	// count.
	AllUsers bool `json:",omitempty"`
	// Changed has the time of the last change of each item; see package member. A missing time counts as long ago.
	Changed map[string]clock.UnixMilli `json:",omitempty"`
	// Revoked has the last few passwords of each user that changes have replaced, by item.
	Revoked map[string][]Revocation `json:",omitempty"`
	// Index is the log entry of the last change.
	Index uint64 `json:",omitempty"`
	// From identifies the version of the cluster coordinator's settings that the last change copied, or is "".
	From string `json:",omitempty"`
	// Source is the group from which the last change was copied, or nil.
	Source *Source `json:",omitempty"`
}

// Source is the group from which a shard has copied its settings and users. The shard's record names that group too,
// but a member accepts logins before it has loaded the record.
type Source struct {
	Group   string
	Members []Member
	Version SharedVersion // the version of Group's settings that was copied
}

// SharedVersion is a place in a group's history, by which two members' values of Shared can be compared. A group
// reaches or passes the version of every entry, because only a later term or a recovery can discard an entry.
type SharedVersion struct {
	Recoveries int    // number of recoveries; each may continue from a lower term
	Term       uint64 // term of the last entry of any kind
	Index      uint64 // index of the entry that last changed Shared
}

// Before reports whether v is older than other.
func (v SharedVersion) Before(other SharedVersion) bool {
	return cmp.Or(
		cmp.Compare(v.Recoveries, other.Recoveries), cmp.Compare(v.Term, other.Term), cmp.Compare(v.Index, other.Index),
	) < 0
}

// Revocation says until when a user had some passwords, which are the words of its rules.
type Revocation struct {
	Passwords string
	At        clock.UnixMilli
}

// Merged returns a copy of s that is overridden by more. Either may be nil.
func (s *Shared) Merged(more *Shared) *Shared {
	all := &Shared{Settings: map[string][]byte{}, Users: map[string][]byte{}, Roles: map[string][]byte{}}
	all.Changed, all.Revoked = map[string]clock.UnixMilli{}, map[string][]Revocation{}
	for _, part := range []*Shared{s, more} {
		if part == nil {
			continue
		}
		if part.AllUsers {
			all.AllUsers = true
			clear(all.Users)
			clear(all.Roles)
		}
		all.From, all.Source = part.From, part.Source
		maps.Copy(all.Settings, part.Settings)
		maps.Copy(all.Users, part.Users)
		maps.Copy(all.Roles, part.Roles)
		maps.Copy(all.Changed, part.Changed)
		maps.Copy(all.Revoked, part.Revoked)
	}
	return all
}

// fitTogether reports whether members with two values of Metadata.Layout can be in one group. The last word of each is
// the number of databases. Effects depend on nothing else, so members can get cluster-enabled one at a time.
func fitTogether(a, b string) bool {
	databases := func(layout string) string { return layout[strings.LastIndexByte(layout, ' ')+1:] }
	return databases(a) == databases(b)
}

// change is one step from one Metadata to the next. The zero fields change nothing.
type change struct {
	Put    *Member `json:",omitempty"` // replaces the member with its address, or is added
	Remove *Addr   `json:",omitempty"`
	Formed bool    `json:",omitempty"`
	Level  int     `json:",omitempty"`
	Shared *Shared `json:",omitempty"`
	// Mark sets Term.Mark, and excludes all other fields.
	Mark uint64 `json:",omitempty"`
}

// with returns the metadata after c, which is the entry at index.
func (m *Metadata) with(c change, index uint64) *Metadata {
	next := *m
	next.Members = slices.Clone(m.Members)
	if c.Put != nil {
		next.put(*c.Put)
		next.Index = index
	}
	if c.Remove != nil {
		next.Members = slices.DeleteFunc(next.Members, func(o Member) bool { return o.Addr == *c.Remove })
		next.Index = index
	}
	if c.Formed {
		next.Formed, next.Serves = true, true
	}
	if c.Shared != nil {
		next.Shared = m.Shared.Merged(c.Shared)
		next.Shared.Index = index
	}
	next.Level = max(m.Level, c.Level)
	return &next
}

func (m *Metadata) put(member Member) {
	for i := range m.Members {
		if m.Members[i].Addr == member.Addr {
			m.Members[i] = member
			return
		}
	}
	m.Members = append(m.Members, member)
}

// member returns the member with the given ID.
func (m *Metadata) member(id ID) (Member, bool) {
	return m.find(func(o Member) bool { return id != 0 && o.ID == id })
}

// memberAt returns the member with the host and the client port of a.
func (m *Metadata) memberAt(a Addr) (Member, bool) {
	return m.find(func(o Member) bool { return o.Addr.Host == a.Host && o.Addr.Port == a.Port })
}

func (m *Metadata) find(matches func(Member) bool) (Member, bool) {
	if i := slices.IndexFunc(m.Members, matches); i >= 0 {
		return m.Members[i], true
	}
	return Member{}, false
}

// voters returns the number of voters that satisfy a condition, and the total number of voters.
func (m *Metadata) voters(holds func(Member) bool) (some, all int) {
	for _, member := range m.Members {
		if !member.Voter {
			continue
		}
		all++
		if holds(member) {
			some++
		}
	}
	return some, all
}

// majority reports whether a condition holds for more than half of the voters.
func (m *Metadata) majority(holds func(Member) bool) bool {
	some, all := m.voters(holds)
	return 2*some > all
}

// confState returns the membership as a Raft ConfState.
func (m *Metadata) confState() *pb.ConfState {
	state := &pb.ConfState{AutoLeave: new(false)}
	for _, member := range m.Members {
		switch {
		case member.Voter:
			state.Voters = append(state.Voters, uint64(member.ID))
		case member.ID != 0:
			state.Learners = append(state.Learners, uint64(member.ID))
		}
	}
	return state
}

// confChange converts c to a Raft ConfChange. It returns nil if c changes no voter or learner.
func (m *Metadata) confChange(c change) *pb.ConfChange {
	var before, after Member
	switch {
	case c.Put != nil:
		before, _ = m.memberAt(c.Put.Addr)
		after = *c.Put
	case c.Remove != nil:
		before, _ = m.memberAt(*c.Remove)
	}
	switch {
	case after.Voter:
		return &pb.ConfChange{Type: pb.ConfChangeAddNode.Enum(), NodeId: new(uint64(after.ID))}
	case after.ID != 0:
		return &pb.ConfChange{Type: pb.ConfChangeAddLearnerNode.Enum(), NodeId: new(uint64(after.ID))}
	case before.ID != 0:
		return &pb.ConfChange{Type: pb.ConfChangeRemoveNode.Enum(), NodeId: new(uint64(before.ID))}
	}
	return nil
}
