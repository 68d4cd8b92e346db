package aof

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/feed"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// Rewrite replaces base and increments by a new base, in steps:
//
//	                             on disk                      a crash here loads
//	BeginRewrite                 base1 incr1                  base1 incr1
//	  manifest + empty incr2     base1 incr1 incr2            base1 incr1
//	MarkSnapshot                 the committer completes and  base1 incr1 incr2
//	                             syncs incr1, then writes
//	                             incr2
//	Write ... the new base       temp file                    base1 incr1 incr2
//	Commit                       base2 synced and renamed     base1 incr1 incr2
//	  manifest                   base2 incr2                  base2 incr2
//	  the old files removed
//
// While the writer is Waiting, the increment has a temporary name, because it is incomplete without the base. Only
// Commit adds it to the manifest. While the writer is Off, a rewrite creates only a base.
//
// A Rewrite has one user, but the Writer may cancel it. Commit or Abort ends it.
type Rewrite struct {
	w              *Writer
	rdb            bool
	state          State
	incr           string // name of the new increment; empty if there is none
	next           *segment
	split          uint64
	snapshotMarked bool
	gone           atomic.Bool
	err            atomic.Pointer[error] // the I/O error that failed the rewrite, or nil

	baseMu sync.Mutex // guards base, because an abort may race with Write
	base   vfs.File   // nil when it is closed
}

// BeginRewrite opens the files for a rewrite. rdb says whether the base is an RDB or RESP commands. It is slow, and
// logs the reason for an error.
func (w *Writer) BeginRewrite(rdb bool) (*Rewrite, error) {
	w.admin.Lock()
	defer w.admin.Unlock()
	if w.rewrite != nil {
		return nil, ErrRewriting
	}
	r := &Rewrite{w: w, rdb: rdb, state: w.State()}
	w.rewrites.begin(w.Clock)
	if err := r.open(); err != nil {
		w.rewrites.end(w.Clock, outcomeFailed)
		r.refuseWrites(err)
		return nil, fmt.Errorf("append-only file rewriting: %w", err)
	}
	w.rewrite = r
	return r, nil
}

// open opens the base and, if effects are written, the next increment.
// REQUIRES: w.admin.
func (r *Rewrite) open() error {
	w := r.w
	if err := w.MakeDir(); err != nil {
		return err
	}
	base, err := vfs.Create(w.FS, w.path(w.tempBaseName()), filePerm)
	if err != nil {
		w.Logf(logs.Warning, "Opening the temp file for AOF rewrite in rewriteAppendOnlyFile(): %s", vfs.Reason(err))
		return err
	}
	r.base = base
	if w.settings.Load().IncrementalSync {
		r.base = &vfs.WritebackFile{File: base}
	}
	switch r.state {
	case On:
		err = r.openNext()
	case Waiting:
		r.incr = w.tempIncrName()
		r.next, err = w.openSegment(r.incr, vfs.Write|vfs.Append|vfs.MakeNew|vfs.Trunc)
	}
	if err != nil {
		r.dropBase()
		return err
	}
	if r.next != nil {
		w.Logf(logs.Notice, "Creating AOF incr file %s on background rewrite", r.incr)
	}
	return nil
}

// errLastNumber says that no increment can be added, because the sequence numbers have run out.
var errLastNumber = errors.New("the AOF incr files have run out of sequence numbers. Turn " +
	"appendonly off and on again to restart the numbering")

// openNext creates the next increment and enters it in the manifest. Most of the
// present one is synced now, so that little is left for the switch.
func (r *Rewrite) openNext() error {
	w := r.w
	if w.isLost() {
		return errLost
	}
	w.switchFiles() // complete any file switch left over from an earlier rewrite
	if w.split.Load() != noSplit {
		return fmt.Errorf("cannot write the incr file of the last rewrite: %w", w.Err())
	}
	m := w.manifest.clone()
	if m.incrSeq == math.MaxInt64 {
		w.Logf(logs.Warning, "%v", errLastNumber)
		return errLastNumber
	}
	r.incr = m.addIncr(w.Name)
	next, err := w.openSegment(r.incr, vfs.Write|vfs.Append|vfs.MakeNew|vfs.Trunc)
	if err != nil {
		return err
	}
	placed, err := w.storeManifest(m)
	if placed {
		w.manifest = m // an empty last increment is harmless, even if the rewrite fails
	}
	if err != nil {
		return errors.Join(err, next.file.Close())
	}
	w.syncRound()
	w.mu.Lock()
	if w.out.next != nil { // left by a rewrite that was aborted before MarkSnapshot
		_ = w.out.next.file.Close()
	}
	w.out.next, r.next = next, next
	w.mu.Unlock()
	w.afterWrite()
	return nil
}

