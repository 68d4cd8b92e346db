package server

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/config"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/netio"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// startOn starts a server without sockets whose files are in fsys. Settings are
// names and values in turn.
func startOn(t *testing.T, fsys vfs.FS, clk clock.Clock, settings ...string) *Server {
	t.Helper()
	s, err := tryStart(t, fsys, clk, settings...)
	testkit.NoError(t, err)
	return s
}

// tryStart is startOn for a server that may refuse to start.
func tryStart(t *testing.T, fsys vfs.FS, clk clock.Clock, settings ...string) (*Server, error) {
	t.Helper()
	s, err := Start(optionsOn(t, fsys, clk, settings...))
	if err == nil {
		t.Cleanup(func() { _ = s.Close() })
	}
	return s, err
}

// optionsOn returns the options of the server that startOn starts.
func optionsOn(t *testing.T, fsys vfs.FS, clk clock.Clock, settings ...string) Options {
	t.Helper()
	cfg := config.New(config.Options{FS: config.Files(fsys), WorkDir: "/", Version: "9.1.2"})
	settings = append([]string{"port", "0", "save", "", "io-threads", "4", "io-threads-always-active", "yes",
		"enable-debug-command", "yes"}, settings...)
	for i := 0; i < len(settings); i += 2 {
		id, known := config.Lookup(settings[i])
		if !known {
			t.Fatalf("no setting %q", settings[i])
		}
		testkit.NoError(t, cfg.Assign(id, settings[i+1]))
	}
	return Options{Config: cfg, FS: fsys, Clock: clk, Driver: netio.DriverNet}
}

// client is a new client of s.
func client(t *testing.T, s *Server) *testkit.Client {
	t.Helper()
	ours, theirs := net.Pipe()
	testkit.NoError(t, s.Attach(theirs))
	c := testkit.NewClient(t, ours)
	t.Cleanup(c.Close)
	return c
}

// writeAOF makes incr the append-only file that a server on fsys finds.
func writeAOF(t *testing.T, fsys vfs.FS, incr []byte) {
	t.Helper()
	testkit.NoError(t, fsys.MkdirAll("/appendonlydir", 0o700))
	testkit.NoError(t, vfs.WriteFileAtomic(fsys, "/appendonlydir/a.1.incr.aof", incr, 0o600))
	testkit.NoError(t,
		vfs.WriteFileAtomic(fsys, "/appendonlydir/appendonly.aof.manifest", []byte("file a.1.incr.aof seq 1 type i\n"),
			0o600))
}

func digest(c *testkit.Client) string { return c.MustDo("DEBUG", "DIGEST").Text }

func idle(s *Server) func() bool {
	return func() bool { i := s.persist.Info(); return !i.SnapshotRunning && !i.RewriteRunning }
}

// fillKeys stores n keys of a hundred bytes.
func fillKeys(c *testkit.Client, n int) {
	batch := make([][]string, n)
	for i := range batch {
		batch[i] = []string{"SET", fmt.Sprintf("fill:%d", i), strings.Repeat("x", 100)}
	}
	c.Pipeline(batch...)
}

// change sends a batch of changes to a few keys that all clients share. Most of
// them would show if they were applied twice or not at all.
func change(c *testkit.Client, r *rng.Source) {
	batch := make([][]string, 50)
	for i := range batch {
		key := fmt.Sprintf("k%d", r.Uint64n(300))
		switch r.Uint64n(12) {
		case 0:
			batch[i] = []string{"DEL", key}
		case 1:
			batch[i] = []string{"RENAME", key, fmt.Sprintf("k%d", r.Uint64n(300))}
		case 2, 3, 4:
			batch[i] = []string{"APPEND", key, "12"}
		case 5:
			batch[i] = []string{"SETRANGE", key, "3", "77"}
		case 6:
			batch[i] = []string{"MOVE", key, "1"}
		case 7:
			batch[i] = []string{"MSET", key, "1", fmt.Sprintf("k%d", r.Uint64n(300)), "2"}
		default:
			batch[i] = []string{"INCR", key}
		}
	}
	c.Pipeline(batch...)
}

// writers has n clients change data until stop is called.
func writers(t *testing.T, s *Server, n int) (stop func()) {
	var done atomic.Bool
	var all sync.WaitGroup
	for i := range n {
		c, r := client(t, s), rng.New(uint64(i))
		all.Go(func() {
			for !done.Load() {
				change(c, r)
			}
		})
	}
	return func() { done.Store(true); all.Wait() }
}

