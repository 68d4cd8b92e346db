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

// leadership is the state of one term as the leader. The methods that Node and consensus call accept a nil receiver.
type leadership struct {
	n    *Node
	term uint64

	established bool          // the term's first entry, and so every earlier one, is committed
	waitUntil   time.Duration // when any earlier leader's lease has expired
	unreadyAt   time.Duration // the last heartbeat at which mayServe was false
	committedAt time.Duration // when an entry last committed, or none was pending
	nearedAt    time.Duration // when work that the next commit needs last made progress
	serving     bool          // clients' commands run
	ended       bool

	lastIndex uint64 // index of the leader's last entry; 0 until established
	commit    uint64
	effects   proposals
	lease     lease
	followers followers
	changes   changes
	pacing    pacing
	clocks    clocks
	handover  *handover // the leadership transfer in progress, or nil

	handoverRequests []handoverRequest // requests waiting for an eligible successor
}

func newLeadership(n *Node) *leadership {
	t := &leadership{n: n, term: n.raft.hard.Term, waitUntil: n.now + leaseWait, lease: lease{n: n}}
	t.unreadyAt, t.committedAt = n.now, n.now
	t.followers.t, t.changes.t, t.pacing.t, t.clocks.t = t, t, t, t
	return t
}

// deadline returns when the leader next needs a step, apart from heartbeats. A time in the past means that it needs
// none.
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

// checkProposals compares the entry that has just reached Node.committed with the leader's own records. The Raft
// library does not return a proposal's index, so the leader counts proposals. If it miscounted, it could release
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

// committed records Raft's commit index, and releases the replies that it covers.
func (t *leadership) committed(index uint64) {
	if index > t.commit {
		t.commit, t.committedAt = index, t.n.now
	}
	if t.effects.commit(index) {
		t.n.do(Release{t.effects.released})
	}
}

// setServing sets t.serving and tells the followers at once, because their clients are waiting.
func (t *leadership) setServing(serving bool) {
	t.serving = serving
	if !t.ended {
		t.followers.report()
	}
}

// propose appends an entry, and reports whether Raft accepted it. If not, the leadership is about to end.
func (t *leadership) propose(data []byte) bool { return t.proposed(t.n.raft.node.Propose(data)) }

func (t *leadership) proposed(err error) bool {
	if err == nil {
		t.lastIndex++
	}
	return err == nil
}

// Room returns how many bytes the next call of Replicate accepts in the given term. It is 0 if the disks have to catch
// up first, or if this member no longer leads that term.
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

// disksBehind reports whether too many proposed effects are waiting for a disk. The followers can commit without the
// leader's disk, but entries stay in memory until the leader has written them. During a leadership transfer only
// uncommitted effects count, because the leader's slow disk may be the reason for the transfer.
func (t *leadership) disksBehind() bool {
	stored := t.n.committed.end + t.n.committed.partial
	if t.handover != nil {
		stored = t.effects.committed
	}
	return t.effects.end-stored >= min(t.n.cfg.MaxBehind, t.n.cfg.BufferSize)
}

// Replicate proposes a copy of the leader's next effects. Their size must not exceed Node.Room. whole says that they
// end on a boundary between atomic units of the feed.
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
	t.end() // later effects must not be proposed at the offset of the dropped ones
	n.raft.stepDown()
}

// received records a follower's activity before Raft gets the message. A pre-vote does not count even if it names this
// term, because its sender is not hearing from the leader.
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

// stuckTimeouts is how long a commit may stall before the leader steps down, in multiples of Config.Timeout. That is
// far longer than a slow sync takes.
const stuckTimeouts = 10

// stepDownIfStuck makes a leader that cannot commit step down, whatever the reason. Raft would not notice, because
// heartbeats need no disk and have their own connection. Another leader may do better, so the others campaign first.
// Even if none does better, clients at least stop waiting for the commit.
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

// StepDown ends this member's leadership at once, if it has one. Unlike HandOver it does not wait for the running
// commands, whose effects are never committed.
func (n *Node) StepDown(reason string) {
	if n.leadership == nil {
		return
	}
	n.warnf("This member steps down, because %s.", reason)
	n.raft.stepDown()
	n.raft.drain()
	if n.raft == nil { // the drain has found the log damaged
		return
	}
	n.election.expire()
	for _, m := range n.committed.meta.Members { // the new term tells them not to wait for a timeout
		if m.ID != n.id {
			n.discovery.send(m.ID, Message{Report: n.discovery.report()})
		}
	}
}

func (t *leadership) awaitsCommit() bool {
	return !t.established || t.serving && (t.commit < t.lastIndex || t.disksBehind())
}

// nearsCommit reports whether the next commit is waiting for slow work that stepping down would abort: a snapshot that
// frees disk space, or a voter that is catching up.
func (t *leadership) nearsCommit() bool {
	if t.followers.disksFull() {
		return t.n.snapshots.makesRoom()
	}
	return t.followers.anyVoterCatchesUp()
}

// laggards returns the voters that have yet to store what the leadership is waiting for.
func (t *leadership) laggards() (addrs []Addr) {
	n := t.n
	last, _ := n.log.LastIndex() // LastIndex never fails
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

// stuckFor returns how long the next commit has made no progress, accurate to one heartbeat.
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

// end ends the leadership, so no more replies are released. The keyspace may hold writes that will never commit; see
// data.go.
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

// proposals maps the log indexes of the entries that a leader has proposed to offsets in the feed.
type proposals struct {
	list      []proposal // oldest first
	done      int        // number of committed proposals in list
	end       uint64     // the offset after the last proposal
	committed uint64     // the offset after the last committed proposal
	released  uint64     // the offset after the last fully committed atomic unit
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
