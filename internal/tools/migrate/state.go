package migrate

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"
	"strings"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/migrate/remote"
)

// note is a small file in which a run tells later runs what the servers cannot. A run works
// without its notes, so a failure is only a warning. The zero note keeps nothing.
type note struct {
	path string
	warn func(error)
}

// notebook is the folder of the notes. The zero notebook keeps nothing.
type notebook struct {
	dir  string
	warn func(error)
}

// noteOn returns the note of a kind about the things with these names.
func (b notebook) noteOn(kind string, names ...string) note {
	if b.dir == "" {
		return note{}
	}
	name := kind + "-" + fingerprint(strings.Join(names, " ")) + ".json"
	return note{path: filepath.Join(b.dir, name), warn: b.warn}
}

func fingerprint(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:16])
}

// read leaves content as it is if there is no note.
func (n note) read(content any) {
	if n.path == "" {
		return
	}
	text, err := vfs.ReadFile(vfs.OS(""), n.path)
	if err == nil {
		err = json.Unmarshal(text, content)
	}
	n.report(err)
}

// write makes a file that only its owner can read, because settings may be passwords.
func (n note) write(content any) {
	if n.path == "" {
		return
	}
	text, err := json.Marshal(content)
	if err == nil {
		err = vfs.OS("").MkdirAll(filepath.Dir(n.path), 0o700)
	}
	if err == nil {
		err = vfs.WriteFileAtomic(vfs.OS(""), n.path, text, 0o600)
	}
	n.report(err)
}

func (n note) remove() {
	if n.path != "" {
		n.report(vfs.OS("").Remove(n.path))
	}
}

func (n note) report(err error) {
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		n.warn(err)
	}
}

// cutOverNote holds the run IDs of the last cut-over between two addresses, in either direction.
// After a copy by SCAN from a source that cannot be fenced, nothing else shows that it happened.
type cutOverNote struct{ note }

type runIDs struct{ From, To string }

func (b notebook) cutOverBetween(one, other string) cutOverNote {
	return cutOverNote{b.noteOn("cut-over", min(one, other), max(one, other))}
}

func (n cutOverNote) record(src, dst remote.Info) { n.write(runIDs{src["run_id"], dst["run_id"]}) }

// shows reports whether dst has taken over from src. One of them may have restarted since.
func (n cutOverNote) shows(src, dst remote.Info) bool {
	var last *runIDs
	n.read(&last)
	return last != nil && (last.From == src["run_id"] || last.To == dst["run_id"])
}
