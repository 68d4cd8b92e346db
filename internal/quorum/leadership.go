package quorum

import (
	"slices"
	"sort"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/base/invariant"
)

// A leader runs commands before they are committed, so winning an election is not enough to begin. Its log may end with
// entries of earlier leaders that it has not applied, and an earlier leader may still be answering reads. A leadership
// therefore goes through these stages:
//
//  1. Elected. The library appends an empty entry. Its commit also commits all earlier entries of this log.
//  2. Established. That entry is committed, so the offset at which this leadership's effects begin is known.
//  3. Serving. The data have reached that offset, and every earlier lease is over (see mayServe).
//
// While it serves, the driver passes the feed to Replicate. Raft commits indexes but replies wait for offsets, so
// proposals remembers where each entry ends. Entries have a maximum size, and a large unit of the feed takes several.
// The next leader drops a unit whose last entry is missing, so replies are released only up to the last whole unit.
//
// A proposal cannot be skipped or retried later, because its effects have happened and later ones build on them. If the
// library refuses one, the leadership ends.

// leadership is one term as the leader. The methods that Node and consensus call work on nil.
type leadership struct {
	n    *Node
	term uint64

	established bool          // its first entry is committed, and so are all earlier ones
	waitUntil   time.Duration // the lease of an earlier leader may last until then
	unreadyAt   time.Duration // the last beat at which mayServe was false
	committedAt time.Duration // when it last committed an entry, or had none to commit
	nearedAt    time.Duration // when it last came closer to the next commit
	serving     bool          // clients' commands run
	ended       bool

	lastIndex uint64 // of its last entry; 0 while it is not established
	commit    uint64
	effects   proposals
	lease     lease
	followers followers
	changes   changes
	pacing    pacing
	clocks    clocks
	handover  *handover // nil unless one is under way

	handoverRequests []handoverRequest // those that wait for a fit successor
}

func newLeadership(n *Node) *leadership {
	t := &leadership{n: n, term: n.raft.hard.Term, waitUntil: n.now + leaseWait, lease: lease{n: n}}
	t.unreadyAt, t.committedAt = n.now, n.now
	t.followers.t, t.changes.t, t.pacing.t, t.clocks.t = t, t, t, t
	return t
}

// deadline is when the leadership needs a step besides its beats. It needs none if that has passed.
func (t *leadership) deadline() time.Duration {
	switch {
	case t == nil:
		return 0
	case t.serving:
		return t.pacing.sendAt
	}
	return t.waitUntil
}

// mayServe reports whether commands may run as soon as the data have caught up with the log.
func (t *leadership) mayServe() bool {
	isReady := t != nil && t.established && t.n.now >= t.waitUntil && t.n.committed.meta.Serves
	return isReady && t.handover == nil && !t.n.recoverer.rollCall.Running(t.n.now) && !t.clocks.awaitsSuccessor()
}

// applied is called for each entry that reaches Node.committed, and establishes the leadership at the first one of its
// term. afterHandover says that the entry before was a handover, so that no earlier lease is left to wait for.
func (t *leadership) applied(afterHandover bool) {
	if t == nil || t.established || t.n.committed.term != t.term {
		return
	}
	t.established, t.lastIndex = true, t.n.committed.index
	t.n.election.succeeded()
	t.effects.begin(t.n.committed.end)
	if afterHandover {
		t.waitUntil = t.n.now
	}
	t.lease.renew()
	// A group that was restored from old copies can use a term twice. A random mark tells the two apart; see History.
	mark := change{Mark: uint64(t.n.cfg.newID())}
	t.propose(append([]byte{kindChange}, mustJSON(mark)...))
}

// checkProposals compares the entry that has just reached Node.committed with the leadership's own records. The library
// does not say which index it gives a proposal, so the leadership counts them. If it miscounted, it could release
// replies before their commit.
func (t *leadership) checkProposals() {
	if t == nil || !t.established {
		return
	}
	at := &t.n.committed
	offset, known := t.effects.offsetAt(at.index)
	invariant.Assert(at.index <= t.lastIndex, "quorum: an entry that its leader has not proposed")
	invariant.Assert(!known || offset == at.end+at.partial, "quorum: a proposal has another index than expected")
}

