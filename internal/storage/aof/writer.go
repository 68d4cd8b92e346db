package aof

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/storage/feed"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// A reply must not leave before the changes that it shows are safe: written to the file, or with the policy Always,
// synced as well. Commands on all loops append those changes to the feed, and the Writer copies the feed to the file.
//
// The obvious way is for each loop to lock the file, write and sync at the end of its tick. But then the loops queue up
// behind each other's system calls, and a stalled disk stops even PING. Leaving all writes to a goroutine avoids that,
// but adds two wake-ups of a thread to every tick, which can take longer than the write.
//
// So a loop does the work itself while that is quick, and otherwise holds back its replies and goes on. Three offsets
// of the feed say how far the work has got:
//
//	Feed.End >= written >= durable
//	    |         |          |
//	    |         |          bytes before it survive a power cut
//	    |         bytes before it survive the death of the process
//	    appended by commands
//
//  1. At the end of a tick, a loop calls Flush with the offset that its replies depend on.
//  2. If nobody is writing, the loop writes what all loops have appended. With Always it also syncs, provided that the
//     last sync was quick. Its replies could not leave earlier anyway, and requests accumulate meanwhile.
//  3. If somebody is writing, the loop does not wait. Its bytes are not forgotten, because the other writer looks at
//     the feed again after it has unlocked mu (afterWrite).
//  4. If the offset is not safe yet, Flush records it in parked and then reads Safe again. Writers move Safe first and
//     then read parked. So either Flush sees the progress, or OnSafe is called.
//
// Two goroutines do what may take long (sync.go). The committer writes what the loops have left, does the slow syncs of
// Always, and moves to the next file when a rewrite starts its snapshot. The syncer does the syncs of EverySecond. A
// loop waits for a slow disk on purpose only when maxBehind bytes are unwritten, since the feed would otherwise fill
// the memory.
//
// With Always, a failed write or sync is fatal. Otherwise Err makes the server refuse writes until the failure is
// repaired. A failed write is undone and repeated, and its commands are acknowledged only then. A failed sync cannot be
// repeated: the kernel may have dropped the pages, and would report success the next time. It takes a rewrite.
//
// The locks, in the order in which they are taken:
//
//	admin   for a change of the state, the manifest or the rewrite; held across I/O
//	syncMu  for a sync of the current file, and for replacing that file
//	mu      for a write; an ordinary sync does not hold it, so that writes go on meanwhile

// Policy says when what was written is made durable (appendfsync).
type Policy uint8

// The values of Policy.
const (
	EverySecond Policy = iota // once a second, in the background
	Always                    // before any reply that depends on the write
	Never                     // left to the operating system
)

// Settings are the directives that can change while the writer works.
type Settings struct {
	Policy          Policy
	Timestamps      bool // aof-timestamp-enabled
	Checksums       bool // aof-checksum
	NoSyncOnRewrite bool // no-appendfsync-on-rewrite
	KeepHistory     bool // aof-disable-auto-gc
	IncrementalSync bool // aof-rewrite-incremental-fsync
}

// Options configure a Writer.
type Options struct {
	Config
	Settings Settings
	Feed     *feed.Feed
	Clock    clock.Clock
	// OnSafe, unless nil, is called when Safe has advanced while replies are parked, after a Flush returned false.
	// Replies up to Safe may then be sent. It is called on any goroutine and must neither block nor use the writer,
	// except for Safe.
	OnSafe func()
	// OnDurable, unless nil, is called when Durable has moved. It is called on any
	// goroutine and must neither block nor use the writer, except for Durable.
	OnDurable func()
	// Fatal is called once, after the reason has been logged, when durability can no longer be guaranteed. The server
	// must exit, and Safe no longer advances. It must not use the writer.
	Fatal func(cause error)
	// Trouble, unless nil, is called when a write fails, possibly several times. Err makes
	// the server refuse commands until a write succeeds. Replies that acknowledge a change
	// stay parked. Read-only replies parked up to upTo may leave, since they could
	// otherwise wait for hours. It must not use the writer.
	Trouble func(upTo uint64)
	// Took, unless nil, receives the duration of each write, and of each
	// sync that commands waited for. event is the name that LATENCY uses. It must not use
	// the writer.
	Took func(event string, elapsed time.Duration)
}

