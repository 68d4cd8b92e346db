package persist

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

var withAOF = []string{"appendonly", "yes"}

// opened returns an open rig, and checks that it has loaded the given number of keys.
func opened(t *testing.T, fsys vfs.FS, keys int, settings ...string) *rig {
	t.Helper()
	r := newRig(t, fsys, settings...)
	if err := r.Open(); err != nil || r.len() != keys {
		t.Fatalf("%d keys, want %d: %v\n%s", r.len(), keys, err, strings.Join(r.log, "\n"))
	}
	return r
}

// leave stores n keys, saves them and closes r.
func (r *rig) leave(n int) {
	r.fill(n)
	testkit.NoError(r.t, errors.Join(r.save(), r.Close()))
}

// onlyAOF is a disk with an AOF of ten keys and no snapshot.
func onlyAOF(t *testing.T) *vfs.Mem {
	mem := vfs.NewMem()
	opened(t, mem, 0).leave(10)
	testkit.NoError(t, errors.Join(opened(t, mem, 10, withAOF...).Close(), mem.Remove("/dump.rdb")))
	return mem
}

// TestSnapshotBecomesBase creates the AOF from a snapshot at startup, and simulates a power cut before each disk
// operation.
func TestSnapshotBecomesBase(t *testing.T) {
	mem := vfs.NewMem()
	opened(t, mem, 0).leave(10)
	testkit.NoError(t, vfs.WriteFileAtomic(mem, "/appendonly.aof", nil, 0o600)) // an empty AOF is ignored
	var crashed []*vfs.Mem
	r := opened(t, vfs.NewFaulty(mem, func(op vfs.Op) (f vfs.Fault) {
		if op.Mutates() {
			crashed = append(crashed, mem.CrashClone(rng.New(uint64(len(crashed)))))
		}
		return f
	}), 10, withAOF...)
	if r.AOF.Info().BaseSize == 0 {
		t.Error("AOF BaseSize = 0, want more")
	}
	testkit.NoError(t, errors.Join(r.Close(), mem.Remove("/dump.rdb")))
	for i, left := range append(crashed, mem) {
		t.Run(fmt.Sprint(i), func(t *testing.T) { opened(t, left, 10, withAOF...) })
	}
}

// dated is a file system whose snapshot and AOF were last written at the given times.
type dated struct {
	vfs.FS
	snapshot, aof time.Time
}

type datedInfo struct {
	vfs.FileInfo
	at time.Time
}

func (i datedInfo) ModTime() time.Time { return i.at }

func (d dated) Stat(path string) (vfs.FileInfo, error) {
	info, err := d.FS.Stat(path)
	if strings.HasSuffix(path, "dump.rdb") {
		return datedInfo{info, d.snapshot}, err
	}
	return datedInfo{info, d.aof}, err
}

func TestSnapshotBesideAOF(t *testing.T) {
	const created = 1_700_000_000 // creation time of each snapshot, by the rig's clock
	for _, c := range []struct {
		name              string
		keys              int // key count of the snapshot; the AOF has ten
		otherValue, aofOn bool
		snapshot, aof     int64 // modification times of the files, relative to created
		compared, kept    bool
		newer             bool
	}{
		{name: "older", keys: 5, aof: 5},
		{name: "shutdown", keys: 10, aofOn: true, aof: -5},
		{name: "shutdown of another server", keys: 10, aof: -5, compared: true},
		{name: "newer, more keys", keys: 11, aof: -5, compared: true, kept: true, newer: true},
		{name: "newer, fewer keys", keys: 9, aof: -5, compared: true, kept: true, newer: true},
		{name: "newer, another value", keys: 10, otherValue: true, aof: -5, compared: true, kept: true, newer: true},
		{name: "newer and empty", aof: -5, compared: true},
		{name: "backup put back", keys: 11, aofOn: true, snapshot: 9, aof: 5, compared: true, kept: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			disk := dated{onlyAOF(t), time.Unix(created+c.snapshot, 0), time.Unix(created+c.aof, 0)}
			r := newRig(t, disk, "appendonly", map[bool]string{true: "yes", false: "no"}[c.aofOn])
			testkit.NoError(t, r.Open())
			r.fill(c.keys)
			if c.otherValue {
				r.do(func() { r.tx.Strings().Set(keyspace.KeyOf([]byte("k1")), []byte("other"), keyspace.NoExpiry) })
			}
			r.leave(0)
			r = newRig(t, disk, withAOF...)
			err := r.Open()
			kept, _ := vfs.Glob(disk, "/dump.rdb.kept-*")
			if r.logged("is newer than the AOF") != c.newer {
				t.Errorf("log = %q, want a warning about a newer snapshot: %t", r.log, c.newer)
			}
			if err != nil || r.len() != 10 || r.logged("Comparing") != c.compared || (len(kept) == 1) != c.kept {
				t.Errorf("Open = %v, %d keys, copies %v; want nil, 10 keys, kept=%t, compared=%t\n%s",
					err, r.len(), kept, c.kept, c.compared, strings.Join(r.log, "\n"))
			}
		})
	}
}

// withBackup is a disk with an AOF of ten keys, and a snapshot of eleven that was put there later.
func withBackup(t *testing.T) dated {
	mem := onlyAOF(t)
	opened(t, mem, 0).leave(11)
	return dated{mem, time.Unix(1_700_000_009, 0), time.Unix(1_700_000_005, 0)}
}

