package aof

import (
	"errors"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/invariant"
	"sigrun/internal/storage/feed"
	"sigrun/internal/sys/vfs"
)

const manifestPath = "appendonlydir/appendonly.aof.manifest"

func TestWriteRewriteLoad(t *testing.T) {
	for name, s := range map[string]Settings{
		"everysec": {}, "always": {Policy: Always}, "no": {Policy: Never}, "timestamps": {Timestamps: true},
	} {
		t.Run(name, func(t *testing.T) {
			mem := vfs.NewMem()
			r := newRig(t, mem, s, nil)
			r.push(20)
			r.await()
			if got := r.w.Written(); got != r.feed.End() {
				t.Fatalf("Written = %d, want %d", got, r.feed.End())
			}
			must(t, r.rewrite())
			r.await()
			r.push(3)
			must(t, r.w.Close())
			want := "file appendonly.aof.2.base.rdb seq 2 type b\nfile appendonly.aof.2.incr.aof seq 2 type i\n"
			if got := readFile(t, mem, manifestPath); got != want {
				t.Errorf("manifest\n%swant\n%s", got, want)
			}
			const files = "appendonly.aof.2.base.rdb appendonly.aof.2.incr.aof appendonly.aof.manifest"
			if got := names(t, mem); got != files {
				t.Errorf("files = %s, want %s", got, files)
			}
			back, err := recoverFrom(mem, false)
			must(t, err)
			if back.next != r.next {
				t.Fatalf("recovered %d effects of %d\n%s", back.next, r.next, back.journal.String())
			}
			info := r.w.Info()
			if info.CurrentSize != back.result.Total || !info.LastRewriteOK || info.Rewrites != 1 {
				t.Errorf("Info = %+v, want CurrentSize %d and one successful rewrite", info, back.result.Total)
			}
			stamps := strings.Count(readFile(t, mem, "appendonlydir/appendonly.aof.2.incr.aof"), "#TS:1000000\r\n")
			if want := map[bool]int{true: 1}[s.Timestamps]; stamps != want {
				t.Errorf("got %d timestamps, want %d", stamps, want)
			}
		})
	}
}

func TestRestartAppends(t *testing.T) {
	mem := vfs.NewMem()
	var back *recovered
	for round := range 4 {
		r := newRig(t, mem, Settings{}, back)
		r.push(5)
		must(t, r.w.Close())
		var err error
		back, err = recoverFrom(mem, false)
		must(t, err)
		if back.next != 5*(round+1) {
			t.Fatalf("round %d: recovered %d effects, want %d", round, back.next, 5*(round+1))
		}
	}
	if back.journal.has("DB loaded from incr file appendonly.aof.1.incr.aof") != 1 {
		t.Errorf("want one load of increment 1 in the log:\n%s", back.journal.String())
	}
}

func TestEnableDisable(t *testing.T) {
	mem := vfs.NewMem()
	r := newRig(t, mem, Settings{}, nil)
	r.push(4)
	must(t, r.w.Disable())
	if r.feed.Enabled() || r.w.State() != Off {
		t.Fatal("the writer or the feed is still on after Disable")
	}
	r.next += 10 // effects that no file gets
	r.ends = make([]uint64, r.next)
	alone, err := r.w.BeginRewrite(true)
	must(t, err)
	at := r.next
	must(t, r.base(alone))
	must(t, alone.Commit())
	if back, err := recoverFrom(mem, false); err != nil || back.next != at || len(back.manifest.Incrs) != 0 {
		t.Fatalf("rewrite while off: recovered %d effects, %v, want %d and no increments", back.next, err, at)
	}
	r.w.Enable()
	if !r.push(1) {
		t.Fatal("Flush = false before the first rewrite, want true")
	}
	rw, err := r.w.BeginRewrite(true)
	must(t, err)
	must(t, r.base(rw))
	if got := names(t, mem); !strings.Contains(got, "temp-appendonly.aof.incr") {
		t.Errorf("files = %s, want temp-appendonly.aof.incr among them", got)
	}
	rw.Abort(true) // the effects of the first try are in no file
	if r.w.State() != Waiting || strings.Contains(names(t, mem), "temp-") {
		t.Fatalf("after a failed first rewrite: state %d, files %s, want Waiting and no temp files",
			r.w.State(), names(t, mem))
	}
	must(t, r.rewrite())
	if r.w.State() != On {
		t.Fatal("not on after the first rewrite")
	}
	r.push(3)
	must(t, r.w.Close())
	back, err := recoverFrom(mem, false)
	must(t, err)
	if back.next != r.next {
		t.Fatalf("recovered %d effects of %d", back.next, r.next)
	}
	want := "file appendonly.aof.3.base.rdb seq 3 type b\nfile appendonly.aof.2.incr.aof seq 2 type i\n"
	if got := readFile(t, mem, manifestPath); got != want {
		t.Errorf("manifest:\n%s\nwant:\n%s", got, want)
	}
}