// took reports the time since began to o.Took.
func (o *Options) took(event string, began clock.Mono) {
	if o.Took != nil {
		o.Took(event, o.Clock.Mono().Sub(began))
	}
}

// State says whether the append-only file is on.
type State uint32

// The values of State.
const (
	Off     State = iota
	Waiting       // switched on, but only the first rewrite will make it complete
	On
)

// Writer appends the feed to the last increment, as the head of this file describes. It is safe for concurrent use.
type Writer struct {
	Options
	settings atomic.Pointer[Settings]
	saving   atomic.Bool
	sleep    atomic.Int64 // artificial delay before each write, in nanoseconds

	state    atomic.Uint32
	active   atomic.Bool   // there is a current file
	written  atomic.Uint64 // feed offset written to the file; changed under mu
	wrote    event.Signal  // see NextWrite
	durable  atomic.Uint64 // feed offset synced to disk; changed under syncMu
	split    atomic.Uint64 // from this offset on bytes belong to the next file; noSplit if there is none
	parked   atomic.Uint64 // the highest offset that a reply is waiting for, or 0
	writeErr atomic.Pointer[error]
	syncErr  atomic.Pointer[error]
	dead     atomic.Bool // Fatal has been called

	admin        sync.Mutex
	manifest     *Manifest
	manifestTime *time.Time // see watch.go; nil if unknown
	rewrite      *Rewrite
	rewrites     rewriteStats

	syncMu sync.Mutex
	synced syncState

	mu  sync.Mutex
	out output

	kick        workers
	groupCommit groupCommit
}

// noSplit is the value of Writer.split when no file switch is pending.
const noSplit = math.MaxUint64

// NewWriter returns a writer for the files of m, in the state Off. It takes ownership of m.
func NewWriter(o Options, m *Manifest) *Writer {
	w := &Writer{Options: o, manifest: m, rewrites: rewriteStats{seconds: -1, startedAt: -1}}
	w.settings.Store(&o.Settings)
	w.split.Store(noSplit)
	w.kick.init()
	return w
}

// Configure changes the settings. They hold from now on.
func (w *Writer) Configure(s Settings) {
	old := w.settings.Swap(&s)
	if old.KeepHistory && !s.KeepHistory {
		w.RemoveHistory()
	}
	w.kick.commit()
}

// SetSaving records whether a snapshot is being written, for NoSyncOnRewrite.
func (w *Writer) SetSaving(on bool) {
	w.saving.Store(on)
	w.wrote.Fire()
	w.kick.commit()
}

// SetSleep delays each write by d, to simulate a slow disk.
func (w *Writer) SetSleep(d time.Duration) { w.sleep.Store(int64(d)) }

// State is the present state.
func (w *Writer) State() State { return State(w.state.Load()) }

// Err is why write commands must be refused at present, or nil. The text for
// the client is that of vfs.Reason.
func (w *Writer) Err() error {
	if w.State() == Off {
		return nil // earlier errors no longer matter once the AOF is off
	}
	if err := cmp.Or(w.writeErr.Load(), w.syncErr.Load()); err != nil {
		return *err
	}
	return nil
}

// Written is the offset up to which the operating system has the bytes.
func (w *Writer) Written() uint64 { return w.written.Load() }

// Quiet reports whether nothing is left to write or sync, and no error is pending.
func (w *Writer) Quiet() bool {
	if !w.active.Load() {
		return true
	}
	end, s := w.Feed.End(), w.settings.Load()
	return w.Err() == nil && w.written.Load() >= end && (w.syncDisabled(s) || w.durable.Load() >= end)
}

// Durable is the offset up to which the bytes survive a power cut. It means
// nothing unless the writer is On.
func (w *Writer) Durable() uint64 { return w.durable.Load() }

// setDurable moves Durable. REQUIRES: syncMu.
func (w *Writer) setDurable(upTo uint64) {
	w.durable.Store(upTo)
	if w.OnDurable != nil {
		w.OnDurable()
	}
}

// syncDisabled reports whether the settings currently disable syncing.
func (w *Writer) syncDisabled(s *Settings) bool {
	return s.Policy == Never || s.NoSyncOnRewrite && w.saving.Load()
}

