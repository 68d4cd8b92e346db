package persist

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync"
	"sync/atomic"

	"sigrun/internal/config"
	"sigrun/internal/storage/aof"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// Saver saves snapshots and remembers how that went. It is safe for concurrent use.
type Saver struct {
	*Options
	jobs   *jobs
	source *source
	writer *aof.Writer
	file   *rdbFile

	// mu is held while a save begins and ends, so that history agrees with the job state. Lock it before jobs.mu.
	mu      sync.Mutex
	history saveHistory

	export atomic.Pointer[Export] // the running export, or nil
}

// saveHistory is what INFO and the save points need to know about earlier saves.
type saveHistory struct {
	lastSave    int64 // Unix seconds
	lastTry     int64 // when the latest save began, in Unix seconds
	lastOK      bool
	lastSeconds int64 // duration of the last background save; -1 if there was none
	saves       int64
	dirtyAtSave int64 // changes that the running save covers
}

// saveKind holds the options of a save.
type saveKind struct {
	background   bool // nobody waits for it, and it may be cancelled
	counted      bool // counts towards rdb_saves in INFO
	waitsForSave bool // waits for the end of another save
	final        bool // runs although jobs are stopped
}

// errCancelled ends a save that was cancelled.
var errCancelled = errors.New("cancelled")

// Start starts saving in the background. t has locked all partitions: what it sees is what
// will be saved. The error is a reply that names the job in the way.
func (s *Saver) Start(t *keyspace.Txn) error {
	img, err := s.begin(t, saveKind{background: true, counted: true})
	if err != nil {
		return err
	}
	s.Logf(logs.Notice, "Background saving started by pid %d", s.PID)
	go func() {
		s.writer.SetSaving(true)
		err := s.write(img)
		s.writer.SetSaving(false)
		s.end(err, true)
	}()
	return nil
}

// Save saves in the foreground, also after StopJobs. Only the caller waits. t holds its
// worker lock and no partition.
func (s *Saver) Save(t *keyspace.Txn) error {
	return s.save(t, saveKind{waitsForSave: true, final: true})
}

// SaveUnlocked saves in the foreground for a caller that holds no worker lock, as SAVE needs it.
func (s *Saver) SaveUnlocked() error { return s.saveUnlocked(saveKind{counted: true}) }

func (s *Saver) saveUnlocked(kind saveKind) error {
	return s.jobs.hold(func() (err error) {
		s.Keyspace.WithTxn(func(t *keyspace.Txn) { err = s.save(t, kind) })
		return err
	})
}

// save saves in the foreground. It waits for a running rewrite.
func (s *Saver) save(t *keyspace.Txn, kind saveKind) error {
	defer s.jobs.overtakeQueue()()
	for {
		t.LockAll()
		img, err := s.begin(t, kind)
		t.Unlock()
		if err == ErrBusy || err == ErrSaving && kind.waitsForSave {
			t.Locks.WithoutWorkerLock(s.jobs.awaitIdle)
			continue
		}
		if err != nil {
			return err
		}
		t.Locks.WithoutWorkerLock(func() { err = s.write(img) })
		s.end(err, false)
		return err
	}
}

// begin makes a save the running job, and starts its snapshot.
func (s *Saver) begin(t *keyspace.Txn, kind saveKind) (image, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := saving
	if kind.background {
		next = backgroundSaving
	}
	if err := s.jobs.begin(next, kind.final); err != nil {
		return image{}, err
	}
	s.Settle()
	s.history.lastTry, s.history.dirtyAtSave = s.now(), s.Dirty.Load()
	if kind.counted {
		s.history.saves++
	}
	img := s.source.captureFile(t, snapshotFile)
	if s.source.committed != nil {
		img.awaitCommit = s.source.committed()
	}
	if !kind.background {
		img.snap.Pacer.UseShortTimeSlices()
	}
	return img, nil
}

// write replaces the RDB file with img, and releases img's snapshot.
func (s *Saver) write(img image) error {
	img.options.Header.AOFID = s.aofID()
	path, walked := s.rdbPath(), false
	// A mounted file may be written in place. Any other makes way at the last moment, since it may arrive during the
	// save.
	inPlace := vfs.IsMountPoint(s.FS, path)
	err := vfs.ReplaceFile(vfs.LowPriorityFS{FS: s.FS, While: img.snap.Pacer.MayYield}, path, s.tempPath(), 0o644,
		func(w io.Writer) error {
			if inPlace {
				if err := s.file.makeWay(path); err != nil {
					return err
				}
			}
			walked = true
			if f, ok := w.(vfs.File); ok && s.Config.Bool(config.RDBSaveIncrementalFsync) {
				w = &vfs.WritebackFile{File: f}
			}
			err := s.source.write(img, w)
			if s.jobs.cancelled() { // an aborted snapshot may stop in mid-value, which is not a failure
				return errCancelled
			}
			if err == nil && img.awaitCommit != nil && !img.awaitCommit(s.jobs.context()) {
				s.Logf(logs.Notice, "Discarding the snapshot, because it contains writes that the quorum group "+
					"has not committed")
				return errCancelled
			}
			if err == nil && !inPlace {
				err = s.file.makeWay(path)
			}
			return err
		})
	if !walked {
		img.discard()
	}
	if err == nil && !s.deletesSyncFiles() {
		s.file.claim(path)
		s.file.writeNote(path)
		s.Modules.SaveCache(s.jobs.cancelled)
	}
	return err
}

