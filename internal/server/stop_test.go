package server

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/admin/servercmd"
	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/net/netio"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// TestReload repeatedly reloads the snapshot and the AOF while some clients write and others lock all partitions. No
// acknowledged write may be lost.
func TestReload(t *testing.T) {
	s := startOn(t, vfs.NewMem(), clock.Real, "appendonly", "yes", "appendfsync", "always")
	var stop atomic.Bool
	var busy sync.WaitGroup
	for i := range 3 {
		c := client(t, s)
		busy.Go(func() {
			for n := 0; !stop.Load(); n++ {
				key := fmt.Sprintf("w%d:%d", i, n%100)
				c.MustDo("SET", key, fmt.Sprint(n))
				if got := c.MustDo("GET", key).Text; got != fmt.Sprint(n) {
					t.Errorf("%s is %s after %d was set", key, got, n)
					return
				}
			}
		})
	}
	all := client(t, s)
	busy.Go(func() {
		for !stop.Load() {
			all.MustDo("DBSIZE")
			all.MustDo("CLIENT", "LIST")
		}
	})
	c := client(t, s)
	for range 20 {
		c.MustDo("DEBUG", "RELOAD")
		c.MustDo("DEBUG", "LOADAOF")
	}
	stop.Store(true)
	busy.Wait()
	before := digest(c)
	c.MustDo("DEBUG", "LOADAOF")
	if after := digest(c); after != before {
		t.Error("the AOF does not hold what the keyspace does")
	}
}

// TestReloadDropsWhatHasExpired checks that reloading a snapshot drops expired keys, while reloading the AOF keeps them
// until they are accessed, as in Valkey.
func TestReloadDropsWhatHasExpired(t *testing.T) {
	clk := clock.NewManual(1_700_000_000_000_000)
	c := client(t, startOn(t, vfs.NewMem(), clk, "appendonly", "yes"))
	c.MustDo("DEBUG", "SET-ACTIVE-EXPIRE", "0")
	c.MustDo("SET", "k", "v", "PX", "1")
	c.MustDo("HSET", "h", "a", "1", "b", "2")
	c.MustDo("HPEXPIRE", "h", "1", "FIELDS", "1", "a")
	clk.Advance(time.Second)
	want := func(keys, fields int64) {
		t.Helper()
		if n := c.MustDo("DBSIZE").Int(); n != keys {
			t.Errorf("%d keys, want %d", n, keys)
		}
		if n := c.MustDo("HLEN", "h").Int(); n != fields {
			t.Errorf("%d fields, want %d", n, fields)
		}
	}
	want(2, 2)
	c.MustDo("DEBUG", "RELOAD")
	want(1, 1)
	c.MustDo("DEBUG", "LOADAOF")
	want(2, 2)
	if r := c.MustDo("EXISTS", "k"); r.Int() != 0 {
		t.Error("an expired key is found")
	}
	want(1, 2)
}

// TestReloadWithoutFile checks that DEBUG RELOAD NOSAVE fails without an RDB file, and keeps the data.
func TestReloadWithoutFile(t *testing.T) {
	c := client(t, startOn(t, vfs.NewMem(), clock.Real))
	c.MustDo("SET", "k", "v")
	if r := c.Do("DEBUG", "RELOAD", "NOSAVE"); !r.IsError() {
		t.Errorf("DEBUG RELOAD NOSAVE without a file = %v, want an error", r)
	}
	if got := c.MustDo("GET", "k").Text; got != "v" {
		t.Errorf("GET k = %q, want v", got)
	}
}

