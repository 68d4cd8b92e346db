package restore

import (
	"cmp"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"sigrun/internal/sys/vfs"
)

// Patterns for the entries of a data directory. The names of most are settings, so these go by the usual endings.
var (
	dataNames = []string{"*.rdb.search", "*.aof", "nodes*.conf", "appendonlydir", "quorum"}
	aofNames  = []string{"*.manifest"}            // in the folder of an AOF
	nodeNames = []string{"nodes*.conf", "quorum"} // in the directory of a cluster node or a member of a group
	// spareNames are copies and leftovers of snapshots, which no server loads.
	spareNames = []string{"*.rdb.*", "temp-*", "unreplicated-*", "rescued.rdb"}
	lockNames  = []string{"lock", ".*.lock", "nodes*.conf.lock"}
)

// otherServers are the names of processes that take none of Sigrun's locks.
var otherServers = []string{"valkey-server", "redis-server"}

// dirContents describes the data files in a directory. It ignores config files, logs and the like.
type dirContents struct {
	data      []string // the entries that a server may load
	snapshots []string // the RDB files in data
	aofs      []string // the appendfilename of each AOF
	inUse     bool
}

func (d Directory) inspect() (found dirContents, err error) {
	entries, err := d.FS.List(d.Path)
	if errors.Is(err, vfs.ErrNotExist) {
		return found, nil
	}
	for _, e := range entries {
		name := e.Name()
		manifests := d.matching(d.join(name), aofNames)
		for _, path := range manifests {
			found.aofs = append(found.aofs, strings.TrimSuffix(filepath.Base(path), ".manifest"))
		}
		isSnapshot := strings.HasSuffix(name, ".rdb") || d.isRenamedSnapshot(name)
		if isSnapshot {
			found.snapshots = append(found.snapshots, name)
		}
		if len(manifests) > 0 || isSnapshot || name == d.FileName || matches(name, dataNames) {
			found.data = append(found.data, name)
		}
	}
	found.inUse = vfs.Entered(d.Path) || d.hasOtherServer() || d.isLocked(".") ||
		slices.ContainsFunc(found.data, d.isLocked)
	return found, err
}

// namesToLoad returns each name under which the server of the old data may look for the new. Its settings are unknown,
// and an RDB file with another name than the default may be the server's own, or one that a user has set aside.
// With appendonly yes, Valkey and Redis load no snapshot, but take one with the AOF's name for an AOF of the old kind.
func (c dirContents) namesToLoad(chosen string) []string {
	names := slices.DeleteFunc(slices.Clone(c.snapshots), func(name string) bool { return matches(name, spareNames) })
	if chosen != "" {
		names = nil
	}
	names = slices.Concat(names, c.aofs, []string{cmp.Or(chosen, "dump.rdb")})
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// rdbMagics are how RDB files begin: with a name, and the first digit of their version.
var rdbMagics = []string{"REDIS0", "VALKEY0"}

// isRenamedSnapshot reports whether an entry is an RDB file by its content, since dbfilename may be any name. An AOF
// can begin in the same way, and so do the files that a restore is still writing.
func (d Directory) isRenamedSnapshot(name string) bool {
	if strings.HasSuffix(name, ".aof") || strings.Contains(name, stagedSuffix) {
		return false
	}
	f, err := vfs.OpenData(d.FS, d.join(name))
	if err != nil {
		return false
	}
	defer f.Close()
	var header [9]byte
	_, err = io.ReadFull(f, header[:])
	beginsWith := func(magic string) bool { return strings.HasPrefix(string(header[:]), magic) }
	return err == nil && slices.ContainsFunc(rdbMagics, beginsWith)
}

// nodesBelow returns the folders in the directory that belong to the nodes of a cluster or a group.
func (d Directory) nodesBelow() []string {
	return slices.DeleteFunc(d.matching(d.Path, []string{"*"}), func(folder string) bool {
		holdsOldData := strings.HasPrefix(filepath.Base(folder), oldDataFolder)
		return holdsOldData || len(d.matching(folder, nodeNames)) == 0
	})
}

// isLocked reports whether a lock file in a folder is held. That shows a server where vfs.Entered does not: one that is
// embedded in a program, or runs on Windows.
func (d Directory) isLocked(folder string) bool {
	return slices.ContainsFunc(d.matching(d.join(folder), lockNames), func(path string) bool {
		unlock, err := d.FS.Lock(path)
		if err == nil {
			unlock()
		}
		return errors.Is(err, vfs.ErrLocked)
	})
}

// hasOtherServer reports whether Linux shows a Valkey or Redis with this working directory.
func (d Directory) hasOtherServer() bool {
	dir, err := d.FS.Stat(d.Path)
	return err == nil && slices.ContainsFunc(d.matching("/proc", []string{"[0-9]*"}), func(process string) bool {
		name, _ := vfs.ReadFile(d.FS, process+"/comm")
		if !slices.Contains(otherServers, strings.TrimSpace(string(name))) {
			return false
		}
		cwd, err := d.FS.Stat(process + "/cwd")
		return err == nil && vfs.SameFile(dir, cwd)
	})
}

// matching returns the paths of those entries of dir that match a pattern. It is empty unless dir can be listed.
func (d Directory) matching(dir string, patterns []string) (paths []string) {
	entries, _ := d.FS.List(dir)
	for _, e := range entries {
		if matches(e.Name(), patterns) {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths
}

func matches(name string, patterns []string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		ok, _ := filepath.Match(pattern, name)
		return ok
	})
}