// aofID returns the AOF ID to store in a snapshot, which spares the next startup from comparing the snapshot with the
// AOF. It is noAOF unless the AOF is on.
func (s *Saver) aofID() string {
	switch {
	case s.writer.State() != aof.On:
		return noAOF
	case s.writer.Err() != nil:
		return unknownAOF
	}
	return identify(s.aofConfig())
}

// CheckDir logs a warning if there are save points and no file can be created in dir. It
// returns no error: a cache runs well without its snapshots.
func (s *Saver) CheckDir() error {
	if len(s.Config.SavePoints()) == 0 {
		return nil
	}
	dir := s.Config.String(config.Dir)
	probe := filepath.Join(dir, fmt.Sprintf(".probe-%d", s.PID))
	f, err := vfs.Create(s.FS, probe, 0o600)
	switch {
	case err == nil:
		_, _ = f.Close(), s.FS.Remove(probe) // errors don't matter for an empty probe file
	case vfs.IsMountPoint(s.FS, s.rdbPath()):
		s.Logf(logs.Warning, "WARNING: Can't write to dir %s: %s. Snapshots will overwrite %s without a second copy, "+
			"so a crash during a save can destroy it. Mount the directory instead of the file.", dir, vfs.Reason(err),
			s.rdbPath())
	default:
		s.Logf(logs.Warning, "WARNING: Can't write to dir %s: %s. Every snapshot will fail, "+
			"including the one at shutdown. "+
			`Make the directory writable, choose another dir, or set save "".`, dir, vfs.Reason(err))
	}
	return nil
}

// end notes how a save ended.
func (s *Saver) end(err error, background bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.jobs.end()
	now := s.now()
	if background {
		s.history.lastSeconds = now - s.history.lastTry
	}
	switch {
	case errors.Is(err, errCancelled):
		s.Logf(logs.Warning, "Background saving terminated by signal %d", 10)
	case err != nil:
		s.logFailure(err)
		if background { // a foreground save returns the error to its client
			s.history.lastOK = false
			s.Logf(logs.Warning, "Background saving error")
		}
	default:
		s.history.lastOK = true
		s.history.lastSave = now
		s.Dirty.Add(-s.history.dirtyAtSave)
		s.source.history.noteSaved(s.history.dirtyAtSave)
		s.Logf(logs.Notice, "DB saved on disk")
		if background {
			s.Logf(logs.Notice, "Background saving terminated with success")
		}
	}
}

// logFailure tells why a save failed.
func (s *Saver) logFailure(err error) {
	dir, temp := s.Config.String(config.Dir), filepath.Base(s.tempPath())
	switch step, reason := vfs.Step(err), vfs.Reason(err); step {
	case "open":
		s.Logf(logs.Warning, "Failed opening the temp RDB file %s (in server root dir %s) for saving: %s",
			temp, dir, reason)
	case "rename":
		s.Logf(logs.Warning, "Error moving temp DB file %s on the final destination %s (in server root dir %s): %s",
			temp, s.Config.String(config.DBFilename), dir, reason)
	default:
		s.Logf(logs.Warning, "Write error while saving DB to the disk(%s): %s", step, reason)
	}
}

// BeforeFlushAll is called before FLUSHALL, with all partitions locked. It cancels a background save. If there are save
// points, the RDB file must be replaced too, or a restart would bring the data back. Emptying then returns replace,
// which the client calls after the command, outside any transaction. It schedules a save and returns nil instead if the
// client can't wait, the AOF records the command anyway, or a possibly long rewrite is running.
func (s *Saver) BeforeFlushAll(waits bool) (replace func()) {
	if s.jobs.cancel(backgroundSaving) {
		s.Logf(logs.Notice, "Cancelling the background save because all data is being deleted")
	}
	switch {
	case len(s.Config.SavePoints()) == 0:
		return nil
	case !waits || s.jobs.state().running == rewriting || s.writer.State() == aof.On:
		s.Schedule()
		return nil
	}
	return func() {
		if s.saveUnlocked(saveKind{waitsForSave: true, final: true}) != nil { // the log says why
			s.Schedule()
		}
	}
}

// Schedule starts a background save at the next possible moment.
func (s *Saver) Schedule() { s.jobs.schedule(backgroundSaving) }

// Running reports whether a save runs.
func (s *Saver) Running() bool { return s.jobs.state().running.saves() }