// TestShutdownTwice: of two shutdowns at once one saves and stops the server.
func TestShutdownTwice(t *testing.T) {
	fsys := vfs.NewMem()
	s := startOn(t, fsys, clock.Real, "save", "3600 1000000")
	c := client(t, s)
	fillKeys(c, 20_000)
	var ended atomic.Int32
	var both sync.WaitGroup
	for range 2 {
		both.Go(func() {
			if s.BeginShutdown(servercmd.ShutdownOptions{})() == nil {
				ended.Add(1)
			}
		})
	}
	both.Wait()
	if n := ended.Load(); n != 1 {
		t.Fatalf("%d shutdowns succeeded, want 1", n)
	}
	s.Wait()
	if n := client(t, startOn(t, fsys, clock.Real)).MustDo("DBSIZE").Int(); n != 20_000 {
		t.Errorf("%d keys were saved, want 20000", n)
	}
}

// TestShutdownDuringSave checks that a shutdown lets a SAVE finish, and replaces a BGSAVE with the final save.
func TestShutdownDuringSave(t *testing.T) {
	for _, command := range []string{"SAVE", "BGSAVE"} {
		fsys := vfs.NewMem()
		s := startOn(t, fsys, clock.Real, "save", "3600 1000000")
		c := client(t, s)
		fillKeys(c, 20_000)
		saver := client(t, s)
		saver.Send(command)
		testkit.Eventually(t, command+" runs", func() bool { return s.persist.Info().Saves > 0 })
		c.MustDo("SET", "last", "one")
		testkit.NoError(t, s.BeginShutdown(servercmd.ShutdownOptions{})())
		if n := client(t, startOn(t, fsys, clock.Real)).MustDo("DBSIZE").Int(); n != 20_001 {
			t.Errorf("%s: %d keys were saved, want 20001", command, n)
		}
	}
}

// TestBarrierAfterAppendOnlyWasOff: switching the AOF off and on again does not
// end the promise of appendfsync always.
func TestBarrierAfterAppendOnlyWasOff(t *testing.T) {
	s := startOn(t, vfs.NewMem(), clock.Real, "appendonly", "yes", "appendfsync", "always")
	var stop atomic.Bool
	var busy sync.WaitGroup
	for i := range 3 {
		c := client(t, s)
		busy.Go(func() {
			for n := 0; !stop.Load(); n++ {
				c.MustDo("SET", fmt.Sprint("k", i), fmt.Sprint(n))
			}
		})
	}
	c := client(t, s)
	for range 20 {
		c.MustDo("CONFIG", "SET", "appendonly", "no")
		c.MustDo("CONFIG", "SET", "appendonly", "yes")
	}
	stop.Store(true)
	busy.Wait()
	if released := s.net.Released(); released > s.feed.End() {
		t.Errorf("replies up to %d may leave, though the feed ends at %d", released, s.feed.End())
	}
}

// TestOddAOFLoads checks that an AOF loads although it contains commands that are not writes.
func TestOddAOFLoads(t *testing.T) {
	fsys := vfs.NewMem()
	incr := ""
	for _, line := range []string{
		"SET a 1", "QUIT", "CLIENT LIST", "WAIT 1 0", "BLPOP nothing 0", "RESET", "SHUTDOWN NOSAVE", "SET b 2",
	} {
		words := strings.Fields(line)
		incr += string(testkit.AppendCommand(nil, words...))
	}
	writeAOF(t, fsys, []byte(incr))
	c := client(t, startOn(t, fsys, clock.Real, "appendonly", "yes"))
	if n := c.MustDo("DBSIZE").Int(); n != 2 {
		t.Errorf("DBSIZE = %d, want 2", n)
	}
}

// TestReloadBesideRewrite checks that DEBUG LOADAOF does not deadlock with an AOF rewrite, which needs all partitions.
func TestReloadBesideRewrite(t *testing.T) {
	s := startOn(t, vfs.NewMem(), clock.Real, "appendonly", "yes")
	var stop atomic.Bool
	var rewriter sync.WaitGroup
	other := client(t, s)
	rewriter.Go(func() {
		for !stop.Load() {
			other.Do("BGREWRITEAOF") // refused while another rewrite is running
		}
	})
	c := client(t, s)
	for range testkit.Cases(300, 3000) {
		c.MustDo("DEBUG", "LOADAOF") // waits for any running rewrite
	}
	stop.Store(true)
	rewriter.Wait()
	c.MustDo("SET", "k", "v")
	if got := c.MustDo("GET", "k").Text; got != "v" {
		t.Errorf("GET k = %q, want v", got)
	}
}