// MarkSnapshot fixes the snapshot's feed offset: earlier effects are in the base, later ones go into the new increment.
// Call it once, at the start of the keyspace snapshot, while no command is running.
func (r *Rewrite) MarkSnapshot() (offset uint64) {
	w := r.w
	w.admin.Lock()
	defer w.admin.Unlock()
	if r.snapshotMarked || r.gone.Load() {
		return r.split
	}
	r.snapshotMarked = true
	switch r.state {
	case On:
		r.split = w.Feed.SnapshotPos(func(pos feed.Pos) {
			r.next.db = pos.DB
			w.split.Store(pos.Offset)
		}).Offset
		w.kick.commit()
	case Waiting:
		r.split = w.begin(r.next, Waiting, 0).Offset
	default:
		r.split = w.Feed.SnapshotPos(nil).Offset
	}
	return r.split
}

// RDB reports whether the base is to be written in RDB format.
func (r *Rewrite) RDB() bool { return r.rdb }

// Write appends p to the new base. It logs I/O errors.
func (r *Rewrite) Write(p []byte) (int, error) {
	r.baseMu.Lock()
	base := r.base
	r.baseMu.Unlock()
	if base == nil || r.gone.Load() {
		return 0, ErrAborted
	}
	n, err := base.Write(p)
	switch {
	case err != nil && r.gone.Load(): // an abort closed the file during the write
		return n, ErrAborted
	case err != nil:
		r.err.Store(new(err))
		r.w.Logf(logs.Warning, writeErrorText, vfs.Reason(err))
	}
	return n, err
}

// takeBase returns the base file, which the caller must close, or nil if it was already taken.
func (r *Rewrite) takeBase() vfs.File {
	r.baseMu.Lock()
	defer r.baseMu.Unlock()
	base := r.base
	r.base = nil
	return base
}

const writeErrorText = "Write error writing append only file on disk: %s"

// Commit replaces the old base and increments with the new base. If it fails, the old files are all still valid, and
// the reason has been logged.
func (r *Rewrite) Commit() error {
	w := r.w
	w.admin.Lock()
	defer w.admin.Unlock()
	if r.gone.Load() {
		return ErrAborted
	}
	if !r.snapshotMarked {
		panic("BUG: aof: a rewrite is committed that has no cut")
	}
	err := r.commit()
	if err != nil {
		r.err.Store(new(err))
		r.abort(outcomeFailed)
		return fmt.Errorf("append-only file rewriting: %w", err)
	}
	w.rewrite = nil
	r.gone.Store(true)
	w.rewrites.end(w.Clock, outcomeDone)
	w.removeHistory(vfs.LowPriorityFS{FS: w.FS})
	w.Logf(logs.Notice, "Background AOF rewrite finished successfully")
	w.wake()
	return nil
}

// commit syncs the new base, renames the files into place and replaces the manifest. REQUIRES: w.admin.
func (r *Rewrite) commit() error {
	w := r.w
	size, err := r.closeBase()
	if err != nil {
		w.Logf(logs.Warning, writeErrorText, vfs.Reason(err))
		return err
	}
	w.Logf(logs.Notice, "Successfully created the temporary AOF base file %s", w.tempBaseName())
	w.Logf(logs.Notice, "Background AOF rewrite terminated with success")
	if err := r.settleIncr(); err != nil {
		return err
	}
	if r.state == On && w.isLost() {
		return errLost
	}
	m := w.manifest.clone()
	name := m.addBase(w.Name, r.rdb)
	if err := r.makeRoom(name); err != nil {
		return err
	}
	if err := w.FS.Rename(w.path(w.tempBaseName()), w.path(name)); err != nil {
		w.Logf(logs.Warning, "Error trying to rename the temporary AOF base file %s into %s: %s",
			w.tempBaseName(), name, vfs.Reason(err))
		return err
	}
	w.Logf(logs.Notice, "Successfully renamed the temporary AOF base file %s into %s", w.tempBaseName(), name)
	keep := r.incr
	if r.state == Waiting {
		keep = m.addIncr(w.Name)
		if err := w.FS.Rename(w.path(r.incr), w.path(keep)); err != nil {
			w.Logf(logs.Warning, "Error trying to rename the temporary AOF incr file %s into %s: %s",
				r.incr, keep, vfs.Reason(err))
			_ = w.FS.Remove(w.path(name))
			return err
		}
		w.Logf(logs.Notice, "Successfully renamed the temporary AOF incr file %s into %s", r.incr, keep)
		r.incr = keep
	}
	m.retire(keep)
	placed, err := w.storeManifest(m)
	if !placed {
		_ = w.FS.Remove(w.path(name))
		return err
	}
	w.manifest = m
	r.adopted(size, err)
	return err
}

