package persist

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/persist/snapshot"
	"sigrun/internal/storage/aof"
	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// rig is a Manager with a keyspace and without a server.
type rig struct {
	*Manager
	t          *testing.T
	workerLock *keyspace.WorkerLock
	tx         *keyspace.Txn
	dirty      atomic.Int64

	mu  sync.Mutex
	log []string
}

// newRig returns a rig whose files are in fsys. settings are name-value pairs.
func newRig(t *testing.T, fsys vfs.FS, settings ...string) *rig {
	t.Helper()
	clk := clock.NewManual(1_700_000_000_000_000)
	ks, err := keyspace.New(keyspace.Options{Databases: 2, Partitions: 8, Clock: clk})
	testkit.NoError(t, err)
	cfg := config.New(config.Options{FS: config.Files(fsys), WorkDir: "/", Version: "9.1.2"})
	for i := 0; i < len(settings); i += 2 {
		id, ok := config.Lookup(settings[i])
		if !ok {
			t.Fatalf("no setting %q", settings[i])
		}
		testkit.NoError(t, cfg.Assign(id, settings[i+1]))
	}
	r := &rig{t: t, workerLock: ks.NewWorkerLock()}
	r.tx = ks.NewTxn(r.workerLock, nil)
	none := func() {}
	r.Manager = New(Options{
		Keyspace: ks, Config: cfg, FS: fsys, Feed: feed.New(0), Clock: clk, PID: 7,
		Dirty: &r.dirty, Settle: none, Logf: r.logf, Replay: noReplay{},
		Safe: func(uint64) {}, Durable: none, Fatal: func(error) {}, Trouble: func(uint64) {}, CPUs: 2,
	})
	t.Cleanup(func() {
		if r.AOF != nil {
			testkit.NoError(t, r.Close())
		}
		testkit.NoError(t, ks.Close())
	})
	return r
}

func (r *rig) logf(_ logs.Level, format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.log = append(r.log, fmt.Sprintf(format, args...))
}

// logged reports whether a line of the log holds text.
func (r *rig) logged(text string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return strings.Contains(strings.Join(r.log, "\n"), text)
}

// do calls f with all partitions locked.
func (r *rig) do(f func()) {
	r.workerLock.Lock()
	defer r.workerLock.Unlock()
	r.tx.LockAll()
	defer r.tx.Unlock()
	f()
}

func (r *rig) fill(n int) {
	r.do(func() {
		for i := range n {
			r.tx.Strings().Set(keyspace.KeyOf(fmt.Appendf(nil, "k%d", i)), fmt.Appendf(nil, "v%d", i),
				keyspace.NoExpiry)
		}
	})
	r.dirty.Add(int64(n))
}

func (r *rig) len() (n int) {
	r.do(func() { n = r.tx.Database().Len() })
	return n
}

func (r *rig) startSave() (err error) {
	r.do(func() { err = r.Saver.Start(r.tx) })
	return err
}

func (r *rig) save() error {
	r.workerLock.Lock()
	defer r.workerLock.Unlock()
	return r.Saver.Save(r.tx)
}

func (r *rig) idle() bool { return r.jobs.state().running == idle }

// stuck is a file system that blocks operations of one kind on matching paths until the test releases them.
type stuck struct {
	vfs.FS
	waits chan struct{} // signalled when an operation blocks
	goOn  chan struct{}
}

func newStuck(mem vfs.FS, kind vfs.OpKind, part string) *stuck {
	s := &stuck{waits: make(chan struct{}, 1), goOn: make(chan struct{})}
	s.FS = vfs.NewFaulty(mem, func(op vfs.Op) (f vfs.Fault) {
		if op.Kind == kind && strings.Contains(op.Path, part) {
			select {
			case s.waits <- struct{}{}:
			default:
			}
			<-s.goOn
		}
		return f
	})
	return s
}