func TestSnapshotIsKeptOnAFullDisk(t *testing.T) {
	disk := withBackup(t)
	opened(t, vfs.NewFaulty(disk, func(op vfs.Op) (f vfs.Fault) {
		if op.Kind == vfs.OpWrite {
			f.Err = syscall.ENOSPC
		}
		return f
	}), 10, withAOF...)
	if kept, _ := vfs.Glob(disk, "/dump.rdb.kept-*"); len(kept) != 1 {
		t.Errorf("kept snapshots = %v, want exactly one", kept)
	}
}

// An init container may put the same backup in place before every start.
func TestSameSnapshotIsKeptOnce(t *testing.T) {
	disk := withBackup(t)
	for range 3 {
		disk.snapshot = disk.snapshot.Add(time.Hour)
		testkit.NoError(t, opened(t, disk, 10, withAOF...).Close())
	}
	if kept, _ := vfs.Glob(disk, "/dump.rdb.kept-*"); len(kept) != 1 {
		t.Errorf("kept snapshots = %v, want exactly one", kept)
	}
}

func TestAOFUnderAnotherName(t *testing.T) {
	mem, renamed := onlyAOF(t), []string{"appendonly", "yes", "appendfilename", "new.aof"}
	if r := opened(t, mem, 0, renamed...); !r.logged("set appendfilename to appendonly.aof") {
		t.Errorf("log = %q, want a warning about the old appendfilename", r.log)
	}
	if r := opened(t, mem, 0, "appendonly", "yes", "appenddirname", "new"); !r.logged("appendonlydir holds an AOF") {
		t.Errorf("log = %q, want a warning about the old appenddirname", r.log)
	}
	opened(t, mem, 10, withAOF...)
}

// TestIgnoredAOFSurvives: after a start without the AOF, switching it on must not replace
// the only copy of the data.
func TestIgnoredAOFSurvives(t *testing.T) {
	for _, manifest := range []bool{true, false} {
		mem := onlyAOF(t)
		if !manifest {
			testkit.NoError(t, mem.Remove("/appendonlydir/appendonly.aof.manifest"))
		}
		r := opened(t, mem, 0)
		if manifest && !r.logged("not loaded because appendonly is no") {
			t.Errorf("log = %q, want a warning that the AOF is not loaded", r.log)
		}
		testkit.NoError(t, r.Rewriter.setAppendOnly(true))
		testkit.Eventually(t, "the rewrite", r.idle)
		testkit.NoError(t, mem.Rename("/appendonlydir/appendonly.aof.1.base.rdb.kept", "/dump.rdb"))
		opened(t, mem, 10)
	}
}

func TestAOFIsLocked(t *testing.T) {
	mem := onlyAOF(t)
	first, second := opened(t, mem, 10, withAOF...), opened(t, mem, 0)
	if err := newRig(t, mem, withAOF...).Open(); !errors.Is(err, vfs.ErrLocked) {
		t.Errorf("Open of a locked AOF = %v, want ErrLocked", err)
	}
	if _, err := second.Rewriter.Start(); err != ErrNoRewrite || second.Rewriter.setAppendOnly(true) != errNotOn {
		t.Error("a second server was allowed to rewrite or enable the locked AOF")
	}
	testkit.NoError(t, first.Rewriter.setAppendOnly(false))
	_, err := second.Rewriter.Start()
	testkit.NoError(t, err)
	testkit.Eventually(t, "the rewrite", second.idle)
	testkit.NoError(t, first.Rewriter.setAppendOnly(true))
}

func TestUnwritableDir(t *testing.T) {
	readOnly := vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) (f vfs.Fault) {
		if op.Mutates() {
			f.Err = syscall.EROFS
		}
		return f
	})
	for save, warns := range map[string]bool{"1 1": true, "": false} {
		if r := opened(t, readOnly, 0, "save", save); r.logged("Can't write to dir") != warns {
			t.Errorf("save %q: log = %q, want a warning about dir: %t", save, r.log, warns)
		}
	}
}

// TestMountedSnapshot starts with an empty RDB file that rename cannot replace, and simulates a crash before each disk
// operation of a save.
func TestMountedSnapshot(t *testing.T) {
	mem := vfs.NewMem()
	testkit.NoError(t, vfs.WriteFileAtomic(mem, "/dump.rdb", nil, 0o600))
	var died []*vfs.Mem
	disk := vfs.NewFaulty(mem, func(op vfs.Op) (f vfs.Fault) {
		if op.Kind == vfs.OpRename && strings.HasSuffix(op.Path, "dump.rdb") {
			f.Err = syscall.EBUSY
		}
		if op.Mutates() {
			died = append(died, mem.Clone())
		}
		return f
	})
	opened(t, disk, 0).leave(4000) // enough keys to need several writes
	r := opened(t, disk, 4000)
	died = nil
	r.leave(5000)
	restored := false
	for i, left := range died {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			r := newRig(t, left)
			if err := r.Open(); err != nil || r.len() != 4000 && r.len() != 5000 {
				t.Errorf("Open = %v with %d keys, want nil with 4000 or 5000", err, r.len())
			}
			restored = restored || r.logged("Restoring it")
		})
	}
	opened(t, mem, 5000)
	if !restored {
		t.Error("no simulated crash left a torn file to restore, want at least one")
	}
}