// makeRoom backs up existing files that the new base, called base, or the new increment would overwrite. They may
// belong to an AOF that has lost its manifest. REQUIRES: w.admin.
func (r *Rewrite) makeRoom(base string) error {
	w := r.w
	if !w.manifest.Empty() {
		return nil
	}
	return errors.Join(w.renameToBackup(base), w.renameToBackup(w.manifest.clone().addIncr(w.Name)))
}

// settleIncr makes sure that the writer has switched to the new increment, which holds exactly the effects after the
// snapshot.
func (r *Rewrite) settleIncr() error {
	w := r.w
	if r.next == nil {
		return nil
	}
	w.switchFiles()
	w.mu.Lock()
	current := w.out.cur == r.next
	w.mu.Unlock()
	if !current {
		return cmp.Or(w.Err(), ErrAborted)
	}
	r.keepPosition()
	return nil
}

// keepPosition durably writes a marker with the new base's checksum to the new increment. The old files must not be
// deleted before the new ones prove the replication position.
func (r *Rewrite) keepPosition() {
	w := r.w
	base := sumBase(&w.Config, w.tempBaseName(), r.rdb)
	w.mu.Lock()
	w.out.repl.bases.next = base
	w.out.repl.queue.renew(w.Feed)
	w.mu.Unlock()
	if w.out.repl.queue.due.Load() || w.synced.anchored.Load() {
		w.syncRound()
	}
	w.afterWrite()
}

// adopted updates the writer after the new manifest has been renamed into place. size is the new base's size in bytes.
// A non-nil err means that the rename may not be durable. REQUIRES: w.admin.
func (r *Rewrite) adopted(size int64, err error) {
	w := r.w
	if r.next == nil {
		return
	}
	w.syncMu.Lock()
	switch {
	case err == nil:
		w.syncHealed(r.split)
	case r.state == Waiting:
		w.syncFailed(err) // a power cut could restore the old manifest, which lacks the increment
	}
	w.syncMu.Unlock()
	w.mu.Lock()
	w.out.repl.bases = bases{current: w.out.repl.bases.next}
	r.next.name = r.incr
	size += r.next.size
	w.out.total.Store(size)
	w.mu.Unlock()
	w.rewrites.baseSize.Store(size)
	if r.state == Waiting {
		w.firstDone()
	}
	w.afterWrite()
}

// firstDone switches the writer On after its first rewrite. REQUIRES: w.admin.
func (w *Writer) firstDone() {
	w.mu.Lock()
	if w.writeOut(w.Feed.End()) == nil {
		w.writeWorked() // clear the error of an earlier failed rewrite
	}
	w.mu.Unlock()
	w.state.CompareAndSwap(uint32(Waiting), uint32(On))
}

// Abort ends the rewrite. failed distinguishes a failure from a cancellation. It does
// nothing after Commit, or if the writer has already aborted the rewrite.
func (r *Rewrite) Abort(failed bool) {
	r.w.admin.Lock()
	defer r.w.admin.Unlock()
	if r.gone.Load() {
		return
	}
	if failed {
		r.w.Logf(logs.Warning, "Background AOF rewrite terminated with error")
		r.abort(outcomeFailed)
	} else {
		r.abort(outcomeStopped)
	}
}

// abandon gives up the rewrite that is under way, if there is one.
// REQUIRES: w.admin.
func (w *Writer) abandon() {
	if w.rewrite != nil {
		w.rewrite.abort(outcomeStopped)
	}
}

// abort ends the rewrite. If the snapshot has started, the writer keeps writing to the new increment, which the
// manifest already names. Otherwise that file stays empty. In the state Waiting, nothing is written until the next
// rewrite. REQUIRES: w.admin.
func (r *Rewrite) abort(o outcome) {
	w := r.w
	r.gone.Store(true)
	w.rewrite = nil
	w.rewrites.end(w.Clock, o)
	r.dropBase()
	if r.state != Waiting || w.State() == On {
		return
	}
	if r.snapshotMarked {
		_ = w.finish() // the increment is deleted below, so errors do not matter
	} else {
		_ = r.next.file.Close()
	}
	w.Logf(logs.Notice, "Removing the temp incr aof file %s in the background", r.incr)
	_ = w.FS.Remove(w.path(r.incr))
	if err := r.err.Load(); err != nil && o == outcomeFailed {
		r.refuseWrites(*err)
	}
}

