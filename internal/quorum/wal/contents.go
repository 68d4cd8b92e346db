package wal

import (
	"math"
	"slices"
)

// contents is the in-memory state that results from a log's records. Recovery and the writer build it with the same
// code, so a log looks the same after a restart as before.
type contents struct {
	id       Identity
	state    State
	snapshot snapshotRef
	index    index

	firstSegment uint64 // 0 without a log
	// bases has for each segment what index.base would be if that segment were the first.
	bases []uint64
	// ends has for each segment the offset after its last record, or 0 if it has only its header.
	ends []int64

	// The numbers of the last segment and of the snapshot when Repair.Begin was called, or 0. Even the writer must hold
	// Log.mu to read them.
	damagedSegment, damagedSnapshot uint64
}

// newContents returns the contents of a log whose first segment has the header h.
func newContents(h *header, segment uint64) *contents {
	return &contents{
		id: h.id, state: h.state, snapshot: h.snapshot, index: newIndex(h.lastIndex, h.lastTerm),
		firstSegment: segment, bases: []uint64{h.lastIndex}, ends: []int64{0},
	}
}

func emptyContents() *contents { return &contents{index: newIndex(0, 0)} }

// nextHeader returns the header for the segment after the one that ends at end.
func (c *contents) nextHeader(end cursor) *header {
	return &header{
		previousEnd: end.offset, previousCRC: end.crc, lastIndex: c.index.last, lastTerm: c.index.term(c.index.last),
		state: c.state, snapshot: c.snapshot, id: c.id,
	}
}

func (c *contents) addSegment() { c.bases, c.ends = append(c.bases, c.index.last), append(c.ends, 0) }

func (c *contents) lastSegment() uint64 { return c.firstSegment + uint64(max(len(c.bases), 1)) - 1 }

// apply updates c with the record r, which is located at the cursor. It returns false if r cannot follow the records
// before it.
func (c *contents) apply(r record, at cursor) bool {
	c.ends[len(c.ends)-1] = at.offset + int64(len(r))
	body := r.body()
	switch r.kind() {
	case kindEntry:
		return c.applyEntry(r, at)
	case kindState:
		c.state = body.state()
	case kindSnapshot:
		c.snapshot = body.snapshotRef()
		c.state.Commit = max(c.state.Commit, c.snapshot.index)
	default:
		return false
	}
	return true
}

func (c *contents) applyEntry(r record, at cursor) bool {
	i, term, commit := r.entryFields()
	if i <= c.state.Commit || i > c.index.last+1 {
		return false
	}
	c.state.Commit = commit
	for n := len(c.bases) - 1; n >= 0 && c.bases[n] > i; n-- {
		c.bases[n] = i
	}
	if i <= c.index.base {
		// The entry overwrites one in a deleted segment. The previous entry's term is unknown, so this one can only
		// become the base of the index.
		c.index = newIndex(i, term)
	} else {
		c.index.add(i, term, at, len(r))
	}
	return true
}

// consistent reports whether snapshot, commit index and entries fit together.
func (c *contents) consistent() bool {
	ordered := c.snapshot.index <= c.state.Commit && c.state.Commit <= c.index.last && c.index.last < math.MaxUint64
	return ordered && c.index.has(c.snapshot.index, c.snapshot.term)
}

// firstNeeded returns the segment with which the log could begin if it did not need the entries up to i.
func (c *contents) firstNeeded(i uint64) uint64 {
	n := 0
	for n+1 < len(c.bases) && c.bases[n+1] <= i {
		n++
	}
	return c.firstSegment + uint64(n)
}

// dropBefore forgets the segments before the given one.
func (c *contents) dropBefore(segment uint64) {
	c.bases = slices.Delete(c.bases, 0, int(segment-c.firstSegment))
	c.ends = slices.Delete(c.ends, 0, int(segment-c.firstSegment))
	c.firstSegment = segment
	c.index.compact(c.bases[0])
}

// isObsolete reports whether name is a segment or a snapshot that is not part of the log.
func (c *contents) isObsolete(name string) bool {
	if n := segmentFiles.number(name); n != 0 {
		return n < c.firstSegment
	}
	n := snapshotFiles.number(name)
	return n != 0 && n != c.snapshot.number
}

// extent returns the range to record in the mark file as durable, for a log that stops at end.
func (c *contents) extent(end cursor) extent {
	return extent{first: c.firstSegment, last: end.segment, offset: end.offset}
}
