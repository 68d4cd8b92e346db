package quorum

import "time"

// These times are in timeouts.
const (
	// compactDelay keeps the log behind a new snapshot for a while, in case a new leader needs it for a follower.
	compactDelay = 2
	// retainFor is how long the leader keeps the log for a follower that makes no progress.
	retainFor = 30
)

// retainedSnapshots bounds the log that the leader keeps for a follower, and the log that a follower has yet to apply:
// to so many times the growth that makes a snapshot due. One slow member would otherwise fill a disk.
const retainedSnapshots = 4

// compaction drops the part of the log that the snapshot covers, and that neither a follower nor an archiver may need.
// Its numbers are indexes.
type compaction struct {
	n       *Node
	settled uint64 // of a snapshot that is older than compactDelay
	recent  uint64 // of one that will be at settleAt
	// settleAt does not move for newer snapshots. They may follow each other faster than compactDelay.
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

// age follows the index of the log's snapshot.
func (c *compaction) age(latest uint64) {
	if c.n.now < c.settleAt {
		return
	}
	c.settled = c.recent
	if latest != c.recent {
		c.recent, c.settleAt = latest, c.n.now+compactDelay*c.n.cfg.Timeout
	}
}

// neededByFollowers lowers index to that of the entry after which a follower will continue, if it is worth waiting for.
func (c *compaction) neededByFollowers(index uint64) uint64 {
	n := c.n
	if n.leadership == nil {
		return index
	}
	first, _ := n.log.FirstIndex() // it cannot fail
	for _, f := range n.leadership.followers.all {
		has := max(f.match, f.sentFrom)
		if has == 0 { // it has not answered in this term, and may need all that there is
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

// isOverdue reports whether the log that the data have yet to read has reached its bound. The first part of a large
// write does not count once it is read, because the data need the rest to apply it.
func (c *compaction) isOverdue() bool {
	n := c.n
	return !c.affordable(max(n.data.read.index, n.log.Snapshot().Index))
}
