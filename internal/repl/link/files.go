package link

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"sigrun/internal/config"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/telemetry/history"
)

// The name of a file of unreplicated writes has this prefix, the time, the owner and one of the extensions.
const (
	unreplicatedPrefix = "unreplicated-"

	commandsFile  = ".aof"
	snapshotFile  = ".rdb"
	temporaryFile = ".tmp"
)

// keptFiles is how many of the newest files to keep, by extension. A server writes one file at a time and removes old
// ones afterwards, so any of its temporary files found then was left by a crash.
var keptFiles = map[string]int{commandsFile: 3, snapshotFile: 1, temporaryFile: 0}

// owner returns the part of a file's name that tells this server from others that share its directory.
// Servers that run at the same time differ in where they listen, and a restart keeps that.
func (d *driver) owner() string {
	host, _ := os.Hostname() // on error, the settings still tell servers on one host apart
	identity := []string{host}
	for _, id := range []config.ID{config.Bind, config.Port, config.TLSPort, config.UnixSocket, config.DBFilename} {
		identity = append(identity, d.Config.Text(id))
	}
	return fmt.Sprintf("-%08x", crc32.ChecksumIEEE([]byte(strings.Join(identity, "\n"))))
}

// saveFile writes a new file of unreplicated writes in dir, durably or not at all. It leaves half
// of the free disk space to the AOF and to snapshots.
func (d *driver) saveFile(extension string, write func(w io.Writer) error) (path string, err error) {
	dir := d.Config.String(config.Dir)
	stamp := d.Clock.Wall().Time().UTC().Format("20060102-150405.000")
	path = filepath.Join(dir, unreplicatedPrefix+stamp+d.owner()+extension)
	room := d.FS.Available(dir) / 2
	err = vfs.ReplaceFile(d.FS, path, path+temporaryFile, 0o600, func(w io.Writer) error {
		return write(&limitedWriter{w, room})
	})
	if err == nil {
		d.Event(history.Unreplicated, filepath.Base(path))
	}
	return path, err
}

// reportOldFiles adds a HISTORY event for each file of unreplicated writes from an earlier run, because the operator
// may not have seen it yet.
func (d *driver) reportOldFiles() {
	for _, file := range d.ownFiles(d.Config.String(config.Dir)) {
		if filepath.Ext(file.Name()) != temporaryFile {
			d.Event(history.Unreplicated, file.Name())
		}
	}
}

var errDiskShare = errors.New("the file would take more than half of the free disk space")

// limitedWriter refuses to write more than room bytes in all.
type limitedWriter struct {
	to   io.Writer
	room int64
}

func (w *limitedWriter) Write(b []byte) (int, error) {
	w.room -= int64(len(b))
	if w.room < 0 {
		return 0, errDiskShare
	}
	return w.to.Write(b)
}

// ownFiles returns this server's files of unreplicated writes, the newest first.
func (d *driver) ownFiles(dir string) []fs.FileInfo {
	files, _ := d.FS.List(dir)
	owner := d.owner()
	files = slices.DeleteFunc(files, func(file fs.FileInfo) bool {
		return !strings.HasPrefix(file.Name(), unreplicatedPrefix) || !strings.Contains(file.Name(), owner+".")
	})
	slices.Reverse(files) // the names sort by time
	return files
}

// removeOldFiles deletes this server's files beyond the limits in keptFiles. A failed deletion is retried after the
// next file is saved.
//
// A snapshot also stays while it is more than twice as large as every newer one, so all of them take
// less than twice the space of the largest. If a primary loses its data twice in a row, the second
// snapshot holds next to nothing.
func (d *driver) removeOldFiles() {
	dir := d.Config.String(config.Dir)
	seen := map[string]int{}
	var largestNewer int64
	for _, file := range d.ownFiles(dir) {
		extension := filepath.Ext(file.Name())
		limit, known := keptFiles[extension]
		seen[extension]++
		stays := !known || seen[extension] <= limit
		if extension == snapshotFile {
			stays = stays || file.Size() > 2*largestNewer
			largestNewer = max(largestNewer, file.Size())
		}
		if stays {
			continue
		}
		path := filepath.Join(dir, file.Name())
		if err := d.FS.Remove(path); err == nil {
			d.Logf(logs.Notice, "Removed %s, an older file of unreplicated writes.", path)
		}
	}
}
