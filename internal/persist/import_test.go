package persist

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/iotest"

	"sigrun/internal/base/rng"
	"sigrun/internal/storage/aof"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// notSmall is the size of a value that makes a snapshot subject to the memory limit.
const notSmall = 3 * smallSnapshot

// receive imports src as the state at primaryPosition. It returns a trace of the import's callbacks, with brackets
// around each critical section.
func (r *rig) receive(src io.Reader, veto error) (calls string, err error) {
	err = r.Replication.Import(src, ImportOptions{
		Size: -1,
		Worker: func(f func(*keyspace.Txn)) {
			calls += "["
			r.Keyspace.StopTheWorld(f)
			calls += "]"
		},
		Discard: func(oldKeys, newKeys int64) error {
			calls += fmt.Sprintf("discard(%d,%d)", oldKeys, newKeys)
			return veto
		},
		Commit: func(db int) {
			calls += fmt.Sprintf("commit(%d)", db)
			r.follow(primaryPosition)
		},
		Loading:   func(on bool) { calls += fmt.Sprintf("loading(%v)", on) },
		FirstLoad: func(bool) {},
	})
	return calls, err
}

// newReplica returns a rig with one key and an older replication history.
func newReplica(t *testing.T, fsys vfs.FS, roomy bool, settings ...string) *rig {
	r := node(t, fsys, settings...)
	if !roomy {
		r.FreeMemory = func() int64 { return 0 }
	}
	r.follow(Position{ID: idA, Offset: 10})
	r.relay(0, "old")
	return r
}

// pause is an empty reader that calls the function.
type pause func()

func (p pause) Read([]byte) (int, error) {
	p()
	return 0, io.EOF
}

// halfway returns a reader of b that calls f after the first half.
func halfway(b []byte, f func()) io.Reader {
	return io.MultiReader(bytes.NewReader(b[:len(b)/2]), pause(f), bytes.NewReader(b[len(b)/2:]))
}

func TestImportModes(t *testing.T) {
	const swapped, loaded = "[discard(1,102)commit(1)]", "loading(true)][commit(1)loading(false)]"
	for _, c := range []struct {
		mode  string
		roomy bool
		size  int
		calls string
	}{
		{"disabled", true, notSmall, swapped},
		{"flush-before-load", true, notSmall, swapped},
		{"swapdb", false, notSmall, swapped},
		{"flush-before-load", false, 1, swapped},
		{"disabled", false, notSmall, "[discard(1,102)" + loaded},
		{"on-empty-db", false, notSmall, "[discard(1,102)" + loaded},
		{"flush-before-load", false, notSmall, "[discard(1,-1)" + loaded},
	} {
		t.Run(fmt.Sprint(c.mode, c.roomy, c.size), func(t *testing.T) {
			primary, mem := newPrimary(t, vfs.NewMem(), c.size), vfs.NewMem()
			r := newReplica(t, mem, c.roomy, "repl-diskless-load", c.mode)
			r.Libraries.KeepLibrary([]byte("#!lua name=old\n"))
			calls, err := r.receive(bytes.NewReader(primary.exported(newest)), nil)
			testkit.NoError(t, err)
			same(t, "calls", calls, c.calls)
			same(t, "data", r.content(), primary.content())
			same(t, "idle", r.idle(), true)
			same(t, "temporary file", vfs.Exists(mem, "/temp-sync-7.rdb"), false)
			p, _ := node(t, mem.CrashClone(rng.New(1))).Replication.Restored()
			same(t, "the snapshot is on disk", p == primaryPosition, c.mode == "disabled")
		})
	}
}

