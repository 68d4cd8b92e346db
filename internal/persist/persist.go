// Package persist keeps the data on disk. It loads the data at startup, saves snapshots on demand, at save points and
// at shutdown, and rewrites the append-only file (AOF). Each part uses only those above it:
//
//	Libraries  the sources of the function libraries, which are saved with the keys
//	jobs       runs one save, rewrite or load at a time, as there can be only one snapshot
//	history    the replication position and the lineage of the data
//	version    chooses the RDB version of the files
//	source     turns a snapshot of the keyspace into the content of a file
//	rdbFile    keeps a snapshot that was never loaded from being replaced
//	loader     reads files into the keyspace
//	diskState  checks at startup that no file with newer data is ignored
//	aofLocks   keeps other servers away from the AOF
//	Saver      snapshots: SAVE, BGSAVE, save points
//	Rewriter   rewrites the AOF, and switches it on and off
//	Export     a snapshot for replicas
//	importer   loads the snapshot of a primary; Replication exposes exports and imports
//	Group      the snapshots of a quorum group
//	DryRun     loads an AOF for check-aof
//	Restart    keeps the disk tier across a planned restart
//	Manager    coordinates the other parts for startup, reload, cron and shutdown
package persist

import (
	"sigrun/internal/config"
	"sigrun/internal/memory"
	"sigrun/internal/storage/aof"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
)

// Manager owns a server's persistence: loading, snapshots and the AOF. It is safe for concurrent use.
type Manager struct {
	Options
	AOF         *aof.Writer
	Saver       *Saver
	Rewriter    *Rewriter
	Libraries   *Libraries
	Replication *Replication

	jobs    jobs
	history history
	version fileVersion
	file    *rdbFile
	loader  *loader
}

// New returns a Manager that has loaded nothing.
func New(o Options) *Manager {
	if o.Modules == nil {
		o.Modules = noModuleState{}
	}
	if o.Limiter == nil {
		o.Limiter = &memory.Limiter{}
	}
	m := &Manager{Options: o, Libraries: &Libraries{}}
	m.history.imports = noImports{}
	m.version.Options = &m.Options
	m.AOF = aof.NewWriter(aof.Options{
		Config: m.aofConfig(), Settings: m.aofSettings(), Feed: m.Feed, Clock: m.Clock,
		OnSafe: m.onSafe, OnDurable: m.Durable, Fatal: m.Fatal, Trouble: m.Trouble, Took: m.Took,
	}, &aof.Manifest{})
	data := &source{
		Options: &m.Options, jobs: &m.jobs, libraries: m.Libraries, history: &m.history, version: &m.version,
	}
	m.file = &rdbFile{Options: &m.Options, own: map[string]string{}}
	m.loader = &loader{
		Options: &m.Options, libraries: m.Libraries, history: &m.history, version: &m.version, file: m.file,
	}
	m.Saver = &Saver{Options: &m.Options, jobs: &m.jobs, source: data, writer: m.AOF, file: m.file}
	m.Saver.history = saveHistory{lastSave: m.now(), lastOK: true, lastSeconds: -1}
	m.Rewriter = &Rewriter{Options: &m.Options, jobs: &m.jobs, source: data, writer: m.AOF}
	m.Replication = &Replication{history: &m.history, saver: m.Saver}
	m.Replication.importer = &importer{
		opt: &m.Options, loader: m.loader, rewriter: m.Rewriter, jobs: &m.jobs, setHistory: m.Replication.SetHistory,
	}
	m.Config.OnApply(func() error {
		m.jobs.changed.Fire()
		return nil
	}, config.RDBKeySaveDelay)
	return m
}

// onSafe releases the replies that were waiting for the AOF. It caps the safe offset at the end of the feed even while
// replies need not wait, because future writes may have to wait again.
func (m *Manager) onSafe() {
	end := m.Feed.End()
	m.Safe(min(m.AOF.Safe(), end))
}

// Cron starts the job that is due. Call it about ten times a second.
func (m *Manager) Cron() {
	m.AOF.Cron()
	switch j := m.jobs.state(); {
	case j.running != idle || j.stopped || m.Replication.Emptied():
	case m.Rewriter.isLost():
		m.Keyspace.StopTheWorld(func(*keyspace.Txn) { m.Rewriter.startOver() })
	case j.scheduled[rewriting] && !m.AOF.RewriteLimited():
		m.Rewriter.startAutomatic()
	case j.scheduled[backgroundSaving], m.Saver.due():
		m.Keyspace.StopTheWorld(func(t *keyspace.Txn) { _ = m.Saver.Start(t) }) // fails only if another job was quicker
	case m.Rewriter.due():
		m.Rewriter.startAutomatic()
	}
	if m.jobs.state().scheduled[rewriting] {
		// Wake queued exports. They need not yield to a rewrite that is backing off after failures.
		m.jobs.changed.Fire()
	}
}

// Quiet reports whether no job runs or waits and the AOF is complete. Cron can wait for a
// second then.
func (m *Manager) Quiet() bool {
	j := m.jobs.state()
	return j.running == idle && !j.scheduled[backgroundSaving] && !j.scheduled[rewriting] && m.AOF.Quiet()
}

// Info returns the current persistence statistics.
func (m *Manager) Info() Info {
	i := m.Saver.info()
	i.LoadedKeys, i.ExpiredAtLoad = m.loader.loadedKeys.Load(), m.loader.expiredKeys.Load()
	i.FailedCommands = m.loader.progress.failedCommands.Load()
	return i
}

// EvictedAtStart returns how many keys of its snapshot a cache has evicted during Open.
func (m *Manager) EvictedAtStart() uint64 { return uint64(m.loader.evictedKeys.Load()) }

// ResetCounts resets the statistics for CONFIG RESETSTAT.
func (m *Manager) ResetCounts() {
	m.AOF.ResetCounts()
	m.loader.progress.failedCommands.Store(0)
}

// Loading returns the progress of the load that is under way.
func (m *Manager) Loading() LoadInfo {
	i := m.loader.progress.info()
	i.Async = m.Replication.AsyncLoading()
	return i
}

// StopJobs cancels the background job and waits until no save or rewrite runs. None
// begins until AllowJobs is called. The caller holds no worker lock.
func (m *Manager) StopJobs() {
	m.jobs.stop()
	switch {
	case m.jobs.cancel(backgroundSaving):
		m.Logf(logs.Warning, "There is a child saving an .rdb. Killing it!")
	case m.jobs.cancel(rewriting):
		m.Logf(logs.Warning, "There is a child rewriting the AOF. Killing it!")
	}
	m.jobs.wait()
}

// SnapshotBacklog returns the bytes of old values that the running snapshot has yet to write. It is 0 after the
// snapshot was cancelled, because writes then add no more.
func (m *Manager) SnapshotBacklog() int64 {
	if m.jobs.cancelled() {
		return 0
	}
	return m.Keyspace.SnapshotBytes()
}

// CancelExport cancels the running snapshot if it is for another server, because memory is short. A snapshot for the
// server's own files goes on, since writes can wait for the disk, whereas a peer may never read again.
func (m *Manager) CancelExport() {
	if x := m.Saver.export.Load(); x != nil {
		m.Logf(logs.Warning, "Memory is short. Cancelling the snapshot for another server, which does not advance.")
		x.Cancel()
	}
}

// AllowJobs undoes StopJobs when a shutdown is aborted.
func (m *Manager) AllowJobs() { m.jobs.resume() }

// Close ends all jobs and the append-only file.
func (m *Manager) Close() error {
	m.StopJobs()
	defer m.Rewriter.unlockForWriter()
	return m.AOF.Close()
}
