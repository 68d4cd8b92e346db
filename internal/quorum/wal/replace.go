package wal

// A running member has its data in memory, so it can replace damaged files without giving up its log:
//
//  1. MarkDamaged distrusts all present files.
//  2. Roll continues the log in a new segment.
//  3. Adopt takes a new snapshot, which covers the entries of the old segments. WantsSnapshot says when.
//  4. Compact deletes the old segments. Steps 2 and 4 each write one slot of the mark.
//
// A crash before the end leaves the damage for Open to find.

// MarkDamaged distrusts all present files. Damaged is then true until they have been replaced.
func (l *Log) MarkDamaged() {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.contents
	c.damagedSegment, c.damagedSnapshot = c.lastSegment(), c.snapshot.number
}

// Damaged reports whether the log still has a file that it had at MarkDamaged.
func (l *Log) Damaged() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.contents.isDamaged()
}

// Roll continues the log in a new segment. It belongs to the writer.
func (l *Log) Roll() error {
	l.tail.requireOpen()
	if err := l.noteSpace(l.roll()); err != nil {
		return err
	}
	return l.syncMark()
}

// WantsSnapshot reports whether a new snapshot at an index is what a Damaged log needs next.
func (l *Log) WantsSnapshot(index uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.contents
	replacesAll := index >= c.snapshot.index && c.firstNeeded(index) > c.damagedSegment
	return replacesAll && c.isDamaged() && !c.awaitsCompaction()
}

// WantsCompaction reports whether only Compact is left to do for a Damaged log.
func (l *Log) WantsCompaction() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.contents.isDamaged() && l.contents.awaitsCompaction()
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
