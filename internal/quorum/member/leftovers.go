package member

import (
	"errors"
	"math"
	"path/filepath"

	"sigrun/internal/config"
	"sigrun/internal/persist"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/folder"
	"sigrun/internal/quorum/recovery"
	"sigrun/internal/quorum/wal"
	"sigrun/internal/sys/vfs"
)

// findLeftovers searches the data directory for the files of an earlier group, which a new group must not ignore. A
// server that has a log never helps to create a group, so it skips the search.
func (m *Member) findLeftovers() (found recovery.Files) {
	o := &m.options
	if wal.Exists(o.logOptions()) {
		return found
	}
	dir := o.Config.String(config.Dir)
	found.InSight = foldersIn(o.FS, dir)
	if rescued, ok := copyIn(o.FS, filepath.Join(dir, quorum.RescueFile)); ok {
		rescued.OfGroup = true
		found.InSight = append(found.InSight, rescued)
	}
	saved, ok := copyIn(o.FS, filepath.Join(dir, o.Config.String(config.DBFilename)))
	if ok {
		found.InSight = append(found.InSight, saved)
	}
	if !m.files.LoadsAOF() {
		found.Source = saved
	}
	return found
}

// foldersIn describes the members' folders in dir, except those that another server is using.
func foldersIn(fsys vfs.FS, dir string) (copies []recovery.Copy) {
	for _, path := range folder.Within(fsys, dir) {
		f, err := folder.Open(fsys, path)
		switch {
		case err == nil:
			origin := recovery.Origin(f.Identity().Group)
			copies = append(copies, recovery.Copy{Path: path, Origin: origin, Offset: f.Last.Offset, OfGroup: true})
			f.Close()
		case errors.Is(err, wal.ErrNoLog): // the log may have been moved into a subfolder
			copies = append(copies, foldersIn(fsys, path)...)
		case !errors.Is(err, vfs.ErrLocked): // unreadable, so assume that it has the newest data
			copies = append(copies, recovery.Copy{Path: path, Offset: math.MaxUint64, OfGroup: true})
		}
	}
	return copies
}

// copyIn describes an RDB file, or returns false if there is none.
func copyIn(fsys vfs.FS, path string) (recovery.Copy, bool) {
	at, ok := persist.PositionOfFile(fsys, path)
	return recovery.Copy{Path: path, Origin: recovery.Origin(at.ID), Offset: uint64(max(at.Offset, 0))}, ok
}