// TestAOFRepeats checks that loading the AOF reproduces the data, even after transactions with commands that change
// nothing, and after commands on data that had expired but was not deleted yet.
func TestAOFRepeats(t *testing.T) {
	for name, calls := range map[string][]string{
		"a command that logs nothing opens a transaction": {
			"XGROUP CREATE s g 0 MKSTREAM", "XADD s 1-1 a b", "XREADGROUP GROUP g c STREAMS s >",
			"MULTI", "XREADGROUP GROUP g c STREAMS s 0", "SET x 1", "EXEC", "SET y 2",
		},
		"and another one": {
			"XGROUP CREATE s g 0 MKSTREAM", "XADD s 1-1 a b", "XREADGROUP GROUP g c STREAMS s >",
			"MULTI", "XREADGROUP GROUP g c STREAMS s 0", "XREADGROUP GROUP g c STREAMS s 0", "SET x 1", "SET z 1",
			"EXEC", "SET y 2",
		},
		"HPERSIST of a dead field": {
			"HSET h a 1 b 2", "HPEXPIRE h 100 FIELDS 1 a", "HPEXPIRE h 9000 FIELDS 1 b", "later",
			"HPERSIST h FIELDS 2 a b", "HSET h c 3",
		},
		"HEXPIRE of a dead field": {
			"HSET h a 1 b 2", "HPEXPIRE h 100 FIELDS 1 a", "later", "HPEXPIRE h 9000 FIELDS 2 a b",
		},
		"HEXPIREAT of a dead field": {
			"HSET h a 1 b 2", "HPEXPIRE h 100 FIELDS 1 a", "later", "HPEXPIREAT h 7000000000000 FIELDS 2 a b",
		},
		"HDEL of a dead field": {
			"HSET h a 1 b 2", "HPEXPIRE h 100 FIELDS 1 a", "later", "HDEL h a b", "EXPIRE h 10000",
		},
		"HGETDEL of a dead field": {
			"HSET h a 1 b 2", "HPEXPIRE h 100 FIELDS 1 a", "later", "HGETDEL h FIELDS 2 a b", "EXPIRE h 10000",
		},
		"a dead key behind SWAPDB": {
			"SET x live", "SELECT 1", "SET x dead PX 100", "SELECT 0", "later", "MULTI", "SWAPDB 0 1", "GET x", "EXEC",
		},
		"SORT GET of a dead field": {
			"HSET wa f 1", "HSET wb f 2", "RPUSH l a b", "HPEXPIRE wa 100 FIELDS 1 f", "later",
			"SORT l BY nosort GET w*->f STORE d",
		},
		"SORT BY a dead field": {
			"HSET wa f 1", "HSET wb f 0", "RPUSH d a b", "HPEXPIRE wa 100 FIELDS 1 f", "later",
			"SORT d BY w*->f LIMIT 0 1 STORE d",
		},
		"SORT by what has died since": {
			"HSET wa f 1", "HSET wb f 2", "RPUSH l a b", "HPEXPIRE wa 100 FIELDS 1 f",
			"SORT l BY nosort GET w*->f STORE d", "later", "SET y 2",
		},
	} {
		now := clock.NewManual(1_700_000_000_000_000)
		s := startOn(t, vfs.NewMem(), now, "appendonly", "yes", "aof-use-rdb-preamble", "no", "enable-debug-command",
			"yes")
		c := client(t, s)
		c.MustDo("DEBUG", "SET-ACTIVE-EXPIRE", "0")
		for _, call := range calls {
			if call == "later" {
				now.Advance(time.Second)
				continue
			}
			c.MustDo(strings.Fields(call)...)
		}
		shown := func() string {
			var out strings.Builder
			for _, key := range []string{"h", "d", "x", "y", "z"} {
				fmt.Fprintln(&out, key, c.Do("DUMP", key), c.Do("HPEXPIRETIME", key, "FIELDS", "3", "a", "b", "c"),
					c.Do("HGETALL", key), c.Do("PTTL", key))
			}
			return out.String()
		}
		before := digest(c) + shown()
		c.MustDo("DEBUG", "LOADAOF")
		if after := digest(c) + shown(); after != before {
			t.Errorf("%s: after DEBUG LOADAOF got\n%s\nwant\n%s", name, after, before)
		}
	}
}

