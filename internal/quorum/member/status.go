package member

import (
	"errors"

	"sigrun/internal/quorum"
	"sigrun/internal/quorum/pipe"
	"sigrun/internal/repl"
)

// Status is what INFO and the answers to Sentinel and cluster clients show.
type Status struct {
	quorum.Status
	Uncommitted uint64 // bytes of effects that have run on this member and wait for their commit
	Waiting     int    // client connections that wait for a leader
	Pipes       int    // client connections that this member relays to the leader
	CommitTimes CommitTimes
}

// Status describes the group, or returns false without one. It needs no worker lock.
func (m *Member) Status() (s Status, ok bool) {
	d := m.driver.Load()
	if d == nil {
		return s, false
	}
	s.Waiting, s.Pipes = d.router.Count()
	s.Uncommitted = d.barrier.uncommitted()
	d.mu.Lock()
	defer d.mu.Unlock()
	s.Status, s.CommitTimes = d.node.Status(), d.proposer.times
	return s, true
}

// Ready returns why a member should get no clients, or nil. A rolling update waits for it, so the group must also be
// able to spare another member. It needs no worker lock.
func (m *Member) Ready() error {
	d := m.governing()
	if d == nil {
		return nil
	}
	c := d.conditions()
	s, _ := m.Status()
	switch {
	case c.Leader.ID == 0:
		return errors.New("the member cannot find a working leader")
	case !c.Loaded || !c.Confirmed:
		return errors.New("the member has not caught up with its log")
	case !s.Self.Voter:
		return errors.New("the member has no vote yet")
	case d.router.Failure() != nil:
		return errors.New("the member cannot relay clients to the leader")
	}
	for _, member := range s.Members {
		switch {
		case member.Role == quorum.RoleLeader && member.Busy:
			return errors.New("a slow script is running on the leader")
		case member.ID != s.Self.ID:
		case member.Role == quorum.RoleDown:
			return errors.New("the member cannot reach the leader")
		case !member.Up && !d.clients.wasUp.Load():
			return errors.New("the member has not caught up with the leader")
		}
	}
	d.clients.wasUp.Store(true) // the member may lag again under load, but can still relay
	return nil
}

// relayError returns why this member cannot relay clients to the leader, or "".
func relayError(router *pipe.Router) string {
	if err := router.Failure(); err != nil {
		return err.Error()
	}
	return ""
}

func (d *driver) conditions() quorum.Conditions {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.seen.conditions
}

// asReplicas implements link.Group. It shows the followers to replication.
type asReplicas struct{ d *driver }

func (r asReplicas) Followers() (all []repl.PeerView) {
	d := r.d
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.seen.conditions.Serving {
		return nil
	}
	for _, m := range d.node.Status().Members {
		if m.Role == quorum.RoleLeader || m.Role == quorum.RoleDown {
			continue
		}
		all = append(all, repl.PeerView{
			Addr: ReplicaAddr(m), State: repl.Online, Kind: "replica", Acked: int64(m.Offset), Lag: m.LastSeen,
		})
	}
	return all
}

// ReplicaAddr is where clients should read from a follower: its local port if it has one.
func ReplicaAddr(m quorum.MemberStatus) repl.Addr {
	if m.LocalPort != 0 {
		return repl.Addr{Host: m.Addr.Host, Port: m.LocalPort}
	}
	return repl.Addr{Host: m.Addr.Host, Port: m.Addr.Port}
}

func (r asReplicas) Synced(offset uint64) (count int) {
	d := r.d
	var room [quorum.MaxMembers]uint64
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, synced := range d.node.Synced(room[:0]) {
		if synced >= offset {
			count++
		}
	}
	return count
}

func (r asReplicas) Hurry() { r.d.step((*quorum.Node).Hurry) }
