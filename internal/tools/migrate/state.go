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
)

// stateFile is a small JSON file in which a run tells later runs what the servers cannot. A run works without such
// files, so a failure is only a warning. The zero value stores nothing.
type stateFile struct {
	path string
	warn func(error)
}

// stateFile returns the state file of a kind for the thing with that name.
func (j *job) stateFile(kind, name string) stateFile {
	return j.stateFileAt(kind + "-" + fingerprint(name) + ".json")
}

// stateFiles returns all state files of a kind.
func (j *job) stateFiles(kind string) (files []stateFile) {
	entries, _ := vfs.OS("").List(j.options.StateDir) // writing a file reports a folder that does not work
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), kind+"-") && strings.HasSuffix(entry.Name(), ".json") {
			files = append(files, j.stateFileAt(entry.Name()))
		}
	}
	return files
}

func (j *job) stateFileAt(name string) stateFile {
	if j.options.StateDir == "" {
		return stateFile{}
	}
	const warning = "Cannot use the state file, so a later run will not know what this one has changed (%v)."
	warn := func(err error) { j.warnedOnce.Do(func() { j.out(Checking).Warn(warning, err) }) }
	return stateFile{filepath.Join(j.options.StateDir, name), warn}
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
