package bus

import (
	"errors"
	"fmt"
	"path/filepath"

	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/config"
	"sigrun/internal/vfs"
)

// configFile is nodes.conf. Every save replaces it, so the lock is on a file beside it.
type configFile struct {
	fs     vfs.FS
	path   string
	unlock func()
}

func lockConfigFile(fs vfs.FS, cfg *config.Store) (f configFile, err error) {
	name := cfg.String(config.ClusterConfigFile)
	if f = (configFile{fs: fs, path: name}); !filepath.IsAbs(name) {
		f.path = filepath.Join(cfg.String(config.Dir), name)
	}
	switch f.unlock, err = fs.Lock(f.path + ".lock"); {
	case errors.Is(err, vfs.ErrLocked):
		return f, fmt.Errorf("Sorry, the cluster configuration file %s is already used by a different Cluster node. "+
			"Please make sure that different nodes use different cluster configuration files.", name)
	case err != nil:
		return f, fmt.Errorf("Can't open %s in order to acquire a lock: %w", name, err)
	}
	return f, nil
}

// load returns nil if the file is missing or empty.
func (f configFile) load(tls bool) (*nodesconf.File, error) {
	if vfs.Exists(f.fs, vfs.StagedName(f.path)) {
		if err := vfs.FinishStaged(f.fs, f.path); err != nil {
			return nil, fmt.Errorf("Finishing the last save of %s: %w", f.path, err)
		}
	}
	text, err := vfs.ReadFile(f.fs, f.path)
	switch {
	case err != nil && !errors.Is(err, vfs.ErrNotExist):
		return nil, fmt.Errorf("Loading the cluster node config from %s: %w", f.path, err)
	case len(text) == 0:
		return nil, nil
	}
	saved, err := nodesconf.Parse(string(text), tls)
	if err != nil {
		return nil, fmt.Errorf("Unrecoverable error: corrupted cluster config file %q: %w", f.path, err)
	}
	return saved, nil
}

func (f configFile) save(content *nodesconf.File) error {
	return vfs.WriteFileAtomic(f.fs, f.path, content.Format(), 0o644)
}
