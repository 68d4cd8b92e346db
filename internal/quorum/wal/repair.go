package wal

// Repair is the part of a Log that deals with files which go bad while it is open. A running member has its data in
// memory, so it can replace all files without giving up its log:
//
//  1. Begin marks all current files as suspect.
//  2. Roll continues the log in a new segment.
//  3. Log.Adopt takes a new snapshot, which covers the entries of the old segments. WantsSnapshot says when.
//  4. Log.Compact deletes the old segments. Steps 2 and 4 each rewrite one slot of the mark file.
//
// A crash before the end leaves the damage for Open to find.
type Repair struct{ log *Log }

// Begin starts a repair, by marking all current files of the log as due for replacement.
func (r Repair) Begin() {
	r.log.mu.Lock()
	defer r.log.mu.Unlock()
	c := r.log.contents
	c.damagedSegment, c.damagedSnapshot = c.lastSegment(), c.snapshot.number
}

// InProgress reports whether the log still has a file that it had at Begin.
func (r Repair) InProgress() bool {
	r.log.mu.Lock()
	defer r.log.mu.Unlock()
	return r.log.contents.isDamaged()
}

// Roll continues the log in a new segment. Only the log's writer may call it.
func (r Repair) Roll() error {
	l := r.log
	l.tail.requireOpen()
	if err := l.noteSpace(l.roll()); err != nil {
		return err
	}
	return l.syncMark()
}

// WantsSnapshot reports whether the repair's next step is a new snapshot at index. A suspect snapshot is replaced
// without waiting until the new one would cover the old segments: committing their last entries may depend on a
// follower that needs a good snapshot.
func (r Repair) WantsSnapshot(index uint64) bool {
	r.log.mu.Lock()
	defer r.log.mu.Unlock()
	c := r.log.contents
	replacesSegments := c.firstNeeded(index) > c.damagedSegment && c.isDamaged() && !c.awaitsCompaction()
	hasRolled := c.lastSegment() > c.damagedSegment
	return hasRolled && index >= c.snapshot.index && (c.hasDamagedSnapshot() || replacesSegments)
}

// WantsCompaction reports whether only Log.Compact is left to do.
func (r Repair) WantsCompaction() bool {
	r.log.mu.Lock()
	defer r.log.mu.Unlock()
	return r.log.contents.isDamaged() && r.log.contents.awaitsCompaction()
}

func (c *contents) hasDamagedSnapshot() bool {
	return c.damagedSnapshot != 0 && c.damagedSnapshot == c.snapshot.number
}

func (c *contents) isDamaged() bool {
	hasDamagedSegment := c.damagedSegment != 0 && c.damagedSegment >= c.firstSegment
	return hasDamagedSegment || c.hasDamagedSnapshot()
}

func (c *contents) awaitsCompaction() bool {
	return !c.hasDamagedSnapshot() && c.firstNeeded(c.snapshot.index) > c.damagedSegment
}