// TestOneJobAtATime requests every kind of job while each kind is running. A foreground save waits for a rewrite, and
// is refused during other jobs.
func TestOneJobAtATime(t *testing.T) {
	for _, c := range []struct {
		name       string
		part       string // writes block if their path contains this
		start      func(r *rig) error
		foreground error
		background error
	}{
		{"save", "temp-", (*rig).startSave, ErrSaving, ErrSaving},
		{"rewrite", "rewrite", func(r *rig) error { _, err := r.Rewriter.Start(); return err }, nil, ErrBusy},
		{"load", "-", func(r *rig) error { r.jobs.beginLoad(); return nil }, ErrLoading, ErrLoading},
	} {
		t.Run(c.name, func(t *testing.T) {
			disk := newStuck(vfs.NewMem(), vfs.OpWrite, c.part)
			r := newRig(t, disk)
			testkit.NoError(t, r.Open())
			r.fill(100)
			testkit.NoError(t, c.start(r))
			if c.name != "load" {
				<-disk.waits
			}
			if err := r.startSave(); err != c.background {
				t.Errorf("background save during a %s = %v, want %v", c.name, err, c.background)
			}
			if r.jobs.tryBeginLoad() {
				t.Errorf("tryBeginLoad during a %s = true, want false", c.name)
			}
			saved := make(chan error, 1)
			go func() { saved <- r.Saver.SaveUnlocked() }()
			if c.foreground != nil {
				if err := <-saved; err != c.foreground {
					t.Errorf("foreground save during a %s = %v, want %v", c.name, err, c.foreground)
				}
				saved <- nil
			}
			scheduled, err := r.Rewriter.Start()
			if c.name == "rewrite" && err != ErrRewriting || c.name != "rewrite" && !scheduled {
				t.Errorf("Start during a %s = %v, %v; want ErrRewriting during a rewrite, else true",
					c.name, scheduled, err)
			}
			r.Saver.Schedule()
			saves := r.Info().Saves
			r.Cron()
			if r.Info().Saves != saves {
				t.Errorf("a scheduled save has begun during a %s", c.name)
			}
			if c.foreground == nil && len(saved) > 0 {
				t.Errorf("a save did not wait for a %s", c.name)
			}
			close(disk.goOn)
			if c.name == "load" {
				r.jobs.end()
			}
			testkit.NoError(t, <-saved)
			testkit.Eventually(r.t, "all jobs", func() bool {
				r.Cron()
				return r.Quiet() && r.Info().Saves > saves && r.idle()
			})
			if r.Info().Dirty != 0 || !r.Info().LastOK {
				t.Errorf("Info after all jobs = %+v, want Dirty 0 and LastOK", r.Info())
			}
		})
	}
}

// TestDamagedSnapshot: the error names file and offset, and so does the log.
func TestDamagedSnapshot(t *testing.T) {
	mem := vfs.NewMem()
	r := newRig(t, mem)
	testkit.NoError(t, r.Open())
	r.fill(1000)
	testkit.NoError(t, r.save())
	sound, err := vfs.ReadFile(mem, "/dump.rdb")
	testkit.NoError(t, err)
	flipped := append([]byte(nil), sound...)
	flipped[len(flipped)/2] ^= 0x55
	for _, c := range []struct {
		name string
		file []byte
	}{
		{"head", sound[:5]},
		{"cut", sound[:len(sound)/2]},
		{"checksum", flipped},
		{"not one", []byte("this is no snapshot at all")},
	} {
		fsys := vfs.NewMem()
		testkit.NoError(t, vfs.WriteFileAtomic(fsys, "/dump.rdb", c.file, 0o600))
		bad := newRig(t, fsys)
		err := bad.Open()
		var load *snapshot.LoadError
		if !errors.As(err, &load) || load.Path != "/dump.rdb" {
			t.Errorf("%s: Open = %v, want a LoadError for /dump.rdb", c.name, err)
			continue
		}
		if !strings.Contains(err.Error(), "at offset ") || !bad.logged("/dump.rdb") || !bad.logged("at offset ") {
			t.Errorf("%s: the offset is missing in %q, log %q", c.name, err, bad.log)
		}
	}
	again := newRig(t, mem)
	testkit.NoError(t, again.Open())
	if n := again.len(); n != 1000 {
		t.Errorf("loaded %d keys from the undamaged file, want 1000", n)
	}
}

