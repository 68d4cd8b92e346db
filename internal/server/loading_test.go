package server

import (
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/config"
	"sigrun/internal/net/netio"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// TestNothingIsSavedWhileLoading checks that a client cannot save half-loaded data over the file.
func TestNothingIsSavedWhileLoading(t *testing.T) {
	mem := vfs.NewMem()
	first := startOn(t, mem, clock.Real)
	c := client(t, first)
	fillKeys(c, 1000)
	c.MustDo("SAVE")
	want := digest(c)
	testkit.NoError(t, first.Close())
	file, err := vfs.ReadFile(mem, "/dump.rdb")
	testkit.NoError(t, err)

	goOn := make(chan struct{})
	slow := vfs.NewFaulty(mem, func(op vfs.Op) (f vfs.Fault) {
		if op.Kind == vfs.OpRead && strings.HasSuffix(op.Path, "dump.rdb") {
			<-goOn
		}
		return f
	})
	port := testkit.FreePort(t)
	cfg := config.New(config.Options{FS: config.Files(slow), WorkDir: "/", Version: "9.1.2"})
	for id, text := range map[config.ID]string{
		config.Port: strconv.Itoa(port), config.Save: "3600 1", config.EnableDebugCommand: "yes",
	} {
		testkit.NoError(t, cfg.Assign(id, text))
	}
	var exit atomic.Int32
	exit.Store(-1)
	started := make(chan *Server)
	go func() {
		s, err := Start(Options{Config: cfg, FS: slow, Driver: netio.DriverNet, Exit: func(code int) {
			exit.Store(int32(code))
		}})
		if err != nil {
			t.Error(err)
		}
		started <- s
	}()
	early := dialSoon(t, port)
	for _, line := range []string{"SAVE", "BGSAVE", "BGSAVE SCHEDULE", "BGREWRITEAOF", "SET k v"} {
		if got := early.Do(strings.Fields(line)...).Text; got != "LOADING Valkey is loading the dataset in memory" {
			t.Errorf("%s = %q, want a LOADING error", line, got)
		}
	}
	early.MustDo("MULTI")
	if got := early.Do("EXEC", "NX", "k").Text; !strings.Contains(got, "LOADING") {
		t.Errorf("EXEC NX during the load = %q, want a LOADING error", got)
	}
	early.Send("SHUTDOWN", "SAVE")
	testkit.Eventually(t, "an exit without a save", func() bool { return exit.Load() == 0 })
	if now, err := vfs.ReadFile(mem, "/dump.rdb"); err != nil || string(now) != string(file) {
		t.Errorf("the file has changed while it was being loaded: %v", err)
	}
	close(goOn)
	s := <-started
	defer s.Close()
	if got := digest(client(t, s)); got != want {
		t.Errorf("loaded %s, want %s", got, want)
	}
}

// TestReplayIsLeftAlone checks that no key expires or is evicted while an AOF loads, whatever clients do and whatever
// maxmemory says, because later commands may need it. Settings changed during the load must take effect.
func TestReplayIsLeftAlone(t *testing.T) {
	fsys := vfs.NewMem()
	incr := testkit.AppendCommand(nil, "SET", "s", "v", "PXAT", "1000")
	incr = testkit.AppendCommand(incr, "HSET", "h", "a", "1")
	for i := range 10_000 { // loading these lasts until the delay is taken away
		incr = testkit.AppendCommand(incr, "SET", strconv.Itoa(i), "x")
	}
	incr = testkit.AppendCommand(incr, "HSET", "h", "b", "2")
	incr = testkit.AppendCommand(incr, "PEXPIREAT", "s", "7000000000000")
	writeAOF(t, fsys, incr)

	port := testkit.FreePort(t)
	cfg := config.New(config.Options{FS: config.Files(fsys), WorkDir: "/", Version: "9.1.2"})
	for id, text := range map[config.ID]string{
		config.Port: strconv.Itoa(port), config.AppendOnly: "yes", config.MaxMemory: "1",
		config.MaxMemoryPolicy: "allkeys-lru", config.KeyLoadDelay: "10000",
	} {
		testkit.NoError(t, cfg.Assign(id, text))
	}
	started := make(chan *Server)
	go func() {
		s, err := Start(Options{Config: cfg, FS: fsys, Driver: netio.DriverNet})
		if err != nil {
			t.Error(err)
		}
		started <- s
	}()
	early := dialSoon(t, port)
	for began := clock.Real.Mono(); clock.Real.Mono().Sub(began) < 250e6; {
		early.Do("PING")
		early.MustDo("CLIENT", "UNPAUSE")
	}
	early.MustDo("CONFIG", "SET", "maxmemory", "0", "key-load-delay", "0")
	s := <-started
	defer s.Close()
	c := client(t, s)
	if fields, keys := c.MustDo("HLEN", "h").Int(), c.MustDo("DBSIZE").Int(); fields != 2 || keys != 10_002 {
		t.Errorf("got %d fields and %d keys, want 2 and 10002", fields, keys)
	}
}

// TestReplayTogether checks that parallel replay of an AOF with interdependent commands gives the same data as running
// them in order.
func TestReplayTogether(t *testing.T) {
	first := client(t, startOn(t, vfs.NewMem(), clock.Real))
	src, incr := rng.New(1), []byte(nil)
	long := strings.Repeat("x", 100) // so that the AOF takes more than one read
	lines := []string{
		"INCR {}", "APPEND {} " + long, "SET {} " + long, "RPUSH {} 1 2", "LPOP {}", "SADD {} a b", "HSET {} f " + long,
		"PEXPIREAT {} 7000000000000", "PERSIST {}", "DEL {}", "RENAME {} {}", "COPY {} {} REPLACE", "MSET {} 1 {} 2",
		"LMOVE {} {} LEFT RIGHT", "SELECT 0", "SELECT 1", "MULTI", "EXEC",
	}
	inTxn := false
	for range 10_000 {
		line := strings.Fields(lines[src.Uint64n(uint64(len(lines)))])
		switch line[0] {
		case "MULTI", "EXEC":
			if inTxn != (line[0] == "EXEC") {
				continue
			}
			inTxn = !inTxn
		}
		for i, word := range line {
			if word == "{}" {
				line[i] = "key:" + strconv.FormatUint(src.Uint64n(40), 10)
			}
		}
		if !first.Do(line...).IsError() {
			incr = testkit.AppendCommand(incr, line...)
		}
	}
	if inTxn {
		first.MustDo("EXEC")
		incr = testkit.AppendCommand(incr, "EXEC")
	}

	fsys := vfs.NewMem()
	writeAOF(t, fsys, incr)
	second := client(t, startOn(t, fsys, clock.Real, "appendonly", "yes"))
	if got, want := digest(second), digest(first); got != want {
		t.Errorf("the AOF of %d bytes comes to %s, its commands to %s", len(incr), got, want)
	}
}

// dialSoon is a client of the server that is about to listen on port.
func dialSoon(t *testing.T, port int) *testkit.Client {
	t.Helper()
	var conn net.Conn
	testkit.Eventually(t, "a server that listens", func() (ok bool) {
		var err error
		conn, err = net.Dial("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
		return err == nil
	})
	c := testkit.NewClient(t, conn)
	t.Cleanup(c.Close)
	return c
}

// TestNothingToLoad writes as soon as it can connect. A new server without data must not answer LOADING.
func TestNothingToLoad(t *testing.T) {
	port := testkit.FreePort(t)
	var early *testkit.Client
	fs := vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) (f vfs.Fault) {
		if early == nil && strings.HasSuffix(op.Path, "dump.rdb") {
			early = testkit.Dial(t, "127.0.0.1:"+strconv.Itoa(port))
			early.Send("SET", "k", "v")
		}
		return f
	})
	cfg := config.New(config.Options{FS: config.Files(fs), WorkDir: "/", Version: "9.1.2"})
	testkit.NoError(t, cfg.Assign(config.Port, strconv.Itoa(port)))
	s, err := Start(Options{Config: cfg, FS: fs, Clock: clock.NewManual(1_700_000_000_000_000)})
	testkit.NoError(t, err)
	defer s.Close()
	defer early.Close()
	reply, err := early.Receive()
	testkit.NoError(t, err)
	wantText(t, reply, "OK")
}

