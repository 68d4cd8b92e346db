package server

import (
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/exec/state"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// fullDisk returns a file system on which, while full is set, a write to an incremental AOF file fails after three
// bytes.
func fullDisk(mem vfs.FS, full *atomic.Bool) vfs.FS {
	return vfs.NewFaulty(mem, func(op vfs.Op) (f vfs.Fault) {
		if full.Load() && op.Kind == vfs.OpWrite && strings.Contains(op.Path, ".incr.") {
			f = vfs.Fault{Err: syscall.ENOSPC, Short: min(3, op.Size-1)}
		}
		return f
	})
}

// expect checks that the next reply of c equals text.
func expect(t *testing.T, c *testkit.Client, text string) {
	t.Helper()
	r, err := c.Receive()
	testkit.NoError(t, err)
	if r.Text != text {
		t.Fatalf("answered %q, want %q", r.Text, text)
	}
}

// TestFullDisk checks a full disk with appendfsync everysec (P5 in docs/internals/testing.md). A write is not
// acknowledged until it is in the file. Meanwhile new writes are refused and reads are served. The server recovers when
// there is space again.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	var full atomic.Bool
	mem := vfs.NewMem()
	s := startOn(t, fullDisk(mem, &full), clock.NewManual(clock.Real.Wall()), "appendonly", "yes")
	c := client(t, s)
	c.MustDo("SET", "k", "before")
	for round := range 5 {
		c.MustDo("DEBUG", "PAUSE-CRON", "1") // the failed write itself has to stop the next ones
		full.Store(true)
		writer, popper, transaction := client(t, s), client(t, s), client(t, s)
		popper.Send("BLPOP", "list", "0")
		testkit.Eventually(t, "a client that waits", func() bool {
			return s.engine.Sessions.Waits.Blocked.Load() == 1
		})
		write := []string{"RPUSH", "list", "a"}
		if round%2 == 0 {
			writer.Send(write...)
		} else {
			writer.Send("EVAL", "return redis.call(unpack(ARGV))", "0", write[0], write[1], write[2])
		}
		testkit.Eventually(t, "the write to fail", func() bool {
			return s.persist.AOF.Err() != nil && s.engine.State.Any(state.DiskError)
		})
		c.MustDo("DEBUG", "PAUSE-CRON", "0")
		transaction.Send("MULTI")
		transaction.Send("SET", "k", "refused")
		transaction.Send("EXEC")
		for _, want := range []string{"OK", "MISCONF", "EXECABORT"} {
			if r, err := transaction.Receive(); err != nil || !strings.HasPrefix(r.Text, want) {
				t.Fatalf("answered %v, %v, want %s", r, err, want)
			}
		}
		if r := c.Do("SET", "k", "after"); r.Text != "MISCONF Errors writing to the AOF file: No space left on device" {
			t.Fatalf("SET = %v, want a MISCONF error", r)
		}
		if r := c.Do("GET", "k"); r.Text != "before" {
			t.Fatalf("GET k = %v, want %q", r, "before")
		}
		if s.net.Released() >= s.feed.End() {
			t.Fatalf("round %d: a write was acknowledged before it was in the AOF", round)
		}
		writer.Timeout = 20 * time.Millisecond
		if r, err := writer.Receive(); err == nil {
			t.Fatalf("round %d: a write that is not in the AOF got %v, want no reply", round, r)
		}
		writer.Timeout = c.Timeout
		back := startOn(t, mem.Clone(), clock.Real, "appendonly", "yes")
		if r := client(t, back).MustDo("DBSIZE"); r.Int() != 1 {
			t.Fatalf("DBSIZE after a restart = %d, want 1", r.Int())
		}
		full.Store(false)
		expect(t, writer, "1")
		if r, err := popper.Receive(); err != nil || len(r.Elems) != 2 {
			t.Fatalf("BLPOP = %v, %v; want a key and an element", r, err)
		}
		testkit.Eventually(t, "writes to be taken", func() bool { return !c.Do("SET", "k", "before").IsError() })
	}
	restarted := client(t, startOn(t, mem.Clone(), clock.Real, "appendonly", "yes"))
	if got, want := digest(restarted), digest(c); got != want {
		t.Errorf("a restart finds %s, not %s", got, want)
	}
}

