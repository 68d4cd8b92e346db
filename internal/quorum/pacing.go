package quorum

import (
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

const (
	// pacingDelay is the longest that an append is held back.
	pacingDelay = 5 * time.Millisecond
	// maxPacedSize is the size of the largest append that is delayed, in bytes. A larger one is worth its own sync.
	maxPacedSize = 64 << 10
)

// pacing delays and batches the leader's appends that no client waits for. The cost of small writes lies in the number
// of messages and syncs, not in their size. To Raft, a delayed append is merely late, or lost.
//
// An append without entries only announces the commit index. Raft sends one to each follower after every commit,
// although the next entry carries the same index a moment later. So a later append replaces it.
//
// A commit needs only a majority. The followers that are furthest get each entry at once. Under load the others get
// several together, and sync them once. If one of the first stalls, one of the others overtakes it within pacingDelay.
// Moraru, Andersen and Kaminsky call this thrifty, in "There Is More Consensus in Egalitarian Parliaments".
type pacing struct {
	t           *leadership
	held        []*pb.Message // oldest first
	sendAt      time.Duration
	pausedUntil time.Duration // no append is delayed before this time
}

// Hurry sends delayed appends now, and suspends pacing for one heartbeat. Call it when a client waits for all
// followers, not just a majority.
func (n *Node) Hurry() {
	if t := n.leadership; t != nil {
		t.pacing.pausedUntil, t.pacing.sendAt = n.now+Beat, n.now
	}
}

// hold is called for each outgoing append. It returns true if it has queued m to be sent later.
func (p *pacing) hold(m *pb.Message) bool {
	t, to := p.t, m.GetTo()
	p.held = slices.DeleteFunc(p.held, func(old *pb.Message) bool {
		return old.GetTo() == to && len(old.GetEntries()) == 0
	})
	if p.isUrgent(m) {
		p.send(func(old *pb.Message) bool { return old.GetTo() == to })
		p.noteLeaving(m)
		return false
	}
	if p.sendAt <= t.n.now { // keep a pending deadline, so that the driver's timer is not reset for each commit
		p.advance()
		p.sendAt = t.n.now + pacingDelay
	}
	p.held = append(p.held, m)
	return true
}

func (p *pacing) isUrgent(m *pb.Message) bool {
	t := p.t
	if operatorWaits := !t.changes.idle() || t.handover != nil; operatorWaits || !t.serving {
		return true
	}
	size := 0
	for _, e := range m.GetEntries() {
		size += len(e.GetData())
	}
	if size == 0 {
		return false
	}
	f, now := t.followers.of(ID(m.GetTo())), t.n.now
	sparse := f == nil || now-f.appendedAt >= pacingDelay // traffic is too light for batching
	return sparse || size > maxPacedSize || now < p.pausedUntil || p.completesMajority(f)
}

// completesMajority reports whether a commit would wait for a follower, because too few voters are ahead of it.
func (p *pacing) completesMajority(f *follower) bool {
	n, fs := p.t.n, &p.t.followers
	return !n.committed.meta.majority(func(m Member) bool {
		if m.ID == n.id {
			return n.disk.stalledFor() < pacingDelay
		}
		return fs.up(m) && fs.of(m.ID).syncedBefore(f)
	})
}

// syncedBefore reports whether f has synced more than another follower, or the same earlier.
func (f *follower) syncedBefore(other *follower) bool {
	return f.match > other.match || f.match == other.match && f.movedAt < other.movedAt
}

func (p *pacing) advance() {
	if p.t.n.now >= p.sendAt {
		p.send(func(*pb.Message) bool { return true })
	}
}

// send sends some of the held appends, in their order.
func (p *pacing) send(picks func(*pb.Message) bool) {
	for _, m := range p.held {
		if picks(m) {
			p.noteLeaving(m)
			p.t.n.discovery.send(ID(m.GetTo()), Message{Raft: m})
		}
	}
	p.held = slices.DeleteFunc(p.held, picks)
}

func (p *pacing) noteLeaving(m *pb.Message) {
	if f := p.t.followers.of(ID(m.GetTo())); f != nil && len(m.GetEntries()) > 0 {
		f.appendedAt = p.t.n.now
	}
}