// committed takes the library's commit index, and releases the replies that it covers.
func (t *leadership) committed(index uint64) {
	if index > t.commit {
		t.commit, t.committedAt = index, t.n.now
	}
	if t.effects.commit(index) {
		t.n.do(Release{t.effects.released})
	}
}

// setServing tells the followers at once, because their clients are waiting.
func (t *leadership) setServing(serving bool) {
	t.serving = serving
	if !t.ended {
		t.followers.report()
	}
}

// propose appends an entry, and reports whether the library has taken it. If not, the leadership is about to end.
func (t *leadership) propose(data []byte) bool { return t.proposed(t.n.raft.node.Propose(data)) }

func (t *leadership) proposed(err error) bool {
	if err == nil {
		t.lastIndex++
	}
	return err == nil
}

// Room returns how many bytes Replicate takes in its next call for the leadership of a term. It is 0 if the disks have
// to catch up first, or if that leadership is over.
func (n *Node) Room(term uint64) int {
	t := n.leadership
	if t == nil || t.term != term || !t.established {
		return 0
	}
	if t.disksBehind() || t.changes.holdsEffects() || t.clocks.unconfirmed {
		return 0
	}
	return n.cfg.EntrySize
}

// disksBehind reports whether too many proposed effects wait for a disk. The followers can commit without the
// leader's, but what that lacks stays in memory. During a handover only uncommitted effects count, because that very
// disk may be the reason for it.
func (t *leadership) disksBehind() bool {
	stored := t.n.committed.end + t.n.committed.partial
	if t.handover != nil {
		stored = t.effects.committed
	}
	return t.effects.end-stored >= t.n.cfg.MaxBehind
}

// Replicate proposes the next effects of a leadership that has Room for them. whole says that they end with a unit of
// the feed. It copies them.
func (n *Node) Replicate(effects [][]byte, whole bool) {
	t := n.leadership
	invariant.Assert(t != nil && t.established, "quorum: effects without an established leadership")
	invariant.Assert(t.handover == nil || t.handover.index == 0, "quorum: effects after the entry of a handover")
	data := effectsEntry(t.effects.end, effects, whole)
	invariant.Assert(len(data)-effectsHeaderSize <= n.Room(t.term), "quorum: more effects than there is room for")
	if t.propose(data) {
		t.effects.add(t.lastIndex, len(data)-effectsHeaderSize, whole)
		return
	}
	t.end() // no later effect may take the place of these
	n.raft.stepDown()
}

// received sees each message before the library does. A pre-vote may name this term, but its sender hears no leader.
func (t *leadership) received(m *pb.Message) {
	if t != nil && m.GetTerm() == t.term && m.GetType() != pb.MsgPreVote {
		t.followers.received(m)
	}
}

func (t *leadership) reported(from ID, r *Report) {
	if r.Term == t.term {
		t.followers.reported(from, r)
	}
}

func (t *leadership) beat() {
	if t == nil {
		return
	}
	t.n.raft.node.Tick()
	if t.established {
		t.lease.renew()
	}
	t.n.raft.drain() // so that the heartbeats leave before the reports
	if t.ended {
		return
	}
	t.followers.beat()
	t.changes.plan()
	if !t.mayServe() {
		t.unreadyAt = t.n.now
	}
	t.watchHealth()
	t.handOverIfNotReady()
	t.handOverIfOutranked()
	t.stepDownIfStuck()
}

// stuckTimeouts is for how many timeouts a commit may make no progress. That is far longer than a slow sync takes.
const stuckTimeouts = 10

// stepDownIfStuck ends a leadership that cannot commit, whatever the reason. The library does not, because heartbeats
// need no disk and have a connection of their own. Another leader may do better, so the others get the first try. If
// none does, clients at least stop waiting behind that commit.
func (t *leadership) stepDownIfStuck() {
	n := t.n
	switch {
	case !t.awaitsCommit():
		t.committedAt = n.now
	case t.nearsCommit():
		t.nearedAt = n.now
	case t.stuckFor() >= stuckTimeouts*n.cfg.Timeout:
		n.warnf("Nothing could be committed for %v, so this member steps down. It was waiting for %s: check their "+
			"disks, and the links to them.", stuckTimeouts*n.cfg.Timeout, joinAddrs(t.laggards()))
		n.raft.stepDown()
		n.election.letOthersGoFirst()
	}
}