// content returns the keys and values of all databases.
func content(s *Server) map[string]string {
	all := map[string]string{}
	g := s.ks.NewWorkerLock()
	defer s.ks.DropWorkerLock(g)
	g.Lock()
	defer g.Unlock()
	tx := s.ks.NewTxn(g, nil)
	tx.LockAll()
	defer tx.Unlock()
	for db := range s.ks.Databases() {
		tx.Select(db)
		tx.Database().Each(func(o value.Object) {
			all[fmt.Sprintf("%d/%s", db, o.Rec.Key())] = string(o.AppendString(nil))
		})
	}
	return all
}

// TestSnapshotIsThePrefixOfTheAOF saves snapshots while clients write on all loops. Each must equal the AOF replayed up
// to the start of the snapshot, with no write missing, extra or applied twice.
func TestSnapshotIsThePrefixOfTheAOF(t *testing.T) {
	fsys := vfs.NewMem()
	s := startOn(t, fsys, nil, "appendonly", "yes", "appendfsync", "no", "auto-aof-rewrite-percentage", "0",
		"rdbcompression", "no", "aof-checksum", "no") // so that an offset in the feed is one in the file
	fillKeys(client(t, s), 2000)
	stop := writers(t, s, 6)
	defer stop()
	for range testkit.Cases(1, 5) {
		incr := aofAtSnapshot(t, s)
		testkit.Eventually(t, "the snapshot", idle(s))
		rdb, err := vfs.ReadFile(fsys, "/dump.rdb")
		testkit.NoError(t, err)

		ofRDB, ofAOF := vfs.NewMem(), vfs.NewMem()
		testkit.NoError(t, vfs.WriteFileAtomic(ofRDB, "/dump.rdb", rdb, 0o600))
		writeAOF(t, ofAOF, incr)
		got, want := content(startOn(t, ofRDB, nil)), content(startOn(t, ofAOF, nil, "appendonly", "yes",
			"aof-load-truncated", "no"))
		if len(want) < 2000 || !maps.Equal(got, want) {
			t.Fatalf("the snapshot has %d keys, the AOF gives %d, or they differ", len(got), len(want))
		}
	}
}

// aofAtSnapshot starts a snapshot, and returns the AOF's contents up to that moment.
func aofAtSnapshot(t *testing.T, s *Server) []byte {
	t.Helper()
	g := s.ks.NewWorkerLock()
	defer s.ks.DropWorkerLock(g)
	g.Lock()
	tx := s.ks.NewTxn(g, nil)
	tx.LockAll()
	err := s.persist.Saver.Start(tx)
	end := s.feed.End()
	tx.Unlock()
	g.Unlock()
	testkit.NoError(t, err)
	testkit.Eventually(t, "the AOF on disk", func() bool { s.persist.AOF.Flush(end); return aofSize(s) >= int64(end) })
	all, err := vfs.ReadFile(s.opt.FS, "/appendonlydir/appendonly.aof.1.incr.aof")
	testkit.NoError(t, err)
	return all[:end]
}

// aofSize returns the size in bytes of the first incremental AOF file.
func aofSize(s *Server) int64 {
	i, err := s.opt.FS.Stat("/appendonlydir/appendonly.aof.1.incr.aof")
	if err != nil {
		return -1
	}
	return i.Size()
}

// TestRewritesUnderLoad rewrites the AOF while clients write on all loops. The base and incremental files together must
// reproduce the data.
func TestRewritesUnderLoad(t *testing.T) {
	for _, preamble := range []string{"yes", "no"} {
		t.Run("preamble "+preamble, func(t *testing.T) {
			fsys := vfs.NewMem()
			settings := []string{
				"appendonly", "yes", "appendfsync", "no", "aof-use-rdb-preamble", preamble, "aof-checksum", "yes",
			}
			s := startOn(t, fsys, nil, settings...)
			c := client(t, s)
			fillKeys(c, 2000)
			stop := writers(t, s, 6)
			for range 4 {
				c.MustDo("BGREWRITEAOF")
				testkit.Eventually(t, "the rewrite", idle(s))
			}
			stop()
			want := digest(c)
			testkit.NoError(t, s.Close())
			if got := digest(client(t, startOn(t, fsys, nil, settings...))); got != want {
				t.Errorf("the files give %s, want %s", got, want)
			}
		})
	}
}

// TestCloseDuringRewrite closes a server during an AOF rewrite. The partial file must not become the base.
func TestCloseDuringRewrite(t *testing.T) {
	fsys := vfs.NewMem()
	settings := []string{"appendonly", "yes"}
	s := startOn(t, fsys, nil, settings...)
	c := client(t, s)
	fillKeys(c, 5000)
	want := digest(c)
	c.MustDo("CONFIG", "SET", "rdb-key-save-delay", "50000")
	c.MustDo("BGREWRITEAOF")
	testkit.Eventually(t, "a rewrite under way", func() bool { return s.persist.Info().KeysSaved > 0 })
	testkit.NoError(t, s.Close())
	if got := digest(client(t, startOn(t, fsys, nil, settings...))); got != want {
		t.Errorf("the files give %s, want %s", got, want)
	}
}