// TestLostManifest checks that a server that finds AOF data without a manifest does not overwrite it with a new AOF.
func TestLostManifest(t *testing.T) {
	const manifest = "/appendonlydir/appendonly.aof.manifest"
	for _, settings := range [][]string{
		{"aof-use-rdb-preamble", "yes"},
		{"aof-use-rdb-preamble", "no", "aof-timestamp-enabled", "yes", "aof-checksum", "yes"},
	} {
		fsys := vfs.NewMem()
		settings = append(settings, "appendonly", "yes")
		testkit.NoError(t, startOn(t, fsys, clock.Real, settings...).Close())
		// Simulate a first start that crashed before writing the manifest.
		testkit.NoError(t, fsys.Remove(manifest))
		testkit.NoError(t, startOn(t, fsys, clock.Real, settings...).Close())
	}
	fsys := vfs.NewMem()
	s := startOn(t, fsys, clock.Real, "appendonly", "yes")
	text, err := vfs.ReadFile(fsys, manifest)
	testkit.NoError(t, err)
	client(t, s).MustDo("SET", "k", "v")
	testkit.NoError(t, s.Close())

	testkit.NoError(t, fsys.Remove(manifest))
	if _, err := tryStart(t, fsys, clock.Real, "appendonly", "yes"); err == nil {
		t.Error("Start accepted AOF data without a manifest")
	}
	testkit.NoError(t, vfs.WriteFileAtomic(fsys, manifest, text, 0o600))
	if n := client(t, startOn(t, fsys, clock.Real, "appendonly", "yes")).MustDo("DBSIZE").Int(); n != 1 {
		t.Errorf("DBSIZE with the manifest restored = %d, want 1", n)
	}
}

// TestAOFOfMoreDatabases checks that an AOF that selects a nonexistent database is refused, and not loaded into another
// database.
func TestAOFOfMoreDatabases(t *testing.T) {
	fsys := vfs.NewMem()
	s := startOn(t, fsys, clock.Real, "appendonly", "yes", "databases", "32")
	c := client(t, s)
	c.MustDo("SET", "k", "v")
	c.MustDo("SELECT", "20")
	c.MustDo("FLUSHDB")
	c.MustDo("SET", "k", "other")
	testkit.NoError(t, s.Close())
	if _, err := tryStart(t, fsys, clock.Real, "appendonly", "yes"); err == nil {
		t.Error("Start with 16 databases accepted an AOF that needs more")
	}
	got := client(t, startOn(t, fsys, clock.Real, "appendonly", "yes", "databases", "32")).MustDo("GET", "k").Text
	if got != "v" {
		t.Errorf("GET k = %q, want v", got)
	}
}
