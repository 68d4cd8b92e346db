package wal

import (
	"cmp"
	"errors"
	"fmt"

	"sigrun/internal/base/invariant"
)

// maxKeptBuffer is the size in bytes up to which the buffer of one Append is kept for the next.
const maxKeptBuffer = 4 << 20

// Append stores the batches in order, with one write and one sync unless it needs a new segment. The log keeps the
// entries, so nobody may change them. An entry replaces the one with the same index and all later ones, which must not
// be committed. The stored commit index never goes back, and never passes the last entry.
//
// A crash may leave any prefix of the batches and their entries. A new term or vote then comes before the entries of
// its batch, and each entry brings the batch's commit index, up to its own index.
func (l *Log) Append(batches []Batch) error {
	l.tail.requireOpen()
	e := encoder{records: l.buf[:0], state: l.contents.state, last: l.contents.index.last}
	for _, b := range batches {
		e.add(b)
	}
	if cap(e.records) <= maxKeptBuffer {
		l.buf = e.records
	}
	if len(e.records) == 0 {
		return nil
	}
	return l.noteSpace(l.appendRecords(e.records, batches))
}

func (l *Log) appendRecords(records []byte, batches []Batch) error {
	// All records go into one segment, so that a full disk never leaves only some of them written.
	fits := l.tail.end.offset+int64(len(records)) <= l.spare.size
	if !fits && !l.tail.empty {
		if err := l.roll(); err != nil {
			return err
		}
	}
	return l.store(records, func() {
		for _, b := range batches {
			l.cache.add(b.Entries)
		}
	})
}

// encoder turns batches into records.
type encoder struct {
	records []byte
	state   State  // the hard state after the records
	last    uint64 // the last index after the records
}

func (e *encoder) add(b Batch) {
	e.setState(State{Term: b.State.Term, Vote: b.State.Vote, Commit: e.state.Commit})
	for n, entry := range b.Entries {
		i := entry.GetIndex()
		follows := i == e.last+1
		replaces := n == 0 && e.state.Commit < i && i <= e.last
		if !follows && !replaces {
			panic(fmt.Sprintf("BUG: entry %d for a log that ends at %d, with %d committed", i, e.last, e.state.Commit))
		}
		e.last = i
		e.state = e.withCommit(b.State.Commit)
		e.records = appendEntryRecord(e.records, entry, e.state.Commit)
	}
	e.setState(e.withCommit(b.State.Commit))
}

// withCommit returns the state with its commit index raised towards commit, as far as there are entries.
func (e *encoder) withCommit(commit uint64) State {
	s := e.state
	s.Commit = max(s.Commit, min(commit, e.last))
	return s
}

func (e *encoder) setState(s State) {
	if s != e.state {
		e.state = s
		e.records = appendStateRecord(e.records, s)
	}
}

// store durably appends records to the last segment, and makes them visible to readers. It runs the callback alongside
// in the same critical section, with l.mu held.
func (l *Log) store(records []byte, alongside func()) error {
	at := l.tail.end
	if err := l.tail.write(records); err != nil {
		return err
	}
	// The lock is taken only after the sync, so readers neither wait for the disk nor see what is not durable.
	l.mu.Lock()
	for len(records) > 0 {
		r := firstRecord(records)
		if !l.contents.apply(r, at) {
			panic("BUG: the log has written a record that it would not read")
		}
		at.advance(r)
		records = records[len(r):]
	}
	alongside()
	invariant.Assert(at == l.tail.end, "wal: the index and the file end at different places")
	l.checkContents()
	l.mu.Unlock()
	return l.mark.move(l.contents.extent(l.tail.end))
}

// checkContents asserts the log's invariants after a write or a compaction. Open refuses inconsistent files, so a
// failure here is a bug in the writer. REQUIRES: l.mu.
func (l *Log) checkContents() {
	invariant.Assert(l.contents.consistent(), "wal: the snapshot, the commit index and the entries do not fit")
	cached := uint64(len(l.cache.entries))
	invariant.Assert(cached == 0 || l.cache.first()+cached-1 == l.contents.index.last,
		"wal: the cache does not end with the last entry")
	if invariant.Enabled {
		l.contents.index.check()
	}
}

// roll continues the log in a new segment.
func (l *Log) roll() error {
	if err := l.beginSegment(l.contents.nextHeader(l.tail.end)); err != nil {
		return err
	}
	l.mu.Lock()
	l.contents.addSegment()
	l.mu.Unlock()
	return nil
}

