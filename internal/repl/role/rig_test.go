package role

import (
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/admin/clientcmd"
	"sigrun/internal/admin/servercmd"
	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/command/catalog"
	"sigrun/internal/config"
	"sigrun/internal/datatype/hash/hashcmd"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/datatype/list/listcmd"
	"sigrun/internal/datatype/set/setcmd"
	"sigrun/internal/datatype/stream/streamcmd"
	"sigrun/internal/datatype/stringcmd"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/netio"
	"sigrun/internal/notify/pubsubcmd"
	"sigrun/internal/script"
	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/telemetry/stats"
	"sigrun/internal/testkit"
)

var replica = Conditions{Primary: "primary:1"}

// rig is an engine with a backlog. The test plays the part of replication.
type rig struct {
	*exec.Engine
	t          *testing.T
	addr       string
	role       *Role
	background *exec.Background
	world      *exec.World // valid only during a call of rig.global
	applier    *exec.Applier
	stream     *exec.Stream
	killed     atomic.Bool
}

func newRig(t *testing.T, cpus int) *rig {
	r := &rig{t: t}
	lua := script.New(0, nil)
	all := map[string]command.Handler{"replicaof": func(c *command.Ctx) error {
		r.role.Set(exec.WorldOf(c), replica)
		c.W.OK()
		return nil
	}}
	for _, h := range []map[string]command.Handler{
		exec.Handlers(), clientcmd.Handlers(), servercmd.ConfigHandlers(nil, func(*exec.World) {}),
		servercmd.DatabaseHandlers(nil), lua.Handlers(), pubsubcmd.Handlers(),
		keycmd.Handlers(), hashcmd.Handlers(), listcmd.Handlers(), streamcmd.Handlers(), stringcmd.Handlers(),
		setcmd.Handlers(),
	} {
		maps.Copy(all, h)
	}
	table, err := command.NewTable(catalog.Specs(), all)
	testkit.NoError(t, err)
	table.Rename("append", "renamed")
	ks, err := keyspace.New(keyspace.Options{Databases: 16})
	testkit.NoError(t, err)
	r.Engine = exec.NewEngine(exec.Options{Keyspace: ks, Table: table,
		Config: config.New(config.Options{}), Feed: feed.New(0), SlowLimits: exec.SlowLimits{Threads: -1},
		Clock: clock.Real, Loops: 3, Host: &stats.Host{Meter: new(stats.Meter)},
		Scripts: openScripts{lua}, Persistence: brokenAOF{}})
	t.Cleanup(r.Engine.Close)
	r.Feed.SetBacklog(1 << 20)
	r.role = &Role{Config: r.Config, State: r.State, Local: &r.Local, Changed: func(bool) {}}
	r.background, r.applier = r.NewBackground(), r.NewApplier(cpus)
	// Without crons, only the role can resume a paused client.
	srv, err := netio.New(netio.Options{Handler: r.Engine, Loops: 2, Fixed: true, CronEvery: time.Hour})
	testkit.NoError(t, err)
	ln, err := srv.Listen("tcp4", "127.0.0.1:0", netio.ListenOptions{})
	testkit.NoError(t, err)
	r.addr = ln.Addr()
	srv.Start()
	t.Cleanup(func() {
		testkit.NoError(t, srv.Close())
		testkit.NoError(t, ks.Close())
	})
	return r
}

// newReplica returns a rig with a stream.
func newReplica(t *testing.T, cpus int) *rig {
	r := newRig(t, cpus)
	r.set(replica)
	r.global(func() {
		primary := session.Peer{Addr: "10.0.0.1:1", LocalAddr: "10.0.0.2:2", Kill: func() { r.killed.Store(true) }}
		r.stream = r.applier.Attach(primary, 0)
	})
	return r
}

// global calls f with all partitions locked.
func (r *rig) global(f func()) {
	r.background.StopTheWorld(func(w *exec.World) {
		r.world = w
		f()
	})
}

func (r *rig) set(c Conditions) { r.global(func() { r.role.Set(r.world, c) }) }

// waiting waits until n clients are blocked or paused.
func (r *rig) waiting(n int64) {
	r.t.Helper()
	testkit.Eventually(r.t, "clients wait", func() (ok bool) {
		r.global(func() { ok = r.Sessions.Waits.Blocked.Load() == n })
		return ok
	})
}

func (r *rig) apply(commands string) {
	r.t.Helper()
	input := encode(r.t, commands)
	if n, _, err := r.stream.Apply(input); n != len(input) || err != nil {
		r.t.Fatalf("applied %d of %d bytes: %v", n, len(input), err)
	}
}

// wantFeed compares the whole feed with commands.
func (r *rig) wantFeed(commands string) {
	r.t.Helper()
	reader, err := r.Feed.NewReader(0)
	testkit.NoError(r.t, err)
	defer reader.Close()
	if got, want := string(reader.View(r.Feed.End())), string(encode(r.t, commands)); got != want {
		r.t.Errorf("the feed is\n%q, want\n%q", got, want)
	}
}

// encode turns commands that are separated by semicolons into RESP.
func encode(t *testing.T, commands string) (b []byte) {
	for line := range strings.SplitSeq(commands, ";") {
		args, err := testkit.SplitArgs(strings.TrimSpace(line))
		testkit.NoError(t, err)
		if len(args) > 0 {
			b = testkit.AppendCommand(b, args...)
		}
	}
	return b
}

type client struct {
	*testkit.Client
	t *testing.T
}

func (r *rig) dial() client { return client{testkit.Dial(r.t, r.addr), r.t} }

// do sends commands, and reads one reply or message for each text, which it must contain.
func (c client) do(commands string, texts ...string) client {
	c.t.Helper()
	testkit.NoError(c.t, c.SendRaw(encode(c.t, commands)))
	for _, want := range texts {
		if got, err := c.ReceiveAny(); err != nil || !strings.Contains(string(got.Raw), want) {
			c.t.Fatalf("%s: got %q, %v, want %q", commands, got.Raw, err, want)
		}
	}
	return c
}

// openScripts makes every script stop the world.
type openScripts struct{ exec.Scripts }

func (openScripts) RunsClosed(*command.Ctx, *command.Spec, [][]byte, *exec.ScriptScope) bool {
	return false
}

type brokenAOF struct{ exec.Persistence }

func (brokenAOF) AOFBroken() bool { return true }