// TestUnreadableSnapshot checks that a disk error is reported with its cause and the file name.
func TestUnreadableSnapshot(t *testing.T) {
	for _, kind := range []vfs.OpKind{vfs.OpOpen, vfs.OpRead} {
		mem := vfs.NewMem()
		testkit.NoError(t, vfs.WriteFileAtomic(mem, "/dump.rdb", []byte("VALKEY080"), 0o600))
		r := newRig(t, vfs.NewFaulty(mem, func(op vfs.Op) (f vfs.Fault) {
			if op.Kind == kind && strings.HasSuffix(op.Path, "dump.rdb") {
				f.Err = syscall.EIO
			}
			return f
		}))
		err := r.Open()
		if !errors.Is(err, syscall.EIO) || !strings.Contains(err.Error(), "/dump.rdb") || !r.logged("/dump.rdb") {
			t.Errorf("failing %s: Open = %v, log %q; want EIO, and the path in both", kind, err, r.log)
		}
	}
}

// TestReload checks that a reload preserves the data, and that with noSave it restores the data of the existing file.
func TestReload(t *testing.T) {
	r := newRig(t, vfs.NewMem(), "appendonly", "yes")
	testkit.NoError(t, r.Open())
	reload := func(noSave, noFlush bool) error {
		r.workerLock.Lock()
		defer r.workerLock.Unlock()
		return r.Reload(r.tx, noSave, noFlush)
	}
	r.fill(10)
	testkit.NoError(t, reload(false, false))
	if n := r.len(); n != 10 {
		t.Errorf("%d keys after a reload, want 10", n)
	}
	r.fill(20)
	testkit.NoError(t, reload(true, false))
	if n := r.len(); n != 10 {
		t.Errorf("%d keys after a reload without a save, want the file's 10", n)
	}
	testkit.NoError(t, r.FS.Remove("/dump.rdb"))
	if err := reload(true, false); err == nil || !strings.Contains(err.Error(), "/dump.rdb") || r.len() != 10 {
		t.Errorf("reload without a file = %v, %d keys; want an error with the path, 10 keys", err, r.len())
	}
	if r.AOF.State() != aof.On || !r.idle() {
		t.Errorf("AOF state = %v, idle = %t; want On and idle", r.AOF.State(), r.idle())
	}
}

// TestStopJobs ends a save under way and forgets what is scheduled.
func TestStopJobs(t *testing.T) {
	mem := vfs.NewMem()
	disk := newStuck(mem, vfs.OpWrite, "temp-")
	r := newRig(t, disk)
	testkit.NoError(t, r.Open())
	r.fill(100)
	testkit.NoError(t, r.startSave())
	<-disk.waits
	r.Rewriter.Schedule()
	stopped := make(chan struct{})
	go func() {
		r.StopJobs()
		close(stopped)
	}()
	testkit.Eventually(r.t, "the save to be cancelled", r.jobs.cancelled)
	close(disk.goOn)
	<-stopped
	if i := r.Info(); i.Saving || i.RewriteWaits || i.Dirty != 100 || !i.LastOK {
		t.Errorf("Info after StopJobs = %+v, want no jobs, Dirty 100 and LastOK", i)
	}
	if _, err := mem.Stat("/dump.rdb"); err == nil {
		t.Error("a save that was cancelled has left a file")
	}
}

// TestStopJobsBesideCron: whatever is asked for or due meanwhile, no job runs after
// StopJobs, and all that is wanted runs after AllowJobs.
func TestStopJobsBesideCron(t *testing.T) {
	r := newRig(t, vfs.NewMem(), "save", "1 1", "appendonly", "yes")
	testkit.NoError(t, r.Open())
	r.fill(100)
	var over atomic.Bool
	defer over.Store(true)
	var others sync.WaitGroup
	others.Go(func() {
		for !over.Load() {
			r.Cron()
		}
	})
	others.Go(func() {
		for !over.Load() {
			r.Saver.Schedule()
			r.Rewriter.Schedule()
			_, _ = r.Rewriter.Start() // refused while a job runs
			_ = r.startSave()
		}
	})
	for range 50 {
		testkit.Eventually(r.t, "a job", func() bool { return !r.idle() })
		r.StopJobs()
		for range 10 {
			if !r.idle() {
				t.Fatal("a job is running after StopJobs")
			}
		}
		r.AllowJobs()
	}
	over.Store(true)
	others.Wait()
	testkit.Eventually(r.t, "the end", func() bool {
		r.Cron()
		i := r.Info()
		return r.idle() && !i.RewriteWaits
	})
}

