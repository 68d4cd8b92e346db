package replication

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"go.uber.org/goleak"

	"sigrun/internal/base/version"
	"sigrun/internal/config"
	"sigrun/internal/server"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

func TestMain(m *testing.M) {
	harness.SetParallelism(6)
	goleak.VerifyTestMain(m)
}

// replicaOf returns the setting that makes a server a replica of whatever listens on port.
func replicaOf(port string) string { return "replicaof " + harness.Host + " " + port }

// instance is a server whose files are in memory.
type instance struct {
	*harness.Node
	t         *testing.T
	server    *server.Server
	files     *vfs.Mem
	settings  []string
	diskFull  atomic.Bool
	available atomic.Int64           // the free bytes that the disk reports, unless 0
	failNext  atomic.Pointer[vfs.Op] // fails once; Path is a part of the name

	mu  sync.Mutex
	log []string
}

// start runs a server with more config lines than harness.ReplicationSettings.
func start(t *testing.T, settings ...string) *instance {
	t.Helper()
	return prepare(t, settings...).run()
}

// prepare returns a server that does not run yet.
func prepare(t *testing.T, settings ...string) *instance {
	addr := net.JoinHostPort(harness.Host, harness.FreePort(t))
	in := &instance{Node: harness.Attach(t, addr), t: t, files: vfs.NewMem()}
	own := []string{"bind " + in.Host, "port " + in.Port, `save ""`, "enable-debug-command yes", "rdbcompression no"}
	in.settings = slices.Concat(harness.ReplicationSettings, own, settings)
	t.Cleanup(func() {
		if in.server != nil {
			_ = in.server.Close() // the test may have left its disk full
		}
		in.server, in.files = nil, nil // package testing keeps parallel tests alive until all have ended
		if t.Failed() {
			lines := in.lines()
			t.Logf("end of the log of port %s:\n%s", in.Port, strings.Join(lines[max(0, len(lines)-30):], "\n"))
		}
	})
	return in
}

// run starts the server on its files, with more config lines for this run only.
func (in *instance) run(settings ...string) *instance {
	in.t.Helper()
	cfg := config.New(config.Options{FS: config.Files(in.files), WorkDir: "/", Version: version.Valkey})
	for _, line := range slices.Concat([]string{"io-threads-always-active yes"}, in.settings, settings) {
		words, err := testkit.SplitArgs(line)
		testkit.NoError(in.t, err)
		id, ok := config.Lookup(words[0])
		if !ok {
			in.t.Fatalf("unknown setting: %s", line)
		}
		testkit.NoError(in.t, cfg.Assign(id, words[1:]...))
	}
	testkit.AwaitPort(in.t, in.Port)
	var err error
	fs := smallDisk{vfs.NewFaulty(in.files, in.inject), &in.available}
	in.server, err = server.Start(server.Options{Config: cfg, FS: fs, Logf: in.logf})
	testkit.NoError(in.t, err)
	in.Disconnect()
	return in
}

type smallDisk struct {
	vfs.FS
	available *atomic.Int64
}

func (d smallDisk) Available(dir string) int64 {
	return cmp.Or(d.available.Load(), d.FS.Available(dir))
}

func (in *instance) inject(op vfs.Op) vfs.Fault {
	if op.Kind == vfs.OpWrite && in.diskFull.Load() {
		return vfs.Fault{Err: syscall.ENOSPC, Short: op.Size / 2}
	}
	doomed := in.failNext.Load()
	matches := doomed != nil && doomed.Kind == op.Kind && strings.Contains(op.Path, doomed.Path)
	if matches && in.failNext.CompareAndSwap(doomed, nil) {
		return vfs.Fault{Err: syscall.EIO}
	}
	return vfs.Fault{}
}

func (in *instance) close() {
	in.t.Helper()
	testkit.NoError(in.t, in.server.Close())
}

func (in *instance) set(name, value string) {
	in.t.Helper()
	in.Do("CONFIG", "SET", name, value)
}

