package quorum

import (
	"errors"
	"fmt"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/base/invariant"
	"sigrun/internal/quorum/wal"
)

// The keyspace of a follower holds a committed prefix of the log. That of a leader also holds effects that are not
// committed yet, and if the leader is deposed, they may never be. An undo log could take them back, but every write
// would pay for that rare event.
//
// Instead, a deposed leader hides its data and waits to see what the next leader commits. If that includes everything
// it has run, the data are a committed prefix again. Otherwise it loads its snapshot and replays the log (see judge).
// A handover avoids the question: the leader stops running commands, and stays until their effects are committed.
//
// Loading and applying can take long, and the member has to vote and acknowledge entries meanwhile. So the node only
// chooses the next Job, the driver runs it in the background, and Done reports the result.

// dataState says what the keyspace holds.
//
//	unloaded ─Load→ clean ─Follow→ following ─Lead→ leading ─Resign→ resigned ─all committed→ clean
//	    ↑             ↑                                 │Depose           │Depose
//	    └─ not all ───┴─ all committed ──── doubtful ←──┴─────────────────┘
type dataState uint8

const (
	unloaded   dataState = iota // no data that clients may see
	clean                       // a committed prefix, which clients do not see yet
	following                   // a committed prefix, which clients may read
	leading                     // this member runs clients' commands as the leader
	resigned                    // no more commands run, and their replies are being released
	doubtful                    // effects of a past leadership, which may yet be committed
	standalone                  // commands run, but there is no group yet
)

// data tracks the state of the keyspace and chooses the next Job to run on it.
type data struct {
	n     *Node
	state dataState
	job   Job // the running job, or nil

	// offset is the end of the effects that the keyspace holds. In the states leading and unloaded it may hold more.
	offset             uint64
	read               cursor   // effects up to here are applied or being applied
	applied            position // effects up to here are applied
	collecting         bool     // the driver has the beginning of the incomplete atomic unit (read.partial)
	caughtUp           bool     // the keyspace has reached Node.committed since the last load
	needsSnapshotStart uint64   // minimum offset of the next snapshot to load, or 0
	discarded          bool     // the keyspace is invalid, whatever the running job returns

	batchUntil time.Duration // small Apply jobs are delayed until this time
	rescue     rescue

	recovery   func(error) // Node.Recover's callback, called once the new group serves
	configured *Shared
	confirmed  bool // settings and users have caught up with a leader's
	// leadership is the leadership that ran commands on the keyspace. It is set until the state is clean or unloaded
	// again.
	leadership *leadership
}

// canServe reports whether the member could lead soon.
func (d *data) canServe() bool { return d.loaded() && !d.n.cfg.Facts().Stopping }

// loaded reports whether the data have caught up since they were last loaded.
func (d *data) loaded() bool { return d.caughtUp && !d.discarded }

// replays reports whether the keyspace is catching up with the member's own log. While there is a leader there is
// always more to apply, so only the catch-up after a load counts. It returns false if the quorum directory was removed,
// because catching up is then impossible.
func (d *data) replays() bool {
	n := d.n
	hasLeader := n.raft != nil && n.raft.leader != 0
	isBehind := !d.loaded() || !hasLeader && d.backlog() > 0
	return isBehind && !n.log.FilesRemoved()
}

// isConfigured reports whether the committed settings and users, if there are any, are in effect.
func (d *data) isConfigured() bool {
	shared := d.n.committed.meta.Shared
	return shared == nil || shared == d.configured
}

// backlog is how many committed bytes wait to be applied.
func (d *data) backlog() uint64 {
	if d.state != following || d.n.committed.end < d.offset {
		return 0
	}
	return d.n.committed.end - d.offset
}

// committedOffset returns the offset before which the keyspace's effects are known to be committed, and on this disk.
func (d *data) committedOffset() uint64 {
	if d.leadership != nil {
		return min(d.leadership.effects.released, d.n.committed.end)
	}
	return d.offset
}

// releasedOffset is like committedOffset, but the effects need not be on this member's own disk.
func (d *data) releasedOffset() uint64 {
	if d.leadership != nil {
		return d.leadership.effects.released
	}
	return d.offset
}

func (d *data) start(j Job) {
	invariant.Assert(d.job == nil, "quorum: two jobs at once")
	d.job = j
	d.n.do(j)
}

func (d *data) advance() {
	if d.state == leading && !d.leadership.ended {
		// A leader has run its effects already, so they count as applied as soon as they are committed.
		d.read, d.applied = newCursor(d.n.committed.whole), d.n.committed.whole
		d.offset = d.leadership.effects.released
	}
	d.rescue.dismiss()
	if d.job != nil {
		return
	}
	d.settle()
	switch acting := d.state == leading || d.state == resigned; {
	case acting && d.leadership.ended: // first, because clients may still be running commands
		d.start(Depose{})
	case !d.isConfigured(), d.confirmationDue():
		d.configure()
	case d.rescue.due():
		d.start(Rescue{})
	case d.state == unloaded:
		d.load()
	case d.state == clean && d.n.group != "":
		d.start(Follow{Group: d.n.group, Offset: d.offset})
	case d.state == following, d.state == standalone:
		d.follow()
	case d.state == leading && d.leadership.handover.wantsResignation():
		d.start(Resign{})
	}
}

