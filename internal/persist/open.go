package persist

import (
	"errors"
	"fmt"

	"sigrun/internal/config"
	"sigrun/internal/persist/rdbstat"
	"sigrun/internal/storage/aof"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// Open loads the data and starts the AOF, if it is on. It logs its error, after which the
// server must exit.
func (m *Manager) Open() (err error) {
	m.jobs.beginLoad() // clients are connected already
	defer m.jobs.end()
	if m.Config.Bool(config.AppendOnly) {
		err = m.openAOF()
	} else {
		err = m.openSnapshot()
	}
	if err != nil {
		m.Rewriter.unlockForWriter()
	}
	var damage *rdb.Error
	if errors.As(err, &damage) && damage.Kind == rdb.Corrupt {
		m.Logf(logs.Warning, "Terminating server after rdb file reading failure.")
	}
	m.Dirty.Store(0)
	return err
}

// openSnapshot loads the data at startup when appendonly is no.
func (m *Manager) openSnapshot() error {
	found, err := m.prepare()
	if err != nil {
		return err
	}
	if err := found.checkIgnoredAOF(); err != nil {
		return err
	}
	if found.snapshot.aofID != unknownAOF && found.snapshot.aofID == identify(found.cfg) {
		m.AOF.Adopt(found.cfg, found.manifest) // the snapshot has all its data
	}
	if position, resumed := m.resume(nil); resumed {
		m.file.claim(m.rdbPath())
		m.history.restore(position, m.Keyspace.Databases())
	} else if err := m.loader.loadRDB(); err != nil {
		return err
	}
	if len(found.manifest.History) == 0 {
		return nil
	}
	if unlock, ok := found.cfg.Lock(); ok { // otherwise the files are another server's
		defer unlock()
		if m.Rewriter.findFiles() == nil {
			m.AOF.RemoveHistory()
		}
	}
	return nil
}

// openAOF loads the data and starts the AOF writer at startup when appendonly is yes.
func (m *Manager) openAOF() error {
	if err := m.Rewriter.lockForWriter(lockTimeout); err != nil {
		return err
	}
	found, err := m.prepare()
	if err == nil && found.manifest.Empty() {
		err = found.checkUnlisted()
	}
	if err != nil {
		return err
	}
	loaded, err := m.loadForAOF(found)
	if err != nil {
		return err
	}
	if loaded.Failures.Count > 0 { // a rewrite must not delete what these commands have written
		found.manifest.Unloaded = found.aofFiles
	}
	// The base may consist of commands, or date from before the previous server's last upgrade.
	m.version.keepNewer(found.snapshot.version)
	m.AOF.Configure(m.aofSettings()) // a client may have changed the settings during the load
	m.AOF.Adopt(found.cfg, found.manifest)
	if err := m.AOF.Start(loaded, m.Config.Bool(config.AOFUseRDBPreamble), m.Rewriter.writeFirstBase); err != nil {
		return err
	}
	m.AOF.RemoveHistory()
	return nil
}

// loadForAOF loads the AOF or, if there is none yet, the snapshot.
func (m *Manager) loadForAOF(found *diskState) (aof.LoadResult, error) {
	if loaded, resumed := m.resumeAOF(found); resumed {
		m.history.restore(loaded.Position, m.Keyspace.Databases())
		return loaded, found.checkSnapshot(m.file)
	}
	if !found.hasAOF() && found.snapshot.hasData {
		m.Logf(logs.Notice, "There is no AOF yet. Loading the snapshot %s and creating the AOF from it.",
			m.rdbPath())
		return aof.LoadResult{Found: true}, m.loader.loadRDB()
	}
	began := m.Clock.Mono()
	loaded, err := m.loader.loadAOF(found.manifest, found.cfg, m.Config.Bool(config.AOFLoadTruncated), aof.Tolerance{
		SkipUnknown: m.Config.Bool(config.AOFSkipUnknownCommands),
		Strict:      m.Config.Int(config.PropagationErrorBehavior) == config.PropagationErrorPanic,
	})
	if err != nil || !loaded.Found {
		return loaded, err
	}
	m.Logf(logs.Notice, "DB loaded from append only file: %.3f seconds", m.Clock.Mono().Sub(began).Seconds())
	m.history.restore(loaded.Position, m.Keyspace.Databases())
	return loaded, found.checkSnapshot(m.file)
}

// prepare cleans up after the previous process, and then inspects the RDB and AOF files on disk.
func (m *Manager) prepare() (*diskState, error) {
	m.Saver.sweepTemp(tempForm)
	m.Saver.sweepTemp(downloadForm)
	if err := errors.Join(m.Saver.CheckDir(), m.finishStaged()); err != nil {
		return nil, err
	}
	m.file.recall(m.rdbPath())
	return newDiskState(&m.Options)
}

// finishStaged restores a bind-mounted RDB file from its staged copy if the previous process died while overwriting it.
// A valid RDB file is left alone, because an operator may have put it there since.
func (m *Manager) finishStaged() error {
	path := m.rdbPath()
	if !vfs.Exists(m.FS, vfs.StagedName(path)) {
		return nil
	}
	f, err := vfs.OpenData(m.FS, path)
	if err == nil {
		_, err = rdbstat.Try(f, m.rdbRules())
		_ = f.Close() // the file is read-only
	}
	// Without a checksum, a half-overwritten file may look valid.
	if err == nil && !m.Config.Bool(config.RDBChecksum) {
		err = fmt.Errorf(
			"an interrupted save may have damaged %s, and rdbchecksum is off: replace it with the staged copy %s, "+
				"or delete the staged copy to load the file as it is",
			path, vfs.StagedName(path))
		m.Logf(logs.Warning, "Fatal error: %v", err)
		return err
	}
	if !errors.As(err, new(*rdb.Error)) {
		m.Logf(logs.Warning, "Ignoring %s, which was left by an interrupted save.", vfs.StagedName(path))
		return nil
	}
	m.Logf(logs.Warning, "An interrupted save has damaged %s. Restoring it from %s", path, vfs.StagedName(path))
	if err = vfs.FinishStaged(m.FS, path); err != nil {
		m.Logf(logs.Warning, "Fatal error: can't restore the RDB file: %v", err)
	}
	return err
}
