package quorum

import "time"

// These durations are multiples of Config.Timeout.
const (
	// compactDelay is how long the entries covered by a new snapshot are kept, in case a new leader needs them for a
	// follower.
	compactDelay = 2
	// retainFor is how long the leader keeps the log for a follower that makes no progress.
	retainFor = 30
)

// retainedSnapshots limits both the log that the leader keeps for a follower and the log that a follower has yet to
// apply. The limit is this multiple of the log growth that triggers a snapshot. Without it, one slow member could fill
// a disk.
const retainedSnapshots = 4

// compaction drops the part of the log that the snapshot covers, and that neither a follower nor an archiver may need.
// Its uint64 fields are log indexes.
type compaction struct {
	n       *Node
	settled uint64 // index of a snapshot older than compactDelay
	recent  uint64 // index of a newer snapshot, still within compactDelay
	// settleAt is when recent becomes settled. Newer snapshots do not postpone it, because they may come more often
	// than compactDelay.
	settleAt time.Duration
	done     uint64
	running  bool
}

func (c *compaction) beat() {
	n := c.n
	index := n.log.Snapshot().Index
	c.age(index)
	switch {
	case c.running:
	case n.log.Repair.WantsCompaction():
		c.start(index, func() { n.noticef("This member has replaced its bad files.") })
	case n.log.LowOnSpace():
		c.advanceTo(index)
	default:
		c.advanceTo(min(c.settled, c.neededByFollowers(index), n.log.IndexBeforeLast(n.cfg.KeptLog())))
	}
}

func (c *compaction) advanceTo(index uint64) {
	if index > c.done {
		c.start(index, func() {})
	}
}

func (c *compaction) start(index uint64, then func()) {
	log := c.n.log
	c.done, c.running = index, true
	c.n.disk.cleanUp(nil, func() error { return log.Compact(index) }, func() {
		c.running = false
		then()
	})
}

// age advances c.settled once a snapshot is older than compactDelay. latest is the index of the current snapshot.
func (c *compaction) age(latest uint64) {
	if c.n.now < c.settleAt {
		return
	}
	c.settled = c.recent
	if latest != c.recent {
		c.recent, c.settleAt = latest, c.n.now+compactDelay*c.n.cfg.Timeout
	}
}

// neededByFollowers lowers the compaction index so that lagging followers can still catch up from the log. It ignores
// followers that make no progress or are too far behind.
func (c *compaction) neededByFollowers(index uint64) uint64 {
	n := c.n
	if n.leadership == nil {
		return index
	}
	first, _ := n.log.FirstIndex() // FirstIndex never fails
	for _, f := range n.leadership.followers.all {
		has := max(f.match, f.sentFrom)
		if has == 0 { // no response in this term, so the follower may need the whole log
			has = first - 1
		}
		advances := f.sending || n.now-max(f.movedAt, f.sentAt) < retainFor*n.cfg.Timeout
		canContinue := has+1 >= first
		if advances && canContinue && c.affordable(has) {
			index = min(index, has)
		}
	}
	return index
}

// affordable reports whether the log after an index is short enough to keep.
func (c *compaction) affordable(index uint64) bool {
	n := c.n
	size := n.log.SizeAfter(index)
	return uint64(size) <= n.cfg.MaxBehind || !n.cfg.SnapshotDue(size/retainedSnapshots, n.log.Snapshot().Size)
}

// isOverdue reports whether the unapplied part of the log has reached its size limit. Entries of a large write that
// were already read do not count, because the write cannot be applied until the rest arrives.
func (c *compaction) isOverdue() bool {
	n := c.n
	return !c.affordable(max(n.data.read.index, n.log.Snapshot().Index))
}