// TestFirstRewriteFails checks that after a failed first rewrite, writes are refused until a rewrite succeeds or the
// AOF is disabled.
func TestFirstRewriteFails(t *testing.T) {
	for _, kind := range []vfs.OpKind{vfs.OpOpen, vfs.OpWrite, vfs.OpSync} {
		var bad atomic.Bool
		r := newRig(t, vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) (f vfs.Fault) {
			if bad.Load() && op.Kind == kind && strings.Contains(op.Path, "rewriteaof") {
				f.Err = syscall.ENOSPC
			}
			return f
		}), Settings{}, nil)
		must(t, r.w.Disable())
		for round := range 2 {
			bad.Store(true)
			r.w.Enable()
			for attempt := range 2 {
				if err := r.rewrite(); err == nil || vfs.Reason(r.w.Err()) != "No space left on device" {
					t.Fatalf("%v, attempt %d: rewrite = %v, Err = %v, want a failure and ENOSPC",
						kind, attempt, err, r.w.Err())
				}
				if !r.push(1) {
					t.Fatal("Flush = false before the first rewrite, want true")
				}
			}
			bad.Store(false)
			if round == 0 {
				must(t, r.w.Disable())
			} else {
				must(t, r.rewrite())
			}
			if err := r.w.Err(); err != nil || (r.w.State() == On) != (round == 1) {
				t.Fatalf("%v: Err = %v, state %d, want nil and on = %v", kind, err, r.w.State(), round == 1)
			}
		}
		must(t, r.w.Close())
	}
}

func TestRewriteGivenUp(t *testing.T) {
	mem := vfs.NewMem()
	r := newRig(t, mem, Settings{KeepHistory: true}, nil)
	r.push(3)
	rw, err := r.w.BeginRewrite(true)
	must(t, err)
	if _, err := r.w.BeginRewrite(true); !errors.Is(err, ErrRewriting) {
		t.Fatalf("a second BeginRewrite = %v, want ErrRewriting", err)
	}
	rw.Abort(false) // before MarkSnapshot
	r.push(3)
	rw, err = r.w.BeginRewrite(true)
	must(t, err)
	must(t, r.base(rw))
	rw.Abort(true) // after MarkSnapshot
	if err := rw.Commit(); !errors.Is(err, ErrAborted) {
		t.Fatalf("Commit after Abort = %v, want ErrAborted", err)
	}
	r.await()
	if info := r.w.Info(); info.LastRewriteOK || info.RewriteFails != 1 || info.RewriteRunning {
		t.Errorf("Info = %+v, want one failed rewrite and none running", info)
	}
	back, err := recoverFrom(mem.Clone(), false)
	must(t, err)
	if back.next != r.next || len(back.manifest.Incrs) != 3 {
		t.Fatalf("recovered %d effects from %v, want %d from 3 increments", back.next, back.manifest.Incrs, r.next)
	}
	must(t, r.rewrite())
	want := "file appendonly.aof.2.base.rdb seq 2 type b\n" +
		"file appendonly.aof.1.incr.aof seq 1 type h\n" +
		"file appendonly.aof.2.incr.aof seq 2 type h\n" +
		"file appendonly.aof.3.incr.aof seq 3 type h\n" +
		"file appendonly.aof.1.base.rdb seq 1 type h\n" +
		"file appendonly.aof.4.incr.aof seq 4 type i\n"
	if got := readFile(t, mem, manifestPath); got != want {
		t.Errorf("manifest\n%swant\n%s", got, want)
	}
	r.w.Configure(Settings{})
	r.w.RemoveHistory()
	if got := names(t, mem); got != "appendonly.aof.2.base.rdb appendonly.aof.4.incr.aof appendonly.aof.manifest" {
		t.Errorf("files = %s, want only base 2, increment 4 and the manifest", got)
	}
	rw, err = r.w.BeginRewrite(true)
	must(t, err)
	must(t, r.w.Disable())
	if _, err := rw.Write([]byte("x")); !errors.Is(err, ErrAborted) {
		t.Errorf("Write after Disable = %v, want ErrAborted", err)
	}
}

