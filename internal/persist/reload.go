package persist

import (
	"fmt"

	"sigrun/internal/aof"
	"sigrun/internal/keyspace"
)

// Reload saves a snapshot, empties the keyspace and loads the snapshot again
// (DEBUG RELOAD). noSave loads what is on disk; noFlush keeps what is there. t
// has its gate held and no shard entered.
func (m *Manager) Reload(t *keyspace.Txn, noSave, noFlush bool) error {
	if !noSave {
		if err := m.Saver.save(t, saveKind{patient: true}); err != nil {
			return err
		}
	}
	t.Outside(m.jobs.beginLoad)
	defer m.jobs.end()
	if _, err := m.FS.Stat(m.rdbPath()); err != nil {
		return fmt.Errorf("%s: %w", m.rdbPath(), err)
	}
	if !noFlush {
		t.EnterAll()
		t.Flush(-1, false)
		t.Leave()
		m.Libraries.FlushLibraries()
	}
	var err error
	t.Outside(func() { err = m.loader.loadRDB(noFlush) })
	return err
}

// ReloadAOF empties the keyspace and loads the append-only file again (DEBUG
// LOADAOF), after the job that runs. t has its gate held and no shard entered.
func (m *Manager) ReloadAOF(t *keyspace.Txn) error {
	t.Outside(m.jobs.beginLoad)
	defer m.jobs.end()
	if m.AOF.State() == aof.On {
		if err := m.AOF.WriteAll(); err != nil {
			return err
		}
	}
	cfg := m.aofConfig()
	manifest, err := aof.ReadManifest(&cfg)
	if err != nil {
		return err // with nothing lost
	}
	t.EnterAll()
	t.Flush(-1, false)
	t.Leave()
	m.Libraries.FlushLibraries()
	// The writer knows how long the file is: nothing may be cut off.
	t.Outside(func() { _, err = m.loader.loadAOF(manifest, cfg, false) })
	if err == nil {
		// Numbers that no file has any more are given again, as after a restart.
		m.AOF.Adopt(cfg, manifest)
	}
	return err
}
