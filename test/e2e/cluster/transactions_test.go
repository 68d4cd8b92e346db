package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// transact runs the lines as one transaction, and returns the reply to EXEC.
func transact(t *testing.T, c *testkit.Client, lines ...string) testkit.Reply {
	t.Helper()
	var commands [][]string
	for _, line := range slices.Concat([]string{"MULTI"}, lines, []string{"EXEC"}) {
		words, err := testkit.SplitArgs(line)
		testkit.NoError(t, err)
		if strings.Contains(line, "$v") {
			words = append(words, "PARAMS", "2", "v", point(0.5, 0.5))
		}
		commands = append(commands, words)
	}
	return c.Pipeline(commands...)[len(commands)-1]
}

func TestTransactionsQueryAllShards(t *testing.T) {
	t.Parallel()
	w := newTwins(t, 2, 3)
	for i := range 20 {
		create := strings.Fields(fmt.Sprintf("TS.ADD s%d 1 %[1]d LABELS kind a number %[1]d", i))
		w.single.Do(create...)
		w.Nodes[0].Try(create...) // each takes its own
		w.Nodes[1].Try(create...)
	}
	w.Nodes[2].AwaitReply("FT.DICTDUMP words", "fax")
	lines := strings.Split(searchQueries+scoredQueries+`FT.SEARCH nowhere *
		TS.QUERYINDEX kind=a
		TS.QUERYLABELS VALUES number
		TS.MGET FILTER kind=a
		TS.MRANGE - + FILTER kind=a GROUPBY kind REDUCE sum
		TS.MREVRANGE - + FILTER kind=a`, "\n")
	normal := func(r testkit.Reply) string {
		text, _, _ := strings.Cut(r.String(), "execution_time")
		text, _, _ = strings.Cut(text, " (on node ") // a replica only passes errors on
		return text
	}
	for i, n := range w.Nodes {
		ours, single := n.Dial(), w.single.Dial()
		ours.Hello(2 + i%2)
		single.Hello(2 + i%2)
		together := transact(t, ours, lines...)
		for j, want := range transact(t, single, lines...).Elems {
			alone := transact(t, ours, lines[j])
			for _, got := range []testkit.Reply{together.Elems[j], alone.Elems[0]} {
				if normal(got) != normal(want) {
					t.Errorf("node %d: %s\n got %.400s\nwant %.400s", i, lines[j], got, want)
				}
			}
		}
	}

	const count = "FT.SEARCH i * LIMIT 0 0"
	got := transact(t, w.Nodes[0].Dial(), count, "HSET d:{b}new n 1", count, "FT.PROFILE i SEARCH QUERY *", "FT.INFO i")
	described, _ := got.Elems[4].Get("num_docs")
	before, after, profiled := got.Elems[0].Elems[0], got.Elems[2].Elems[0], got.Elems[3].Elems[0].Elems[0]
	counts := []int64{before.Int() + 1, after.Int(), profiled.Int(), described.Int()}
	if slices.ContainsFunc(counts, func(n int64) bool { return n != documents+1 }) {
		t.Errorf("around a write, the queries count %v, want %d each", counts, documents+1)
	}
}

// A shard answers all queries of a transaction at one instant.
func TestQueriesOfATransactionAgree(t *testing.T) {
	t.Parallel()
	c := create(t, 2, searchNode, searchNode)
	c.Nodes[0].Run("FT.CREATE i SCHEMA n NUMERIC")
	reader, writer := c.Nodes[0].Dial(), c.Nodes[1].Dial()
	for round := range 20 {
		for i := range 200 {
			writer.Send("HSET", fmt.Sprint("{a}", round, ":", i), "n", "1")
		}
		counts := transact(t, reader, slices.Repeat([]string{"FT.SEARCH i * LIMIT 0 0"}, 10)...).Elems
		first, last := counts[0].Elems[0].Int(), counts[9].Elems[0].Int()
		if first != last || first < int64(200*round) {
			t.Fatalf("a transaction counts %d and %d documents, want twice %d or more", first, last, 200*round)
		}
		for range 200 {
			_, err := writer.Receive()
			testkit.NoError(t, err)
		}
	}
}

func TestNestedCommandsAreWholeOrFail(t *testing.T) {
	t.Parallel()
	node := searchNode.With("cluster-databases 2")
	c := create(t, 2, node, node)
	near, far := c.Nodes[0], c.Nodes[1]
	near.Run("FT.CREATE i SCHEMA g TAG")
	near.Run("HSET b g x")
	far.Run("HSET a g x")
	near.Do("FUNCTION", "LOAD", "#!lua name=lib\n"+
		"server.register_function('call', function(_, words) return server.call(unpack(words)) end)")
	const script = "return server.call(unpack(ARGV))"
	changes := []string{"FT.CREATE j SCHEMA g TAG", "FT.ALTER i SCHEMA ADD h TAG", "FT.DROPINDEX i DD",
		"FT.ALIASADD alias i", "FT.SYNUPDATE i group x y", "FT.DICTADD words x"}
	queries := []string{"FT.SEARCH i *", "FT.AGGREGATE i *", "FT.INFO i", "FT.TAGVALS i g", "TS.QUERYINDEX a=b"}
	for _, line := range slices.Concat(changes, queries) {
		for _, call := range [][]string{{"EVAL", script, "0"}, {"FCALL", "call", "0"}} {
			expect(t, near.Try(append(call, strings.Fields(line)...)...), "needs all shards")
		}
	}
	conn := near.Dial()
	for _, line := range changes {
		expect(t, transact(t, conn, "DEL b", line), "-EXECABORT Transaction discarded because of: 'ft.")
	}
	expect(t, near.Try("EVAL", script, "0", "FT.SEARCH", "i", "*", "LOCALONLY", "NOCONTENT"), ":1\r\n$1\r\nb")
	expect(t, transact(t, near.Dial(), "SELECT 1", "TS.QUERYINDEX a=b"), "changed its database")

	const count = "FT.SEARCH i * LIMIT 0 0"
	far.Run("CLUSTER SETSLOT 15495 MIGRATING %s", near.ID)
	expect(t, transact(t, conn, count), "-TRYAGAIN")
	far.Run("CLUSTER SETSLOT 15495 STABLE")
	expect(t, transact(t, conn, count), "*1\r\n:2\r\n")

	far.Run("FLUSHALL")
	expect(t, transact(t, conn, count, count), "(on node "+far.ID)

	// The watched key changes while EXEC waits, which shows that it holds no lock.
	id := conn.MustDo("CLIENT", "ID").Text
	pipeline(conn, "WATCH b", "MULTI", "DEL b", count)
	far.Run("CLIENT PAUSE 600000 ALL")
	conn.Send("EXEC")
	near.AwaitField("blocked_clients", "1")
	expect(t, near.Try("CLIENT", "UNBLOCK", id), ":0")
	near.Run("HSET b g y")
	far.Kill()
	r, err := conn.Receive()
	testkit.NoError(t, err)
	expect(t, r, "*-1")
	expect(t, transact(t, conn, count, count+" LOCALONLY"), "*2\r\n-CLUSTERDOWN Node "+far.ID)
	expect(t, transact(t, conn, count+" LOCALONLY"), "*1\r\n:1\r\n")
}
