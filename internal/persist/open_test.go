package persist

import (
	"errors"
	"fmt"
	"slices"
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
		compared, newer   bool
		kept              string // see keptKeys
	}{
		{name: "older, of this server", keys: 5, aofOn: true, aof: 5},
		{name: "older, of another server", keys: 5, aof: 5, kept: "5"},
		{name: "shutdown", keys: 10, aofOn: true, aof: -5},
		{name: "shutdown of another server", keys: 10, aof: -5, compared: true},
		{name: "newer, more keys", keys: 11, aof: -5, newer: true},
		{name: "newer, fewer keys", keys: 9, aof: -5, newer: true},
		{name: "newer, another value", keys: 10, otherValue: true, aof: -5, newer: true},
		{name: "newer by less than a second", keys: 11, snapshot: 1, newer: true},
		{name: "newer and empty", aof: -5, compared: true},
		{name: "backup put back", keys: 11, aofOn: true, snapshot: 9, aof: 5, compared: true, kept: "11"},
	} {
		t.Run(c.name, func(t *testing.T) {
			disk := dated{onlyAOF(t), time.Unix(created+c.snapshot, 0), time.Unix(created+c.aof, 0)}
			r := newRig(t, vfs.NewMem())
			if c.aofOn {
				r = newRig(t, disk, withAOF...)
			}
			testkit.NoError(t, r.Open())
			r.fill(c.keys)
			if c.otherValue {
				r.do(func() { r.tx.Strings().Set(keyspace.KeyOf([]byte("k1")), []byte("other"), keyspace.NoExpiry) })
			}
			r.leave(0)
			put(t, disk, contentOf(t, r.FS))
			r = newRig(t, disk, withAOF...)
			err := r.Open()
			if (err != nil) != c.newer || r.logged("is newer than the AOF") != c.newer {
				t.Fatalf("Open = %v, log = %q; want an error about a newer snapshot: %t", err, r.log, c.newer)
			}
			if c.newer {
				return
			}
			testkit.NoError(t, r.save())
			if kept := keptKeys(t, disk); r.len() != 10 || r.logged("Comparing") != c.compared || kept != c.kept {
				t.Errorf("%d keys, and %s in kept files; want 10 and %s, and compared=%t\n%s",
					r.len(), kept, c.kept, c.compared, strings.Join(r.log, "\n"))
			}
		})
	}
}

func TestAOFUnderAnotherName(t *testing.T) {
	for _, other := range [][]string{{"appendfilename", "new.aof"}, {"appenddirname", "new"}} {
		mem, renamed := onlyAOF(t), append(other, withAOF...)
		refused(t, mem, "/appendonlydir/appendonly.aof.1.base.rdb has data", renamed...)
		opened(t, mem, 10, withAOF...)
		opened(t, mem, 0, renamed...) // beside a running server
	}
}

// TestStartAfterUnfinishedFirstRewrite starts on what a kill leaves soon after CONFIG SET appendonly yes.
func TestStartAfterUnfinishedFirstRewrite(t *testing.T) {
	const base, incr = "/appendonlydir/temp-rewriteaof-bg-appendonly.aof", "/appendonlydir/temp-appendonly.aof.incr"
	for saved, want := range map[int][]string{0: {incr + ".kept", base + ".kept"}, 3: {incr + ".kept"}} {
		mem := vfs.NewMem()
		if saved > 0 {
			put(t, mem, snapshotOf(t, saved))
		}
		whole := snapshotOf(t, 1000)
		testkit.NoError(t, errors.Join(
			mem.MkdirAll("/appendonlydir", 0o700),
			vfs.WriteFileAtomic(mem, base, whole[:len(whole)/2], 0o600),
			vfs.WriteFileAtomic(mem, incr, []byte("*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n"), 0o600),
		))
		r := opened(t, dated{mem, time.Unix(1, 0), time.Unix(2, 0)}, saved, withAOF...)
		if left, _ := vfs.Glob(mem, "/appendonlydir/temp-*"); !slices.Equal(left, want) {
			t.Errorf("with %d saved keys, the files %q are left, want %q", saved, left, want)
		}
		if !r.logged("before its first AOF rewrite had ended") {
			t.Errorf("the log does not say that writes may be missing: %q", r.log)
		}
		testkit.NoError(t, r.Close())
		opened(t, mem, saved, withAOF...)
	}
}

func TestSnapshotIsRestoredBesideARenamedAOF(t *testing.T) {
	mem := onlyAOF(t)
	put(t, mem, snapshotOf(t, 3))
	opened(t, dated{mem, time.Unix(1, 0), time.Unix(2, 0)}, 3, "appendonly", "yes", "appenddirname", "new")
}

func refused(t *testing.T, fsys vfs.FS, why string, settings ...string) {
	t.Helper()
	if r := newRig(t, fsys, settings...); r.Open() == nil || !r.logged(why) {
		t.Fatalf("the start has not failed with %q: %q", why, r.log)
	}
}

func TestNewerAOFIsNotIgnored(t *testing.T) {
	mem := onlyAOF(t)
	refused(t, mem, "appendonly is no")
	put(t, mem, snapshotOf(t, 3))
	refused(t, dated{mem, time.Unix(1, 0), time.Unix(2, 0)}, "appendonly is no")
	opened(t, dated{mem, time.Unix(2, 0), time.Unix(1, 0)}, 3)
	put(t, mem, snapshotOf(t, 0)) // after FLUSHALL
	opened(t, dated{mem, time.Unix(2, 0), time.Unix(1, 0)}, 0)
}

func TestSnapshotOfZeroBytes(t *testing.T) {
	mem := vfs.NewMem()
	put(t, mem, nil)
	refused(t, mem, "has zero bytes")
	refused(t, mem, "has zero bytes", withAOF...)

	mem = onlyAOF(t)
	put(t, mem, nil)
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
		put(t, mem, snapshotOf(t, 3))
		r := opened(t, dated{mem, time.Unix(2, 0), time.Unix(1, 0)}, 3)
		for range 2 {
			testkit.NoError(t, r.Rewriter.setAppendOnly(true))
			testkit.Eventually(t, "the rewrite", r.idle)
			testkit.NoError(t, r.Rewriter.setAppendOnly(false))
		}
		const kept = "/appendonlydir/appendonly.aof.1.base.rdb.kept"
		if all, _ := vfs.Glob(mem, "/appendonlydir/*.kept*"); len(all) != 1 || keysIn(t, mem, kept) != 10 {
			t.Errorf("the kept files are %q, want only %s, with ten keys", all, kept)
		}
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

// TestMountedSnapshot starts with an RDB file that rename cannot replace, and simulates a crash before each disk
// operation of a save.
func TestMountedSnapshot(t *testing.T) {
	mem := vfs.NewMem()
	put(t, mem, snapshotOf(t, 0))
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