// syncsAlways reports whether the settings ask for a sync before each reply at present.
func (w *Writer) syncsAlways() bool {
	s := w.settings.Load()
	return s.Policy == Always && !w.syncDisabled(s)
}

// Safe returns the offset up to which the current policy's guarantee holds. Replies
// that depend only on earlier bytes may leave. While the writer is not On, nothing is
// guaranteed and Safe returns the maximum offset.
func (w *Writer) Safe() uint64 {
	s := w.settings.Load()
	switch {
	case w.State() != On:
		return math.MaxUint64
	case s.Policy == Always && (w.dead.Load() || !w.syncDisabled(s) && w.syncErr.Load() == nil):
		return w.durable.Load()
	}
	return w.written.Load()
}

// Flush starts making the bytes before offset upTo safe, and reports whether they
// already are. An event loop calls it at the end of a tick. If it returns false, the
// loop must hold its replies until Safe reaches upTo, which OnSafe announces. upTo is
// the end of the feed at the loop's last command. This includes reads, which may have
// seen data that is not safe yet.
func (w *Writer) Flush(upTo uint64) bool {
	if written := w.written.Load(); written < upTo && w.active.Load() && w.writeErr.Load() == nil {
		switch {
		case w.Feed.End()-written > maxBehind:
			w.catchUp()
		case w.trySyncRound():
		case w.mayBlock():
			if upTo >= w.groupCommit.expect.Load() {
				w.kick.commit()
			}
		default:
			w.push()
		}
	}
	if w.Safe() >= upTo {
		return true
	}
	w.park(upTo)
	if w.Safe() >= upTo {
		return true // Safe advanced before park, so OnSafe may not be called
	}
	switch {
	case w.written.Load() >= upTo:
		w.kick.commit() // only the sync is missing
	case w.writeErr.Load() != nil:
		w.trouble(upTo) // the write may have failed before park, so Trouble missed this offset
	}
	return false
}

// WriteAll writes what the feed holds to the file. The caller keeps others from
// appending.
func (w *Writer) WriteAll() error {
	w.syncRound()
	if w.written.Load() < w.Feed.End() {
		return cmp.Or(w.Err(), errBehind)
	}
	return nil
}

// errBehind tells that the file could not be brought up to the end of the feed.
var errBehind = errors.New("the append-only file is behind the feed")

// mayBlock reports whether writing could block an event loop, and should be left to the committer goroutine.
func (w *Writer) mayBlock() bool {
	return w.settings.Load().Policy == Always || w.synced.slow(w.Clock)
}

// maxBehind is how many bytes of the feed may wait in memory for a disk that is slower
// than the clients. Some clients keep writing without waiting for replies.
const maxBehind = 256 << 20

// writable returns the offset up to which the feed belongs in the current file. It reads the feed's end before w.split,
// so that it cannot see bytes beyond a split and miss the split itself.
func (w *Writer) writable() uint64 { return min(w.Feed.End(), w.split.Load()) }

// catchUp writes what the feed holds, however long that takes.
func (w *Writer) catchUp() {
	w.mu.Lock()
	_ = w.writeOut(w.writable()) // Err reports a failure
	w.mu.Unlock()
	w.afterWrite()
}

// pushRounds is how often a loop writes what others have appended meanwhile
// before it leaves that to the committer.
const pushRounds = 3

// push writes what the feed holds. If another goroutine is already writing, that one
// writes these bytes too.
func (w *Writer) push() {
	for range pushRounds {
		limit := w.writable()
		if w.written.Load() >= limit && !w.out.repl.queue.due.Load() || !w.mu.TryLock() {
			break
		}
		err := w.writeOut(limit)
		w.mu.Unlock()
		if err != nil {
			break
		}
	}
	w.afterWrite()
}

// afterWrite is called after releasing mu. It wakes the committer for bytes that were appended to the feed meanwhile,
// and releases the replies that are now safe.
func (w *Writer) afterWrite() {
	if w.active.Load() && w.written.Load() < w.Feed.End() && w.writeErr.Load() == nil && !w.dead.Load() {
		w.kick.commit()
	}
	w.wake()
}

