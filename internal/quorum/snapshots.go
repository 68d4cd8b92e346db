package quorum

import (
	"math"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/base/invariant"
	"sigrun/internal/quorum/wal"
)

// A Raft snapshot normally shows the state after exactly one committed entry. A busy leader never has such a state: its
// data are ahead of the commit, and it would have to stop all writes to let the commit catch up.
//
// So a snapshot has two positions. Its entry is the last one that was applied when the snapshot was requested. Its
// offset is where the keyspace was when the snapshot started, which may be later. A member that loads the file replays
// the log after the entry, and skips the effects before the offset (data.collect). The file becomes the log's snapshot
// only once its offset is committed. If the leadership ends before that, the file is discarded.

// The backoff after a failed snapshot or transfer, in multiples of Config.Timeout. For a member's own snapshots it
// doubles up to the maximum, because each attempt may use up the remaining disk space.
const (
	snapshotRetry    = 1
	maxSnapshotRetry = 8
)

// notStarted is the placeholder offset of a snapshot that has not started yet, for example because BGSAVE is running.
const notStarted = math.MaxUint64

// snapshots takes the member's own snapshots, and exchanges them with the others.
type snapshots struct {
	n           *Node
	taking      bool
	startOffset uint64 // offset of the snapshot being taken, or notStarted
	invalidated bool   // the snapshot being taken may hold writes that never commit
	asked       bool   // a snapshot was requested, whatever the size of the log
	retryAt     time.Duration
	pause       time.Duration // the current retry backoff; 0 after a success
	lastErr     string

	own      *wal.Staged // a local snapshot, adopted once its offset is committed
	foreign  *wal.Staged // the leader's snapshot, adopted once its entry is committed here
	incoming *wal.Staged // the leader's snapshot, while Raft decides whether it replaces the log
	adopting bool
}

// Snapshot asks for a snapshot soon, whatever the size of the log.
func (n *Node) Snapshot() { n.snapshots.asked = true }

func (s *snapshots) beat() {
	n := s.n
	if n.raft == nil {
		return
	}
	s.serveRequests()
	if s.mayTake() && s.due() {
		s.asked = false
		from := n.data.applied
		meta := snapshotMeta{Metadata: from.meta, End: &from.end, Terms: from.terms}
		s.take(wal.Snapshot{Index: from.index, Term: from.term, Meta: mustJSON(meta)})
	}
	n.compaction.beat()
}

// inProgress reports whether a snapshot has been started but not yet adopted by the log.
func (s *snapshots) inProgress() bool { return s.taking || s.own != nil || s.adopting }

func (s *snapshots) busy() bool { return s.inProgress() || s.n.now < s.retryAt }

func (s *snapshots) mayTake() bool {
	d := &s.n.data
	sound := d.state == following && d.leadership == nil || d.state == leading && !d.leadership.ended
	return !s.busy() && sound && d.loaded()
}

func (s *snapshots) due() bool {
	log, applied := s.n.log, s.n.data.applied.index
	if log.Repair.WantsSnapshot(applied) {
		return true
	}
	if applied <= log.Snapshot().Index {
		return false
	}
	growth := log.Growth() - log.SizeAfter(applied) // a snapshot replaces only what is applied
	size := log.Snapshot().Size
	wouldMakeRoom := log.LowOnSpace() && growth > 2*size
	return s.asked || wouldMakeRoom || s.n.cfg.SnapshotDue(growth, size)
}

func (s *snapshots) take(snapshot wal.Snapshot) {
	invariant.Assert(!s.inProgress(), "quorum: two snapshots at once")
	s.taking, s.invalidated, s.startOffset = true, false, notStarted
	f := s.n.founding
	s.n.do(TakeSnapshot{Snapshot: snapshot, Founds: f != nil, Recovers: f != nil && f.recovers()})
}

// SnapshotStarted reports the offset at which TakeSnapshot has captured the keyspace.
func (n *Node) SnapshotStarted(offset uint64) { n.snapshots.startOffset = offset }

// makesRoom reports whether a snapshot is under way that will shorten the log on a full disk without another commit.
func (s *snapshots) makesRoom() bool {
	return s.taking && s.n.log.LowOnSpace() && s.startOffset <= s.n.data.committedOffset()
}

// SnapshotTaken reports the end of TakeSnapshot. The node owns staged, which is nil after an error.
func (n *Node) SnapshotTaken(staged *wal.Staged, err error) {
	s := &n.snapshots
	invariant.Assert(s.taking, "quorum: SnapshotTaken without TakeSnapshot")
	s.taking = false
	switch {
	case s.invalidated:
		s.discard(&staged)
	case err != nil:
		s.pause = min(max(2*s.pause, snapshotRetry*n.cfg.Timeout), maxSnapshotRetry*n.cfg.Timeout)
		s.asked, s.retryAt = true, n.now+s.pause
		if err.Error() != s.lastErr {
			n.warnf("The group's snapshot has failed, and will be tried again: %v", err)
		}
		s.lastErr = err.Error()
		n.founding.snapshotFailed(err)
	default:
		s.own, s.lastErr, s.pause = staged, "", 0
	}
}

// invalidate invalidates the snapshot in progress, because the keyspace may hold uncommitted writes.
func (s *snapshots) invalidate() {
	s.invalidated = true
	s.discard(&s.own)
}

// reset drops all snapshot and compaction state when the log is replaced.
func (s *snapshots) reset() {
	s.invalidate()
	s.discard(&s.foreign)
	s.adopting, s.n.compaction = false, compaction{n: s.n}
}

// discard deletes the staged snapshot, if any, and sets *staged to nil.
func (s *snapshots) discard(staged **wal.Staged) {
	if *staged != nil {
		s.n.do(Discard{*staged})
		*staged = nil
	}
}