// faults fails operations while a test wants it.
type faults struct {
	f atomic.Pointer[func(op vfs.Op) vfs.Fault]
}

func (x *faults) set(f func(op vfs.Op) vfs.Fault) {
	if f == nil {
		x.f.Store(nil)
		return
	}
	x.f.Store(&f)
}

func (x *faults) inject(op vfs.Op) vfs.Fault {
	if f := x.f.Load(); f != nil {
		return (*f)(op)
	}
	return vfs.Fault{}
}

func onIncr(op vfs.Op, kind vfs.OpKind) bool {
	return op.Kind == kind && strings.HasSuffix(op.Path, ".incr.aof")
}

// until calls Cron until ok, as the server does.
func (r *rig) until(what string, ok func() bool) {
	r.t.Helper()
	for began := time.Now(); time.Since(began) < time.Minute; {
		if ok() {
			return
		}
		r.clk.Advance(100 * time.Millisecond)
		r.w.Cron()
		time.Sleep(time.Millisecond)
	}
	r.t.Fatalf("timed out waiting for: %s\n%s", what, r.j.String())
}

func TestDiskFull(t *testing.T) {
	for _, short := range []int{0, 1, 17, 1 << 20} {
		mem, x := vfs.NewMem(), &faults{}
		r := newRig(t, vfs.NewFaulty(mem, x.inject), Settings{}, nil)
		r.push(4)
		before := r.next
		x.set(func(op vfs.Op) vfs.Fault {
			if onIncr(op, vfs.OpWrite) {
				return vfs.Fault{Err: syscall.ENOSPC, Short: min(short, op.Size-1)}
			}
			return vfs.Fault{}
		})
		if r.push(3) {
			t.Fatal("what could not be written was acknowledged")
		}
		if r.readable.Load() < r.feed.End() {
			t.Fatal("replies to reads wait for the disk")
		}
		safe := r.w.Safe()
		if err := r.w.Err(); !vfs.IsNoSpace(err) || r.w.Info().LastWriteOK {
			t.Fatalf("Err = %v, want ENOSPC and LastWriteOK = false", err)
		}
		if back, err := recoverFrom(mem.Clone(), false); err != nil || back.next != before {
			t.Fatalf("short %d: recovered %d effects, %v, want %d", short, back.next, err, before)
		}
		r.until("several tries", func() bool { return r.clk.Wall() > 1e12+40e6 })
		said := r.j.has("Error writing to the AOF file: No space left on device") + r.j.has("Short write while writing")
		if said != 2 {
			t.Errorf("the error was logged %d times in 40 s, want 2", said)
		}
		if r.w.Flush(r.feed.End()) || r.w.Safe() != safe || safe >= r.feed.End() {
			t.Fatal("what could not be written is said to be safe")
		}
		x.set(nil)
		r.until("recovery", func() bool { return r.w.Err() == nil })
		r.await()
		if r.j.has("* AOF write error looks solved. The server can write again.") != 1 {
			t.Errorf("want one 'error looks solved' in the log:\n%s", r.j.String())
		}
		must(t, r.w.Close())
		if back, err := recoverFrom(mem, false); err != nil || back.next != r.next {
			t.Fatalf("after recovery: %v, %d effects of %d", err, back.next, r.next)
		}
	}
}

