package fleets

import (
	"fmt"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// Host is where all servers and proxies listen.
const Host = "127.0.0.1"

// Settings are config lines for every server. With them no timeout ends a link on a slow
// machine, and the stream stands still unless a client writes.
var Settings = []string{
	"repl-diskless-sync-delay 0", "repl-backlog-size 64mb", "repl-ping-replica-period 36000",
	"repl-timeout 72000", "shutdown-timeout 600",
}

// Node is a server of any make, as its clients see it. Only the test's goroutine may use it.
type Node struct {
	Port string

	t      testing.TB
	client *testkit.Client
}

// NewNode returns the server that listens on port, or will.
func NewNode(t testing.TB, port int) *Node { return &Node{t: t, Port: strconv.Itoa(port)} }

// Dial returns a new connection.
func (n *Node) Dial() *testkit.Client {
	n.t.Helper()
	c := testkit.Dial(n.t, net.JoinHostPort(Host, n.Port))
	c.Timeout = time.Minute
	return c
}

// Connect opens the connection that the other methods share. Call it after each start.
func (n *Node) Connect() {
	n.t.Helper()
	if n.client != nil {
		n.client.Close()
	}
	n.client = n.Dial()
}

// Do runs a command that must succeed.
func (n *Node) Do(args ...string) testkit.Reply {
	n.t.Helper()
	return n.client.MustDo(args...)
}

// Try runs a command that may get an error reply.
func (n *Node) Try(args ...string) testkit.Reply {
	n.t.Helper()
	return n.client.Do(args...)
}

// Expect runs a command and checks that the reply's wire form starts with prefix.
func (n *Node) Expect(prefix string, args ...string) {
	n.t.Helper()
	if got := n.Try(args...).Raw; !strings.HasPrefix(string(got), prefix) {
		n.t.Fatalf("port %s answers %q with %q, want %q", n.Port, args, got, prefix)
	}
}

// Info returns a field of INFO, or "" if there is none.
func (n *Node) Info(field string) string {
	n.t.Helper()
	return fieldOf(n.Do("INFO", "replication", "stats", "persistence", "clients", "sigrun").Text, field)
}

func fieldOf(info, field string) string {
	_, rest, _ := strings.Cut(info, "\n"+field+":")
	value, _, _ := strings.Cut(rest, "\r")
	return value
}

// Number returns a numeric field of INFO, which must exist.
func (n *Node) Number(field string) int {
	n.t.Helper()
	v, err := strconv.Atoi(n.Info(field))
	if err != nil {
		n.t.Fatalf("%s on port %s: %v", field, n.Port, err)
	}
	return v
}

// ExpectNumber checks a numeric field of INFO.
func (n *Node) ExpectNumber(field string, want int) {
	n.t.Helper()
	if got := n.Number(field); got != want {
		n.t.Fatalf("%s on port %s is %d, want %d", field, n.Port, got, want)
	}
}

// Await waits until a field of INFO has the value want.
func (n *Node) Await(field, want string) {
	n.t.Helper()
	n.await(field+":"+want, func() bool { return n.Info(field) == want })
}

// AwaitReplicas waits until the server has exactly count replicas, all of them online.
func (n *Node) AwaitReplicas(count int) {
	n.t.Helper()
	n.await(fmt.Sprint(count, " replicas"), func() bool {
		info := n.Do("INFO", "replication").Text
		return strings.Count(info, ",state=") == count && strings.Count(info, ",state=online") == count
	})
}

// AwaitFiles waits until no save or rewrite runs or is scheduled.
func (n *Node) AwaitFiles() {
	n.t.Helper()
	for _, field := range []string{"rdb_bgsave_in_progress", "aof_rewrite_scheduled", "aof_rewrite_in_progress"} {
		n.Await(field, "0")
	}
}

func (n *Node) await(what string, cond func() bool) {
	n.t.Helper()
	testkit.Eventually(n.t, what+" on port "+n.Port, cond)
}

// Follow makes the server a replica of whatever listens on port.
func (n *Node) Follow(port string) {
	n.t.Helper()
	n.Do("REPLICAOF", Host, port)
}

// position is the replication ID and offset, or "" while a replica's link is down.
func (n *Node) position() string {
	info := n.Do("INFO", "replication").Text
	if fieldOf(info, "master_link_status") == "down" {
		return ""
	}
	return fieldOf(info, "master_replid") + ":" + fieldOf(info, "master_repl_offset")
}
