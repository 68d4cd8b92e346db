package wal

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/sys/vfs"
)

// ErrNoLog is wrapped in the error of OpenOffline for a directory without the files of a log.
var ErrNoLog = errors.New("it holds no log of a quorum group")

var errNotDurable = errors.New("the change is made, but a power cut may undo it")

// Offline is a log that no member is using. Only Rewrite changes its files. It is not safe for concurrent use.
type Offline struct {
	// Damage is the first corruption that was found, or nil. If set, the log holds what could be salvaged: the newest
	// intact snapshot, if there is one, and the entries that follow it without a gap.
	Damage error

	log         *Log
	lastSegment uint64
}

// OpenOffline locks an existing directory, and checks all files of the log in it. The error is vfs.ErrLocked if a
// member is using the directory. Damage is no error.
func OpenOffline(fsys vfs.FS, path string) (*Offline, error) {
	dir := directory{fsys, path}
	unlock, err := fsys.Lock(dir.path(lockName))
	if vfs.IsReadOnly(err) { // no member is running: it would have created the lock file, which anybody can lock
		unlock, err = func() {}, nil
	}
	if err != nil {
		return nil, err
	}
	o := &Offline{log: &Log{dir: dir, readDir: dir, unlock: unlock}}
	if err := o.read(); err != nil {
		unlock()
		return nil, err
	}
	return o, nil
}

func (o *Offline) read() error {
	names, err := o.log.dir.names()
	if err != nil {
		return err
	}
	segments, snapshots := segmentFiles.numbers(names), snapshotFiles.numbers(names)
	if len(segments)+len(snapshots) == 0 {
		return fmt.Errorf("%s: %w", o.log.dir.root, ErrNoLog)
	}
	o.lastSegment = slices.Max(append(segments, 0))
	o.log.lastSnapshot.Store(slices.Max(append(snapshots, 0)))
	err = o.readWhole()
	if isDamage(err) {
		o.Damage = err
		return o.salvage(segments, snapshots)
	}
	return err
}

// numbers returns the numbers of the files in names that belong to the series, in the same order.
func (s series) numbers(names []string) (numbers []uint64) {
	for _, name := range names {
		if n := s.number(name); n != 0 {
			numbers = append(numbers, n)
		}
	}
	return numbers
}

// readWhole reads the log and verifies its mark file, segments and snapshot, as Open does.
func (o *Offline) readWhole() error {
	dir := o.log.dir
	marked, _, err := readMark(dir)
	if err != nil {
		return err
	}
	r := replay{dir: dir, marked: marked, contents: emptyContents()}
	if err := r.run(max(o.lastSegment, marked.last)); err != nil {
		return err
	}
	snapshot, err := verifySnapshot(dir, r.contents.snapshot)
	o.log.install(r.contents, snapshot)
	return err
}

func (o *Offline) salvage(segments, snapshots []uint64) error {
	dir := o.log.dir
	ref, snapshot, err := newestSoundSnapshot(dir, snapshots)
	if err != nil {
		return err
	}
	c, err := salvageSegments(dir, segments, ref.index)
	if err != nil {
		return err
	}
	if ref.index != 0 && !c.index.has(ref.index, ref.term) {
		c.index = newIndex(ref.index, ref.term)
	}
	c.snapshot = ref
	c.state.Commit = min(max(c.state.Commit, ref.index), c.index.last)
	o.log.install(c, snapshot)
	return nil
}

// newestSoundSnapshot returns the newest snapshot that passes verification, or zero values if all are damaged.
func newestSoundSnapshot(dir directory, numbers []uint64) (snapshotRef, Snapshot, error) {
	for _, number := range slices.Backward(numbers) {
		f, err := openSnapshotFile(dir, snapshotFiles.name(number))
		if err == nil {
			err = cmp.Or(f.verify(nil), f.Close())
		}
		if err == nil {
			f.ref.number = number
			return f.ref, f.Snapshot, nil
		}
		if !isDamage(err) {
			return snapshotRef{}, Snapshot{}, err
		}
	}
	return snapshotRef{}, Snapshot{}, nil
}