// TestUndoFails leaves a partial write of every length in the file. The next write must continue exactly where it
// ended.
func TestUndoFails(t *testing.T) {
	for i := 4; i < 720; i++ {
		short := i / 4
		mem, x := vfs.NewMem(), &faults{}
		r := newRig(t, vfs.NewFaulty(mem, x.inject), Settings{Timestamps: true, Checksums: i&2 != 0}, nil)
		r.push(i % 2) // after an earlier effect, the failed write starts with feed bytes
		x.set(func(op vfs.Op) vfs.Fault {
			if onIncr(op, vfs.OpWrite) {
				return vfs.Fault{Err: syscall.EIO, Short: min(short, op.Size-1)}
			}
			if onIncr(op, vfs.OpTruncate) {
				return vfs.Fault{Err: syscall.EIO}
			}
			return vfs.Fault{}
		})
		r.push(3)
		r.push(1)
		r.clk.Advance(2 * time.Second) // a timestamp would be due
		r.w.Cron()
		x.set(nil)
		r.until("recovery", func() bool { return r.w.Err() == nil })
		r.push(2)
		must(t, r.w.Close())
		if back, err := recoverFrom(mem, false); err != nil || back.next != r.next {
			t.Fatalf("short %d: %v, %d effects of %d\n%q", short, err, back.next, r.next,
				readFile(t, mem, "appendonlydir/appendonly.aof.1.incr.aof"))
		}
	}
}

// TestFailedSync checks that bytes which a failed sync may have lost do not count as durable until a rewrite (promise
// P7).
func TestFailedSync(t *testing.T) {
	mem, x := vfs.NewMem(), &faults{}
	r := newRig(t, vfs.NewFaulty(mem, x.inject), Settings{}, nil)
	r.push(4)
	r.until("first sync", func() bool { return r.w.Durable() == r.feed.End() })
	durable := r.w.Durable()
	x.set(func(op vfs.Op) vfs.Fault {
		if onIncr(op, vfs.OpSync) {
			return vfs.Fault{Err: syscall.EIO}
		}
		return vfs.Fault{}
	})
	r.push(4)
	r.until("failed sync", func() bool { return r.w.NeedsRewrite() })
	x.set(nil)
	if !r.push(2) {
		t.Fatal("Flush = false after a failed sync, want true because the bytes were written")
	}
	for range 50 {
		r.clk.Advance(time.Second)
		r.w.Cron()
	}
	r.w.syncRound()
	if r.w.Durable() != durable || r.w.Err() == nil {
		t.Fatalf("durable moved from %d to %d after a failed sync, Err = %v", durable, r.w.Durable(), r.w.Err())
	}
	r.w.Configure(Settings{Policy: Always})
	r.push(1)
	r.await() // reads must go on
	r.w.Configure(Settings{})
	must(t, r.rewrite())
	if r.w.Err() != nil || r.w.NeedsRewrite() {
		t.Fatalf("Err after a rewrite = %v, want nil and NeedsRewrite = false", r.w.Err())
	}
	r.until("sync", func() bool { return r.w.Durable() == r.feed.End() })
}

func TestAlwaysIsFatal(t *testing.T) {
	for _, kind := range []vfs.OpKind{vfs.OpWrite, vfs.OpSync} {
		mem, x := vfs.NewMem(), &faults{}
		r := newRig(t, vfs.NewFaulty(mem, x.inject), Settings{Policy: Always}, nil)
		r.push(3)
		r.await()
		safe := r.w.Safe()
		once := atomic.Bool{}
		x.set(func(op vfs.Op) vfs.Fault { // fails once and then "works"
			if onIncr(op, kind) && once.CompareAndSwap(false, true) {
				return vfs.Fault{Err: syscall.EIO}
			}
			return vfs.Fault{}
		})
		if r.push(1) {
			t.Fatal("a reply left before its effect was durable")
		}
		r.until("death", func() bool { return r.fatal.Load() > 0 })
		for range 20 {
			r.clk.Advance(time.Second)
			r.w.Cron()
			r.w.commitRound()
			if r.push(1) || r.w.Safe() != safe {
				t.Fatalf("after a failed %v something became safe", kind)
			}
		}
		if r.fatal.Load() != 1 || r.j.has("Exiting...") != 1 {
			t.Fatalf("Fatal was called %d times, want once, with one log line:\n%s", r.fatal.Load(), r.j.String())
		}
	}
}

