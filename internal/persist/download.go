package persist

import (
	"fmt"
	"path/filepath"

	"sigrun/internal/config"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// downloadForm is the name of the file that a process copies its primary's snapshot to.
const downloadForm = "temp-sync-%d.rdb"

// download is a copy of a primary's snapshot on disk. It remembers its first error instead
// of returning it, because a sync that fits in memory can do without the copy.
type download struct {
	*Options
	path      string
	file      vfs.File // nil if it has failed or is closed
	err       error
	installed bool
	replaced  vfs.File // the earlier dbfilename, or nil
}

// newDownload creates the file. The caller calls close.
func newDownload(o *Options) *download {
	d := &download{Options: o, path: filepath.Join(o.Config.String(config.Dir), fmt.Sprintf(downloadForm, o.PID))}
	f, err := vfs.Create(d.FS, d.path, 0o644)
	if d.check(err) {
		d.file = &vfs.WritebackFile{File: f}
	}
	return d
}

// check reports whether err is nil. Otherwise it notes and logs it.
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
	if d.err != nil || !d.check(d.file.Sync()) {
		return
	}
	// While the old file is open, the rename does not have to free its blocks.
	if f, err := vfs.OpenData(d.FS, d.rdbPath()); err == nil {
		d.replaced = f
	}
}

// install makes the prepared file dbfilename, and reports whether that worked.
func (d *download) install() bool {
	d.installed = d.err == nil && d.check(d.FS.Rename(d.path, d.rdbPath()))
	return d.installed
}

// close makes the installation durable, or else removes the file.
func (d *download) close() {
	if d.file == nil {
		return
	}
	_ = d.file.Close() // it is synced or unwanted
	d.file = nil
	if d.installed {
		d.check(d.FS.SyncDir(filepath.Dir(d.rdbPath())))
	} else {
		_ = d.FS.Remove(d.path) // otherwise the next start removes it
	}
	if d.replaced != nil {
		_ = d.replaced.Close() // it was not even read
	}
}
