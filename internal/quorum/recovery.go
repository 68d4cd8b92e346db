package quorum

import (
	"fmt"
	"slices"

	"sigrun/internal/quorum/recovery"
)

// recoverer checks the other members before a recovery (QUORUM RECOVER), and reacts to a recovery on another member.
type recoverer struct {
	n        *Node
	rollCall recovery.RollCall[Addr]
	asked    func(error) // Node.Recover's callback while the members are probed, or nil

	provisional        *Shared // nil until Node.SetProvisional
	provisionalVersion SharedVersion
}

// SetProvisional tells the node which settings and users the member has put into effect at its start. They may come
// from another member's log, and a recovery must not replace them by older ones. shared must not be nil, and the node
// keeps it.
func (n *Node) SetProvisional(shared *Shared, version SharedVersion) {
	n.recoverer.provisional = shared
	n.recoverer.provisionalVersion = version
}

// sharedForNewGroup returns the settings and users with which a recovered group begins, at the given index of its log.
func (r *recoverer) sharedForNewGroup(index uint64) *Shared {
	own := &r.n.committed
	if r.n.data.confirmed || !own.sharedVersion().Before(r.provisionalVersion) {
		return own.meta.Shared
	}
	shared := *r.provisional
	shared.Index = index // the other member's log may be longer, and later changes must count as newer
	return &shared
}

// Recover creates a new group from this member's whole log, committed or not. If an effect cannot be replayed, it is
// dropped with all later ones. The new group serves without waiting for other members, and done is called then. The
// servers at the members' addresses join it, after quarantining any files from the old group.
//
// It first probes all other members, and refuses if they offer a way that loses less; see recovery.Check.
func (n *Node) Recover(done func(error)) {
	switch self := n.recoverer.standing(); {
	case self.Recovering:
		n.do(Answer{done, ErrFounding})
	case self.HasLeader: // probing the members would only disturb the group
		n.do(Answer{done, recovery.ErrHasLeader})
	default:
		n.recoverer.asked = done
		n.recoverer.callRoll()
	}
}

// advance starts or refuses the requested recovery, once the other members have been probed.
func (r *recoverer) advance() {
	n, done := r.n, r.asked
	if done == nil || r.rollCall.Running(n.now) {
		return
	}
	r.asked = nil
	if err := r.check(); err != nil {
		n.do(Answer{done, err})
		return
	}
	n.self = n.discovery.ownAddr()
	n.leave()
	n.snapshots.invalidate()
	n.data.needsSnapshotStart = 0 // no leader will send a snapshot
	n.founding = newFounding(n, done)
}

// check returns why this member must not recover the group, or nil.
func (r *recoverer) check() error {
	n, d := r.n, &r.n.discovery
	distrusting := slices.IndexFunc(d.contacts, func(c *contact) bool { return c.authFailed })
	switch {
	case n.raft == nil || n.committed.index == 0 || d.ownAddr().IsZero():
		return ErrNoData
	case n.log.FilesRemoved():
		return ErrNoFolder
	case distrusting >= 0:
		return fmt.Errorf("cannot query the state of %s: %w", d.contacts[distrusting].addr, ErrWrongSecret)
	}
	canVote := func(m Member) bool {
		answers := d.any(func(h *Hello) bool { return h.ID == m.ID && h.Group == n.group })
		return m.ID == n.id || answers && !n.forks.separates(m.ID)
	}
	return recovery.Check(r.standing(), d.standings(), n.committed.meta.majority(canVote))
}

func (r *recoverer) standing() recovery.Standing {
	n := r.n
	lastIndex, _ := n.log.LastIndex()    // LastIndex never fails
	lastTerm, _ := n.log.Term(lastIndex) // 0 if a write has just replaced the end of the log
	return recovery.Standing{
		Addr: n.discovery.ownAddr().String(), Origin: recovery.Origin(n.group), Replaces: n.committed.meta.Replaces,
		HasLeader: n.raft != nil && n.raft.leader != 0, LastTerm: lastTerm, LastIndex: lastIndex,
		Recovering: r.asked != nil || n.founding != nil && n.founding.recovers(),
	}
}

// standings returns the recovery.Standing of each other server that answered its last probe.
func (d *discovery) standings() (all []recovery.Standing) {
	for _, c := range d.contacts {
		if c.hello != nil && c.hello.ID != d.n.id {
			all = append(all, c.hello.Standing)
		}
	}
	return all
}

// callRoll probes all other members. Until the probes end, this member ignores messages and does not start serving.
func (r *recoverer) callRoll() {
	n := r.n
	r.rollCall.Begin(n.now)
	addrs := r.possibleMembers()
	for _, m := range n.committed.meta.Members {
		if m.ID != n.id {
			addrs = append(addrs, m.Addr)
		}
	}
	for _, addr := range addrs {
		c := n.discovery.contact(addr)
		r.rollCall.Await(addr, c.probing)
		n.discovery.probe(c)
	}
}

// possibleMembers returns the servers that a requested recovery has to ask besides the members, because they may have
// been added while this one was down.
func (r *recoverer) possibleMembers() (addrs []Addr) {
	n := r.n
	if r.asked == nil {
		return nil
	}
	for _, addr := range append(slices.Clone(n.cfg.Members), n.discovery.sender.Addr) {
		_, isMember := n.committed.meta.memberAt(addr)
		if !isMember && !addr.IsZero() && !slices.Contains(addrs, addr) {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// admitsMessage notes a message from another member, and reports whether this one may act on it.
func (r *recoverer) admitsMessage() bool {
	n := r.n
	if r.rollCall.Heard(n.now, n.cfg.Timeout) {
		r.callRoll()
	}
	awaitsRecovery := n.raft.leader == 0 && recovery.AnyUnderWay(n.discovery.standings())
	return !r.rollCall.Running(n.now) && !awaitsRecovery
}

// yieldIfReplaced leaves this member's group for good, if the group of a probed server was recovered from it.
func (r *recoverer) yieldIfReplaced(addr Addr, h *Hello) {
	n := r.n
	member, isListed := n.committed.meta.memberAt(addr)
	switch {
	case h == nil || !slices.Contains(h.Standing.Replaces, recovery.Origin(n.group)):
	// QUORUM ADD of a member that was removed long ago, and has run a recovery, must not replace this group.
	case isListed && member.ID == 0:
	case n.log.FilesRemoved(): // the data exist only in memory; quorum_problem says how to save them
		n.leave()
	default:
		n.repairs.keepAndRejoin("replaced", fmt.Sprintf("%s belongs to a new group created by QUORUM RECOVER. The "+
			"new group may lack writes that this member had.", h.Self))
	}
}
