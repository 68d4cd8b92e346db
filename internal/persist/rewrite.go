package persist

import (
	"errors"
	"io"
	"path/filepath"
	"sync/atomic"
	"time"

	"sigrun/internal/config"
	"sigrun/internal/storage/aof"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
)

// Rewriter rewrites the AOF, and switches it on and off while the server runs. It is safe
// for concurrent use.
type Rewriter struct {
	*Options
	jobs   *jobs
	source *source
	writer *aof.Writer

	locks      aofLocks
	writerLock atomic.Pointer[func()] // releases the writer's hold on the AOF lock; nil while the AOF is off

	lookedAt     atomic.Int64 // when isLost has last looked at the files, in Unix seconds
	startingOver atomic.Bool  // startOver has failed to switch the AOF on again
}

// Start starts a requested rewrite, ignoring the backoff after earlier failures. If another job is running, it
// schedules the rewrite instead. It opens the new files before it returns, which can be slow, so it must not block an
// event loop. The errors are ErrRewriting and ErrNoRewrite.
func (r *Rewriter) Start() (scheduled bool, err error) {
	switch err := r.jobs.begin(rewriting, false); {
	case err == nil:
		return false, r.open()
	case err == ErrBusy && !r.jobs.cancelled():
		return false, ErrRewriting
	}
	r.Schedule()
	return true, nil
}

// Schedule starts a rewrite at the next possible moment.
func (r *Rewriter) Schedule() {
	r.writer.ForgetFailures() // an explicit request skips the backoff
	r.jobs.schedule(rewriting)
	r.Logf(logs.Notice, "Background append only file rewriting scheduled.")
}

// startAutomatic starts a rewrite unless another job has just begun. It does not wait
// for the files.
func (r *Rewriter) startAutomatic() {
	if r.jobs.begin(rewriting, false) == nil {
		go func() { _ = r.open() }() // open logs any error
	}
}

// open opens the files of the rewrite that has just become the running job, and goes on
// in the background. It logs the reason of an error.
func (r *Rewriter) open() error {
	release, err := r.locks.acquire(r.aofConfig(), 0)
	if err != nil {
		r.jobs.end()
		return ErrNoRewrite
	}
	err = r.findFiles()
	var files *aof.Rewrite
	if err == nil {
		files, err = r.writer.BeginRewrite(r.Config.Bool(config.AOFUseRDBPreamble))
	}
	if err != nil {
		release()
		r.jobs.end()
		return ErrNoRewrite
	}
	r.Logf(logs.Notice, "Background append only file rewriting started by pid %d", r.PID)
	go func() {
		if err := r.rewrite(files); errors.Is(err, aof.ErrAborted) {
			r.Logf(logs.Notice, "Background AOF rewrite was cancelled")
		}
		release()
		r.jobs.end()
		// The first rewrite makes all earlier writes durable. WAITAOF is told last, because its
		// clients go on to expect that no rewrite is running.
		r.Durable()
	}()
	return nil
}

// rewrite writes a new base and puts it in place. It logs the reason of an error.
func (r *Rewriter) rewrite(files *aof.Rewrite) error {
	var img image
	r.Keyspace.StopTheWorld(func(t *keyspace.Txn) {
		img = r.source.captureFile(t, baseForm(files.RDB()))
		files.MarkSnapshot()
	})
	r.writer.SetSaving(true)
	err := r.source.write(img, files)
	r.writer.SetSaving(false)
	switch {
	case r.jobs.cancelled():
		files.Abort(false) // half of the data must not become the base
		return aof.ErrAborted
	case err != nil:
		if errors.Is(err, keyspace.ErrNoRoomForCommand) {
			r.Logf(logs.Warning, "Can't rewrite the AOF: %v. Set aof-use-rdb-preamble yes.", err)
		}
		files.Abort(true)
		return err
	}
	if err = files.Commit(); err == nil {
		r.Modules.SaveCache(r.jobs.cancelled)
	}
	return err
}

// writeFirstBase writes the present data to w, as the base of a new AOF at the start.
func (r *Rewriter) writeFirstBase(w io.Writer) error {
	var img image
	r.Keyspace.StopTheWorld(func(t *keyspace.Txn) {
		img = r.source.captureFile(t, baseForm(r.Config.Bool(config.AOFUseRDBPreamble)))
	})
	img.snap.Pacer.UseShortTimeSlices()
	return r.source.write(img, w)
}

// First reports whether the initial rewrite after enabling the AOF is running. Until it ends, the AOF does not hold the
// data.
func (r *Rewriter) First() bool {
	return r.jobs.state().running == rewriting && r.writer.State() == aof.Waiting
}

// due reports whether an automatic rewrite should start, because the AOF has grown enough or is incomplete. It returns
// false during the backoff after failed rewrites.
func (r *Rewriter) due() bool {
	state := r.writer.State()
	if state == aof.Waiting || state == aof.On && r.writer.NeedsRewrite() {
		return !r.writer.RewriteLimited()
	}
	percentage := r.Config.Int(config.AutoAOFRewritePercentage)
	info := r.writer.Info()
	if state != aof.On || percentage <= 0 || info.CurrentSize <= r.Config.Int(config.AutoAOFRewriteMinSize) {
		return false
	}
	base := max(info.BaseSize, 1)
	growth := info.CurrentSize*100/base - 100
	if growth < percentage || r.writer.RewriteLimited() {
		return false
	}
	r.Logf(logs.Notice, "Starting automatic rewriting of AOF on %d%% growth", growth)
	return true
}

