package migrate

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/sys/vfs"
)

// stateFile is a small JSON file in which a run tells later runs what the servers cannot. A run works without such
// files, so a failure is only a warning. The zero value stores nothing.
type stateFile struct {
	path string
	warn func(error)
}

// stateDir is the directory of the state files. The zero value stores nothing.
type stateDir struct {
	dir  string
	warn func(error)
}

// file returns the state file of a kind for the things with these names.
func (d stateDir) file(kind string, names ...string) stateFile {
	if d.dir == "" {
		return stateFile{}
	}
	name := kind + "-" + fingerprint(strings.Join(names, " ")) + ".json"
	return stateFile{path: filepath.Join(d.dir, name), warn: d.warn}
}

// fingerprint identifies a text without revealing it.
func fingerprint(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:16])
}

// read decodes the file into content. It leaves content as it is if there is no file.
func (f stateFile) read(content any) {
	if f.path == "" {
		return
	}
	text, err := vfs.ReadFile(vfs.OS(""), f.path)
	if err == nil {
		err = json.Unmarshal(text, content)
	}
	f.report(err)
}

// write makes a file that only its owner can read, because settings may be passwords.
func (f stateFile) write(content any) {
	if f.path == "" {
		return
	}
	text, err := json.Marshal(content)
	if err == nil {
		err = vfs.OS("").MkdirAll(filepath.Dir(f.path), 0o700)
	}
	if err == nil {
		err = vfs.WriteFileAtomic(vfs.OS(""), f.path, text, 0o600)
	}
	f.report(err)
}

func (f stateFile) remove() {
	if f.path != "" {
		f.report(vfs.OS("").Remove(f.path))
	}
}

func (f stateFile) report(err error) {
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.warn(err)
	}
}

// cutOverRecord holds the run IDs of the last cutover between two addresses, in either direction. After a copy by SCAN
// from a source that cannot be fenced, nothing else shows that it happened.
type cutOverRecord struct{ stateFile }

type runIDs struct{ From, To string }

func (d stateDir) cutOverBetween(one, other string) cutOverRecord {
	return cutOverRecord{d.file("cut-over", min(one, other), max(one, other))}
}

func (f cutOverRecord) record(src, dst client.Info) {
	f.write(runIDs{From: src["run_id"], To: dst["run_id"]})
}

// shows reports whether dst has taken over from src. One of them may have restarted since.
func (f cutOverRecord) shows(src, dst client.Info) bool {
	var last *runIDs
	f.read(&last)
	return last != nil && (last.From == src["run_id"] || last.To == dst["run_id"])
}
