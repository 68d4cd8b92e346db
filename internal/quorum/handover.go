package quorum

import (
	"errors"
	"time"

	"sigrun/internal/base/invariant"
)

// handover is a leadership transfer. Every command that ran gets its reply, and the successor need not wait for a lease
// to expire:
//
//  1. The data stop running commands, and the rest of their effects commit.
//  2. The leader drops its lease, and commits an entry that says so.
//  3. The library makes the successor stand for election at once.
//
// Its methods advance and finish accept a nil receiver.
type handover struct {
	t         *leadership
	successor ID
	deadline  time.Duration
	index     uint64 // log index of the kindHandover entry, or 0 until proposed
	asked     bool   // TransferLeader has been called
	waiting   []func(error)
	failure   error // the error passed to the waiting callbacks
}

// SuccessorWait is how long a requested leadership transfer waits for an eligible successor. A healthy member looks
// ineligible for a moment after a broken link or a slow sync.
const SuccessorWait = 3 * Beat

// handoverRequest is a call of HandOver that has no answer yet.
type handoverRequest struct {
	to             Addr
	started, ended func(error)
	deadline       time.Duration
}

// HandOver transfers leadership to the member at the given address, or to the best member for the zero Addr. If none is
// eligible, the leader keeps serving and waits up to SuccessorWait for one. started gets nil if the transfer begins, or
// is already under way to that member. In that case ended, which may be nil, is called when the leadership ends. It
// gets ErrNoSuccessor if too few members are left to elect a leader.
func (n *Node) HandOver(to Addr, started, ended func(error)) {
	t := n.leadership
	if t == nil {
		n.do(Answer{started, ErrNotLeader})
		return
	}
	t.tryHandover(handoverRequest{to: to, started: started, ended: ended, deadline: n.now + SuccessorWait})
}

// tryHandover answers a request, or keeps it for the next step.
func (t *leadership) tryHandover(r handoverRequest) {
	err := t.handOver(r.to, "a handover was requested")
	mayWait := errors.Is(err, ErrNoSuccessor) && t.n.now < r.deadline
	if mayWait && t.expectsSuccessor(r.to) {
		t.handoverRequests = append(t.handoverRequests, r)
		return
	}
	t.n.do(Answer{r.started, err})
	if err == nil && r.ended != nil {
		t.handover.waiting = append(t.handover.waiting, r.ended)
	}
}

// expectsSuccessor reports whether a member may soon be eligible to take over. A non-zero address restricts the check
// to that member.
func (t *leadership) expectsSuccessor(to Addr) bool {
	meta, fs := t.n.committed.meta, &t.followers
	named, _ := meta.memberAt(to)
	expected, _ := meta.voters(func(m Member) bool {
		f := fs.of(m.ID)
		isCandidate := f != nil && (to.IsZero() || m.ID == named.ID)
		return isCandidate && fs.mayBeAlive(m) && !f.report.Stopping
	})
	return expected > 0
}

func (t *leadership) retryHandoverRequests() {
	requests := t.handoverRequests
	t.handoverRequests = nil
	for _, r := range requests {
		t.tryHandover(r)
	}
}

func (t *leadership) refuseHandoverRequests() {
	for _, r := range t.handoverRequests {
		t.n.do(Answer{r.started, ErrNotLeader})
	}
	t.handoverRequests = nil
}

func (t *leadership) handOver(to Addr, reason string) error {
	if t.handover != nil {
		return t.handover.checkSuccessor(to)
	}
	successor, err := t.chooseSuccessor(to)
	if err != nil {
		return err
	}
	t.n.noticef("Transferring leadership from this member to %s, because %s.", successor.Addr, reason)
	t.handover = &handover{t: t, successor: successor.ID, deadline: t.n.now + t.n.cfg.Timeout}
	return nil
}

// checkSuccessor returns ErrHandingOver unless to is zero or the successor's address.
func (h *handover) checkSuccessor(to Addr) error {
	named, _ := h.t.n.committed.meta.memberAt(to)
	if to.IsZero() || named.ID == h.successor {
		return nil
	}
	return ErrHandingOver
}

// chooseSuccessor returns the best member that is eligible to take over. A non-zero address restricts the choice to
// that member.
func (t *leadership) chooseSuccessor(to Addr) (best Member, err error) {
	meta, fs := t.n.committed.meta, &t.followers
	candidates := meta.Members
	if !to.IsZero() {
		named, ok := meta.memberAt(to)
		if !ok {
			return Member{}, ErrNotMember
		}
		candidates = []Member{named}
	}
	for _, m := range candidates {
		if t.isFitSuccessor(m) && (best.ID == 0 || t.prefers(fs.of(m.ID), fs.of(best.ID))) {
			best = m
		}
	}
	if best.ID == 0 {
		return Member{}, ErrNoSuccessor
	}
	return best, nil
}