// TestStalledSync holds a sync up: with everysec nobody waits for it, and it is counted.
func TestStalledSync(t *testing.T) {
	mem, x := vfs.NewMem(), &faults{}
	r := newRig(t, vfs.NewFaulty(mem, x.inject), Settings{}, nil)
	stall, entered := make(chan struct{}), make(chan struct{})
	var once sync.Once
	x.set(func(op vfs.Op) vfs.Fault {
		if onIncr(op, vfs.OpSync) {
			once.Do(func() { close(entered) })
			<-stall
		}
		return vfs.Fault{}
	})
	r.push(1)
	r.clk.Advance(time.Second)
	r.w.Cron()
	<-entered
	for range 10 {
		r.push(1)
		r.await() // written by the committer while the disk is slow
		r.clk.Advance(time.Second)
		r.w.Cron()
	}
	info := r.w.Info()
	if info.DelayedSyncs < 5 || info.PendingSyncs != 1 || r.j.has("Asynchronous AOF fsync is taking too long") != 1 {
		t.Errorf("Info = %+v, want at least 5 delayed syncs, 1 pending, and one warning:\n%s", info, r.j.String())
	}
	close(stall)
	r.until("sync", func() bool { return r.w.Durable() == r.feed.End() })
}

// TestManyLoops has several loops append and flush concurrently. Every reply must be released, and only after its
// effects are in the file.
func TestManyLoops(t *testing.T) {
	for name, policy := range map[string]Policy{"everysec": EverySecond, "always": Always} {
		t.Run(name, func(t *testing.T) {
			const loops, ticks = 6, 400
			mem := vfs.NewMem()
			f := feed.New(0)
			var j journal
			wakeUp := make([]event.Wakeup, loops)
			for i := range wakeUp {
				wakeUp[i] = event.NewWakeup()
			}
			w := NewWriter(Options{
				Config: config(mem, &j), Settings: Settings{Policy: policy}, Feed: f, Clock: clock.NewManual(1e12),
				OnSafe: func() {
					for _, c := range wakeUp {
						c.Raise()
					}
				},
			}, &Manifest{})
			must(t, w.Start(LoadResult{}, true, func(out io.Writer) error {
				_, err := out.Write(snapshot(0))
				return err
			}))
			var wg sync.WaitGroup
			for i := range loops {
				wg.Go(func() {
					for range ticks {
						end := f.Append(i, command("SET", "key", strings.Repeat("v", 50)))
						for !w.Flush(end) {
							<-wakeUp[i]
						}
						if w.Written() < end || policy == Always && w.Durable() < end {
							t.Errorf("a reply at offset %d was released before it was safe", end)
						}
					}
				})
			}
			wg.Go(func() {
				for range 5 {
					rw, err := w.BeginRewrite(true)
					if err != nil {
						t.Error(err)
						return
					}
					rw.MarkSnapshot()
					if _, err := rw.Write(snapshot(0)); err != nil {
						t.Error(err)
					}
					if err := rw.Commit(); err != nil {
						t.Error(err)
					}
				}
			})
			wg.Wait()
			must(t, w.Close())
		})
	}
}

