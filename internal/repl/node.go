package repl

import "sigrun/internal/base/rng"

// Node is the replication state of one server. It is not safe for concurrent use.
type Node struct {
	Primary Primary
	Replica Replica
	Group   Membership

	core       core
	failover   failover
	drain      drain
	restraints Restraints
	sentinels  sentinelView

	tookOverAs string // the ID that the node took as the target of a failover
}

// New returns a primary without replicas. newID returns a fresh replication ID, and random
// spreads the reconnects.
func New(newID func() string, random *rng.Source) *Node {
	n := &Node{core: core{newID: newID}}
	n.core.history.ID = n.core.newOwnID()
	n.Primary = Primary{core: &n.core, refusals: refusals{}, attempts: attempts{}, askedAt: -1}
	n.Replica = Replica{core: &n.core, downstream: &n.Primary, backoff: backoff{random: random}}
	n.Group = Membership{core: &n.core, downstream: &n.Primary}
	return n
}

// Configure replaces the settings.
func (n *Node) Configure(s Settings) { n.core.settings = s }

// At begins a step by giving the node the current time and stream offsets.
func (n *Node) At(m Moment) {
	n.core.at = m
	n.trackArchive()
}

// Actions returns what the driver has to do since the last call. The caller owns the slice.
func (n *Node) Actions() []Action {
	actions := n.core.actions
	n.core.actions = nil
	return actions
}

// Position is a place in a history.
type Position struct {
	ID     string
	Offset int64
	DB     int // the database that the stream has selected there
}

// Start is the first event. restored is the position of the data on disk, if it has one.
// primary is the configured primary, if there is one.
func (n *Node) Start(restored *Position, primary *Addr) {
	if restored != nil {
		n.core.adoptHistory(restored.ID, restored.Offset, restored.DB)
	} else {
		n.core.forgetHistory()
	}
	switch {
	case primary != nil:
		n.Replica.follow(*primary)
		n.Replica.hasCopy = restored != nil
		n.Replica.guard.arm(&n.core)
	case restored != nil: // the old history may have gone on beyond what was saved
		n.promote()
	}
}

// IsReplica reports whether the node follows a primary, or tries to.
func (n *Node) IsReplica() bool { return n.Replica.state != NoPrimary }

// AwaitsFirstSync reports whether the node has not been in sync since it became a replica. Loading a file with a
// replication position counts as a sync. Switching to another primary does not reset this.
func (n *Node) AwaitsFirstSync() bool { return n.IsReplica() && !n.Replica.hasCopy }

const errFailingOver = Error("ERR REPLICAOF not allowed while failing over.")

// Follow is REPLICAOF host port. It reports whether that changes anything.
func (n *Node) Follow(primary Addr) (changed bool, err error) {
	if n.failover.state != NoFailover {
		return false, errFailingOver
	}
	samePrimary := n.IsReplica() && n.Replica.primary.equal(primary)
	if samePrimary && !n.Replica.awaitsOperator() {
		n.core.noticef("REPLICAOF would result into synchronization with the primary " +
			"we are already connected with. No operation performed.")
		return false, nil
	}
	n.Replica.follow(primary)
	return true, nil
}

// Promote is REPLICAOF NO ONE. It reports whether that changes anything.
func (n *Node) Promote() (changed bool, err error) {
	if n.failover.state != NoFailover {
		return false, errFailingOver
	}
	changed = n.IsReplica()
	if changed {
		n.promote()
	}
	return changed, nil
}

// promote makes a replica a primary, whose history branches off at the present offset.
func (n *Node) promote() {
	c := &n.core
	n.Replica.stop()
	n.Replica.hasCopy = false
	n.Primary.dropAll()
	c.branchHistory(c.newOwnID())
	if c.at.LocalWrites {
		c.history.BranchedAt = -1
		c.noticef("Clients have written to this server while it was a replica, so its replicas need a full sync.")
	}
	c.noticef("Setting secondary replication ID to %s, valid up to offset: %d. New replication ID is %s",
		c.history.PreviousID, c.history.BranchedAt+1, c.history.ID)
}

