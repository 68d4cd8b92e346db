package repl

import "time"

// A member of a quorum group serves ordinary replicas like any other node, but the group owns its history and its role.
// The history has one ID for the group's whole life. It never branches, because replicas get only what is committed.

type groupRole uint8

const (
	noGroup        groupRole = iota
	memberHidden             // the data may include uncommitted writes, so syncs are refused
	memberFollower           // the leader appends to the stream, and this node relays it
	memberLeader
)

// GroupView is what a member knows about the rest of its group.
type GroupView struct {
	Leader             Addr // where a follower sends its clients
	LinkUp             bool // the follower has a leader, and has caught up with it
	Followers          int  // the leader's followers, which count for min-replicas-to-write
	OthersHaveReplicas bool // other members have replicas, which need the leader's pings
}

type group struct {
	role groupRole
	GroupView
}

func (g *group) follows() bool { return g.role == memberHidden || g.role == memberFollower }

func (c *core) refuseGroupSync(req Request) error {
	switch g := &c.group; {
	case g.role != noGroup && req.Failover:
		return Error("ERR PSYNC FAILOVER is not allowed in a quorum group")
	case g.role == memberHidden || g.role == memberFollower && !g.LinkUp:
		return Error("NOMASTERLINK Can't SYNC while not connected with my master")
	case g.role == memberFollower && c.isGroupArchiver(req) && req.Next-1 > c.at.End: // a full sync would make a gap
		return Error("NOMASTERLINK Can't SYNC until this member has caught up with the archiver")
	}
	return nil
}

func (g *group) link() LinkView {
	if g.LinkUp {
		return LinkView{State: Connected, Primary: g.Leader}
	}
	return LinkView{State: Retrying, Primary: g.Leader, DownFor: -time.Second}
}

// Membership is the side of a node that its quorum group controls.
type Membership struct {
	core       *core
	downstream *Primary
}

// Follows reports whether the node belongs to a quorum group but is not its leader.
func (m Membership) Follows() bool { return m.core.group.follows() }

// SetView updates the node's view of its group. It may run concurrently with writes.
func (m Membership) SetView(v GroupView) { m.core.group.GroupView = v }

// Lead makes the node the leader of a quorum group. p is the position of its data in the group's history.
func (m Membership) Lead(p Position) { m.join(memberLeader, p) }

// Follow makes the node a follower in a quorum group. p is the position of its data in the group's history.
func (m Membership) Follow(p Position) { m.join(memberFollower, p) }

func (m Membership) join(role groupRole, p Position) {
	c := m.core
	c.group.role = role
	if c.history.ID == p.ID && c.at.End == p.Offset {
		return
	}
	m.DropHistory()
	c.ownID = p.ID
	c.adoptHistory(p.ID, p.Offset, p.DB)
}

// HideStream makes the node a member that neither appends nor takes new replicas, until Lead or Follow.
func (m Membership) HideStream() { m.core.group.role = memberHidden }

// DropHistory disconnects all replicas and discards the replication history. Call it before replacing a member's data.
func (m Membership) DropHistory() {
	m.downstream.dropAll()
	m.core.forgetHistory()
}