// beginSegment durably adds a segment with the header h, and makes it the tail.
func (l *Log) beginSegment(h *header) error {
	if err := l.mark.checkLinked(l.dir); err != nil {
		return err
	}
	head, end := h.encode(l.tail.end.segment + 1)
	if err := l.spare.turnInto(segmentFiles.name(end.segment), head); err != nil {
		return err
	}
	return l.tail.open(l.dir, end, true)
}

// Restart replaces the log by one without entries, which has the given identity, state and snapshot. Without a
// snapshot it begins at index 0. The commit index becomes the snapshot's index, whatever st says. A crash leaves the
// old log whole, or the new one. After success, s belongs to the log.
func (l *Log) Restart(id Identity, st State, s *Staged) error {
	if l.damaged || l.unlock == nil || id == (Identity{}) {
		panic("BUG: Restart of a damaged or closed log, or without an identity")
	}
	return l.noteSpace(l.restart(id, st, s))
}

func (l *Log) restart(id Identity, st State, s *Staged) error {
	if !l.mark.isOpen() {
		if err := l.mark.create(l.dir); err != nil {
			return err
		}
	}
	if s == nil {
		s = &Staged{}
	} else if err := s.publish(l.lastSnapshot.Add(1)); err != nil {
		return cmp.Or(l.mark.checkLinked(l.dir), err)
	}
	st.Commit = s.ref.index
	h := &header{lastIndex: s.ref.index, lastTerm: s.ref.term, state: st, snapshot: s.ref, id: id}
	if err := s.handOver(l.beginSegment(h)); err != nil {
		return err
	}
	old := l.contents
	l.install(newContents(h, l.tail.end.segment), s.Snapshot)
	l.spare.start()
	// Update the mark file before deleting the old files, or Open would report them as missing.
	if err := l.syncMark(); err != nil {
		return err
	}
	oldSegments := segmentNames(old.firstSegment, old.firstSegment+uint64(len(old.bases)))
	return l.obsolete.add(append(oldSegments, snapshotNames(old.snapshot)...))
}

// syncMark durably moves the mark to the end of the log. If the disk is full, it leaves that to Upkeep.
func (l *Log) syncMark() error {
	if err := l.mark.move(l.contents.extent(l.tail.end)); err != nil {
		return err
	}
	return ignoreNoSpace(l.mark.sync())
}

// Adopt makes s the snapshot, raises the commit index to its index, and deletes the previous snapshot. The entries
// stay. The log must have the entry that s ends with, and s must not be older than the present snapshot. After
// success, s belongs to the log.
func (l *Log) Adopt(s *Staged) error {
	l.tail.requireOpen()
	if s.ref.index < l.contents.snapshot.index || !l.contents.index.has(s.ref.index, s.ref.term) {
		panic(fmt.Sprintf("BUG: a snapshot at index %d and term %d does not fit the log", s.ref.index, s.ref.term))
	}
	return l.noteSpace(l.adopt(s))
}

func (l *Log) adopt(s *Staged) error {
	if err := s.publish(l.lastSnapshot.Add(1)); err != nil {
		return cmp.Or(l.mark.checkLinked(l.dir), err)
	}
	old := l.contents.snapshot
	// Never start a new segment here. A full disk has no space for one, and adopting a snapshot is how space is freed.
	err := l.store(appendSnapshotRecord(l.buf[:0], s.ref), func() { l.snapshot = s.Snapshot })
	if s.handOver(err) != nil {
		return err
	}
	return l.obsolete.add(snapshotNames(old))
}

// Compact deletes the segments that hold only entries up to index, and up to the snapshot's index. The last segment
// always stays. So the log may well keep some of those entries.
func (l *Log) Compact(index uint64) error {
	before := l.contents.extent(l.tail.end)
	after := before
	after.first = l.contents.firstNeeded(min(index, l.contents.snapshot.index))
	if after == before {
		return nil
	}
	// Update the mark file first, or Open would report the deleted segments as missing.
	if err := l.mark.move(after); err != nil {
		return err
	}
	if err := l.noteSpace(l.mark.sync()); err != nil {
		return cmp.Or(l.mark.move(before), err)
	}
	l.mu.Lock()
	l.contents.dropBefore(after.first)
	l.cache.dropThrough(l.contents.index.base)
	l.checkContents()
	l.mu.Unlock()
	return l.obsolete.add(segmentNames(before.first, after.first))
}

// noteSpace keeps the outcome of a write for LowOnSpace, and returns it.
func (l *Log) noteSpace(err error) error {
	l.full.Store(errors.Is(err, ErrNoSpace))
	return err
}
