package cluster

import (
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"

	"sigrun/internal/testkit"
)

// withSlotSettings returns k with the settings that the tests of slots need, and more. They outlast a restart.
func withSlotSettings(k kind, more ...string) kind {
	return func(t testing.TB, args ...string) *testkit.Server {
		return k(t, append(append(args, "--cluster-databases", "16", "--enable-debug-command", "yes", "--save", "",
			"--cluster-node-timeout", "600000", "--repl-timeout", "3600",
			"--cluster-ping-interval", "200", "--cluster-manual-failover-timeout", "60000"), more...)...)
	}
}

// TestRouting plays testdata/routing.txt on a cluster of each kind, and compares all replies.
func TestRouting(t *testing.T) {
	t.Parallel()
	for _, proto := range []int{2, 3} {
		t.Run("RESP"+strconv.Itoa(proto), func(t *testing.T) { compareRouting(t, proto) })
	}
}

func compareRouting(t *testing.T, proto int) {
	t.Parallel()
	script, err := os.ReadFile("testdata/routing.txt")
	testkit.NoError(t, err)
	var transcripts [2][]string
	var both sync.WaitGroup
	for i, k := range []kind{withSlotSettings(sigrun), withSlotSettings(valkey)} {
		both.Go(func() {
			t.Run([]string{"Sigrun", "Valkey"}[i], func(t *testing.T) {
				transcripts[i] = create(t, 2, k, k, k).play(string(script), proto)
			})
		})
	}
	both.Wait()
	for i := range min(len(transcripts[0]), len(transcripts[1])) {
		if got, want := transcripts[0][i], transcripts[1][i]; got != want {
			t.Errorf("\n got %.500s\nwant %.500s", got, want)
		}
	}
}

// play runs a script and returns each command with its reply. Node names stand for IDs and ports.
func (c *cluster) play(script string, proto int) (transcript []string) {
	var ids, names []string
	for i, n := range c.nodes {
		name := "$" + "abr"[i:i+1]
		ids, names = append(ids, name, n.id), append(names, n.id, name, "127.0.0.1:"+strconv.Itoa(n.Port), name)
	}
	clients := map[string]*testkit.Client{}
	for line := range strings.Lines(script) {
		who, commands, ok := strings.Cut(line, ": ")
		if !ok || line[0] == '#' {
			continue
		}
		n := c.nodes[strings.IndexByte("abr", who[0])]
		if clients[who] == nil {
			clients[who] = n.Dial(c.t)
			clients[who].Hello(proto)
		}
		for command := range strings.SplitSeq(strings.TrimSpace(commands), "; ") {
			args, err := testkit.SplitArgs(strings.NewReplacer(ids...).Replace(command))
			testkit.NoError(c.t, err)
			reply := c.playCommand(n, clients[who], args)
			transcript = append(transcript, who+": "+command+" -> "+strconv.Quote(strings.NewReplacer(names...).Replace(reply)))
		}
	}
	return transcript
}

func (c *cluster) playCommand(n *node, client *testkit.Client, args []string) string {
	switch args[0] {
	case "@agree":
		c.agree()
	case "@await":
		n.await(args[1], args[2])
	case "@send":
		client.Send(args[1:]...)
	default:
		if args[0] != "@read" {
			client.Send(args...)
		}
		reply, err := client.ReceiveAny()
		testkit.NoError(c.t, err)
		return string(reply.Raw)
	}
	return ""
}

// expect checks how the reply to a command begins.
func (n *node) expect(prefix string, args ...string) {
	n.t.Helper()
	if got := string(n.client.Do(args...).Raw); !strings.HasPrefix(got, prefix) {
		n.t.Fatalf("%q is answered with %q, want %q", args, got, prefix)
	}
}

func TestCrossSlot(t *testing.T) {
	t.Parallel()
	k := withSlotSettings(sigrun, "--cluster-cross-slot", "yes", "--cluster-require-full-coverage", "no")
	n := create(t, 1, k).nodes[0]
	n.do("MSET a 1 b 2 w1 x")
	n.do("RPUSH list 1")
	n.expect("*1\r\n$1\r\nx", "SORT", "list", "GET", "w*")
	n.expect(":2", "EVAL", "#!lua\nredis.call('get','b') return redis.call('incr','a')", "2", "a", "b")
	n.client.Pipeline([]string{"MULTI"}, []string{"INCR", "a"}, []string{"INCR", "b"})
	n.expect("*2\r\n:3\r\n:3", "EXEC")

	blocked := n.Dial(t)
	blocked.Send("BLPOP", "x", "y", "0")
	n.await("INFO clients", "blocked_clients:1")
	n.do("CLUSTER DELSLOTS 0")
	n.expect("-CROSSSLOT", "MGET", "a", "b")
	if reply, _ := blocked.Receive(); !strings.HasPrefix(reply.Text, "CROSSSLOT") {
		t.Errorf("a client still waits for keys of two slots: %v", reply)
	}
}

// TestClusterScan follows a cursor through nodes of both kinds.
func TestClusterScan(t *testing.T) {
	t.Parallel()
	c := create(t, 3, sigrun, valkey, sigrun)
	anywhere := func(args ...string) (reply testkit.Reply) {
		for _, n := range c.nodes {
			reply = n.client.Do(args...)
			if !reply.IsError() {
				return reply
			}
		}
		t.Fatalf("%q: %v", args, reply)
		return reply
	}
	for i := range 300 {
		anywhere("SET", "key:"+strconv.Itoa(i), "v")
		anywhere("SADD", "{b}"+strconv.Itoa(i), "v")
	}
	for options, want := range map[string]int{"": 600, "TYPE set": 300, "MATCH {b}1*": 111, "SLOT 3300 COUNT 1": 300} {
		seen := map[string]bool{}
		for cursor, more := "0", true; more; more = cursor != "0" {
			reply := anywhere(strings.Fields("CLUSTERSCAN " + cursor + " " + options)...)
			cursor = reply.Elems[0].Text
			for _, key := range reply.Elems[1].Texts() {
				seen[key] = true
			}
		}
		if len(seen) != want {
			t.Errorf("%q finds %d keys, want %d", options, len(seen), want)
		}
	}
}