// Abandon reports that the data has changed outside of the stream. The node's replicas need
// a full sync, and so does the node if it is a replica itself.
func (n *Node) Abandon() {
	n.Primary.dropAll()
	n.core.forgetHistory()
	if n.IsReplica() {
		n.Replica.fail(cheap, "The data no longer matches the stream of the PRIMARY, "+
			"so this replica needs a full sync.")
	}
}

// Sync is PSYNC or SYNC. Unless there is an error, the reply is among the actions. accepted
// says that the connection has become a peer, and stays one until Drop.
func (n *Node) Sync(req Request) (accepted bool, err error) {
	if n.failover.state != NoFailover || n.restraints.RefuseSync {
		return false, Error("NOMASTERLINK Can't SYNC while failing over")
	}
	if err := n.core.refuseGroupSync(req); err != nil {
		return false, err
	}
	if n.IsReplica() && n.Replica.state != Connected && !req.Failover {
		return false, Error("NOMASTERLINK Can't SYNC while not connected with my master")
	}
	if req.Options.NoKeys && !req.Options.EOF {
		return false, Error("ERR Filtered replica requires EOF capability")
	}
	// An archive gets its keys from backups. An archiver that asks for the keys makes a copy, which needs no times.
	if req.Options.Archiver && req.Options.NoKeys && !n.core.settings.Primary.Timestamps {
		return false, Error("ERR An archiver needs CONFIG SET repl-timestamps yes")
	}
	if req.Failover {
		if err := n.takeOver(req.ID, req.Next-1); err != nil {
			return false, err
		}
	}
	return n.Primary.sync(req), nil
}

// RequestAcks asks the replicas to acknowledge the stream up to offset. It may run concurrently with writes.
func (n *Node) RequestAcks(offset int64) {
	p := &n.Primary
	alreadyAsked := p.askedAt >= offset
	if n.mayAppend() && p.countReplicas() > 0 && !alreadyAsked {
		p.askedAt = n.core.at.End
		n.core.append(getAckCommand)
	}
}

func (n *Node) holdsWrites() bool {
	return n.failover.state != NoFailover || n.drain.active || n.restraints.HoldWrites
}

// mayAppend reports whether the node may add commands of its own to the stream.
func (n *Node) mayAppend() bool { return !n.IsReplica() && !n.Group.Follows() && !n.holdsWrites() }

// Tick runs the periodic work and timeouts. The driver calls it about ten times a second unless the node is Idle, and
// right after a step if WantsFastTick is true.
func (n *Node) Tick() {
	n.advanceFailover()
	n.Replica.tick()
	if n.mayAppend() {
		n.Primary.tickAsWriter()
	}
	n.Primary.tick()
}

// KeepAlive sends the pings and acknowledgements that are due, so that the other ends keep their links. The
// driver calls it in place of Tick while it cannot stop the writes. It changes no condition, and drops nobody.
func (n *Node) KeepAlive() {
	r := &n.Replica
	hasLink := r.state != NoPrimary && r.state != Retrying
	if hasLink && n.core.since(r.attempt.lastSent) >= heartbeatPeriod {
		r.sendHeartbeat()
	}
	if n.mayAppend() {
		n.Primary.pingIfDue()
	}
	n.Primary.keepWaitersAlive()
}

// Idle reports whether Tick has nothing to do, however much time passes.
func (n *Node) Idle() bool {
	if g := &n.core.group; g.role != noGroup {
		addsTimestamps := g.role == memberLeader && n.core.settings.Primary.Timestamps
		return !n.Primary.hasListeners() && !addsTimestamps
	}
	return !n.IsReplica() && !n.core.history.Shared && len(n.Primary.peers) == 0 && n.failover.state == NoFailover
}

// WantsFastTick reports whether a failover can go on, and only waits for the next Tick.
func (n *Node) WantsFastTick() bool {
	if n.failover.state != WaitingForSync {
		return false
	}
	r := n.successor(n.failover.request, n.failover.fence)
	return r != nil && r.everAcked
}
