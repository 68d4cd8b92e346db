package persist

import (
	"fmt"
	"path/filepath"

	"sigrun/internal/config"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// downloadForm is the name format of the temporary file that receives the primary's snapshot. %d is the PID.
const downloadForm = "temp-sync-%d.rdb"

// download is a copy of a primary's snapshot on disk. It remembers its first error instead
// of returning it, because a sync that fits in memory can do without the copy.
type download struct {
	*Options
	target    *rdbFile
	path      string
	file      vfs.File // nil after a failure or close
	err       error
	installed bool
	replaced  vfs.File // the old RDB file, held open across the rename; may be nil
}

// newDownload creates the file. The caller calls close.
func newDownload(target *rdbFile) *download {
	d := &download{Options: target.Options, target: target}
	d.path = filepath.Join(d.Config.String(config.Dir), fmt.Sprintf(downloadForm, d.PID))
	f, err := vfs.Create(d.FS, d.path, 0o644)
	if d.check(err) {
		d.file = &vfs.WritebackFile{File: f}
	}
	return d
}

// check reports whether err is nil. If not, it records and logs the error.
func (d *download) check(err error) bool {
	if err != nil {
		d.err = err
		d.Logf(logs.Warning, "PRIMARY <-> REPLICA sync: Can't store the snapshot on disk: %v", err)
	}
	return err == nil
}

// Write implements io.Writer. It never fails.
func (d *download) Write(p []byte) (int, error) {
	if d.err == nil {
		if _, err := d.file.Write(p); !d.check(err) {
			d.close() // the disk may be full
		}
	}
	return len(p), nil
}

// prepare does the slow part of install in advance.
func (d *download) prepare() {
	if d.err != nil || !d.check(d.file.Sync()) || !d.check(d.target.makeWay(d.rdbPath())) {
		return
	}
	// While the old file is open, the rename does not have to free its blocks.
	if f, err := vfs.OpenData(d.FS, d.rdbPath()); err == nil {
		d.replaced = f
	}
}

// install renames the prepared file to dbfilename, and reports whether that worked.
func (d *download) install() bool {
	d.installed = d.err == nil && d.check(d.FS.Rename(d.path, d.rdbPath()))
	if d.installed {
		d.target.claim(d.rdbPath())
	}
	return d.installed
}

// close syncs the directory if the file was installed, and removes the file otherwise.
func (d *download) close() {
	if d.file == nil {
		return
	}
	_ = d.file.Close() // the file is already synced, or about to be removed
	d.file = nil
	if d.installed {
		d.check(d.FS.SyncDir(filepath.Dir(d.rdbPath())))
		d.target.writeNote(d.rdbPath())
	} else {
		_ = d.FS.Remove(d.path) // if this fails, the next start removes the file
	}
	if d.replaced != nil {
		_ = d.replaced.Close() // the file is read-only
	}
}
