package persist

import (
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/aof"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// badDisk returns a file system that, while bad is set, fails operations of the given kind on paths that contain part.
func badDisk(bad *atomic.Bool, kind vfs.OpKind, part string) vfs.FS {
	return vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) (f vfs.Fault) {
		if bad.Load() && op.Kind == kind && strings.Contains(op.Path, part) {
			f.Err = syscall.EIO
		}
		return f
	})
}

// TestEnableFails: the append-only file is not switched on if its files can't be
// opened, and CONFIG SET is told so.
func TestEnableFails(t *testing.T) {
	for _, part := range []string{"rewriteaof", ".incr"} {
		var bad atomic.Bool
		r := newRig(t, badDisk(&bad, vfs.OpOpen, part))
		testkit.NoError(t, r.Open())
		bad.Store(true)
		var err error
		r.do(func() { err = r.Rewriter.setAppendOnly(true) })
		if err != errNotOn || r.AOF.State() != aof.Off || !r.idle() {
			t.Errorf("%s: setAppendOnly = %v, state %v; want errNotOn, Off and no job", part, err, r.AOF.State())
		}
		if _, err := r.Rewriter.Start(); (err == ErrNoRewrite) != (part == "rewriteaof") {
			t.Errorf("%s: BGREWRITEAOF = %v, want ErrNoRewrite: %t", part, err, part == "rewriteaof")
		}
		testkit.Eventually(r.t, "the end of the rewrite", r.idle)
		bad.Store(false)
		r.do(func() { testkit.NoError(t, r.Rewriter.setAppendOnly(true)) })
		testkit.Eventually(r.t, "the switch", func() bool { return r.AOF.State() == aof.On && r.idle() })
	}
}

// TestFirstRewriteIsRepeated checks that the AOF stays enabled and its initial rewrite is retried while that fails. The
// backoff after three failures is short, because the AOF is unusable until a rewrite succeeds.
func TestFirstRewriteIsRepeated(t *testing.T) {
	var bad atomic.Bool
	bad.Store(true)
	r := newRig(t, badDisk(&bad, vfs.OpSync, "rewriteaof"))
	testkit.NoError(t, r.Open())
	r.fill(10)
	r.do(func() { testkit.NoError(t, r.Rewriter.setAppendOnly(true)) })
	rounds := func(done func() bool) {
		testkit.Eventually(r.t, "rewrites", func() bool {
			r.Cron()
			return done() && r.idle()
		})
	}
	rounds(func() bool { return r.logged("will retry in 5 seconds") })
	if i := r.AOF.Info(); i.RewriteFails != 3 || i.Rewrites != 3 || i.LastRewriteOK || r.AOF.State() != aof.Waiting {
		t.Fatalf("Info = %+v, state %v; want 3 rewrites, all failed, and Waiting", i, r.AOF.State())
	}
	r.Clock.(*clock.Manual).Advance(6 * time.Second)
	rounds(func() bool { return r.AOF.Info().RewriteFails == 4 })
	bad.Store(false)
	r.Rewriter.Schedule() // an explicit request skips the backoff
	rounds(func() bool { return r.AOF.State() == aof.On })
	if i := r.AOF.Info(); i.RewriteFails != 0 || !i.LastRewriteOK {
		t.Errorf("final Info = %+v, want RewriteFails 0 and LastRewriteOK", i)
	}
}

// TestEnableDuringJobs switches the append-only file on while other jobs run.
func TestEnableDuringJobs(t *testing.T) {
	for _, c := range []struct {
		job, part, says string
		start           func(r *rig) error
	}{
		{"save", "temp-", "there is already another background operation", (*rig).startSave},
		{"rewrite", "rewrite", "there is already an AOF rewriting in background", func(r *rig) error {
			_, err := r.Rewriter.Start()
			return err
		}},
	} {
		t.Run(c.job, func(t *testing.T) {
			disk := newStuck(vfs.NewMem(), vfs.OpWrite, c.part)
			r := newRig(t, disk)
			testkit.NoError(t, r.Open())
			r.fill(100)
			testkit.NoError(t, c.start(r))
			<-disk.waits
			r.do(func() { testkit.NoError(t, r.Rewriter.setAppendOnly(true)) })
			if !r.logged(c.says) || !r.Info().RewriteWaits || r.AOF.State() != aof.Waiting {
				t.Errorf("no rewrite is scheduled: %+v", r.Info())
			}
			if _, err := r.Rewriter.Start(); err != nil {
				t.Errorf("Rewriter.Start while a rewrite is scheduled = %v, want nil", err)
			}
			close(disk.goOn)
			testkit.Eventually(r.t, "the switch", func() bool { r.Cron(); return r.AOF.State() == aof.On && r.idle() })
			r.do(func() { testkit.NoError(t, r.Rewriter.setAppendOnly(false)) })
			if r.AOF.State() != aof.Off {
				t.Errorf("AOF state = %v, want Off", r.AOF.State())
			}
		})
	}
}

// TestDisableDuringRewrite checks that disabling the AOF cancels a running or scheduled rewrite.
func TestDisableDuringRewrite(t *testing.T) {
	mem := vfs.NewMem()
	first := newRig(t, mem, "appendonly", "yes")
	testkit.NoError(t, first.Open())
	testkit.NoError(t, first.Close())
	disk := newStuck(mem, vfs.OpWrite, "rewrite")
	r := newRig(t, disk, "appendonly", "yes")
	testkit.NoError(t, r.Open())
	r.fill(100)
	_, err := r.Rewriter.Start()
	testkit.NoError(t, err)
	<-disk.waits
	r.do(func() { testkit.NoError(t, r.Rewriter.setAppendOnly(false)) })
	r.Rewriter.Schedule()
	r.do(func() { testkit.NoError(t, r.Rewriter.setAppendOnly(true)) })
	r.do(func() { testkit.NoError(t, r.Rewriter.setAppendOnly(false)) })
	if r.Info().RewriteWaits || !r.logged("there is a scheduled AOF background, cancel it") {
		t.Error("disabling the AOF did not cancel the scheduled rewrite and log that")
	}
	close(disk.goOn)
	testkit.Eventually(r.t, "the end", r.idle)
	if i := r.AOF.Info(); !i.LastRewriteOK || i.RewriteFails != 0 || !r.logged("Background AOF rewrite was cancelled") {
		t.Errorf("Info = %+v, want the rewrite logged as cancelled and not counted as failed", i)
	}
}

// A client that switches the AOF on and calls WAITAOF expects INFO to show the rewrite as finished afterwards.
func TestEndOfRewriteWakesWaiters(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	var woken atomic.Bool
	r.Durable = func() { woken.Store(r.AOF.State() == aof.On && r.idle()) }
	testkit.NoError(t, r.Open())
	r.fill(10)
	r.do(func() { testkit.NoError(t, r.Rewriter.setAppendOnly(true)) })
	testkit.Eventually(t, "a wake-up after the rewrite", woken.Load)
}