func TestCancelSave(t *testing.T) {
	fsys := vfs.NewMem()
	s := startOn(t, fsys, nil)
	c := client(t, s)
	c.MustDo("SET", "old", "1")
	c.MustDo("SAVE")
	before, err := vfs.ReadFile(fsys, "/dump.rdb")
	testkit.NoError(t, err)
	fillKeys(c, 5000)
	c.MustDo("CONFIG", "SET", "rdb-key-save-delay", "50000")
	c.MustDo("BGSAVE")
	testkit.Eventually(t, "a save under way", func() bool { return s.persist.Info().KeysSaved > 0 })
	if r := c.Do("BGSAVE"); r.Text != "ERR Background save already in progress" {
		t.Errorf("second BGSAVE = %v, want 'already in progress'", r)
	}
	c.MustDo("BGSAVE", "CANCEL")
	testkit.Eventually(t, "the end of the save", idle(s))
	after, err := vfs.ReadFile(fsys, "/dump.rdb")
	testkit.NoError(t, err)
	if string(before) != string(after) {
		t.Error("a save that was cancelled replaced the file")
	}
	if left, err := vfs.Glob(fsys, "/temp-*"); err != nil || len(left) > 0 {
		t.Errorf("a save that was cancelled left %v, %v", left, err)
	}
	testkit.Eventually(t, "5000 changes that are not saved", func() bool { return s.persist.Info().Dirty == 5000 })
	c.MustDo("CONFIG", "SET", "rdb-key-save-delay", "0")
	c.MustDo("SAVE")
	if got, want := content(startOn(t, fsys, nil)), content(s); !maps.Equal(got, want) {
		t.Errorf("the file has %d keys, want %d", len(got), len(want))
	}
}

// TestSaveOnBadDisk has each operation of a save fail in turn. The old file has
// to stay, the next save has to work.
func TestSaveOnBadDisk(t *testing.T) {
	var bad atomic.Int32
	mem := vfs.NewMem()
	fsys := vfs.NewFaulty(mem, func(op vfs.Op) (f vfs.Fault) {
		if int32(op.Kind) == bad.Load() && (strings.Contains(op.Path, "temp-") || strings.Contains(op.Path, "dump")) {
			f = vfs.Fault{Err: syscall.ENOSPC, Short: op.Size / 2}
		}
		return f
	})
	bad.Store(-1)
	clk := clock.NewManual(1_700_000_000_000_000)
	s := startOn(t, fsys, clk, "save", "900 100")
	c := client(t, s)
	fillKeys(c, 10)
	c.MustDo("SAVE")
	for _, kind := range []vfs.OpKind{vfs.OpOpen, vfs.OpWrite, vfs.OpSync, vfs.OpRename} {
		before, err := vfs.ReadFile(mem, "/dump.rdb")
		testkit.NoError(t, err)
		bad.Store(int32(kind))
		c.MustDo("SET", "k", kind.String())
		if r := c.Do("SAVE"); !r.IsError() {
			t.Errorf("SAVE with a failing %s = %v, want an error", kind, r)
		}
		after, err := vfs.ReadFile(mem, "/dump.rdb")
		testkit.NoError(t, err)
		if string(before) != string(after) {
			t.Errorf("a failing %s changed the file", kind)
		}
		c.MustDo("SET", "x", "1") // a failed SAVE tells its client, so writes stay allowed
		c.MustDo("BGSAVE")
		testkit.Eventually(t, "writes to be refused", func() bool {
			return strings.HasPrefix(c.Do("SET", "x", "1").Text, "MISCONF")
		})
		bad.Store(-1)
		c.MustDo("SAVE")
		testkit.Eventually(t, "writes to be taken", func() bool { return !c.Do("SET", "x", "1").IsError() })
		got, want := content(startOn(t, mem.Clone(), nil)), content(s)
		if len(got) != len(want) && len(got)+1 != len(want) {
			t.Errorf("after a failing %s the file has %d keys, want %d", kind, len(got), len(want))
		}
	}
}

// TestSavePointOfOneChange: a change counts even if no other command follows it.
func TestSavePointOfOneChange(t *testing.T) {
	clk := clock.NewManual(1_700_000_000_000_000)
	s := startOn(t, vfs.NewMem(), clk, "save", "60 1")
	client(t, s).MustDo("SET", "k", "v")
	clk.Advance(62 * time.Second)
	testkit.Eventually(t, "the save", func() bool { return s.persist.Info().Saves == 1 && s.persist.Info().Dirty == 0 })
}