// confirmationDue reports whether this member's log has just caught up with a leader's for the first time since
// startup.
func (d *data) confirmationDue() bool { return !d.confirmed && d.n.election.hasReachedLeader() }

func (d *data) configure() {
	at, confirmed := &d.n.committed, d.confirmed || d.confirmationDue()
	d.start(Configure{Shared: at.meta.Shared, Version: at.sharedVersion(), Confirmed: confirmed})
}

// settle makes the state transitions that need no job.
func (d *data) settle() {
	switch {
	case d.state == resigned && !d.leadership.ended && d.leadership.effects.released == d.offset:
		d.state, d.leadership = clean, nil
	case d.state == doubtful && !d.discarded:
		d.judge()
	}
	if d.discarded && d.state != leading && d.state != resigned {
		d.unload()
	}
}

// judge decides whether a deposed leader can keep its data: only if all that it ran was proposed, and those very
// entries are committed. An entry with the same index and term is the same entry, and so are all before it.
func (d *data) judge() {
	n, t := d.n, d.leadership
	last := t.effects.last()
	kept := false
	switch {
	case d.offset != t.effects.end: // some effects were never proposed
	case d.offset == t.effects.released:
		kept = true
	case n.committed.index >= last.index:
		term, err := n.log.Term(last.index)
		kept = err == nil && term == t.term
	case n.committed.term <= t.term && n.founding == nil && !d.waitsInVain():
		return // too early to tell whether the entries will commit
	}
	if kept {
		d.state, d.leadership = clean, nil
		return
	}
	n.noticef("This member has run writes that the group has not committed. Reloading its data.")
	d.unload()
}

// waitsInVain reports whether a deposed leader should reload its data because the group has had no leader for a
// timeout. Data with uncommitted writes are hidden even from SAVE. After a reload, the last member of a group can at
// least show and save what is committed.
func (d *data) waitsInVain() bool {
	n := d.n
	canLoad := !n.log.FilesRemoved() && !n.log.Repair.InProgress()
	return canLoad && n.election.expired && n.now-n.election.lostAt >= n.cfg.Timeout
}

// discard marks the keyspace as invalid. It is unloaded as soon as no command runs on it.
func (d *data) discard() {
	d.discarded, d.needsSnapshotStart = true, 0
	d.endRecovery(ErrUnknown)
}

func (d *data) endRecovery(err error) {
	if d.recovery != nil {
		d.n.do(Answer{d.recovery, err})
		d.recovery = nil
	}
}

// unload moves to the state unloaded. The old data stay in memory until a Load has opened its snapshot.
func (d *data) unload() {
	d.offset = d.releasedOffset() // the operator's message about RescueFile quotes this offset
	d.state, d.leadership = unloaded, nil
	d.caughtUp, d.discarded = false, false
	d.n.snapshots.invalidate()
}

// leadershipEnded blocks output to clients as soon as t ends. Depose would be too late, because it has to wait for the
// running job and lock all partitions.
func (d *data) leadershipEnded(t *leadership) {
	if d.leadership == t {
		d.n.do(Fence{})
		d.n.snapshots.invalidate()
	}
}

func (d *data) load() {
	n := d.n
	switch snapshot := n.log.Snapshot(); {
	case n.log.FilesRemoved(): // there is nothing to load, unless the folder comes back
	case n.founding.loadsFiles():
		d.start(LoadFiles{})
	case n.group != "" && n.committed.index > 0 && snapshot.Offset >= d.needsSnapshotStart:
		d.start(Load{})
	}
}

// applyPeriod is the least time between two small Apply jobs of a follower.
const applyPeriod = 5 * time.Millisecond

// delaysApply reports whether to delay applying committed effects in order to batch them. Each job wakes a goroutine,
// which costs more than a few small writes, and no client reply waits for the job. The first write after a pause is
// applied at once.
func (d *data) delaysApply() bool {
	n, size := d.n, d.backlog()
	small := 0 < size && size < uint64(n.cfg.EntrySize/8)
	return small && n.now < d.batchUntil && n.leadership == nil
}

// deadline returns when a delayed Apply job is due, or 0.
func (d *data) deadline() time.Duration {
	if d.job == nil && d.delaysApply() {
		return d.batchUntil
	}
	return 0
}

// follow applies committed entries. Once none are left, it starts a Lead job if this member is a leader that may serve.
func (d *data) follow() {
	n := d.n
	if d.delaysApply() {
		return
	}
	for d.job == nil && d.state == following && d.read.index < n.committed.index && !d.discarded && !n.failed {
		if blocked := d.applyNext(); blocked {
			return
		}
	}
	if d.job != nil || d.state == unloaded || d.discarded || n.failed {
		return
	}
	d.caughtUp = true
	if t := n.leadership; t.mayServe() {
		if d.offset != t.effects.end {
			panic(fmt.Sprintf("BUG: quorum: the data end at %d, and the log at %d", d.offset, t.effects.end))
		}
		d.leadership = t
		d.start(Lead{Group: n.group, Term: t.term, Offset: d.offset})
	}
}