// park notes that a reply waits for offset upTo.
func (w *Writer) park(upTo uint64) {
	for {
		p := w.parked.Load()
		if p >= upTo || w.parked.CompareAndSwap(p, upTo) {
			return
		}
	}
}

// trouble reports a failed write to Options.Trouble, unless the failure was fatal.
func (w *Writer) trouble(upTo uint64) {
	if w.Trouble != nil && !w.dead.Load() {
		w.Trouble(upTo)
	}
}

// wake calls OnSafe if any reply is parked.
func (w *Writer) wake() {
	p := w.parked.Load()
	if p == 0 {
		return
	}
	if w.Safe() >= p {
		w.parked.CompareAndSwap(p, 0) // fails if a reply has parked at a later offset
	}
	if w.OnSafe != nil {
		w.OnSafe()
	}
}

// die calls Fatal, once. Nothing becomes safe afterwards.
func (w *Writer) die(cause error) {
	if w.dead.CompareAndSwap(false, true) && w.Fatal != nil {
		w.Fatal(cause)
	}
}

// Start switches the writer on at server startup, after Load. It appends to the last increment, or creates the first
// one. If there are no files yet, it also creates a base, which writeBase fills. It logs any error that it returns, and
// the server must then exit.
func (w *Writer) Start(loaded LoadResult, rdb bool, writeBase func(io.Writer) error) error {
	w.admin.Lock()
	defer w.admin.Unlock()
	if err := w.MakeDir(); err != nil {
		return err
	}
	if err := w.sweep(loaded); err != nil {
		return err
	}
	m := w.manifest.clone()
	if m.Empty() {
		name := m.addBase(w.Name, rdb)
		if err := vfs.ReplaceFile(w.FS, w.path(name), w.path(w.tempBaseName()), filePerm, writeBase); err != nil {
			w.Logf(logs.Warning, writeErrorText, vfs.Reason(err))
			return err
		}
		w.Logf(logs.Notice, "Creating AOF base file %s on server start", name)
		if loaded.Found { // the base holds a snapshot's data, and automatic rewrites go by its size
			if info, err := w.FS.Stat(w.path(name)); err == nil {
				loaded.Base, loaded.Total = info.Size(), info.Size()
			}
		}
	}
	if err := w.settle(m); err != nil {
		return err
	}
	next, verb, flag := "", "Opening", vfs.Write|vfs.Append
	if n := len(m.Incrs); n > 0 {
		next = m.Incrs[n-1].Name
	} else {
		next, verb, flag = m.addIncr(w.Name), "Creating", vfs.Write|vfs.Append|vfs.MakeNew|vfs.Trunc
	}
	seg, err := w.openSegment(next, flag)
	if err != nil {
		return err
	}
	if verb == "Creating" {
		if _, err := w.writeManifest(m); err != nil {
			return errors.Join(err, seg.file.Close())
		}
	}
	w.manifest = m
	w.noteManifest()
	w.Logf(logs.Notice, "%s AOF incr file %s on server start", verb, next)
	w.begin(seg, On, sumBaseOf(&w.Config, m))
	w.out.total.Store(loaded.Total)
	w.rewrites.baseSize.Store(loaded.Base)
	return nil
}

// settle syncs what the previous process may have left unsynced: the earlier increments of an interrupted rewrite, an
// old-style AOF that has just become the base, and the directories.
func (w *Writer) settle(m *Manifest) error {
	var unsure []File
	if m.Base != nil && m.Base.Name == w.Name {
		unsure = append(unsure, *m.Base)
	}
	if n := len(m.Incrs); n > 0 {
		unsure = append(unsure, m.Incrs[:n-1]...)
	}
	for _, f := range unsure {
		seg, err := w.openSegment(f.Name, vfs.Write|vfs.Append)
		if err == nil {
			err = seg.file.Close()
		}
		if err != nil {
			return err
		}
	}
	for _, dir := range []string{w.Dir, filepath.Dir(w.Dir)} {
		if err := w.FS.SyncDir(dir); err != nil {
			w.Logf(logs.Warning, "Failed to fsync the directory %s: %s", dir, vfs.Reason(err))
			return err
		}
	}
	return nil
}