func TestFailedImportCostsNothing(t *testing.T) {
	b := newPrimary(t, vfs.NewMem(), notSmall).exported(newest)
	flipped := bytes.Clone(b)
	flipped[len(b)/2]++
	far := rdb.AppendSelectDB(bytes.Clone(b[:len(b)-9]), 2)
	broken := iotest.ErrReader(errors.New("link lost"))
	for _, roomy := range []bool{true, false} {
		r := newReplica(t, vfs.NewMem(), roomy)
		data, position, used := r.content(), r.position(), r.Keyspace.Used()
		for want, src := range map[string]io.Reader{
			"veto":           bytes.NewReader(b),
			"EOF":            bytes.NewReader(b[:len(b)-1]),
			"CRC":            bytes.NewReader(flipped),
			"2 databases":    bytes.NewReader(far),
			"format version": strings.NewReader("VALKEY999"),
			"link":           io.MultiReader(bytes.NewReader(b[:len(b)/2]), broken),
			"lost":           io.MultiReader(bytes.NewReader(b), broken),
			"after the end":  io.MultiReader(bytes.NewReader(b), strings.NewReader("x")),
		} {
			if _, err := r.receive(src, errors.New("veto")); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
			same(t, "data", r.content(), data)
			same(t, "position", r.position(), position)
			files, _ := r.FS.List("/")
			same(t, "files", len(files), 0)
			testkit.Eventually(t, "the loaded keys are freed", func() bool { return r.Keyspace.Used() == used })
		}
	}
}

func TestFailedImportInPlaceLeavesNothing(t *testing.T) {
	b := newPrimary(t, vfs.NewMem(), notSmall).exported(newest)
	r := newReplica(t, vfs.NewMem(), false, "repl-diskless-load", "flush-before-load")
	calls, err := r.receive(halfway(b[:len(b)-1],
		func() { same[error](t, "a save meanwhile", r.startSave(), ErrLoading) }), nil)
	same(t, "failed", err != nil, true)
	same(t, "calls", calls, "[discard(1,-1)loading(true)][loading(false)]")
	same(t, "data", r.content(), "[] []")
	same(t, "history", r.position().ID, "")

	r.jobs.schedule(backgroundSaving)
	r.Cron()
	same(t, "the files are left alone", r.jobs.state().scheduled[backgroundSaving], true)
	r.Replication.ClearEmptied()
	r.Cron()
	same(t, "also after a promotion", r.jobs.state().scheduled[backgroundSaving], false)
}

// TestImportHoldsUpNobody stalls the replication link in the middle of a value. Meanwhile saves flip the keyspace's
// snapshot epoch, and an export is still running when the new data is swapped in.
func TestImportHoldsUpNobody(t *testing.T) {
	primary := newPrimary(t, vfs.NewMem(), notSmall)
	for saves := range 4 {
		mem := vfs.NewMem()
		r := newReplica(t, mem, true)
		old := r.content()
		saved := func(want string) {
			testkit.NoError(t, r.save())
			same(t, "saved data", node(t, mem.Clone()).content(), want)
		}
		if saves&1 != 0 {
			saved(old)
		}
		var x *Export
		_, err := r.receive(halfway(primary.exported(newest), func() {
			same(t, "async_loading", r.Loading().Async, true)
			same(t, "visible data", r.content(), old)
			if saves&2 != 0 {
				saved(old)
			}
			x, _ = r.export(newest)
		}), nil)
		testkit.NoError(t, err)
		r.put(0, "k1", "v1", keyspace.NoExpiry)
		same(t, "the export fails", x.Stream(io.Discard) != nil, true)
		saved(primary.content())
	}
}

func TestImportRunsOutOfMemory(t *testing.T) {
	b := newPrimary(t, vfs.NewMem(), notSmall).exported(newest)
	r, free := newReplica(t, vfs.NewMem(), true), int64(1<<40)
	r.FreeMemory = func() int64 { return free }
	calls, err := r.receive(halfway(b, func() { free = 0 }), nil)
	same(t, "given up in time", errors.Is(err, errNoRoom) && calls == "", true)
	free = 1 << 40
	calls, err = r.receive(bytes.NewReader(b), nil)
	testkit.NoError(t, err)
	same(t, "the next attempt is in place", strings.Contains(calls, "loading"), true)
}

func TestImportOnFullDisk(t *testing.T) {
	primary := newPrimary(t, vfs.NewMem(), notSmall)
	b := primary.exported(newest)
	for _, kind := range []vfs.OpKind{vfs.OpOpen, vfs.OpWrite, vfs.OpSync, vfs.OpRename} {
		for _, roomy := range []bool{true, false} {
			r := newReplica(t, vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) (f vfs.Fault) {
				if op.Kind == kind && op.Mutates() {
					f.Err = syscall.ENOSPC
				}
				return f
			}), roomy)
			want := r.content()
			_, err := r.receive(bytes.NewReader(b), nil)
			if roomy || kind == vfs.OpSync || kind == vfs.OpRename {
				testkit.NoError(t, err)
				want = primary.content()
				same(t, "unsaved changes", r.Info().Dirty, 102)
			} else {
				same(t, "the disk is blamed", vfs.IsNoSpace(err), true)
			}
			same(t, "data", r.content(), want)
			files, _ := r.FS.List("/")
			same(t, "files", len(files), 0)
		}
	}
}

