package persist

import (
	"errors"
	"fmt"
	"io"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/persist/rdbstat"
	"sigrun/internal/persist/snapshot"
	"sigrun/internal/storage/aof"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/vfs"
)

// A reload reads its files twice. The first pass decodes everything and keeps nothing, so
// a file that can't be loaded costs no data, and no memory for a second data set.

// errDiverges refuses a reload that would change the data without replicating the change.
var errDiverges = errors.New("the file's data may differ from the data on this server's replicas or primary")

// Reload saves a snapshot, empties the keyspace and loads the snapshot again (DEBUG
// RELOAD). noSave loads what is on disk; noFlush keeps the other keys. If the file is
// missing or damaged the data stay as they are. t holds its worker lock and no partition.
func (m *Manager) Reload(t *keyspace.Txn, noSave, noFlush bool) error {
	t.Locks.WithoutWorkerLock(m.loader.replacing.Lock)
	defer m.loader.replacing.Unlock()
	if !noSave {
		if err := m.Saver.save(t, saveKind{waitsForSave: true}); err != nil {
			return err
		}
	}
	t.Locks.WithoutWorkerLock(m.jobs.beginLoad)
	defer m.jobs.end()
	f, err := vfs.OpenData(m.FS, m.rdbPath())
	if err != nil {
		return err
	}
	defer f.Close()
	if now := m.history.at(m.Feed.SnapshotPos(nil)); noSave && now.ID != "" &&
		readHead(m.FS, m.rdbPath()).position != now {
		return errDiverges
	}
	if noSave { // a file that we have just saved needs no validation
		t.Locks.WithoutWorkerLock(func() { _, err = m.tryRDB(f) })
		if err == nil {
			_, err = f.Seek(0, io.SeekStart)
		}
		if err != nil {
			return &snapshot.LoadError{Path: m.rdbPath(), Err: err}
		}
	}
	if !noFlush {
		m.dropData(t)
	}
	t.Locks.WithoutWorkerLock(func() { _, err = m.loader.loadFile(f, noFlush) })
	return err
}

// ReloadAOF empties the keyspace and loads the AOF again (DEBUG LOADAOF), after the running
// job. If a file is missing or damaged the data stay as they are. t holds its worker lock and no
// partition.
func (m *Manager) ReloadAOF(t *keyspace.Txn) error {
	t.Locks.WithoutWorkerLock(m.loader.replacing.Lock)
	defer m.loader.replacing.Unlock()
	t.Locks.WithoutWorkerLock(m.jobs.beginLoad)
	defer m.jobs.end()
	if m.AOF.State() == aof.On {
		if err := m.AOF.WriteAll(); err != nil {
			return err
		}
	} else if m.history.active() {
		return errDiverges
	}
	cfg := m.aofConfig()
	manifest, err := aof.ReadManifest(&cfg)
	if err == nil {
		t.Locks.WithoutWorkerLock(func() { err = m.tryAOF(manifest, cfg) })
	}
	if err != nil {
		return err
	}
	m.dropData(t)
	// Never truncate the AOF here: the open writer relies on its length. Skip commands with unknown options. The dry
	// run cannot detect them, and failing after dropData would leave the keyspace half loaded.
	t.Locks.WithoutWorkerLock(func() {
		_,
			err = m.loader.loadAOF(manifest, cfg, false, aof.Tolerance{SkipUnknown: true})
	})
	if err == nil {
		// Sequence numbers that no file uses any more are reused, as after a restart.
		m.AOF.Adopt(cfg, manifest)
	}
	return err
}

func (m *Manager) dropData(t *keyspace.Txn) {
	t.LockAll()
	t.Global().Flush(-1, false)
	t.Unlock()
	m.Libraries.FlushLibraries()
}

// tryRDB validates an RDB file without changing the keyspace. It returns the size of the RDB in bytes.
func (m *Manager) tryRDB(f vfs.File) (int64, error) {
	o := m.rdbRules()
	o.Log = m.logWarnings
	stats, err := rdbstat.Try(f, o)
	return stats.Bytes, err
}

// tryAOF validates the AOF without executing its commands.
func (m *Manager) tryAOF(manifest *aof.Manifest, cfg aof.Config) error {
	cfg.Logf = m.logWarnings
	loaded, err := aof.Load(manifest, &aof.LoadOptions{
		Space:  m.Keyspace.Space(),
		Config: cfg, Clock: m.Clock, Apply: m.tryCommand, NewFile: func(string) {},
		Tolerance: aof.Tolerance{SkipUnknown: m.Config.Bool(config.AOFSkipUnknownCommands)},
		LoadRDB:   func(f vfs.File, _ string) (int64, error) { return m.tryRDB(f) },
	})
	if err == nil && !loaded.Found {
		return fmt.Errorf("%s: %w", cfg.ManifestPath(), vfs.ErrNotExist)
	}
	return err
}

// tryCommand returns an error for a command that would end a replay.
func (m *Manager) tryCommand(args [][]byte) error {
	if !m.knows(args) {
		return aof.UnknownCommandError("unknown command '" + string(args[0]) + "'")
	}
	if m.Commands != nil {
		if _, err := command.Resolve(m.Commands.LookupReplayed(args[0]), args); err != nil {
			return aof.SyntaxError(err.Error())
		}
	}
	if len(args) == 2 && command.Is(args[0], "select") {
		if db, ok := num.ParseInt(args[1]); !ok || db < 0 || db >= int64(m.Keyspace.Databases()) {
			return fmt.Errorf("there is no database %s", args[1])
		}
	}
	return nil
}