// Adopt switches to c and m, which has just been read from the disk, if the writer is
// Off.
func (w *Writer) Adopt(c Config, m *Manifest) {
	w.admin.Lock()
	defer w.admin.Unlock()
	if w.State() == Off {
		w.abandon()
		w.Config, w.manifest = c, m
		w.noteManifest()
	}
}

// openSegment opens the named increment for appending, and syncs its existing content. It logs any error that it
// returns. flag includes vfs.Append so that two processes that briefly share the directory cannot overwrite each
// other's acknowledged writes.
func (w *Writer) openSegment(name string, flag vfs.Flag) (*segment, error) {
	if flag&vfs.Trunc != 0 && name != w.tempIncrName() {
		if err := w.renameToBackup(name); err != nil {
			return nil, err
		}
	}
	f, err := w.FS.OpenFile(w.path(name), flag, filePerm)
	if err != nil {
		w.Logf(logs.Warning, "Can't open the append-only file %s: %s", name, vfs.Reason(err))
		return nil, err
	}
	size, err := f.Seek(0, io.SeekEnd)
	if err == nil && size > 0 {
		err = f.Sync() // what was loaded will be shown to clients, so it must not vanish
	}
	if err != nil {
		w.Logf(logs.Warning, "Fail to fsync the AOF file %s: %s.", name, vfs.Reason(err))
		return nil, errors.Join(err, f.Close())
	}
	return &segment{file: f, name: name, size: size}, nil
}

// begin makes seg the current file, for the bytes from the present end of the feed on,
// which it returns. base is the checksum of the base, 0 if that is not written yet.
// REQUIRES: admin. Nothing else is at work while the state is Off or there is no current file.
func (w *Writer) begin(seg *segment, s State, base uint64) feed.Pos {
	w.syncMu.Lock()
	w.mu.Lock()
	reader, pos := w.Feed.Tail()
	w.out.reader = reader
	w.out.enter(seg, pos.DB)
	w.out.repl.bases = bases{current: base}
	w.out.repl.queue.start(pos)
	w.written.Store(pos.Offset)
	w.durable.Store(pos.Offset)
	w.synced.reset(pos.Offset, w.Clock.Mono())
	if s == On { // while Waiting, keep the error of an earlier failed rewrite
		w.writeErr.Store(nil)
	}
	w.syncErr.Store(nil)
	w.state.Store(uint32(s))
	w.active.Store(true)
	w.mu.Unlock()
	w.syncMu.Unlock()
	w.kick.start(w)
	return pos
}

// Enable switches the writer to Waiting: the next Rewrite, which the caller must
// start, will switch it On. A rewrite that is under way is given up.
func (w *Writer) Enable() {
	w.admin.Lock()
	defer w.admin.Unlock()
	if w.State() != Off {
		return
	}
	w.abandon()
	w.writeErr.Store(nil)
	w.syncErr.Store(nil)
	w.state.Store(uint32(Waiting))
}

// Disable writes and syncs all there is, and switches the writer Off. A rewrite
// that is under way is given up. The error is that of the last write or sync.
func (w *Writer) Disable() error {
	w.admin.Lock()
	defer w.admin.Unlock()
	w.abandon()
	err := w.finish()
	if !w.dead.Load() { // otherwise the waiting replies would acknowledge lost writes
		w.state.Store(uint32(Off))
		w.wake()
	}
	return err
}

// Close writes and syncs everything, switches the writer Off, and stops its goroutines.
func (w *Writer) Close() error {
	err := w.Disable()
	w.kick.stop()
	return err
}

// finish writes, syncs and closes the current file, if there is one.
// REQUIRES: admin.
func (w *Writer) finish() error {
	w.switchFiles()
	w.syncMu.Lock()
	defer w.syncMu.Unlock()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.out.cur == nil {
		return nil
	}
	err := w.writeOut(w.Feed.End())
	if serr := w.out.cur.file.Sync(); serr != nil {
		w.syncFailed(serr)
		err = errors.Join(err, serr)
	} else if err == nil && !w.synced.broken() {
		w.setDurable(w.written.Load())
	}
	w.active.Store(false)
	w.split.Store(noSplit)
	err = errors.Join(err, w.out.close())
	if err != nil {
		return fmt.Errorf("closing the append-only file: %w", err)
	}
	return nil
}
