package wal

import (
	"cmp"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/sys/vfs"
)

// Entries returns the entries in [lo, hi), limited to maxSize bytes as in raft.Storage. The caller owns the slice, but
// must not change the entries. Uncached entries are read from disk and verified, so the error may be a *DamageError. If
// Compact or Restart removes the entries meanwhile, it is raft.ErrCompacted. If the log's files were removed, it is
// ErrNoSpace.
func (l *Log) Entries(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
	q := query{lo: lo, hi: hi, maxSize: maxSize}
	for {
		s, err := q.plan(l)
		if err != nil {
			return nil, err
		}
		if q.done() {
			return q.entries, nil
		}
		if err := q.readSpan(l.readDir, s); err != nil {
			if q.lost(l, s) {
				return nil, raft.ErrCompacted
			}
			return nil, cmp.Or(l.mark.checkLinked(l.dir), err)
		}
	}
}

// query is a call of Entries in progress.
type query struct {
	lo, hi, maxSize uint64

	entries []*pb.Entry
	size    uint64 // bytes of all entries passed to offer

	// These tell whether the log is still the one that the entries came from.
	contents    *contents
	truncations uint64
}

func (q *query) next() uint64 { return q.lo + uint64(len(q.entries)) }

func (q *query) done() bool { return q.next() >= q.hi || q.size > q.maxSize }

// offer takes the next entry if it fits. The first one always does.
func (q *query) offer(e *pb.Entry) {
	q.size += wireSize(e)
	if q.size <= q.maxSize || len(q.entries) == 0 {
		q.entries = append(q.entries, e)
	}
}

// plan finishes q from the cache, or else returns the span that has its next entry.
func (q *query) plan(l *Log) (span, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	x := &l.contents.index
	restarted := q.contents != nil && q.contents != l.contents
	switch {
	case restarted || q.lo <= x.base:
		return span{}, raft.ErrCompacted
	case q.truncations != x.truncations:
		q.entries, q.size = nil, 0 // the entries read so far may have been overwritten
	}
	q.contents, q.truncations = l.contents, x.truncations
	if q.hi > x.last+1 {
		return span{}, raft.ErrUnavailable
	}
	first := l.cache.first()
	for !q.done() && q.next() >= first {
		q.offer(l.cache.entries[q.next()-first])
	}
	if q.done() {
		return span{}, nil
	}
	return x.spans[x.spanAt(q.next())], nil
}

// lost reports whether the segment of s has left the log since plan returned it.
func (q *query) lost(l *Log, s span) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return q.contents != l.contents || s.start.segment < l.contents.firstSegment
}

// readSpan reads s from disk, and adds the requested entries to q. It keeps no file open, because a log may have
// thousands of segments.
func (q *query) readSpan(dir directory, s span) error {
	name := segmentFiles.name(s.start.segment)
	f, err := dir.open(name, vfs.Read)
	if err != nil {
		return err
	}
	defer f.Close()
	buf := make([]byte, s.size)
	if err := readAt(f, buf, s.start.offset); err != nil {
		return err
	}
	for at := s.start; !q.done() && q.next() <= s.last; {
		r := checkedRecord(buf[at.offset-s.start.offset:], at.crc)
		if r == nil {
			return dir.damage(name, at.offset, "bad record")
		}
		at.advance(r)
		if r.kind() != kindEntry {
			continue
		}
		if i, _, _ := r.entryFields(); i == q.next() {
			q.offer(r.entry())
		}
	}
	return nil
}