func (t *leadership) awaitsCommit() bool {
	return !t.established || t.serving && (t.commit < t.lastIndex || t.disksBehind())
}

// nearsCommit reports whether long work is under way that the next commit needs, and that stepping down would spoil.
func (t *leadership) nearsCommit() bool {
	if t.followers.disksFull() {
		return t.n.snapshots.makesRoom()
	}
	return t.followers.anyVoterCatchesUp()
}

// laggards returns the voters that have yet to store what the leadership is waiting for.
func (t *leadership) laggards() (addrs []Addr) {
	n := t.n
	last, _ := n.log.LastIndex() // it cannot fail
	for _, m := range n.committed.meta.Members {
		lags := !n.disk.idle()
		if f := t.followers.of(m.ID); f != nil {
			lags = f.match < max(last, t.lastIndex)
		}
		if m.Voter && lags {
			addrs = append(addrs, m.Addr)
		}
	}
	return addrs
}

// stuckFor is how long the next commit has made no progress, to within a beat.
func (t *leadership) stuckFor() time.Duration { return t.n.now - max(t.committedAt, t.nearedAt) }

func (t *leadership) advance() {
	if t != nil {
		t.pacing.advance()
		t.changes.advance()
		t.retryHandoverRequests()
		t.handover.advance()
		t.clocks.judgeJump()
	}
}

// end stops releasing. The data may be ahead of what will ever be committed; see data.go.
func (t *leadership) end() {
	if t == nil || t.ended {
		return
	}
	t.ended, t.serving = true, false
	t.n.leadership = nil
	t.lease.drop()
	t.changes.abandon()
	t.refuseHandoverRequests()
	t.handover.finish()
	t.n.data.leadershipEnded(t)
	t.n.election.restart()
}

// recentProposals is how many committed proposals are kept to tell the offsets of followers that lag.
const recentProposals = 1024

// proposals is the entries with effects of one leadership.
type proposals struct {
	list      []proposal // oldest first
	done      int        // how many of them are committed
	end       uint64     // the offset after the last one
	committed uint64     // the offset after the last committed one
	released  uint64     // the offset after the last committed unit
}

type proposal struct {
	index uint64
	end   uint64
	whole bool
}

func (p *proposals) begin(offset uint64) { p.end, p.committed, p.released = offset, offset, offset }

func (p *proposals) add(index uint64, size int, whole bool) {
	invariant.Assert(index > p.last().index, "quorum: proposals out of order")
	p.end += uint64(size)
	p.list = append(p.list, proposal{index, p.end, whole})
}

// commit takes a new commit index, and reports whether released has grown.
func (p *proposals) commit(index uint64) bool {
	before := p.released
	for ; p.done < len(p.list) && p.list[p.done].index <= index; p.done++ {
		p.committed = p.list[p.done].end
		if p.list[p.done].whole {
			p.released = p.committed
		}
	}
	// Deleting moves the rest of the list, so it is done in batches.
	if old := p.done - recentProposals; old >= recentProposals {
		p.list = slices.Delete(p.list, 0, old)
		p.done -= old
	}
	invariant.Assert(before <= p.released && p.released <= p.end, "quorum: the released offset is out of range")
	return p.released > before
}

// offsetAt returns the offset after the entry at an index, or false if that is too old to tell.
func (p *proposals) offsetAt(index uint64) (uint64, bool) {
	after := sort.Search(len(p.list), func(i int) bool { return p.list[i].index > index })
	if after == 0 {
		return 0, false
	}
	return p.list[after-1].end, true
}

// last returns the newest proposal, or the zero value.
func (p *proposals) last() proposal {
	if len(p.list) == 0 {
		return proposal{}
	}
	return p.list[len(p.list)-1]
}