// crashes records what a kill and a power cut would leave before each change to the disk.
type crashes struct {
	mem    *vfs.Mem
	mu     sync.Mutex
	chance *rng.Source // nil while nothing is recorded
	disks  []*vfs.Mem
}

func (c *crashes) inject(op vfs.Op) (none vfs.Fault) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.chance != nil && op.Mutates() {
		c.disks = append(c.disks, c.mem.Clone(), c.mem.CrashClone(c.chance))
	}
	return none
}

func (c *crashes) record(chance *rng.Source) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.chance = chance
}

// wrongAfterCrashes takes a replica through a full sync, a change of ID and a rewrite. It
// restarts it from every crash, and returns those positions that were missing or did not come
// with their data.
func wrongAfterCrashes(t *testing.T, fullSync func(r *rig), settings ...string) (wrong []Position) {
	c := &crashes{mem: vfs.NewMem()}
	r := newReplica(t, vfs.NewFaulty(c.mem, c.inject), true, settings...)
	states := map[Position]string{}
	settle := func() {
		states[r.position()] = r.content()
		testkit.Eventually(t, "the job ends", r.idle)
		if r.AOF.State() == aof.On {
			testkit.NoError(t, r.AOF.WriteAll())
		} else {
			testkit.NoError(t, r.save())
		}
	}
	settle()
	c.record(rng.New(1))
	for _, step := range []func(){
		func() { fullSync(r) },
		func() { r.relay(1, "first") },
		func() { r.follow(Position{ID: idA, Offset: r.position().Offset, DB: 1}) },
		func() { _, _ = r.Rewriter.Start() },
		func() { r.relay(1, "second") },
	} {
		step()
		settle()
	}
	c.record(nil)
	for _, disk := range c.disks {
		t.Run("", func(t *testing.T) {
			again := node(t, disk, settings...)
			if p, _ := again.Replication.Restored(); states[p] != again.content() {
				wrong = append(wrong, p)
			}
		})
	}
	p, _ := node(t, c.mem.CrashClone(rng.New(1)), settings...).Replication.Restored()
	same(t, "the last position", p, r.position())
	return wrong
}

func TestCrashDuringFullSync(t *testing.T) {
	b := newPrimary(t, vfs.NewMem(), 1).exported(newest)
	for _, settings := range [][]string{
		{"appendonly", "no"},
		{"appendonly", "yes"},
		{"appendonly", "yes", "aof-use-rdb-preamble", "no", "aof-timestamp-enabled", "yes", "aof-checksum", "yes"},
	} {
		wrong := wrongAfterCrashes(t, func(r *rig) {
			_, err := r.receive(bytes.NewReader(b), nil)
			testkit.NoError(t, err)
		}, settings...)
		if len(wrong) > 0 {
			t.Errorf("%v: wrong data at %v", settings, wrong)
		}
	}
	control := func(r *rig) { // negative control: replaces the data without restarting the AOF
		r.do(func() { r.tx.Global().Replace(r.Keyspace.NewStaging()) })
		r.follow(primaryPosition)
	}
	if len(wrongAfterCrashes(t, control, "appendonly", "yes")) == 0 {
		t.Error("the negative control mixed two data sets, but the check found no wrong data")
	}
}

// TestRestartedReplicaSelects continues a stream in database 1 in a file without a SELECT.
func TestRestartedReplicaSelects(t *testing.T) {
	mem := vfs.NewMem()
	r := node(t, mem, "appendonly", "yes")
	r.follow(primaryPosition)
	for i := range 3 {
		testkit.NoError(t, r.AOF.WriteAll())
		want, position := r.content(), r.position()
		mem = mem.Clone()
		r = node(t, mem, "appendonly", "yes")
		p, _ := r.Replication.Restored()
		same(t, "position", p, position)
		same(t, "data", r.content(), want)
		r.Replication.SetHistory(p.ID, p.Offset)
		r.relay(1, fmt.Sprint(i))
	}
}