func (t *leadership) isFitSuccessor(m Member) bool {
	fs, f := &t.followers, t.followers.of(m.ID)
	recently := max(3*Beat, t.n.cfg.Timeout/4) // how long a successor may have been silent
	answers := f != nil && t.n.now-f.heardAt <= recently
	return answers && m.Voter && fs.caughtUp(m) && fs.hasRoom(m) && t.clocks.errorOf(m) == 0
}

// prefers reports whether f is a better successor than another follower.
func (t *leadership) prefers(f, other *follower) bool {
	// A follower whose data differ from the leader's comes last, but stays eligible. If all followers differ, the
	// leader is probably the one that is wrong.
	if f.report.Differs != other.report.Differs {
		return other.report.Differs
	}
	if t.provenPriority(f) != t.provenPriority(other) {
		return t.provenPriority(f) > t.provenPriority(other)
	}
	if f.report.Applied != other.report.Applied {
		return f.report.Applied > other.report.Applied
	}
	return f.match > other.match
}

// handOverIfNotReady hands over if another member would serve better. Without such a member, nothing changes.
func (t *leadership) handOverIfNotReady() {
	n := t.n
	leftBehind := t.commit > n.committed.index // the followers have committed entries that our disk lacks
	switch {
	case n.cfg.Facts().Stopping:
		_ = t.handOver(Addr{}, "it shuts down")
	case n.log.FilesRemoved():
		_ = t.handOver(Addr{}, "its quorum directory has been removed")
	case n.log.LowOnSpace():
		_ = t.handOver(Addr{}, "its disk is full")
	case n.disk.stalledFor() >= n.cfg.Timeout && leftBehind:
		_ = t.handOver(Addr{}, "its disk does not answer")
	case t.clocks.leaderIsWrong():
		_ = t.handOver(Addr{}, "its clock differs from the group's")
	case !n.data.loaded() && n.now >= t.waitUntil:
		_ = t.handOver(Addr{}, "it has not loaded its data yet")
	case t.isHeldUp():
		_ = t.handOver(Addr{}, "its keyspace is busy")
	}
}

// isHeldUp reports whether a busy keyspace has kept this leader from serving for a full timeout, while a successor has
// nothing left to apply. A script on the local port can block a keyspace forever.
func (t *leadership) isHeldUp() bool {
	if t.serving || !t.mayServe() || t.n.now < t.unreadyAt+t.n.cfg.Timeout {
		return false
	}
	successor, err := t.chooseSuccessor(Addr{})
	return err == nil && t.followers.of(successor.ID).report.Backlog == 0
}

// wantsResignation reports whether the leadership transfer is ready for this member to stop running commands.
func (h *handover) wantsResignation() bool { return h != nil && h.t.changes.idle() }

func (h *handover) advance() {
	if h == nil {
		return
	}
	t, n := h.t, h.t.n
	if _, resigning := n.data.job.(Resign); resigning {
		h.deadline = n.now + n.cfg.Timeout // give a slow command time to finish
	}
	h.replaceLostSuccessor()
	switch {
	case !n.committed.meta.majority(t.followers.mayBeAlive): // as when all members are being stopped
		n.warnf("Too few members are left for a successor. This member steps down.")
		h.failure = ErrNoSuccessor
		n.raft.stepDown()
	case n.now >= h.deadline:
		n.warnf("Nobody has taken over in time. This member steps down.")
		n.raft.stepDown()
	case h.index == 0:
		h.announce()
	case !h.asked && t.commit >= h.index:
		h.asked = true
		n.raft.node.TransferLeader(uint64(h.successor))
	}
}

// replaceLostSuccessor turns to another member if the chosen one has gone, and there is another.
func (h *handover) replaceLostSuccessor() {
	t := h.t
	if chosen, ok := t.n.committed.meta.member(h.successor); ok && t.followers.mayBeAlive(chosen) {
		return
	}
	if next, err := t.chooseSuccessor(Addr{}); err == nil {
		t.n.noticef("The chosen successor is unavailable. Transferring leadership to %s instead.", next.Addr)
		h.successor, h.asked = next.ID, false
	}
}

// announce drops the lease and proposes the kindHandover entry, once commands have stopped and their effects are
// committed. The entry tells the successor that no lease at all is left, so the leases of earlier leaders must have
// expired too.
func (h *handover) announce() {
	t, n := h.t, h.t.n
	if !t.established || n.now < t.waitUntil || !t.changes.idle() || n.data.leadership == t {
		return
	}
	invariant.Assert(!t.serving && t.effects.released == t.effects.end, "quorum: a handover with unanswered writes")
	t.lease.drop()
	if t.propose([]byte{kindHandover}) {
		h.index, h.deadline = t.lastIndex, n.now+n.cfg.Timeout
	}
}

func (h *handover) finish() {
	if h == nil {
		return
	}
	for _, ended := range h.waiting {
		h.t.n.do(Answer{ended, h.failure})
	}
}
