package migrate

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"

	"sigrun/internal/net/client"
	"sigrun/internal/sys/vfs"
)

// stateFile is a small JSON file in which a run tells later runs what the servers cannot. A run works without such
// files, so a failure is only a warning. The zero value stores nothing.
type stateFile struct {
	path string
	warn func(error)
}

// stateFile returns the state file of a kind for the thing with that name.
func (j *job) stateFile(kind, name string) stateFile {
	if j.options.StateDir == "" {
		return stateFile{}
	}
	const warning = "Cannot use the state file, so a later run will not know what this one has changed (%v)."
	warn := func(err error) { j.warnedOnce.Do(func() { j.out(Checking).Warn(warning, err) }) }
	return stateFile{filepath.Join(j.options.StateDir, kind+"-"+fingerprint(name)+".json"), warn}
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
type cutOverRecord struct {
	stateFile
	source, target string // the addresses
}

type runIDs struct{ From, To string }

// ids returns the run IDs. A service that has none is known only by its address.
func (f cutOverRecord) ids(src, dst client.Info) runIDs {
	return runIDs{cmp.Or(src["run_id"], f.source), cmp.Or(dst["run_id"], f.target)}
}

func (f cutOverRecord) record(src, dst client.Info) { f.write(f.ids(src, dst)) }

// shows reports whether dst has taken over from src. One of them may have restarted since.
func (f cutOverRecord) shows(src, dst client.Info) bool {
	var last runIDs
	f.read(&last)
	now := f.ids(src, dst)
	return last.From == now.From || last.To == now.To
}