// findFiles reads the manifest from the currently configured directory and gives it to the writer. It does nothing
// unless the AOF is off. Any error has been logged.
func (r *Rewriter) findFiles() error {
	if r.writer.State() != aof.Off {
		return nil
	}
	cfg := r.aofConfig()
	manifest, err := aof.ReadManifest(&cfg)
	if err != nil {
		return err
	}
	for _, f := range manifest.Files() {
		info, err := r.FS.Stat(filepath.Join(cfg.Dir, f.Name))
		if !r.writer.HasLoaded(cfg, f.Name) && (err != nil || holdsData(r.FS, cfg.Dir, info)) {
			manifest.Unloaded = append(manifest.Unloaded, f.Name)
		}
	}
	r.writer.Adopt(cfg, manifest)
	return nil
}

// isLost reports whether the AOF should be on, but its files have been deleted or replaced. It looks once a second.
func (r *Rewriter) isLost() bool {
	now := r.now()
	if r.lookedAt.Swap(now) == now {
		return false
	}
	return r.writer.Lost() || r.startingOver.Load()
}

// startOver begins a new AOF, as if it were switched off and on. That keeps any files that are in its place. The caller
// has locked all partitions.
func (r *Rewriter) startOver() {
	if r.writer.Lost() {
		r.Logf(logs.Warning, "The AOF in %s has been deleted or replaced. Writing a new one.", r.writer.Dir)
		r.disable()
	}
	r.startingOver.Store(r.setAppendOnly(r.Config.Bool(config.AppendOnly)) != nil)
}

// errDirChanged rejects a change of dir while the AOF is on.
var errDirChanged = errors.New("the append-only file can't move while it is enabled: set appendonly to no first")

// CheckDir refuses a changed dir while the append-only file is on: its files stay where
// they are, and the next start would not find them.
func (r *Rewriter) CheckDir() error {
	if r.writer.State() != aof.Off && r.writer.Dir != r.aofConfig().Dir {
		return errDirChanged
	}
	return nil
}

// Configure applies changed settings.
func (r *Rewriter) Configure() error {
	r.writer.Configure(r.aofSettings())
	return r.setAppendOnly(r.Config.Bool(config.AppendOnly))
}

// errNotOn is why CONFIG SET cannot switch the append-only file on.
var errNotOn = errors.New("Unable to turn on AOF. Check server logs.")

// setAppendOnly switches the AOF on or off at run time. Switching on starts the rewrite that makes the AOF complete, or
// schedules it if another job is running. The cause of any error has been logged.
func (r *Rewriter) setAppendOnly(on bool) error {
	switch {
	case on == (r.writer.State() != aof.Off):
		return nil
	case !on:
		r.disable()
		return nil
	case r.lockForWriter(0) != nil, r.findFiles() != nil:
		r.unlockForWriter()
		return errNotOn
	}
	r.writer.Enable()
	if !r.beginFirst() {
		return nil
	}
	if r.open() != nil {
		r.Logf(logs.Warning,
			"The server needs to enable the AOF but can't trigger a background AOF rewrite operation. "+
				"Check the above logs for more info about the error.")
		_ = r.writer.Disable() // nothing has been written
		r.unlockForWriter()
		return errNotOn
	}
	return nil
}

// beginFirst makes the initial rewrite of a newly enabled AOF the running job, or schedules it and returns false. It
// cancels any rewrite that began before the AOF was enabled.
func (r *Rewriter) beginFirst() bool {
	switch {
	case r.jobs.begin(rewriting, false) == nil:
		return true
	case r.jobs.cancel(rewriting):
		r.Logf(logs.Notice,
			"AOF was enabled but there is already an AOF rewriting in background. Stopping background AOF and starting a rewrite now.")
	default:
		r.Logf(logs.Notice,
			"AOF was enabled but there is already another background operation. An AOF background was scheduled to start when possible.")
	}
	r.jobs.schedule(rewriting)
	return false
}

// disable switches the AOF off, and gives up a rewrite that runs or is scheduled.
func (r *Rewriter) disable() {
	err := r.writer.Disable()
	r.unlockForWriter()
	if r.jobs.unschedule(rewriting) {
		r.Logf(logs.Notice, "AOF was disabled but there is a scheduled AOF background, cancel it.")
	}
	r.jobs.cancel(rewriting)
	if err != nil {
		r.Logf(logs.Warning, "The append-only file was disabled, but may lack the last changes: %v", err)
	}
}

// lockForWriter locks the AOF before the writer is switched on. It logs its error.
func (r *Rewriter) lockForWriter(timeout time.Duration) error {
	release, err := r.locks.acquire(r.aofConfig(), timeout)
	if err == nil {
		r.writerLock.Store(&release)
	}
	return err
}

// unlockForWriter releases the lock taken by lockForWriter, if it is held.
func (r *Rewriter) unlockForWriter() {
	if release := r.writerLock.Swap(nil); release != nil {
		(*release)()
	}
}
