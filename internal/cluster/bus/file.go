package bus

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"sigrun/internal/base/textfile"
	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/config"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// configFile loads and saves nodes.conf. Every save replaces the file, so a separate ".lock" file is locked instead.
type configFile struct {
	fs     vfs.FS
	path   string
	unlock func()
	onDisk *nodesconf.File // content last loaded or saved, or nil
}

func lockConfigFile(o Options) (f configFile, err error) {
	fs, cfg := o.FS, o.Config
	name := cfg.String(config.ClusterConfigFile)
	f = configFile{fs: fs, path: name}
	if !filepath.IsAbs(name) {
		f.path = filepath.Join(cfg.String(config.Dir), name)
	}

	f.unlock, err = fs.Lock(f.path + ".lock")
	switch {
	case errors.Is(err, vfs.ErrLocked):
		return f, fmt.Errorf("Sorry, the cluster configuration file %s is already used by a different "+
			"Cluster node. Please make sure that different nodes use different cluster configuration files.", name)
	case err != nil && vfs.Exists(fs, f.path):
		// Valkey needs no new file to start, so a full disk must not stop us.
		o.Logf(logs.Warning, "Continuing without a lock on the cluster config file: %v", err)
		f.unlock = func() {}
	case err != nil:
		return f, fmt.Errorf("Can't open %s in order to acquire a lock: %w", name, err)
	}
	return f, nil
}

// load reads and parses nodes.conf. It returns nil if the file is missing or empty.
func (f *configFile) load(tls bool) (*nodesconf.File, error) {
	if vfs.Exists(f.fs, vfs.StagedName(f.path)) {
		if err := vfs.FinishStaged(f.fs, f.path); err != nil {
			return nil, fmt.Errorf("Finishing the last save of %s: %w", f.path, err)
		}
	}
	data, err := vfs.ReadFile(f.fs, f.path)
	text := textfile.Decode(data)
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
	f.onDisk = saved
	return saved, nil
}

func (f *configFile) save(content *nodesconf.File) error {
	err := vfs.WriteFileAtomic(f.fs, f.path, content.Format(), 0o644)
	if err == nil {
		f.onDisk = content
	}
	return err
}

// holds reports whether the file on disk already matches content in everything that matters after a restart.
func (f *configFile) holds(content *nodesconf.File) bool {
	return f.onDisk != nil && canonicalForm(f.onDisk) == canonicalForm(content)
}

// canonicalForm formats content for comparison. It sorts the nodes, and clears ping times, link state and failure
// flags.
func canonicalForm(content *nodesconf.File) string {
	plain := *content
	plain.Nodes = slices.Clone(content.Nodes)
	for i := range plain.Nodes {
		n := &plain.Nodes[i]
		n.PingSent, n.PongReceived = 0, 0
		n.Connected = false
		n.Flags &^= wire.Suspected | wire.Failed
	}
	slices.SortFunc(plain.Nodes, func(a, b nodesconf.Node) int { return strings.Compare(a.ID, b.ID) })
	return string(plain.Format())
}
