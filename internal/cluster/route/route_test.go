package route_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// These tests give one server a nodes.conf whose other nodes do not exist. The server does not notice until its node
// timeout expires. With SIGRUN_TESTS=all, Valkey has to give the same replies.
//
// The slots of the keys are: b 3300, c 7365, d 11298, and a 15495. e, in slot 15363, has no owner.
const table = `<a> 127.0.0.1:1@1,,tls-port=0,shard-id=<a> master - 0 0 1 connected 0-8191
<b> 127.0.0.1:2@2,,tls-port=0,shard-id=<b> master - 0 0 2 connected 8192-15362 15364-16383
vars currentEpoch 2 lastVoteEpoch 0
`

const replicaLine = "<r> 127.0.0.1:3@3,,tls-port=0,shard-id=<a> myself,slave <a> 0 0 1 connected\n"

var withIDs = strings.NewReplacer(
	"<a>", strings.Repeat("a", 40),
	"<b>", strings.Repeat("b", 40),
	"<r>", strings.Repeat("c", 40),
).Replace

// onNode runs test on a server whose nodes.conf is built from text.
func onNode(t *testing.T, text string, test func(t *testing.T, n *harness.Node)) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Sigrun, harness.Valkey} {
		t.Run(kind.Name, func(t *testing.T) { test(t, startNode(t, kind, text)) })
	}
}

func startNode(t *testing.T, kind harness.Kind, text string) *harness.Node {
	dir := t.TempDir()
	testkit.NoError(t, os.WriteFile(filepath.Join(dir, "nodes.conf"), []byte(withIDs(text)), 0o600))
	n := harness.StartClusterNode(t, kind, "dir "+testkit.Quote(dir), "cluster-require-full-coverage no")
	n.AwaitReply("CLUSTER INFO", "cluster_state:ok")
	return n
}

// converse runs lines of the form "command; command => how the last reply begins".
func converse(t *testing.T, n *harness.Node, lines string) {
	t.Helper()
	for line := range strings.Lines(strings.TrimSpace(withIDs(lines))) {
		commands, want, _ := strings.Cut(strings.TrimSpace(line), " => ")
		got := ""
		for command := range strings.SplitSeq(commands, "; ") {
			args, err := testkit.SplitArgs(command)
			testkit.NoError(t, err)
			got = testkit.Show(n.Try(args...))
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", commands, got, want)
		}
	}
}

func TestPrimary(t *testing.T) {
	onNode(t, strings.Replace(table, "master", "myself,master", 1), func(t *testing.T, n *harness.Node) {
		converse(t, n, stableSlots)
		converse(t, n, migratingSlot)
		converse(t, n, importingSlot)
		checkWaitingClients(t, n)
		converse(t, n, clusterIsDown)
	})
}

// TestExecConditions: the keys of the conditions are routed with those of the queued commands.
func TestExecConditions(t *testing.T) {
	t.Parallel()
	n := startNode(t, harness.Sigrun, strings.Replace(table, "master", "myself,master", 1))
	converse(t, n, `
		MULTI; SET b 1; EXEC NX {b}x => *[+OK]
		MULTI; SET b 2; EXEC NX c => -CROSSSLOT
		MULTI; EXEC NX b NX c => -CROSSSLOT
		MULTI; EXEC NX a => -MOVED 15495
		MULTI; GET b; GET c; EXEC XX b => -CROSSSLOT
		CLUSTER SETSLOT 3300 MIGRATING <b>; MULTI; SET b 3; EXEC NX {b}gone => -TRYAGAIN
		GET b => "1"`)
}

const stableSlots = `
	SET b 1 => +OK
	GET a => -MOVED 15495 127.0.0.1:2
	GET e => -CLUSTERDOWN Hash slot not served
	MGET b c => -CROSSSLOT
	MGET a e => -CROSSSLOT
	SPUBLISH a x => -MOVED 15495
	MULTI; GET b; GET c; EXEC => -CROSSSLOT
	MULTI; GET a; EXEC => -EXECABORT
	EVAL "return redis.call('set','c','1')" 1 b => +OK
	EVAL "return redis.call('get','a')" 0 => -ERR Attempted to access a non local key
	EVAL "#!lua\nredis.call('get','b') redis.call('get','c')" 0 => -ERR Script attempted to access keys that do not
	CONFIG SET cluster-preferred-endpoint-type unknown-endpoint; GET a => -MOVED 15495 :2
	CONFIG SET cluster-preferred-endpoint-type ip => +OK`

const migratingSlot = `
	CLUSTER SETSLOT 3300 MIGRATING <b>; GET b => "1"
	GET {b}gone => -ASK 3300 127.0.0.1:2
	MGET {b}gone {b}too => -ASK 3300
	MGET b {b}gone => -TRYAGAIN
	MULTI; GET b; SET b 2; EXEC => *["1" +OK]
	MOVE b 1 => -TRYAGAIN
	COPY b b DB 1 => -TRYAGAIN
	MIGRATE 127.0.0.1 1 {b}gone 0 1 => +NOKEY
	CLUSTER SETSLOT 3300 STABLE; EXISTS {b}gone => :0`

const importingSlot = `
	CLUSTER SETSLOT 11298 IMPORTING <b>; GET d => -MOVED 11298
	ASKING; SET d 1 => +OK
	GET d => -MOVED 11298
	ASKING; MGET d d => *["1" "1"]
	ASKING; MGET d {d}missing => -TRYAGAIN
	ASKING; MULTI; GET d; DEL d; EXEC => *["1" :1]
	CLUSTER SETSLOT 11298 STABLE; ASKING; GET d => -MOVED 11298`

// checkWaitingClients gives away the slot of the key "c" while clients are blocked or subscribed in that slot.
func checkWaitingClients(t *testing.T, n *harness.Node) {
	blocked, subscriber := n.Dial(), n.Dial()
	subscriber.MustDo("SSUBSCRIBE", "c")
	blocked.Send("BLPOP", "{c}list", "0")
	n.AwaitField("blocked_clients", "1")

	converse(t, n, "DEL c; CLUSTER SETSLOT 7365 NODE <b> => +OK")
	for client, want := range map[*testkit.Client]string{
		blocked:    "-MOVED 7365 127.0.0.1:2",
		subscriber: `*["sunsubscribe" "c" :0]`,
	} {
		if reply, err := client.ReceiveAny(); err != nil || testkit.Show(reply) != want {
			t.Errorf("got %s and %v, want %s", testkit.Show(reply), err, want)
		}
	}
}

const clusterIsDown = `
	CONFIG SET cluster-require-full-coverage yes; CLUSTER DELSLOTS 0; GET b => -CLUSTERDOWN The cluster is down
	SPUBLISH b x => :0
	CONFIG SET cluster-allow-reads-when-down yes; GET b => "2"
	SET b 3 => -CLUSTERDOWN The cluster is down and only accepts read commands
	EVAL "return redis.call('set','b','3')" 1 b => -ERR Can not execute a write command 'set' while the cluster is down`

func TestReplica(t *testing.T) {
	onNode(t, replicaLine+table, func(t *testing.T, n *harness.Node) {
		converse(t, n, `
			GET b => -MOVED 3300 127.0.0.1:1
			SPUBLISH b x => :0
			READONLY; EXISTS b => :0
			GET a => -MOVED 15495 127.0.0.1:2
			SET b 1 => -MOVED 3300
			READWRITE; EXISTS b => -MOVED 3300`)
	})
}
