package aof

import (
	"errors"
	"slices"

	"sigrun/internal/sys/vfs"
)

// Open files take writes even after somebody has deleted the directory, or has copied a backup over it. Either changes
// the manifest, so the writer remembers the time of the one that it knows.

// errLost keeps a rewrite from deleting files that only have the names of this writer's.
var errLost = errors.New("the files have been deleted or replaced")

// storeManifest is writeManifest for the writer's own manifest. REQUIRES: w.admin.
func (w *Writer) storeManifest(m *Manifest) (placed bool, err error) {
	placed, err = w.writeManifest(m)
	if placed {
		w.noteManifest()
	}
	return placed, err
}

// noteManifest takes the manifest on disk for w.manifest. REQUIRES: w.admin.
func (w *Writer) noteManifest() {
	w.manifestTime = nil
	if info, err := w.FS.Stat(w.ManifestPath()); err == nil {
		w.manifestTime = new(info.ModTime())
	}
}

// isLost reports whether the manifest on disk is no longer the writer's. REQUIRES: w.admin.
func (w *Writer) isLost() bool {
	if w.manifestTime == nil {
		return false
	}
	info, err := w.FS.Stat(w.ManifestPath())
	return errors.Is(err, vfs.ErrNotExist) || err == nil && !info.ModTime().Equal(*w.manifestTime)
}

// Lost reports whether the writer is on, but a start would not find what it writes. It does not wait for a rewrite.
func (w *Writer) Lost() bool {
	if !w.admin.TryLock() {
		return false
	}
	defer w.admin.Unlock()
	return w.State() == On && w.isLost()
}

// HasLoaded reports whether the server has loaded or written the named file of the AOF at c.
func (w *Writer) HasLoaded(c Config, name string) bool {
	w.admin.Lock()
	defer w.admin.Unlock()
	return w.Dir == c.Dir && w.manifest.needs(name) && !slices.Contains(w.manifest.Unloaded, name) && !w.isLost()
}
