package wal

import (
	"bytes"
	"cmp"
	"math"
	"slices"
)

// Open creates the directory if it is missing, locks it, and recovers the log in it. It reads and checks every segment
// and the snapshot. An empty directory gives an empty Log, which Restart gives an identity.
//
// If the files are damaged, Open returns both a Log and a *DamageError. Only Quarantine and Close may then be called.
// With any other error the Log is nil: a file cannot be read, has a newer format, or is locked (vfs.ErrLocked).
func Open(o Options) (*Log, error) {
	dir := directory{o.FS, o.Dir}
	if err := o.FS.MkdirAll(o.Dir, dirMode); err != nil {
		return nil, retryable(err)
	}
	unlock, err := o.FS.Lock(dir.path(lockName))
	if err != nil {
		return nil, retryable(err)
	}
	l := &Log{
		dir: dir, readDir: directory{cmp.Or(o.ReadFS, o.FS), o.Dir}, unlock: unlock, contents: emptyContents(),
		spare:    spare{dir: dir, size: cmp.Or(o.SegmentSize, defaultSegmentSize)},
		cache:    cache{limit: cmp.Or(o.CacheSize, DefaultCacheSize)},
		obsolete: obsolete{dir: dir, background: o.Background},
	}
	l.Repair = Repair{l}
	err = l.recover()
	if err == nil {
		return l, nil
	}
	_ = l.closeFiles() // the recovery error is the one to report
	if !isDamage(err) {
		unlock()
		return nil, err
	}
	l.damaged = true
	l.install(emptyContents(), Snapshot{})
	return l, err
}

func (l *Log) recover() error {
	// A process that was killed may have left directory entries that are not durable yet.
	if err := l.dir.sync(); err != nil {
		return err
	}
	names, err := l.dir.names()
	if err != nil {
		return err
	}
	l.quarantined = slices.ContainsFunc(names, isTrace)
	// Remove temporary files first, because recovery may need the disk space.
	if err := l.dir.removeAll(names, isTemp); err != nil {
		return err
	}
	switch {
	case slices.Contains(names, quarantiningName):
		return l.dir.finishQuarantine()
	case slices.ContainsFunc(names, isLogFile):
		return l.load(names)
	}
	return nil
}

// load recovers the log from the files with these names. It changes nothing until it has checked them all.
func (l *Log) load(names []string) error {
	marked, slot, err := readMark(l.dir)
	if err != nil {
		return err
	}
	// This syncs the mark, so no power cut can make the damage that we may find look like a torn write.
	if err := l.mark.open(l.dir, marked, slot); err != nil {
		return err
	}
	last := marked.last
	for _, name := range names {
		last = max(last, segmentFiles.number(name))
		l.lastSnapshot.Store(max(l.lastSnapshot.Load(), snapshotFiles.number(name)))
	}
	r := replay{dir: l.dir, marked: marked, contents: emptyContents()}
	if err := r.run(last); err != nil {
		return err
	}
	snapshot, err := verifySnapshot(l.dir, r.contents.snapshot)
	if err != nil {
		return err
	}
	l.install(r.contents, snapshot)
	if last != 0 {
		if err := l.resume(&r); err != nil {
			return err
		}
	}
	return l.dir.removeAll(names, l.contents.isObsolete)
}

// resume makes the replayed log durable, and gets it ready for writing.
func (l *Log) resume(r *replay) error {
	if err := l.tail.open(l.dir, r.end, r.end == r.start); err != nil {
		return err
	}
	// After a failed sync, the page cache may show records that no later sync would write. And a torn write may have
	// left whole records behind a bad one, which would be valid again if that one were written once more.
	unmarked, rest := r.data[r.syncedOffset():r.end.offset], r.data[r.end.offset:]
	if len(unmarked) > 0 || bytes.Count(rest, []byte{0}) < len(rest) {
		if err := l.tail.rewrite(unmarked, int64(len(rest))); err != nil {
			return err
		}
	}
	if err := l.tail.file.Sync(); err != nil {
		return err
	}
	if err := l.syncMark(); err != nil {
		return err
	}
	uncommitted, err := l.Entries(l.contents.state.Commit+1, l.contents.index.last+1, math.MaxUint64)
	if err != nil {
		return err
	}
	l.cache.add(uncommitted)
	l.spare.start()
	return nil
}

// replay reads the segments of a log.
type replay struct {
	dir      directory
	marked   extent
	contents *contents

	// These describe the segment that was read last.
	data       []byte
	start, end cursor // the range of the segment's valid records, without the header
}

// run reads the log that ends with the segment last, which is 0 if there is none.
func (r *replay) run(last uint64) error {
	if last == 0 {
		return nil
	}
	first, err := r.findFirst(last)
	if err != nil {
		return err
	}
	for segment := first; segment <= last; segment++ {
		if err := r.readSegment(segment, segment == first); err != nil {
			return err
		}
	}
	if r.end.offset < r.syncedOffset() {
		return r.damageAtEnd("a synced record is bad or missing")
	}
	if !r.contents.consistent() {
		return r.damageAtEnd("the entries do not fit the snapshot or the commit index")
	}
	return nil
}

// findFirst returns the segment that the log begins with. The mark knows it, unless a crash interrupted Restart.
func (r *replay) findFirst(last uint64) (uint64, error) {
	for segment := last; segment > r.marked.last; segment-- {
		h, _, err := r.readHeader(segment)
		if err != nil || h.beginsLog() {
			return segment, err
		}
	}
	if r.marked.first == 0 || r.marked.first > r.marked.last {
		return 0, r.dir.damage(markName, 0, "the log has no first segment")
	}
	return r.marked.first, nil
}

// readHeader loads a segment into r.data, and decodes its header.
func (r *replay) readHeader(segment uint64) (h *header, end cursor, err error) {
	name := segmentFiles.name(segment)
	if r.data, err = r.dir.read(name, r.data); err != nil {
		return nil, cursor{}, err
	}
	return decodeHeader(r.data, segment, r.dir.path(name))
}

// readSegment applies the records of a segment, up to the first bad one.
func (r *replay) readSegment(segment uint64, isFirst bool) error {
	h, start, err := r.readHeader(segment)
	switch {
	case err != nil:
		return err
	case isFirst:
		r.contents = newContents(h, segment)
	case *h == *r.contents.nextHeader(r.end):
		r.contents.addSegment()
	default:
		return r.damageAtEnd("the records do not end where the next segment continues")
	}
	r.start, r.end = start, start
	for {
		next := checkedRecord(r.data[r.end.offset:], r.end.crc)
		if next == nil {
			return nil
		}
		if !r.contents.apply(next, r.end) {
			return r.damageAtEnd("the record does not fit those before it")
		}
		r.end.advance(next)
	}
}

// syncedOffset returns how much of the last segment is known to be durable.
func (r *replay) syncedOffset() int64 {
	if r.marked.last == r.end.segment {
		return max(r.marked.offset, r.start.offset)
	}
	return r.start.offset
}

func (r *replay) damageAtEnd(reason string) error {
	return r.dir.damage(segmentFiles.name(r.end.segment), r.end.offset, reason)
}