// TestSavePoints checks with a manual clock when save points trigger a save.
func TestSavePoints(t *testing.T) {
	var broken atomic.Bool
	fsys := vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) (f vfs.Fault) {
		if broken.Load() && op.Kind == vfs.OpWrite {
			f.Err = errors.New("no")
		}
		return f
	})
	clk := clock.NewManual(1_700_000_000_000_000)
	s := startOn(t, fsys, clk, "save", "60 5", "stop-writes-on-bgsave-error", "no")
	c := client(t, s)
	c.MustDo("DEBUG", "PAUSE-CRON", "1") // the test runs the rounds itself
	saves := func() int64 { return s.persist.Info().Saves }
	dirty := func(n int64) {
		t.Helper()
		c.MustDo("INFO") // INFO makes the loop publish its count of earlier changes
		if got := s.persist.Info().Dirty; got != n {
			t.Errorf("%d changes are counted, want %d", got, n)
		}
	}
	rounds := func() { // runs any save that is due to completion
		s.persist.Cron()
		testkit.Eventually(t, "the save", idle(s))
	}
	fillKeys(c, 4)
	dirty(4)
	clk.Advance(time.Hour)
	rounds()
	if saves() != 0 {
		t.Error("4 changes are saved, a save point wants 5")
	}
	c.MustDo("SAVE")
	dirty(0)
	fillKeys(c, 5)
	dirty(5)
	clk.Advance(60 * time.Second)
	rounds()
	if saves() != 1 {
		t.Error("5 changes are saved before 60 seconds are over")
	}
	broken.Store(true)
	clk.Advance(time.Second)
	rounds()
	if saves() != 2 || s.persist.Info().LastOK {
		t.Errorf("after 61 seconds there are %d saves, want 2 of which the last failed", saves())
	}
	broken.Store(false)
	clk.Advance(5 * time.Second)
	rounds()
	if saves() != 2 {
		t.Error("a save that failed is tried again within 5 seconds")
	}
	clk.Advance(time.Second)
	rounds()
	if saves() != 3 || !s.persist.Info().LastOK || s.persist.Info().Dirty != 0 {
		t.Errorf("after the retry: %+v, want 3 saves, LastOK and Dirty 0", s.persist.Info())
	}
}

// TestFlushAllReplacesSnapshot checks that with save points, keys do not come back after an acknowledged FLUSHALL and a
// crash, even if a save was running.
func TestFlushAllReplacesSnapshot(t *testing.T) {
	fsys := vfs.NewMem()
	s := startOn(t, fsys, clock.Real, "save", "3600 1000000")
	c := client(t, s)
	for _, saving := range []bool{false, true} {
		fillKeys(c, 100)
		c.MustDo("SAVE")
		if saving {
			c.MustDo("CONFIG", "SET", "rdb-key-save-delay", "1000000")
			c.MustDo("BGSAVE")
		}
		c.MustDo("FLUSHALL")
		killed := startOn(t, fsys.Clone(), clock.Real)
		if n := client(t, killed).MustDo("DBSIZE").Int(); n != 0 {
			t.Errorf("%d keys came back", n)
		}
		if n := s.persist.Info().Dirty; n != 0 {
			t.Errorf("%d changes are not saved", n)
		}
	}
}

// TestSaveDuringRewrite checks that SAVE and DEBUG RELOAD succeed although an AOF rewrite is taking a snapshot. SAVE
// blocks only its own client.
func TestSaveDuringRewrite(t *testing.T) {
	t.Parallel()
	s := startOn(t, vfs.NewMem(), clock.Real)
	c, other := client(t, s), client(t, s)
	fillKeys(c, 100)
	c.MustDo("CONFIG", "SET", "rdb-key-save-delay", "10000000")
	c.MustDo("BGREWRITEAOF")
	c.Send("SAVE")
	other.MustDo("SET", "k", "v")
	other.MustDo("CONFIG", "SET", "rdb-key-save-delay", "1000")
	expect(t, c, "OK")
	c.MustDo("BGREWRITEAOF")
	c.MustDo("DEBUG", "RELOAD")
}

// TestCloseWhileWaitingForRewrite: a server stops although clients wait for the end of
// a rewrite that takes long.
func TestCloseWhileWaitingForRewrite(t *testing.T) {
	for _, args := range [][]string{{"SAVE"}, {"DEBUG", "RELOAD"}, {"DEBUG", "LOADAOF"}} {
		s := startOn(t, vfs.NewMem(), clock.Real)
		c := client(t, s)
		fillKeys(c, 100)
		c.MustDo("CONFIG", "SET", "rdb-key-save-delay", "10000000")
		c.MustDo("BGREWRITEAOF")
		calls := s.engine.Stats.RecentCalls()
		c.Send(args...)
		testkit.Eventually(t, strings.Join(args, " ")+" to begin", func() bool {
			return s.engine.Stats.RecentCalls() > calls || s.engine.State.Any(state.Loading)
		})
		testkit.NoError(t, s.Close())
	}
}