// salvageSegments reads the log up to the first gap after the snapshot, whose index is covered. Earlier gaps do not
// matter.
func salvageSegments(dir directory, segments []uint64, covered uint64) (*contents, error) {
	r := replay{dir: dir, contents: emptyContents()}
	for _, segment := range segments {
		h, _, err := r.readHeader(segment)
		if isDamage(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		continues := segment == r.end.segment+1 && *h == *r.contents.nextHeader(r.end)
		canBegin := h.lastIndex <= covered || r.contents.firstSegment == 0
		if !continues && !canBegin {
			break
		}
		if err := r.readSegment(segment, !continues); err != nil && !isDamage(err) {
			return nil, err
		}
	}
	return r.contents, nil
}

// Identity returns the group and the member that own the log. After damage it may be zero.
func (o *Offline) Identity() Identity { return o.log.Identity() }

// State returns the stored Raft hard state.
func (o *Offline) State() State { return o.log.State() }

// Snapshot describes the log's snapshot.
func (o *Offline) Snapshot() Snapshot { return o.log.Snapshot() }

// OpenSnapshot opens the log's snapshot file; see Log.OpenSnapshot.
func (o *Offline) OpenSnapshot() (*SnapshotFile, error) { return o.log.OpenSnapshot() }

// offlineReadSize is how many bytes of entries are read at once.
const offlineReadSize = 4 << 20

// EachEntry calls visit with the entries after the snapshot, committed or not, until that returns an error. Without a
// snapshot there are none. visit may keep an entry, but must not change it.
func (o *Offline) EachEntry(visit func(*pb.Entry) error) error {
	c := o.log.contents
	for next := c.snapshot.index + 1; c.snapshot.index != 0 && next <= c.index.last; {
		entries, err := o.log.Entries(next, c.index.last+1, offlineReadSize)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if err := visit(e); err != nil {
				return err
			}
		}
		next += uint64(len(entries))
	}
	return nil
}

// Close releases the lock. It may be called again.
func (o *Offline) Close() { _ = o.log.Close() } // an offline log has no open files

// Edit is what Rewrite changes.
type Edit struct {
	Group string
	Meta  []byte // the new Snapshot.Meta
	// Entry is called for each entry in order, and returns its replacement, which must have the same index and term.
	Entry func(*pb.Entry) (*pb.Entry, error)
}

// Rewrite replaces a sound log that has a snapshot by an edited copy, and closes it. The member's identity, its state
// and the payload stay. An error or a crash leaves the old log whole, or the new one.
//
// The copy is a snapshot, and one segment that begins a new log. As in Restart, renaming that segment into place
// commits the change.
func (o *Offline) Rewrite(edit Edit) error {
	defer o.Close()
	if o.Damage != nil || o.Snapshot().Index == 0 {
		panic("BUG: Rewrite of a log that is damaged or has no snapshot")
	}
	dir := o.log.dir
	staged, err := o.copySnapshot(edit.Meta)
	if err != nil {
		return err
	}
	defer staged.Discard()
	number := o.log.lastSnapshot.Add(1)
	if err := staged.publish(number); err != nil {
		dir.discard(snapshotFiles.name(number)) // the rename may have succeeded before the sync failed
		return err
	}
	const temp = "rewrite" + tempSuffix
	defer dir.discard(temp)
	err = dir.write(temp, vfs.MakeNew|vfs.Trunc, func(w io.Writer) error { return o.copyEntries(w, edit, staged.ref) })
	if err == nil {
		err = dir.fs.Rename(dir.path(temp), dir.path(segmentFiles.name(o.lastSegment+1)))
	}
	if err != nil {
		return err
	}
	_ = staged.handOver(nil) // handOver only returns its argument
	if err := dir.sync(); err != nil {
		return fmt.Errorf("%w: %w", errNotDurable, err)
	}
	o.Close()
	// Opening the log updates the mark file and deletes the old files. If this fails, the member does it at startup.
	if l, _ := Open(Options{FS: dir.fs, Dir: dir.root}); l != nil {
		_ = l.Close()
	}
	return nil
}

func (o *Offline) copySnapshot(meta []byte) (*Staged, error) {
	old, err := o.OpenSnapshot()
	if err != nil {
		return nil, err
	}
	defer old.Close()
	draft, err := o.log.NewDraft()
	if err != nil {
		return nil, err
	}
	defer draft.Discard()
	if _, err := io.CopyBuffer(draft, old.Payload(), copyBuffer(old.Size)); err != nil {
		return nil, err
	}
	return draft.Finish(Snapshot{Index: old.Index, Term: old.Term, Offset: old.Offset, Meta: meta})
}

// copyEntries writes the edited entries to w, as a new segment that follows the last one.
func (o *Offline) copyEntries(w io.Writer, edit Edit, snapshot snapshotRef) error {
	state := o.State()
	h := header{
		lastIndex: snapshot.index, lastTerm: snapshot.term, snapshot: snapshot,
		state: State{Term: state.Term, Vote: state.Vote, Commit: snapshot.index},
		id:    Identity{Group: edit.Group, Member: o.Identity().Member},
	}
	pending, end := h.encode(o.lastSegment + 1)
	err := o.EachEntry(func(old *pb.Entry) error {
		e, err := edit.Entry(old)
		if err != nil {
			return err
		}
		start := len(pending)
		pending = appendEntryRecord(pending, e, min(state.Commit, e.GetIndex()))
		end.crc = seal(pending[start:], end.crc)
		if len(pending) >= copyBufferSize {
			err = writeAll(w, pending)
			pending = pending[:0]
		}
		return err
	})
	if err != nil {
		return err
	}
	return writeAll(w, pending)
}