// Cancel stops the running background save or forgets the scheduled one, and reports
// which. Without either it returns ErrNoSave.
func (s *Saver) Cancel() (scheduled bool, err error) {
	s.mu.Lock() // a scheduled save must not begin between the two checks
	defer s.mu.Unlock()
	switch {
	case s.jobs.cancel(backgroundSaving):
		return false, nil
	case s.jobs.unschedule(backgroundSaving):
		return true, nil
	}
	return false, ErrNoSave
}

// LastSave is when the last snapshot was saved, in Unix seconds.
func (s *Saver) LastSave() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.history.lastSave
}

// Broken reports whether writes must be refused because the last background save failed (stop-writes-on-bgsave-error).
// It is false without save points.
func (s *Saver) Broken() bool {
	if !s.Config.Bool(config.StopWritesOnBGSaveError) || len(s.Config.SavePoints()) == 0 {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.history.lastOK
}

// retryDelay is how long, in seconds, a save point waits after a failed save.
const retryDelay = 5

// coldSavePause is the minimum pause between automatic saves while the disk tier is in use, as a multiple of the last
// save's duration. Without it the server would constantly read and write a data set many times the size of memory.
const coldSavePause = 10

// due reports whether a save point asks for a save.
func (s *Saver) due() bool {
	dirty := s.Dirty.Load()
	now := s.now()
	s.mu.Lock()
	last, ok, try := s.history.lastSave, s.history.lastOK, s.history.lastTry
	took := s.history.lastSeconds
	s.mu.Unlock()
	if s.Keyspace.Tier.InUse() && now-last < coldSavePause*took {
		return false
	}
	for _, p := range s.Config.SavePoints() {
		if dirty >= int64(p.Changes) && now-last > int64(p.Seconds) && (ok || now-try > retryDelay) {
			s.Logf(logs.Notice, "%d changes in %d seconds. Saving...", p.Changes, p.Seconds)
			return true
		}
	}
	return false
}

// tempForm is the name format of the temporary file that a save writes. %d is the PID.
const tempForm = "temp-%d.rdb"

func (s *Saver) tempPath() string {
	return filepath.Join(s.Config.String(config.Dir), fmt.Sprintf(tempForm, s.PID))
}

// RemoveTemp deletes the temporary file of a running save. It is for a process that is about to exit.
func (s *Saver) RemoveTemp() { _ = s.FS.Remove(s.tempPath()) }

// sweepTemp deletes the temporary files that dead processes have left behind. form is the name format, with %d for the
// PID. Files of other running processes are kept.
func (s *Saver) sweepTemp(form string) {
	dir := s.Config.String(config.Dir)
	files, err := s.FS.List(dir)
	if err != nil {
		return // the load will report the error
	}
	for _, f := range files {
		pid := 0
		if n, _ := fmt.Sscanf(f.Name(), form, &pid); n == 0 || pid <= 0 || fmt.Sprintf(form, pid) != f.Name() {
			continue
		}
		if f.Name() == s.Config.String(config.DBFilename) { // an operator is recovering data from this file
			continue
		}
		if pid != s.PID && (s.Alive == nil || s.Alive(pid)) {
			continue
		}
		s.Logf(logs.Notice, "Removing %s, left over from an earlier process's save", f.Name())
		if err := s.FS.Remove(filepath.Join(dir, f.Name())); err != nil {
			s.Logf(logs.Warning, "Can't remove %s: %s", f.Name(), vfs.Reason(err))
		}
	}
}

// Info is what INFO reports about snapshots.
type Info struct {
	Saving          bool
	Dirty           int64
	LastSave        int64 // Unix seconds
	LastOK          bool
	LastSeconds     int64 // duration of the last background save; -1 if there was none
	CurrentSeconds  int64 // age of the running background save; -1 if there is none
	Saves           int64
	KeysSaved       int64 // keys written so far by the running snapshot
	KeysTotal       int64
	LoadedKeys      int64
	ExpiredAtLoad   int64
	FailedCommands  int64 // AOF commands that failed on replay
	RewriteWaits    bool
	RewriteRunning  bool
	SnapshotRunning bool
}

// info returns the statistics of saves and jobs.
func (s *Saver) info() Info {
	s.mu.Lock()
	defer s.mu.Unlock()
	j := s.jobs.state()
	i := Info{
		Saving:          j.running == backgroundSaving,
		Dirty:           s.Dirty.Load(),
		LastSave:        s.history.lastSave,
		LastOK:          s.history.lastOK,
		LastSeconds:     s.history.lastSeconds,
		CurrentSeconds:  -1,
		Saves:           s.history.saves,
		RewriteWaits:    j.scheduled[rewriting],
		RewriteRunning:  j.running == rewriting,
		SnapshotRunning: j.snap != nil,
	}
	if i.Saving {
		i.CurrentSeconds = s.now() - s.history.lastTry
	}
	if j.snap != nil {
		i.KeysSaved, i.KeysTotal = j.snap.Saved(), j.snap.Total()
	}
	return i
}