// TestEditOfExpired checks that in import mode, where expired keys are not deleted, a string command replaces an
// expired key with a new one.
func TestEditOfExpired(t *testing.T) {
	now := clock.NewManual(1_700_000_000_000_000)
	c := client(t, startOn(t, vfs.NewMem(), now))
	c.MustDo("CONFIG", "SET", "import-mode", "yes")
	for _, call := range []string{
		"SETBIT k 3 1", "SETRANGE k 2 x", "PFADD k a", "BITFIELD k SET u8 0 9", "APPEND k x", "SET k v", "INCR k",
	} {
		c.MustDo("SET", "k", "old", "PX", "100")
		now.Advance(time.Second)
		c.MustDo(strings.Fields(call)...)
		if n, there := c.MustDo("DBSIZE").Int(), c.MustDo("DEL", "k").Int(); n != 1 || there != 1 {
			t.Errorf("%s: DBSIZE = %d, DEL = %d; want 1 and 1", call, n, there)
		}
	}
}

// TestTimeGoesOn checks that a TTL pipelined after a slow command counts from the end of that command.
func TestTimeGoesOn(t *testing.T) {
	t.Parallel()
	c := client(t, startOn(t, vfs.NewMem(), clock.Real))
	began := clock.Millis(clock.Real)
	c.Pipeline([]string{"DEBUG", "SLEEP", "0.3"}, []string{"SET", "k", "v", "PX", "1000000"})
	if set := clock.UnixMilli(c.MustDo("PEXPIRETIME", "k").Int() - 1_000_000); set < began+280 {
		t.Errorf("the TTL counts from %d ms into a sleep of 300, want at least 280", set.MillisSince(began))
	}
}

// TestFarDatabases checks that active expiry reaches databases with high numbers.
func TestFarDatabases(t *testing.T) {
	c := client(t, startOn(t, vfs.NewMem(), clock.Real, "databases", "200"))
	c.MustDo("SELECT", "150")
	for i := range 100 {
		c.MustDo("SET", strconv.Itoa(i), "v", "PX", "20")
	}
	testkit.Eventually(t, "an empty database", func() bool { return c.MustDo("DBSIZE").Int() == 0 })
}

// TestRenamed checks that a command that needs all partitions still locks them after rename-command.
func TestRenamed(t *testing.T) {
	fsys := vfs.NewMem()
	cfg, err := config.Load([]string{
		"--port", "0", "--save", "", "--rename-command", "FLUSHALL", "wipe", "--rename-command", "KEYS", "",
		"--rename-command", "FUNCTION", "",
	},
		config.Options{FS: config.Files(fsys), WorkDir: "/", Version: "9.1.2"})
	testkit.NoError(t, err)
	s, err := Start(Options{Config: cfg, FS: fsys, Driver: netio.DriverNet})
	testkit.NoError(t, err)
	defer s.Close()
	c := client(t, s)
	c.MustDo("SET", "k", "v")
	c.MustDo("WIPE")
	if c.MustDo("DBSIZE").Int() != 0 || !s.table.Lookup([]byte("wipe")).Is(command.AllPartitions) {
		t.Error("WIPE is not FLUSHALL")
	}
	for _, name := range []string{"KEYS", "FLUSHALL"} {
		if r := c.Do(name, "*"); !strings.HasPrefix(r.Text, "ERR unknown command") {
			t.Errorf("%s = %v, want 'unknown command'", name, r)
		}
	}
}
