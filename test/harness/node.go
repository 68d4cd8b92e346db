package harness

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// Node is a server, and a connection to it that its methods share. That connection keeps its state, such as the
// selected database, until the server restarts.
type Node struct {
	Addr, Host, Port string

	// A node from Attach has none of these.
	Kind       Kind
	Process    *testkit.Server
	ConfigFile string // from Kind.StartWithFile

	// ID and BusPort are those of a cluster node.
	ID, BusPort string

	// Reconnects makes the node send a command again, on a new connection, if the old one has been cut. Sentinels cut
	// the connections of the servers that they reconfigure.
	Reconnects bool

	t      testing.TB
	args   []string // the server's command-line arguments
	client *testkit.Client
}

// Attach returns the node for a server that the caller runs, for example inside the test process. The server need not
// listen yet.
func Attach(t testing.TB, addr string) *Node {
	t.Helper()
	host, port, err := net.SplitHostPort(addr)
	testkit.NoError(t, err)
	return &Node{Addr: addr, Host: host, Port: port, t: t}
}

// T returns the test that the node belongs to.
func (n *Node) T() testing.TB { return n.t }

func (n *Node) waitLimit() time.Duration { return cmp.Or(n.Kind.WaitLimit, defaultWaitLimit) }

// Dial returns a new connection, which closes when the test ends. It waits until the server accepts the Kind's Login.
func (n *Node) Dial() (c *testkit.Client) {
	n.t.Helper()
	n.Await("a login", func() bool {
		c = testkit.Dial(n.t, n.Addr)
		c.Timeout = n.waitLimit()
		if n.Kind.Login == nil {
			return true
		}
		reply, _ := c.TryDo(append([]string{"AUTH"}, n.Kind.Login...)...) // a member that is starting may hang up
		if !reply.IsOK() {
			c.Close()
		}
		return reply.IsOK()
	})
	return c
}

// Client returns the shared connection, and opens it if necessary.
func (n *Node) Client() *testkit.Client {
	n.t.Helper()
	if n.client == nil {
		n.client = n.Dial()
	}
	return n.client
}

// Disconnect closes the shared connection. The next command opens a new one.
func (n *Node) Disconnect() {
	if n.client != nil {
		n.client.Close()
		n.client = nil
	}
}

// Try runs a command that may get an error reply.
func (n *Node) Try(args ...string) testkit.Reply {
	n.t.Helper()
	if !n.Reconnects {
		return n.Client().Do(args...)
	}
	var reply testkit.Reply
	n.Await("a reply to "+args[0], func() bool {
		var err error
		if reply, err = n.Client().TryDo(args...); err != nil {
			n.Disconnect()
		}
		return err == nil
	})
	return reply
}

// Do runs a command that must succeed.
func (n *Node) Do(args ...string) testkit.Reply {
	n.t.Helper()
	reply := n.Try(args...)
	if reply.IsError() {
		n.t.Fatalf("port %s answers %.200q with %s", n.Port, args, reply)
	}
	return reply
}

// Ask is Try for a command line whose arguments are separated by spaces.
func (n *Node) Ask(line string) testkit.Reply {
	n.t.Helper()
	return n.Try(strings.Fields(line)...)
}

// Run is Do for a formatted command line whose arguments are separated by spaces.
func (n *Node) Run(format string, args ...any) testkit.Reply {
	n.t.Helper()
	return n.Do(strings.Fields(fmt.Sprintf(format, args...))...)
}

// Expect runs a command, and checks that the wire form of its reply starts with prefix.
func (n *Node) Expect(prefix string, args ...string) {
	n.t.Helper()
	if got := n.Try(args...).Raw; !strings.HasPrefix(string(got), prefix) {
		n.t.Fatalf("port %s answers %q with %q, want %q", n.Port, args, got, prefix)
	}
}

// Shows reports whether the wire form of the reply to a command line contains text.
func (n *Node) Shows(line, text string) bool {
	n.t.Helper()
	return strings.Contains(string(n.Ask(line).Raw), text)
}

// Await waits until cond holds. The text says what the test is waiting for.
func (n *Node) Await(what string, cond func() bool) {
	n.t.Helper()
	await(n.t, n.waitLimit(), what+" on port "+n.Port, cond)
}

// AwaitReply repeats a command line until the node Shows text.
func (n *Node) AwaitReply(line, text string) {
	n.t.Helper()
	n.Await(fmt.Sprintf("%q in the reply to %s", text, line), func() bool { return n.Shows(line, text) })
}

// Digest returns DEBUG DIGEST.
func (n *Node) Digest() string {
	n.t.Helper()
	return n.Do("DEBUG", "DIGEST").Text
}

// Kill kills the process, and waits until it is gone.
func (n *Node) Kill() {
	n.Process.Kill9()
	n.Disconnect()
}

// Shutdown sends SHUTDOWN with options, and checks that the process ends with exit code 0.
func (n *Node) Shutdown(options ...string) {
	n.t.Helper()
	n.Client().Send(append([]string{"SHUTDOWN"}, options...)...)
	if code := n.Process.WaitExit(n.waitLimit()); code != 0 {
		n.t.Fatalf("the server on port %s has ended with exit code %d", n.Port, code)
	}
	n.Disconnect()
}

// Restart runs a process that has ended again, on the same port and folder. The settings apply to this run only.
func (n *Node) Restart(settings ...string) {
	n.t.Helper()
	n.Disconnect()
	n.Process.Restart(slices.Concat(n.args, Options(n.t, settings...))...)
}