func TestRewriteLimit(t *testing.T) {
	r := newRig(t, vfs.NewMem(), Settings{}, nil)
	fail := func() {
		rw, err := r.w.BeginRewrite(true)
		must(t, err)
		rw.Abort(true)
	}
	for range 3 {
		if r.w.RewriteLimited() {
			t.Fatal("limited before three failures")
		}
		fail()
	}
	for _, minutes := range []int{1, 2, 4, 8, 16, 32, 60, 60} {
		if !r.w.RewriteLimited() {
			t.Fatalf("not limited before the pause of %d minutes", minutes)
		}
		r.clk.Advance(time.Duration(minutes)*time.Minute - time.Second)
		if !r.w.RewriteLimited() {
			t.Fatalf("the pause of %d minutes was too short", minutes)
		}
		r.clk.Advance(time.Second)
		if r.w.RewriteLimited() {
			t.Fatalf("the pause of %d minutes was too long", minutes)
		}
		fail()
	}
	r.w.ForgetFailures()
	if r.w.RewriteLimited() {
		t.Fatal("limited after the failures were forgotten")
	}
}

func TestFlushDoesNotAllocate(t *testing.T) {
	if invariant.Enabled {
		t.Skip("the checks of this build allocate")
	}
	r := newRig(t, vfs.OS(t.TempDir()), Settings{}, nil)
	unit := command("SET", "k", strings.Repeat("v", 100))
	r.feed.Append(0, unit)
	r.w.Flush(r.feed.End())
	if n := testing.AllocsPerRun(1000, func() {
		r.feed.Append(0, unit)
		r.w.Flush(r.feed.End())
	}); n != 0 {
		t.Fatalf("%v allocations per flush, want 0", n)
	}
}

// BenchmarkFlush measures one loop's tick with one effect. The case "write" is the lower bound.
func BenchmarkFlush(b *testing.B) {
	unit := command("SET", "key:000000000001", strings.Repeat("v", 64))
	b.Run("flush", func(b *testing.B) {
		var j journal
		f := feed.New(0)
		w := NewWriter(Options{Config: config(vfs.OS(b.TempDir()), &j), Feed: f, Clock: clock.Real}, &Manifest{})
		if err := w.Start(LoadResult{}, false, func(io.Writer) error { return nil }); err != nil {
			b.Fatal(err)
		}
		for b.Loop() {
			w.Flush(f.Append(0, unit))
		}
		_ = w.Close()
	})
	b.Run("write", func(b *testing.B) {
		f, err := vfs.Create(vfs.OS(b.TempDir()), "f", 0o644)
		if err != nil {
			b.Fatal(err)
		}
		for b.Loop() {
			if _, err := f.Write(unit); err != nil {
				b.Fatal(err)
			}
		}
		_ = f.Close()
	})
}

// TestGroupCommit checks that a sync waits for the clients that the previous one answered, that the wait times out, and
// that it backs off after timeouts.
func TestGroupCommit(t *testing.T) {
	w := &Writer{Options: Options{Feed: feed.New(0), Clock: clock.NewManual(0)}}
	w.kick.init()
	reader, _ := w.Feed.Tail()
	defer reader.Close()
	size := uint64(len(command("PUSH", "0")))
	last := func(took time.Duration) commit {
		return commit{ended: w.Clock.Mono(), took: took, expect: w.Feed.End() + 2*size}
	}

	all := last(longSync)
	go func() {
		for range 2 {
			w.Feed.Append(0, command("PUSH", "0"))
			w.kick.commit()
		}
	}()
	w.groupCommit.penalty = 5
	for w.groupCommit.penalty != 0 { // on a busy machine the writes may be late
		w.groupCommit.skip = 0
		w.groupCommit.await(w, all)
	}
	if w.Feed.End() < all.expect || w.groupCommit.skip != 0 || w.groupCommit.expect.Load() != 0 {
		t.Errorf("the feed ends at %d, want %d at least; %+v", w.Feed.End(), all.expect, &w.groupCommit)
	}

	for want := 1; want <= 3; want = 2*want + 1 {
		w.groupCommit.await(w, last(longSync)) // times out, because no write arrives
		if w.groupCommit.skip != want {
			t.Errorf("%d commits wait for nobody, want %d", w.groupCommit.skip, want)
		}
		for range want {
			w.groupCommit.await(w, last(time.Hour)) // must not wait
		}
	}
}
