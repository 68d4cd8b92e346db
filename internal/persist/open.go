package persist

import (
	"errors"
	"time"

	"sigrun/internal/aof"
	"sigrun/internal/config"
	"sigrun/internal/logs"
	"sigrun/internal/rdb"
)

// Open loads the data and starts the append-only file, if it is on. Of an error
// everything has been logged: the server must exit.
func (m *Manager) Open() error {
	m.jobs.beginLoad() // clients are connected already
	defer m.jobs.end()
	m.Saver.sweepTemp()
	cfg := m.aofConfig()
	manifest, err := aof.ReadManifest(&cfg)
	if err != nil {
		return err
	}
	began := m.Clock.Mono()
	on := m.Config.Bool(config.AppendOnly)
	var loaded aof.LoadResult
	if on && manifest.Empty() {
		err = m.checkOrphans(&cfg)
	}
	switch {
	case err != nil:
	case on:
		loaded, err = m.loader.loadAOF(manifest, cfg, m.Config.Bool(config.AOFLoadTruncated))
	default:
		err = m.loader.loadRDB(false)
	}
	if err != nil {
		var damage *rdb.Error
		if errors.As(err, &damage) && damage.Kind == rdb.Corrupt {
			m.Logf(logs.Warning, "Terminating server after rdb file reading failure.")
		}
		return err
	}
	took := time.Duration(m.Clock.Mono() - began).Seconds()
	if on && loaded.Found {
		m.Logf(logs.Notice, "DB loaded from append only file: %.3f seconds", took)
	}
	m.AOF.Configure(m.aofSettings())
	m.AOF.Adopt(cfg, manifest)
	m.Dirty.Store(0)
	if on {
		if err := m.AOF.Start(loaded, m.Config.Bool(config.AOFUseRDBPreamble), m.Rewriter.writeFirstBase); err != nil {
			return err
		}
	}
	m.AOF.RemoveHistory()
	return nil
}