// TestFullDiskClosesWhoWaits: a client whose write cannot be acknowledged is closed after a
// second, without a reply. Others stay.
func TestFullDiskClosesWhoWaits(t *testing.T) {
	var full atomic.Bool
	clk := clock.NewManual(clock.Real.Wall())
	s := startOn(t, fullDisk(vfs.NewMem(), &full), clk, "appendonly", "yes")
	writer, reader := client(t, s), client(t, s)
	full.Store(true)
	defer full.Store(false)
	writer.Send("SET", "k", "v")
	testkit.Eventually(t, "the writer's end", func() bool {
		clk.Advance(time.Second)
		reader.MustDo("GET", "k")
		return s.net.NumConns() == 1
	})
	if r, err := writer.Receive(); err == nil {
		t.Errorf("a write that is not in the AOF got %v, want no reply", r)
	}
}

// stuckSyncs returns a file system on which AOF syncs wait for goOn while stuck is set. At other times they are slow
// enough that no event loop syncs inline.
func stuckSyncs(stuck *atomic.Bool, goOn <-chan struct{}) vfs.FS {
	return vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) (f vfs.Fault) {
		switch {
		case op.Kind != vfs.OpSync || !strings.Contains(op.Path, ".incr."):
		case stuck.Load():
			<-goOn
		default:
			clock.Sleep(2 * time.Millisecond)
		}
		return f
	})
}

// TestSkippedReplyHoldsThePromise checks that after a write under CLIENT REPLY SKIP, later replies still wait until
// that write is durable, and that only the skipped replies are dropped.
func TestSkippedReplyHoldsThePromise(t *testing.T) {
	var stuck atomic.Bool
	goOn := make(chan struct{})
	s := startOn(t, stuckSyncs(&stuck, goOn), clock.Real, "appendonly", "yes", "appendfsync", "always")
	c := client(t, s)
	c.MustDo("SET", "k", "1")
	stuck.Store(true)
	durable := s.feed.End()
	c.Send("CLIENT", "REPLY", "SKIP")
	c.Send("SET", "k", "2")
	testkit.Eventually(t, "the write to be in the feed", func() bool { return s.feed.End() > durable })
	before := s.engine.Stats.RecentCalls()
	c.Send("GET", "k")
	c.Send("CLIENT", "REPLY", "SKIP")
	c.Send("PING", "not wanted")
	c.Send("PING", "wanted")
	testkit.Eventually(t, "all to have run", func() bool { return s.engine.Stats.RecentCalls() >= before+4 })
	if released := s.net.Released(); released > durable {
		t.Fatalf("replies up to %d may leave, but only %d is durable", released, durable)
	}
	stuck.Store(false)
	close(goOn)
	expect(t, c, "2")
	expect(t, c, "wanted")
}

// TestReadsWaitForTheDisk checks that with appendfsync always, not even a reader sees a value that a power cut could
// lose.
func TestReadsWaitForTheDisk(t *testing.T) {
	var stuck atomic.Bool
	goOn := make(chan struct{})
	s := startOn(t, stuckSyncs(&stuck, goOn), clock.Real, "appendonly", "yes", "appendfsync", "always")
	writer := client(t, s)
	writer.MustDo("SET", "k", "1")
	stuck.Store(true)
	durable := s.feed.End()
	writer.Send("SET", "k", "2")
	testkit.Eventually(t, "the write to be in the feed", func() bool { return s.feed.End() > durable })
	var readers []*testkit.Client
	for range 4 { // put readers on all loops
		c := client(t, s)
		readers = append(readers, c)
		c.Send("GET", "k")
	}
	testkit.Eventually(t, "two writes and four reads", func() bool { return s.engine.Stats.RecentCalls() >= 6 })
	if released := s.net.Released(); released > durable {
		t.Fatalf("replies up to %d may leave, but only %d is durable", released, durable)
	}
	stuck.Store(false)
	close(goOn)
	expect(t, writer, "OK")
	for _, c := range readers {
		expect(t, c, "2")
	}
}