func (in *instance) logf(_ logs.Level, format string, args ...any) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.log = append(in.log, fmt.Sprintf(format, args...))
}

func (in *instance) lines() []string {
	in.mu.Lock()
	defer in.mu.Unlock()
	return slices.Clone(in.log)
}

// logged counts how often text is in the log.
func (in *instance) logged(text string) int {
	return strings.Count(strings.Join(in.lines(), "\n"), text)
}

func (in *instance) awaitLog(text string) {
	in.t.Helper()
	in.Await(fmt.Sprintf("%q in the log", text), func() bool { return in.logged(text) > 0 })
}

// populate adds so many megabytes of strings. They do not enter the stream.
func (in *instance) populate(megabytes int) {
	in.t.Helper()
	in.Do("DEBUG", "POPULATE", fmt.Sprint(megabytes*256), "ballast", "4096")
}

// pour adds 256 KB to the stream. The writes cannot be lost or repeated unnoticed.
func (in *instance) pour() {
	in.t.Helper()
	in.Do("SET", "poured", strings.Repeat("x", 256<<10))
	in.Do("INCR", "pours")
}

// pourUntil pours until cond holds. How much that takes depends on the kernel's buffers.
func (in *instance) pourUntil(what string, cond func() bool) {
	in.t.Helper()
	testkit.Eventually(in.t, what, func() bool {
		in.pour()
		return cond()
	})
}

// pair is a primary and a replica that reaches it through a proxy.
type pair struct {
	primary, replica *instance
	proxy            *harness.Proxy
	load             *workload.Load
}

// newPair starts two servers with the same settings and writes to the primary. The other one
// does not follow it yet.
func newPair(t *testing.T, settings ...string) *pair {
	t.Helper()
	p := &pair{primary: start(t, settings...), replica: start(t, settings...), load: workload.New(t)}
	p.proxy = harness.NewProxy(t, p.primary.Addr)
	p.write()
	return p
}

// syncedPair is newPair after a full sync.
func syncedPair(t *testing.T, settings ...string) *pair {
	t.Helper()
	p := newPair(t, settings...)
	p.follow()
	p.converge(1)
	p.primary.AwaitReplicas(1)
	p.replica.AwaitSaves()
	return p
}

func (p *pair) follow() { p.replica.ReplicaOf(p.proxy.Port) }

func (p *pair) write() { p.load.Write(p.primary.Node) }

// converge checks that the replica becomes equal and follows further writes, and how many full
// syncs the primary has served since its start.
func (p *pair) converge(fullSyncs int) {
	p.primary.t.Helper()
	workload.Converge(p.primary.Node, p.replica.Node)
	p.primary.Do("INCR", "checks")
	workload.Converge(p.primary.Node, p.replica.Node)
	p.primary.ExpectNumber("sync_full", fullSyncs)
}

// addReplica returns another replica, which is connected to the primary directly.
func (p *pair) addReplica() *instance {
	r := start(p.primary.t, replicaOf(p.primary.Port))
	workload.Converge(p.primary.Node, r.Node)
	p.primary.AwaitReplicas(2)
	return r
}

// stallInSnapshot starts a full sync that gets stuck halfway through the snapshot.
func (p *pair) stallInSnapshot(megabytes int) {
	p.primary.populate(megabytes)
	p.proxy.HoldAfter(megabytes << 19)
	p.follow()
	p.proxy.AwaitHolding()
}

// expectReply checks that the wire form of the next reply starts with prefix.
func expectReply(t *testing.T, c *testkit.Client, prefix string) {
	t.Helper()
	if got, err := c.Receive(); err != nil || !strings.HasPrefix(string(got.Raw), prefix) {
		t.Fatalf("got %q, %v; want %q", got.Raw, err, prefix)
	}
}

// each runs a parallel subtest for each case.
func each[C any](t *testing.T, cases map[string]C, test func(t *testing.T, c C)) {
	t.Parallel()
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, c)
		})
	}
}
