package tier

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"sigrun/internal/base/version"
	"sigrun/internal/config"
	"sigrun/internal/server"
	"sigrun/internal/storage/tier"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

const (
	mb          = 1 << 20
	maxMemory   = 8 * mb // a node's default; up to half of it is the server's own overhead
	valueLength = 4000
)

// node is a server in this process, whose tier is on a disk that the test controls. Its Client is connected to it.
type node struct {
	*testkit.Client
	t        *testing.T
	dir      string
	settings []string
	server   *server.Server
	addr     string
	inject   atomic.Pointer[func(vfs.Op) vfs.Fault] // for the tier's file
	space    atomic.Int64                           // unless 0, the bytes that are free or in the tier's file

	mu  sync.Mutex
	log strings.Builder
}

// start starts a node with more lines of configuration.
func start(t *testing.T, settings ...string) *node {
	n := newNode(t, settings...)
	testkit.NoError(t, n.run())
	return n
}

func newNode(t *testing.T, settings ...string) *node {
	usual := []string{
		"port 0", `save ""`, "enable-debug-command yes", "io-threads-always-active yes", "rdbcompression no",
		"repl-diskless-sync-delay 0", "tier-dir tier", fmt.Sprint("maxmemory ", maxMemory),
		"tier-timeout 600000", // a busy machine must not look like a disk that hangs
	}
	n := &node{t: t, dir: t.TempDir(), settings: slices.Concat(usual, settings)}
	t.Cleanup(func() {
		n.heal()
		n.stop()
		if t.Failed() {
			t.Logf("the log:\n%s", n.logged())
		}
	})
	return n
}

// run starts the server on its files, with more settings for this run only.
func (n *node) run(settings ...string) (err error) {
	cfg := config.New(config.Options{FS: config.Files(vfs.OS("")), WorkDir: n.dir, Version: version.Valkey})
	for _, line := range slices.Concat(n.settings, settings) {
		words, err := testkit.SplitArgs(line)
		testkit.NoError(n.t, err)
		id, _ := config.Lookup(words[0])
		testkit.NoError(n.t, cfg.Assign(id, words[1:]...))
	}
	disk := vfs.NewFaulty(vfs.OS(""), func(op vfs.Op) vfs.Fault {
		if inject := n.inject.Load(); inject != nil && filepath.Base(op.Path) == tier.FileName {
			return (*inject)(op)
		}
		return vfs.Fault{}
	})
	n.server, err = server.Start(server.Options{Config: cfg, FS: sizedDisk{disk, n}, Logf: n.logf})
	if err != nil {
		return err
	}
	n.addr, err = n.server.ListenAt("tcp4", "127.0.0.1:0")
	n.Client = n.dial()
	return err
}

// sizedDisk reports the free space that node.space implies.
type sizedDisk struct {
	vfs.FS
	n *node
}

func (d sizedDisk) Available(dir string) int64 {
	space := d.n.space.Load()
	info, err := d.Stat(filepath.Join(dir, tier.FileName))
	if space == 0 || err != nil {
		return d.FS.Available(dir)
	}
	return max(space-vfs.DiskUsage(info), 0)
}

func (n *node) dial() *testkit.Client { return testkit.Dial(n.t, n.addr) }

// stop is SHUTDOWN NOSAVE.
func (n *node) stop() {
	if n.server != nil {
		_ = n.server.Close() // the test may have left its disk broken
		n.server = nil
	}
}

// restart is a clean shutdown, and a start with more settings.
func (n *node) restart(settings ...string) {
	n.shutDown()
	testkit.NoError(n.t, n.run(settings...))
}

func (n *node) shutDown(options ...string) {
	n.Send(append([]string{"SHUTDOWN"}, options...)...)
	n.server.Wait()
	n.server = nil
}

func (n *node) logf(_ logs.Level, format string, args ...any) {
	n.mu.Lock()
	defer n.mu.Unlock()
	fmt.Fprintf(&n.log, format+"\n", args...)
}

func (n *node) logged() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.log.String()
}

// fail gives all operations of these kinds a fault, until heal.
func (n *node) fail(fault vfs.Fault, kinds ...vfs.OpKind) {
	inject := func(op vfs.Op) vfs.Fault {
		if slices.Contains(kinds, op.Kind) {
			return fault
		}
		return vfs.Fault{}
	}
	n.inject.Store(&inject)
}

func (n *node) heal() { n.inject.Store(nil) }

