package persist

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"sigrun/internal/config"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// rdbFile keeps a new snapshot from replacing one whose data the server has never had: a backup that an operator has
// put in place, the file under a new dbfilename, or that of another server. It is safe for concurrent use.
type rdbFile struct {
	*Options
	inGroup atomic.Bool

	mu  sync.Mutex
	own map[string]string // by path, the digest of the file that this process has loaded or saved
}

// notePath is where the digest of the server's own file outlives the process. That is needed where a start does not
// load the file, because it has an AOF or a group's log.
func notePath(path string) string {
	return filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+".own")
}

// claim lets later snapshots replace the file that is at path now.
func (r *rdbFile) claim(path string) { r.setOwn(path, digestOf(r.FS, path)) }

// writeNote passes the claim on to the next process.
func (r *rdbFile) writeNote(path string) {
	if r.inGroup.Load() || r.Config.Bool(config.AppendOnly) {
		_ = vfs.WriteFileAtomic(r.FS, notePath(path), []byte(r.claimed(path)), 0o644) // at worst the file is kept
	}
}

// recall takes over the claim of the previous process.
func (r *rdbFile) recall(path string) {
	if digest, err := vfs.ReadFile(r.FS, notePath(path)); err == nil {
		r.setOwn(path, string(digest))
	}
}

// disown withdraws a claim.
func (r *rdbFile) disown(path string) {
	r.setOwn(path, "")
	_ = r.FS.Remove(notePath(path)) // there may be none
}

func (r *rdbFile) setOwn(path, digest string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.own[path] = digest
}

func (r *rdbFile) claimed(path string) (digest string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.own[path]
}

func (r *rdbFile) isOwn(path string) bool {
	digest := r.claimed(path)
	return digest != "" && digest == digestOf(r.FS, path)
}

// maxKept bounds the kept files of one snapshot. Two servers that save under one name would fill the disk with them.
const maxKept = 10

var errTooManyKept = fmt.Errorf("%d files are kept already. Delete some, and give each server its own dbfilename",
	maxKept)

// makeWay is called before the file at path is replaced. Unless that file is claimed or has no data, it is kept under
// another name, which may take long. After an error, it must not be replaced.
func (r *rdbFile) makeWay(path string) error {
	info, err := r.FS.Stat(path)
	isEmpty := errors.Is(err, vfs.ErrNotExist) || err == nil && (!info.Mode().IsRegular() || info.Size() == 0)
	if isEmpty || r.isOwn(path) || !readHead(r.FS, path).hasData {
		return nil
	}
	if err == nil {
		err = r.keep(path, info)
	}
	if err != nil {
		r.Logf(logs.Warning, "Can't replace %s, because this server has not loaded it, and can't keep a copy: %s",
			path, vfs.Reason(err))
	}
	return err
}

func (r *rdbFile) keep(path string, info vfs.FileInfo) error {
	earlier, _ := vfs.Glob(r.FS, path+".kept-*") // after an error we just keep another one
	// An init container may put the same file in place at each start.
	if slices.ContainsFunc(earlier, func(kept string) bool { return sameContent(r.FS, path, kept) }) {
		return nil
	}
	if len(earlier) >= maxKept {
		return errTooManyKept
	}
	kept, err := vfs.FreeName(r.FS, path+".kept-"+info.ModTime().UTC().Format("20060102-150405.000"))
	if err != nil {
		return err
	}
	// After a rename, a crash would leave no snapshot, and the next start would be empty.
	hasRoom := r.FS.Available(filepath.Dir(path)) >= 2*info.Size()
	if !hasRoom || vfs.Copy(r.FS, path, 0, kept) != nil {
		err = r.FS.Rename(path, kept)
	}
	if err == nil {
		r.Logf(logs.Warning, "This server has not loaded the file that it found at %s, and keeps it as %s", path, kept)
	}
	return err
}

// digestOf tells files apart by their size and the bytes at both ends, where an RDB has its time and its checksum. It
// is empty if the file cannot be read.
func digestOf(fsys vfs.FS, path string) string {
	info, sum, err := sumOfEnds(fsys, path)
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%d %08x\n", info.Size(), sum)
}

func sumOfEnds(fsys vfs.FS, path string) (info vfs.FileInfo, sum uint32, err error) {
	const endSize = 4096
	if info, err = fsys.Stat(path); err != nil {
		return nil, 0, err
	}
	f, err := vfs.OpenData(fsys, path)
	if err != nil {
		return nil, 0, err
	}
	hash := crc32.NewIEEE()
	_, err = io.Copy(hash, io.MultiReader(
		io.NewSectionReader(f, 0, endSize), io.NewSectionReader(f, max(info.Size()-endSize, 0), endSize)))
	return info, hash.Sum32(), errors.Join(err, f.Close())
}

// sameContent reports whether two files can be read and are equal.
func sameContent(fsys vfs.FS, a, b string) bool {
	if digestOf(fsys, a) != digestOf(fsys, b) {
		return false
	}
	sumA, errA := sumOfFile(fsys, a)
	sumB, errB := sumOfFile(fsys, b)
	return errA == nil && errB == nil && bytes.Equal(sumA, sumB)
}

func sumOfFile(fsys vfs.FS, path string) ([]byte, error) {
	f, err := vfs.OpenData(fsys, path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, f)
	return sum.Sum(nil), err
}