func (s *snapshots) advance() {
	n := s.n
	switch {
	case s.adopting || n.raft == nil:
	case s.own != nil && n.data.committedOffset() >= s.own.Offset && n.committed.index >= s.own.Index:
		s.adopt(&s.own)
	case s.foreign != nil && n.committed.index >= s.foreign.Index:
		s.adopt(&s.foreign)
	}
}

// adopt makes a file the log's snapshot, unless a newer one has been installed meanwhile.
func (s *snapshots) adopt(from **wal.Staged) {
	staged, log := *from, s.n.log
	*from, s.adopting = nil, true
	s.n.disk.cleanUp(staged, func() error {
		if present := log.Snapshot(); staged.Index < present.Index || staged.Offset < present.Offset {
			staged.Discard()
			return nil
		}
		return log.Adopt(staged)
	}, func() { s.adopting = false })
}

// serveRequests sends a snapshot to followers that failed to apply an effect. It asks for a new snapshot first if the
// current one is too old.
func (s *snapshots) serveRequests() {
	n := s.n
	if n.leadership == nil {
		return
	}
	for _, f := range n.leadership.followers.all {
		switch minOffset := f.report.NeedsSnapshotStart; {
		case minOffset == 0 || f.silent:
		case !s.reaches(minOffset):
			s.asked = s.asked || !s.busy()
		case n.now-f.sentAt >= retainFor*n.cfg.Timeout || f.sentFrom < n.log.Snapshot().Index:
			s.send(f.id)
		}
	}
}

// reaches reports whether the log entry of the current snapshot ends at or after offset. Checking wal.Snapshot.Offset
// is not enough: the follower's own snapshot may have a later entry, and then it could not adopt this one.
func (s *snapshots) reaches(offset uint64) bool {
	start, _ := positionOf(s.n.log.Snapshot()) // validated when the log adopted the snapshot
	return start.end >= offset
}

// send sends the log's snapshot to a follower.
func (s *snapshots) send(to ID) {
	n := s.n
	if n.leadership == nil {
		return
	}
	f := n.leadership.followers.of(to)
	addr, _ := n.discovery.addrOf(to)
	switch {
	case f == nil || f.sending:
	case n.now < f.resendAt:
		f.deferred = true
	default:
		f.sending, f.deferred, f.sentFrom = true, false, n.log.Snapshot().Index
		n.noticef("Sending a snapshot to %s.", addr)
		n.do(SendSnapshot{To: addr, Transfer: Transfer{n.discovery.envelope(to), n.leadership.term}})
	}
}

// SnapshotSent reports the end of SendSnapshot.
func (n *Node) SnapshotSent(transfer Transfer, err error) {
	if transfer.From != n.id {
		return
	}
	if isDamage(err) {
		n.FileDamaged(err)
	}
	if t := n.leadership; t != nil && t.term == transfer.Term {
		t.followers.snapshotSent(transfer.To, err)
	}
}

// WantsSnapshot reports whether a transfer is meant for this member, and comes from a leader that is not outdated.
func (n *Node) WantsSnapshot(t Transfer) bool {
	isForThisMember := t.Group == n.group && t.To == n.id && !n.forks.separates(t.From)
	return n.raft != nil && isForThisMember && t.Term >= n.raft.hard.Term
}

// SnapshotReceived reports a snapshot that wal.Log.Receive has stored and checked. The node owns staged.
func (n *Node) SnapshotReceived(t Transfer, staged *wal.Staged) {
	s := &n.snapshots
	n.raft.drain()
	start, err := positionOf(staged.Snapshot)
	if err == nil && n.WantsSnapshot(t) {
		n.forks.compare(t.Envelope, start.history())
	}
	if err != nil || !n.WantsSnapshot(t) {
		s.discard(&staged)
		return
	}
	if err := n.cfg.checkFit(start.meta); err != nil {
		n.fail(err)
		return
	}
	n.discovery.heard(t.From, t.FromAddr)
	n.election.restart()
	s.incoming = staged
	n.raft.step(snapshotMessage(t, start))
	n.raft.drain()
	if s.incoming != nil && n.data.needsSnapshotStart != 0 { // Raft did not need the snapshot, but the keyspace does
		s.discard(&s.foreign)
		s.foreign, s.incoming = s.incoming, nil
	}
	s.discard(&s.incoming)
}

// snapshotMessage builds the MsgSnap for a snapshot that was transferred outside of Raft.
func snapshotMessage(t Transfer, start position) *pb.Message {
	members := start.meta.confState()
	if _, known := start.meta.member(t.To); !known {
		// The snapshot predates this member, so Raft would reject it. A later entry adds this member as a learner.
		members.Learners = append(members.Learners, uint64(t.To))
	}
	metadata := &pb.SnapshotMetadata{Index: &start.index, Term: &start.term, ConfState: members}
	return &pb.Message{
		Type: pb.MsgSnap.Enum(), From: new(uint64(t.From)), To: new(uint64(t.To)), Term: &t.Term,
		Snapshot: &pb.Snapshot{Metadata: metadata},
	}
}

// install replaces the log with the incoming snapshot, after Raft has accepted it.
func (s *snapshots) install(state wal.State) {
	n, staged := s.n, s.incoming
	s.incoming = nil
	log, identity := n.log, wal.Identity{Group: n.group, Member: uint64(n.id)}
	start, _ := positionOf(staged.Snapshot) // SnapshotReceived has validated the metadata
	state.Commit = staged.Index
	n.disk.queued = state
	n.disk.run(staged, func() error { return log.Restart(identity, state, staged) }, func() {
		n.noticef("Installed the leader's snapshot.")
		n.committed = newCursor(start)
	})
}