// TestSweepTemp checks that only the temporary files of dead processes are deleted.
func TestSweepTemp(t *testing.T) {
	fsys := vfs.NewMem()
	names := map[string]bool{ // true if the file must be kept
		"temp-7.rdb": false, "temp-8.rdb": false, "temp-9.rdb": true,
		"temp-x.rdb": true, "temp-08.rdb": true, "temp-8.rdb.old": true, "dump.rdb.8": true,
	}
	for name := range names {
		testkit.NoError(t, vfs.WriteFileAtomic(fsys, "/"+name, []byte("x"), 0o600))
	}
	r := newRig(t, fsys)
	r.Alive = func(pid int) bool { return pid == 9 }
	r.Saver.sweepTemp(tempForm)
	for name, stays := range names {
		if _, err := fsys.Stat("/" + name); (err == nil) != stays {
			t.Errorf("Stat(%s) = %v, want the file to exist: %t", name, err, stays)
		}
	}
}

// TestFailuresAreTold checks that a failed save logs the lines that tools look for. A failed foreground save reports to
// its client, and must not cause writes to be refused.
func TestFailuresAreTold(t *testing.T) {
	for op, want := range map[vfs.OpKind]string{
		vfs.OpOpen: "Failed opening the temp RDB file temp-7.rdb (in server root dir /) for saving: " +
			"Input/output error",
		vfs.OpWrite: "Write error while saving DB to the disk(write): Input/output error",
		vfs.OpSync:  "Write error while saving DB to the disk(fdatasync): Input/output error",
		vfs.OpRename: "Error moving temp DB file temp-7.rdb on the final destination dump.rdb (in server root dir " +
			"/): Input/output error",
	} {
		r := newRig(t, vfs.NewFaulty(vfs.NewMem(), func(o vfs.Op) (f vfs.Fault) {
			if o.Kind == op && (op == vfs.OpRename || strings.Contains(o.Path, "temp-")) {
				f.Err = syscall.EIO
			}
			return f
		}), "save", "1 1")
		r.workerLock.Lock()
		err := r.Saver.Save(r.tx)
		r.workerLock.Unlock()
		r.mu.Lock()
		if err == nil || !strings.Contains(strings.Join(r.log, "\n"), want) {
			t.Errorf("failing %v: save = %v, want an error and %q in the log:\n%s",
				op, err, want, strings.Join(r.log, "\n"))
		}
		r.mu.Unlock()
		if r.Saver.Broken() {
			t.Errorf("failing %v: Broken = true after a foreground save, want false", op)
		}
	}
}

// TestIncrementalSync checks that rdb-save-incremental-fsync syncs the file as it grows.
func TestIncrementalSync(t *testing.T) {
	for setting, want := range map[string]bool{"yes": true, "no": false} {
		var syncs atomic.Int32
		r := newRig(t, vfs.NewFaulty(vfs.NewMem(), func(o vfs.Op) (f vfs.Fault) {
			if o.Kind == vfs.OpSync && strings.Contains(o.Path, "temp-") {
				syncs.Add(1)
			}
			return f
		}), "rdb-save-incremental-fsync", setting, "rdbcompression", "no")
		r.workerLock.Lock()
		r.tx.LockAll()
		for i := range 3 {
			r.tx.Strings().Set(keyspace.KeyOf(fmt.Append(nil, i)), make([]byte, 4<<20), keyspace.NoExpiry)
		}
		r.tx.Unlock()
		testkit.NoError(t, r.Saver.Save(r.tx))
		r.workerLock.Unlock()
		// The exact number of syncs depends on which values are written together.
		if n := syncs.Load(); want != (n > 1) || n == 0 {
			t.Errorf("setting %s: %d syncs, want several for yes and one for no", setting, n)
		}
	}
}

// noReplay is a Replayer that accepts and ignores every command.
type noReplay struct{}

func (noReplay) Queue([][]byte, int64) bool { return true }
func (noReplay) Flush() []aof.Failure       { return nil }
func (noReplay) Apply([][]byte) error       { return nil }
func (noReplay) Select(int)                 {}
