package persist

import (
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/config"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

func contentOf(t *testing.T, fsys vfs.FS) []byte {
	content, err := vfs.ReadFile(fsys, "/dump.rdb")
	testkit.NoError(t, err)
	return content
}

func snapshotOf(t *testing.T, keys int) []byte {
	mem := vfs.NewMem()
	opened(t, mem, 0).leave(keys)
	return contentOf(t, mem)
}

func put(t *testing.T, fsys vfs.FS, snapshot []byte) {
	testkit.NoError(t, vfs.WriteFileAtomic(fsys, "/dump.rdb", snapshot, 0o600))
}

func keysIn(t *testing.T, fsys vfs.FS, path string) int {
	content, err := vfs.ReadFile(fsys, path)
	testkit.NoError(t, err)
	r := newRig(t, vfs.NewMem())
	put(t, r.FS, content)
	testkit.NoError(t, r.Open())
	return r.len()
}

// keptKeys lists how many keys each kept snapshot has, sorted as text.
func keptKeys(t *testing.T, fsys vfs.FS) string {
	paths, err := vfs.Glob(fsys, "/*.rdb.kept-*")
	testkit.NoError(t, err)
	var counts []string
	for _, path := range paths {
		counts = append(counts, strconv.Itoa(keysIn(t, fsys, path)))
	}
	slices.Sort(counts)
	return strings.Join(counts, " ")
}

func expectKept(t *testing.T, fsys vfs.FS, want string) {
	t.Helper()
	if got := keptKeys(t, fsys); got != want {
		t.Errorf("the kept snapshots have %q keys, want %q", got, want)
	}
}

func TestOwnSnapshotsAreReplaced(t *testing.T) {
	for _, settings := range [][]string{nil, withAOF} {
		mem := vfs.NewMem()
		put(t, mem, snapshotOf(t, 1))
		for range 3 {
			r := opened(t, dated{mem, time.Unix(1, 0), time.Unix(2, 0)}, 1, settings...)
			testkit.NoError(t, r.save())
			r.leave(1)
		}
		expectKept(t, mem, "")
	}
}

func TestBackupsPutInPlaceAreKept(t *testing.T) {
	mem := vfs.NewMem()
	r := opened(t, mem, 0)
	var backups [][]byte
	for keys := range 3 {
		r.fill(keys + 1)
		testkit.NoError(t, r.save())
		backups = append(backups, contentOf(t, mem))
	}
	for _, backup := range [][]byte{backups[0], backups[1], backups[0], snapshotOf(t, 7), snapshotOf(t, 0)} {
		put(t, mem, backup)
		testkit.NoError(t, r.save())
	}
	expectKept(t, mem, "1 2 7")
	opened(t, mem, 3)
}

func TestFileUnderANewNameIsKept(t *testing.T) {
	mem := vfs.NewMem()
	put(t, mem, snapshotOf(t, 7))
	r := opened(t, mem, 0, "dbfilename", "first.rdb")
	r.fill(1)
	for _, name := range []string{"first.rdb", "dump.rdb", "first.rdb", "dump.rdb"} {
		testkit.NoError(t, r.Config.Assign(config.DBFilename, name))
		testkit.NoError(t, r.save())
	}
	expectKept(t, mem, "7")
}

func TestServersThatShareAFileDoNotFillTheDisk(t *testing.T) {
	mem := vfs.NewMem()
	servers := []*rig{opened(t, mem, 0), opened(t, mem, 0)}
	for i := range maxKept + 2 {
		r := servers[i%2]
		r.fill(i + 1)
		if err := r.save(); (err != nil) != (i > maxKept) {
			t.Fatalf("save number %d: %v", i+1, err)
		}
	}
	expectKept(t, mem, "1 10 2 3 4 5 6 7 8 9")
	opened(t, mem, maxKept+1)
}

func TestCrashWhileAFileIsKept(t *testing.T) {
	mem := vfs.NewMem()
	var crashed []*vfs.Mem
	r := opened(t, vfs.NewFaulty(mem, func(op vfs.Op) (f vfs.Fault) {
		if op.Mutates() {
			crashed = append(crashed, mem.CrashClone(rng.New(uint64(len(crashed)))))
		}
		return f
	}), 0)
	put(t, mem, snapshotOf(t, 7))
	crashed = nil
	r.leave(2)
	for _, left := range append(crashed, mem) {
		if keysIn(t, left, "/dump.rdb") != 7 {
			opened(t, left, 2)
			expectKept(t, left, "7")
		}
	}
}

func TestSaveFailsIfItCannotKeepAFile(t *testing.T) {
	mem := vfs.NewMem()
	r := opened(t, vfs.NewFaulty(mem, func(op vfs.Op) (f vfs.Fault) {
		if op.Mutates() && strings.Contains(op.Path, "dump.rdb") {
			f.Err = syscall.EIO
		}
		return f
	}), 0)
	put(t, mem, snapshotOf(t, 7))
	if err := r.save(); err == nil || !r.logged("can't keep a copy") || keysIn(t, mem, "/dump.rdb") != 7 {
		t.Errorf("save = %v, want an error that leaves the file alone: %q", err, r.log)
	}
}
