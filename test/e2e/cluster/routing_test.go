package cluster

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// TestRouting plays testdata/routing.txt.
func TestRouting(t *testing.T) {
	t.Parallel()
	script, err := os.ReadFile("testdata/routing.txt")
	testkit.NoError(t, err)
	for _, proto := range []int{2, 3} {
		t.Run(fmt.Sprint("RESP", proto), func(t *testing.T) {
			if proto == 2 {
				harness.NotInSample(t)
			}
			t.Parallel()
			recording := fmt.Sprintf("testdata/routing-resp%d.valkey.txt", proto)
			harness.LikeValkey(t, recording, func(t *testing.T, k harness.Kind) []string {
				k = withDatabases(k)
				return create(t, 2, k, k, k).play(string(script), proto)
			})
		})
	}
}

// play runs a script and returns each command with its reply. Node names stand for IDs and ports.
func (c *cluster) play(script string, proto int) (transcript []string) {
	var ids, names []string
	for i, n := range c.Nodes {
		name := "$" + "abr"[i:i+1]
		ids = append(ids, name, n.ID)
		names = append(names, n.ID, name, n.Addr, name)
	}
	toIDs, toNames := strings.NewReplacer(ids...), strings.NewReplacer(names...)
	clients := map[string]*testkit.Client{}
	for line := range strings.Lines(script) {
		who, commands, ok := strings.Cut(line, ": ")
		if !ok || line[0] == '#' {
			continue
		}
		n := c.Nodes[strings.IndexByte("abr", who[0])]
		if clients[who] == nil {
			clients[who] = n.Dial()
			clients[who].Hello(proto)
		}
		for command := range strings.SplitSeq(strings.TrimSpace(commands), "; ") {
			args, err := testkit.SplitArgs(toIDs.Replace(command))
			testkit.NoError(c.t, err)
			reply := c.playCommand(n, clients[who], args)
			transcript = append(transcript, fmt.Sprintf("%s: %s -> %q", who, command, toNames.Replace(reply)))
		}
	}
	return transcript
}

func (c *cluster) playCommand(n *harness.Node, client *testkit.Client, args []string) string {
	switch args[0] {
	case "@agree":
		c.Agree()
	case "@await":
		n.AwaitReply(args[1], args[2])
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

func TestCrossSlot(t *testing.T) {
	t.Parallel()
	k := sigrun.With("cluster-cross-slot yes", "cluster-require-full-coverage no")
	n := create(t, 1, k).Nodes[0]
	n.Run("MSET a 1 b 2 w1 x")
	n.Run("RPUSH list 1")
	n.Expect("*1\r\n$1\r\nx", "SORT", "list", "GET", "w*")
	n.Expect(":2", "EVAL", "#!lua\nredis.call('get','b') return redis.call('incr','a')", "2", "a", "b")
	pipeline(n.Client(), "MULTI", "INCR a", "INCR b")
	n.Expect("*2\r\n:3\r\n:3", "EXEC")

	blocked := n.Dial()
	blocked.Send("BLPOP", "x", "y", "0")
	n.AwaitField("blocked_clients", "1")
	n.Run("CLUSTER DELSLOTS 0")
	n.Expect("-CROSSSLOT", "MGET", "a", "b")
	if reply, _ := blocked.Receive(); !strings.HasPrefix(reply.Text, "CROSSSLOT") {
		t.Errorf("a client still waits for keys of two slots: %v", reply)
	}
}

// TestClusterScan follows a cursor through nodes of both kinds.
func TestClusterScan(t *testing.T) {
	harness.NotInSample(t)
	t.Parallel()
	c := create(t, 3, sigrun, peer, sigrun)
	anywhere := func(args ...string) (reply testkit.Reply) {
		for _, n := range c.Nodes {
			reply = n.Try(args...)
			if !reply.IsError() {
				return reply
			}
		}
		t.Fatalf("%q: gave up after the reply %v", args, reply)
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
