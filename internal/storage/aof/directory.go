package aof

import (
	"errors"
	"path/filepath"
	"strconv"
	"strings"

	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// Several servers may share the directory if each has its own appendfilename. This file
// is about what lies there besides the files that the manifest names.

// NameOf returns the appendfilename that a manifest, a base or an increment belongs to,
// going by its file name. Any other name is returned as it is.
func NameOf(file string) string {
	if name, ok := strings.CutSuffix(file, manifestSuffix); ok {
		return name
	}
	for _, suffix := range []string{baseSuffix + rdbSuffix, baseSuffix + aofSuffix, incrSuffix + aofSuffix} {
		numbered, ok := strings.CutSuffix(file, suffix)
		seq := filepath.Ext(numbered)
		if _, err := strconv.ParseUint(strings.TrimPrefix(seq, "."), 10, 63); ok && err == nil {
			return strings.TrimSuffix(numbered, seq)
		}
	}
	return file
}

// IsPart reports whether file is named like a base or an increment.
func IsPart(file string) bool {
	return NameOf(file) != file && !strings.HasSuffix(file, manifestSuffix)
}

// IsLoadable reports whether file is named like a part of an AOF, or like an AOF in one file. The base that a rewrite
// is writing has such a name too, but may end anywhere.
func IsLoadable(file string) bool {
	return IsPart(file) || strings.HasSuffix(file, aofSuffix) && !strings.HasPrefix(file, tempBasePrefix)
}

// ManifestPath is where the manifest is.
func (c *Config) ManifestPath() string { return c.path(c.manifestName()) }

// Lock keeps other servers and check-aof from changing the files until unlock is called.
// ok is false if one of them holds the lock. If the directory is missing or the file system
// has no locks it succeeds without one.
func (c *Config) Lock() (unlock func(), ok bool) {
	unlock, err := c.FS.Lock(c.path("." + c.Name + ".lock"))
	switch {
	case err == nil:
		return unlock, true
	case errors.Is(err, vfs.ErrLocked):
		return nil, false
	case !errors.Is(err, vfs.ErrNotExist):
		c.Logf(logs.Warning, "Can't lock the AOF %s: %s. Make sure that no other server uses it.",
			c.path(c.Name), vfs.Reason(err))
	}
	return func() {}, true
}

// AdoptFirstBase makes file the base of the empty manifest m, if it has the name of the
// very first base. A start that dies before it has written the manifest leaves one.
func (c *Config) AdoptFirstBase(m *Manifest, file string) bool {
	with := m.clone()
	if with.addBase(c.Name, strings.HasSuffix(file, rdbSuffix)) != file {
		return false
	}
	*m = *with
	return true
}

// sweep removes what a rewrite left behind when the process died. It logs its error.
func (w *Writer) sweep(loaded LoadResult) error {
	if w.manifest.Empty() {
		if err := w.keepFirstRewrite(loaded.Found); err != nil {
			return err
		}
	}
	for _, name := range []string{w.tempBaseName(), w.tempIncrName(), w.tempManifestName()} {
		_ = w.FS.Remove(w.path(name)) // usually the file does not exist
	}
	return nil
}

// keepFirstRewrite is for a start that has found no AOF. If a process has died while it switched the AOF on, its files
// cannot be loaded, but they are the only trace of the writes since the last snapshot. The base is kept only if there
// is no snapshot, since the disk may have no room for it beside the new one. keepFirstRewrite logs its error.
func (c *Config) keepFirstRewrite(hasSnapshot bool) error {
	if !vfs.Exists(c.FS, c.path(c.tempIncrName())) {
		return nil
	}
	c.Logf(logs.Warning, "The previous server stopped before its first AOF rewrite had ended. "+
		"Its incomplete files can't be loaded, so any writes that no snapshot has are missing.")
	if !hasSnapshot {
		if err := c.renameToBackup(c.tempBaseName()); err != nil {
			return err
		}
	}
	return c.renameToBackup(c.tempIncrName())
}

// renameToBackup moves the named file to a backup name, unless it is missing or empty. Call it before replacing or
// removing a file whose data may exist nowhere else. It logs its error.
func (c *Config) renameToBackup(name string) error {
	info, err := c.FS.Stat(c.path(name))
	if errors.Is(err, vfs.ErrNotExist) || err == nil && (info.Size() == 0 || info.IsDir()) {
		return nil
	}
	var kept string
	if err == nil {
		kept, err = vfs.FreeName(c.FS, c.path(name)+".kept")
	}
	if err == nil {
		err = c.FS.Rename(c.path(name), kept)
	}
	if err != nil {
		c.Logf(logs.Warning, "Can't set the append-only file %s aside: %s", name, vfs.Reason(err))
		return err
	}
	c.Logf(logs.Warning, "The AOF file %s was never loaded, so it was renamed to %s instead of being deleted",
		name, kept)
	return nil
}