// hang makes all operations of these kinds wait until release is called. held is how many have begun to wait.
func (n *node) hang(kinds ...vfs.OpKind) (held *atomic.Int64, release func()) {
	held = new(atomic.Int64)
	released := make(chan struct{})
	inject := func(op vfs.Op) vfs.Fault {
		if slices.Contains(kinds, op.Kind) {
			held.Add(1)
			<-released
		}
		return vfs.Fault{}
	}
	n.inject.Store(&inject)
	release = sync.OnceFunc(func() { close(released) })
	n.t.Cleanup(release)
	return held, release
}

// do runs a command whose words have no spaces, and fails at an error.
func (n *node) do(line string) testkit.Reply {
	n.t.Helper()
	return n.MustDo(strings.Fields(line)...)
}

// expect checks that the text of a reply begins with want.
func (n *node) expect(line, want string) {
	n.t.Helper()
	if got := n.Do(strings.Fields(line)...); !strings.HasPrefix(got.Text, want) || want == "" && !got.Nil {
		n.t.Fatalf("%s: got %.200s, want %.100q", line, testkit.Show(got), want)
	}
}

func (n *node) await(field, want string) {
	n.t.Helper()
	testkit.Eventually(n.t, field+" to be "+want, func() bool { return n.Info(field) == want })
}

// expectInfo checks fields of INFO, each followed by its value.
func (n *node) expectInfo(fieldsAndValues ...any) {
	n.t.Helper()
	for pair := range slices.Chunk(fieldsAndValues, 2) {
		if got, want := n.Info(pair[0].(string)), fmt.Sprint(pair[1]); got != want {
			n.t.Errorf("%s is %s, want %s", pair[0], got, want)
		}
	}
}

func (n *node) digest() string { return n.do("DEBUG DIGEST").Text }

func (n *node) isCold(key string) bool { return n.do("DEBUG TIER ISCOLD "+key).Int() == 1 }

// follow makes n a replica, and waits until it has caught up.
func (n *node) follow(primary *node) {
	n.do("REPLICAOF " + strings.Replace(primary.addr, ":", " ", 1))
	n.catchUp(primary)
}

func (n *node) catchUp(primary *node) {
	n.t.Helper()
	awaitReplica(n.t, primary.Client, n.Client)
}

func awaitReplica(t *testing.T, primary, replica *testkit.Client) {
	t.Helper()
	testkit.Eventually(t, "the replica to catch up", func() bool {
		linked := replica.Info("master_link_status") == "up"
		return linked && replica.Info("master_repl_offset") == primary.Info("master_repl_offset")
	})
}

func key(i int) string     { return "key:" + strconv.Itoa(i) }
func valueOf(i int) string { return testkit.Noise(i, valueLength) }

// each sends a command for each number from from to before to, in pipelines, and shows the replies to check.
func each(c *testkit.Client, from, to int, command func(i int) []string, check func(i int, r testkit.Reply)) {
	const depth = 32
	for ; from < to; from += depth {
		var commands [][]string
		for i := from; i < min(from+depth, to); i++ {
			commands = append(commands, command(i))
		}
		for i, r := range c.Pipeline(commands...) {
			check(from+i, r)
		}
	}
}

// mustEach is each for commands that must not fail.
func mustEach(t *testing.T, c *testkit.Client, from, to int, command func(i int) []string) {
	t.Helper()
	each(c, from, to, command, func(i int, r testkit.Reply) {
		if r.IsError() {
			t.Fatalf("%.20q: %s", command(i)[:2], r.Text)
		}
	})
}

func set(i int) []string  { return []string{"SET", key(i), valueOf(i)} }
func hset(i int) []string { return []string{"HSET", key(i), "id", "1", "body", valueOf(i)} }
func get(i int) []string  { return []string{"GET", key(i)} }

func (n *node) fill(from, to int) { mustEach(n.t, n.Client, from, to, set) }

// fillCold is fill for values that go cold at once.
func (n *node) fillCold(from, to int) {
	n.fill(from, to)
	n.do("DEBUG TIER COLD")
}

func (n *node) verify(from, to int) { verify(n.t, n.Client, from, to) }

func verify(t *testing.T, c *testkit.Client, from, to int) {
	t.Helper()
	each(c, from, to, get, func(i int, r testkit.Reply) {
		if r.Text != valueOf(i) {
			t.Fatalf("%s has the wrong value %.60q", key(i), r.Text)
		}
	})
}

// keysFor is how many keys take so many bytes.
func keysFor(bytes int) int { return bytes / valueLength }
