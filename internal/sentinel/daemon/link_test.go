package daemon

import (
	"bufio"
	"context"
	"io"
	"net"
	"slices"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/repl/wire"
	"sigrun/internal/sentinel"
	"sigrun/internal/sentinel/conf"
	"sigrun/internal/sys/logs"
	"sigrun/internal/testkit"
)

// quietProcess has real sockets, but no file and no subscribers.
type quietProcess struct{ *process }

func (quietProcess) Save(conf.File, func(error)) {}
func (quietProcess) Publish(string, string)      {}

// The clock stands still, so whatever happens here follows from the events of the sockets.
func TestLinksOverSockets(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.NoError(t, err)
	defer ln.Close()
	group := conf.Group{Name: "main", Policy: conf.NewPolicy(conf.DefaultPeriods(), 2)}
	group.Primary = wire.Addr{Host: "127.0.0.1", Port: ln.Addr().(*net.TCPAddr).Port}

	p := &process{opt: Options{Clock: clock.NewManual(0), Logf: func(logs.Level, string, ...any) {}}}
	p.ctx, p.cancel = context.WithCancel(t.Context())
	file := conf.File{ID: "myself-0", Groups: []conf.Group{group}}
	d := NewDriver(quietProcess{p}, file, sentinel.Options{Random: rng.New(1)})
	d.Start(nil)

	conns := map[string]net.Conn{}
	for range 3 {
		conn, err := ln.Accept()
		testkit.NoError(t, err)
		defer conn.Close()
		setName, err := testkit.ReadReply(bufio.NewReader(conn))
		testkit.NoError(t, err)
		conns[setName.Texts()[2]] = conn
	}
	commands, hellos := conns["sentinel-myself-0-cmd"], conns["sentinel-myself-0-pubsub"]
	awaitField := func(name, want string) {
		t.Helper()
		testkit.Eventually(t, name+" to be "+want, func() (shown bool) {
			d.Step(func(n *sentinel.Node) {
				f := n.Group("main").View().Primary()
				shown = f[slices.Index(f, name)+1] == want
			})
			return shown
		})
	}

	io.WriteString(commands, "+OK\r\n+PONG\r\n$22\r\nrun_id:abc\nrole:master\r\n")
	awaitField("runid", "abc")
	io.WriteString(hellos, "+OK\r\n*3\r\n+subscribe\r\n+channel\r\n:1\r\n")
	awaitField("flags", "master")
	hellos.Close()
	awaitField("flags", "master,disconnected")

	p.cancel()
	p.running.Wait()
	if _, err := io.ReadAll(commands); err == nil {
		t.Error("the link was closed without a reset, so an old command could still arrive")
	}
}

func TestLookUp(t *testing.T) {
	if ip := lookUp(t.Context(), "localhost"); ip != "127.0.0.1" {
		t.Errorf("lookUp of localhost = %q, want 127.0.0.1", ip)
	}
	if ip := lookUp(t.Context(), "not a name"); ip != "" {
		t.Errorf("lookUp of a malformed name = %q, want none", ip)
	}
}