// applyNext reads some committed entries, and starts an Apply job for their effects. It returns
// true if a later step has to retry, because file descriptors have run out or the log's directory is gone.
func (d *data) applyNext() (blocked bool) {
	n := d.n
	entries, err := n.log.Entries(d.read.index+1, n.committed.index+1, min(readSize, n.cfg.BufferSize))
	if errors.Is(err, raft.ErrCompacted) { // the leader's snapshot has replaced the entries
		d.unload()
		d.load()
		return false
	}
	if wal.IsTransient(err) || errors.Is(err, wal.ErrNoSpace) {
		return true
	}
	var job Apply
	if err == nil {
		job, err = d.jobFor(entries)
	}
	switch {
	case err != nil:
		n.repairs.readFailed(err)
	case len(job.Effects) > 0 || d.collecting:
		d.batchUntil, d.collecting = n.now+applyPeriod, job.Unfinished
		d.start(job)
	default:
		d.applied = d.read.whole
	}
	return false
}

// jobFor reads entries into a job, which has either whole units or a part of one.
func (d *data) jobFor(entries []*pb.Entry) (job Apply, err error) {
	job.Continues = d.collecting
	for _, e := range entries {
		if d.read.partial > 0 && e.GetTerm() != d.read.term {
			job = Apply{} // a new leader never completes a unit that its predecessor has begun
		}
		next := effectsIn(e)
		if d.read.partial == 0 && next.bytes != nil && !next.whole && (job.Continues || len(job.Effects) > 0) {
			break
		}
		if _, err := d.read.advance(e); err != nil {
			return job, err
		}
		// The keyspace may have some effects already: from a snapshot that started after its log entry, or from this
		// member's time as the leader. A recovery also skips those beyond its limit.
		if from, to := max(next.offset, d.offset), min(next.end(), d.n.founding.replayLimit()); from < to {
			job.Effects = append(job.Effects, next.bytes[from-next.offset:to-next.offset])
		}
	}
	job.Unfinished = d.read.partial > 0
	return job, nil
}

// Done reports the end of the running Job.
func (n *Node) Done(r Result) {
	d := &n.data
	invariant.Assert(d.job != nil, "quorum: Done without a job")
	finished := d.job
	d.job = nil
	switch j := finished.(type) {
	case LoadFiles, Load:
		d.loadEnded(r)
	case Follow:
		d.state = following
		d.rescue.dataInUse()
	case Apply:
		d.applyEnded(r)
	case Configure:
		d.configured, d.confirmed = j.Shared, j.Confirmed
	case Lead:
		d.state = leading
		d.rescue.dataInUse()
		d.leadership.setServing(!d.leadership.ended)
		d.endRecovery(nil)
	case Resign:
		d.state, d.offset = resigned, r.Offset
		d.discarded = d.discarded || r.Err != nil
		d.leadership.setServing(false)
	case Depose:
		d.state, d.offset = doubtful, r.Offset
		d.discarded = d.discarded || r.Err != nil
	case Rescue:
		d.rescue.ended(r.Err)
	}
}

func (d *data) loadEnded(r Result) {
	if errors.Is(r.Err, wal.ErrNoSpace) { // the folder is gone, and the old data are still there
		return
	}
	d.rescue.dataFreed()
	if d.discarded { // a repair may have taken the file away
		return
	}
	start, err := positionOf(r.Snapshot)
	if err = errors.Join(r.Err, err); err != nil {
		d.n.repairs.readFailed(fmt.Errorf("loading the data: %w", err))
		return
	}
	d.restartAt(start, r.Snapshot.Offset)
	d.state, d.needsSnapshotStart = clean, 0
}

// restartAt says that the keyspace holds the effects before offset, and that the log continues after start.
func (d *data) restartAt(start position, offset uint64) {
	d.read, d.applied, d.offset, d.collecting = newCursor(start), start, offset, false
}

func (d *data) applyEnded(r Result) {
	switch {
	case d.discarded:
	case r.Err != nil && d.n.founding != nil:
		d.n.founding.replayFailed(r)
		d.unload()
	case r.Err != nil:
		d.n.warnf("Cannot apply a committed write: %v. This member keeps voting and requests a fresh snapshot "+
			"from the leader.", r.Err)
		d.unload()
		// A replay would run into the same effect again, so the next snapshot has to lie beyond it.
		d.needsSnapshotStart = d.read.end
	default:
		d.offset, d.applied = max(d.offset, min(d.read.end, d.n.founding.replayLimit())), d.read.whole
		d.caughtUp = d.caughtUp || d.backlog() <= uint64(d.n.cfg.EntrySize)
	}
}