// refuseWrites makes the server refuse write commands after the initial rewrite has failed with err. That lasts until a
// rewrite succeeds, because no write reaches the disk before then. REQUIRES: w.admin.
func (r *Rewrite) refuseWrites(err error) {
	w := r.w
	if r.state != Waiting || w.State() != Waiting {
		return
	}
	w.mu.Lock()
	w.writeErr.CompareAndSwap(nil, &err)
	w.mu.Unlock()
	w.trouble(w.parked.Load())
}

// closeBase makes the new base durable and returns its size in bytes.
func (r *Rewrite) closeBase() (int64, error) {
	base := r.takeBase()
	size, err := base.Size()
	if err == nil {
		err = base.Sync()
	}
	return size, errors.Join(err, base.Close())
}

// dropBase removes the unfinished base, if it is there. It does not wait for a write
// that is under way.
func (r *Rewrite) dropBase() {
	if base := r.takeBase(); base != nil {
		_ = base.Close()
	}
	_ = r.w.FS.Remove(r.w.path(r.w.tempBaseName()))
}

// RemoveHistory deletes the files that are no longer needed, as a server does
// after its start whether the writer is on or not.
func (w *Writer) RemoveHistory() {
	w.admin.Lock()
	defer w.admin.Unlock()
	w.removeHistory(w.FS)
}

// removeHistory deletes the manifest's history files. A file that cannot be removed stays listed for the next attempt.
// REQUIRES: w.admin.
func (w *Writer) removeHistory(files vfs.FS) {
	if len(w.manifest.History) == 0 || w.settings.Load().KeepHistory {
		return
	}
	m := w.manifest.clone()
	m.History = nil
	for _, f := range w.manifest.History {
		if m.needs(f.Name) { // the manifest also lists the file as a base or an increment
			continue
		}
		if slices.Contains(m.Unloaded, f.Name) && w.renameToBackup(f.Name) != nil {
			m.History = append(m.History, f)
			continue
		}
		w.Logf(logs.Notice, "Removing the history file %s in the background", f.Name)
		if err := files.Remove(w.path(f.Name)); err != nil && !errors.Is(err, vfs.ErrNotExist) {
			w.Logf(logs.Warning, "Error removing the history file %s: %s", f.Name, vfs.Reason(err))
			m.History = append(m.History, f)
		}
	}
	if placed, _ := w.storeManifest(m); placed {
		w.manifest = m
	}
}

// outcome is how a rewrite ended.
type outcome uint8

const (
	outcomeDone outcome = iota
	outcomeFailed
	outcomeStopped // cancelled; neither a success nor a failure
)

// rewriteStats are the figures about rewrites that INFO shows.
type rewriteStats struct {
	baseSize atomic.Int64 // bytes of all files after the last rewrite, or of the base at startup

	mu        sync.Mutex
	count     int64
	failures  int64 // consecutive failed rewrites
	failed    bool  // the last rewrite failed
	seconds   int64 // duration of the last rewrite; -1 if there was none
	startedAt int64 // start of the running rewrite in Unix seconds; -1 if there is none
	limit     rewriteLimit
}

func (s *rewriteStats) begin(c clock.Clock) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.count++
	s.startedAt = clock.Millis(c).Unix()
}

func (s *rewriteStats) end(c clock.Clock, o outcome) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seconds = clock.Millis(c).Unix() - s.startedAt
	s.startedAt = -1
	switch o {
	case outcomeDone:
		s.failed, s.failures = false, 0
	case outcomeFailed:
		s.failed = true
		s.failures++
	}
}

// Restart is called when the whole data set is replaced. Unless the writer is Off, it closes the files, which keep the
// old data, and enters the state Waiting. The caller must then start a Rewrite.
func (w *Writer) Restart() {
	w.admin.Lock()
	defer w.admin.Unlock()
	w.abandon()
	_ = w.finish() // logged, and the old data are no longer wanted
	if w.State() != Off && !w.dead.Load() {
		w.state.Store(uint32(Waiting))
		w.writeErr.Store(nil)
		w.syncErr.Store(nil)
		w.wake()
	}
}
