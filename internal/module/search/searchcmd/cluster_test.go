package searchcmd

import (
	"bufio"
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/command/gather"
	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
)

// node is a rig that runs single handlers.
type node struct {
	*rig
	t  *testing.T
	do func(lines ...string) string
}

func newNode(t *testing.T) node {
	r := newRig(t)
	return node{r, t, r.loop()}
}

// call runs a handler. It returns the reply, or the words with which a merge wants the query repeated.
func (n node) call(run command.Handler, argv [][]byte, resp3 bool) (client.Reply, gather.Again) {
	workerLock := n.Keyspace.NewWorkerLock()
	defer n.Keyspace.DropWorkerLock(workerLock)
	workerLock.Lock()
	defer workerLock.Unlock()
	c := n.newCtx(workerLock)
	c.W.Proto3 = resp3
	c.Begin(n.table.LookupReplayed(argv[0]), argv)
	if run == nil {
		run = c.Spec.Run
	}

	err := run(c)
	if again, ok := err.(gather.Again); ok {
		return client.Reply{}, again
	}
	if err != nil {
		c.W.Error(err.Error())
	}
	reply, err := client.ReadReply(bufio.NewReader(bytes.NewReader(c.W.Buf)))
	testkit.NoError(n.t, err)
	return reply, nil
}

// cluster is some shards, and one server that has all their keys.
type cluster struct {
	shards []node
	whole  node
}

func newCluster(t *testing.T) cluster {
	c := cluster{shards: []node{newNode(t), newNode(t), newNode(t)}, whole: newNode(t)}
	for _, n := range append(c.shards, c.whole) {
		n.do(`FT.CREATE i SCHEMA t TEXT g TAG n NUMERIC k NUMERIC SORTABLE
			v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2`)
		n.do("FT.SYNUPDATE i birds hen owl")
	}

	// No two documents have the same k, distance or length, so that nothing ties.
	const documents = 30
	for i := range documents {
		text := []string{"fox", "fox,hen", "owl", "fax"}[i%4] + strings.Repeat(",pad", i)
		line := fmt.Sprintf("HSET d%d t %s g g%d n %d k %d v %c", i, text, i%4, i%5, i*7%documents, 'A'+i*11%documents)
		c.shards[i*len(c.shards)/documents].do(line)
		c.whole.do(line)
	}
	return c
}

// ask runs a query on every shard and merges the parts, as package fanout does.
func (c cluster) ask(line string, resp3 bool) client.Reply {
	argv := bytes.Fields([]byte(line))
	name := strings.ToLower(string(argv[0]))
	for partArgv := argv; ; {
		var parts []client.Reply
		for _, n := range c.shards {
			part, _ := n.call(gatherRules(n.Service)[name].Part, partArgv, resp3)
			if part.Err != nil {
				return part
			}
			parts = append(parts, part)
		}
		first := c.shards[0]
		merge := func(c *command.Ctx) error { return gatherRules(first.Service)[name].Merge(c, parts) }
		reply, again := first.call(merge, argv, resp3)
		if again == nil {
			return reply
		}
		partArgv = slices.Concat(argv, again)
	}
}

func (c cluster) askWhole(line string, resp3 bool) client.Reply {
	reply, _ := c.whole.call(nil, bytes.Fields([]byte(line)), resp3)
	return reply
}

// show prints a reply without the time that FT.HYBRID took.
func show(r client.Reply) string {
	text := r.Text
	for i, e := range r.Elems {
		if r.At(i-1).Text != "execution_time" {
			text += " [" + show(e) + "]"
		}
	}
	return text
}

func TestShardsAnswerLikeOneServer(t *testing.T) {
	const (
		vector = " PARAMS 2 q A"
		knn    = "=>[KNN,6,@v,$q,AS,d]" + vector + " DIALECT 2"
	)
	c := newCluster(t)
	for _, line := range []string{
		"FT.SEARCH i fox SCORER BM25STD WITHSCORES LIMIT 2 5",
		"FT.SEARCH i (fox|fax),hen SCORER BM25STD WITHSCORES NOCONTENT DIALECT 2",
		"FT.SEARCH i @g:{g1|g2} SORTBY k DESC WITHSORTKEYS LIMIT 1 4 RETURN 1 n",
		"FT.SEARCH i fox LIMIT 0 0",
		"FT.SEARCH i *" + knn + " RETURN 1 d",
		"FT.SEARCH i fox" + knn + " SORTBY k LIMIT 0 3",

		"FT.AGGREGATE i * LOAD 1 @__key SORTBY 2 @k DESC LIMIT 3 4",
		"FT.AGGREGATE i owl LOAD * SORTBY 1 @k MAX 2",
		"FT.AGGREGATE i fox ADDSCORES SCORER BM25STD SORTBY 2 @__score DESC MAX 3",
		"FT.AGGREGATE i *" + knn + " GROUPBY 0 REDUCE SUM 1 d AS s",
		`FT.AGGREGATE i * GROUPBY 1 @g REDUCE COUNT 0 REDUCE SUM 1 n REDUCE AVG 1 k REDUCE MIN 1 k REDUCE MAX 1 n
			REDUCE COUNT_DISTINCTISH 1 k REDUCE TOLIST 1 n SORTBY 1 @g`,
		"FT.AGGREGATE i * GROUPBY 1 @n REDUCE QUANTILE 2 k 0.5 REDUCE COUNT_DISTINCT 1 g SORTBY 1 @n",
		"FT.AGGREGATE i * WITHCOUNT LOAD 1 @n FILTER @n>1 LIMIT 1 2",
		"FT.AGGREGATE i * WITHCOUNT GROUPBY 1 @g REDUCE COUNT 0 AS c FILTER @c>7",
		"FT.AGGREGATE i fox|owl SCORER BM25STD WITHSCORES EXPLAINSCORE WITHSORTKEYS SORTBY 1 @k MAX 3",
		"FT.AGGREGATE i owl LOAD * GROUPBY 1 @g REDUCE COLLECT 5 FIELDS * SORTBY 1 @k",

		"FT.HYBRID i SEARCH fox VSIM @v A COMBINE RRF 2 WINDOW 5 EXPLAINSCORE APPLY matched_terms() SORTBY 1 @k",
		"FT.HYBRID i SEARCH fox VSIM @v $q KNN 2 K 4 COMBINE LINEAR 2 WINDOW 5 LOAD 2 @__key @n" + vector,
		"FT.HYBRID i SEARCH fox VSIM @v $q RANGE 2 RADIUS 30 COMBINE RRF 2 WINDOW 5 SORTBY 1 @k" + vector,

		"FT.SPELLCHECK i fix,owl,zzz",
	} {
		for _, resp3 := range []bool{false, true} {
			got, want := c.ask(line, resp3), c.askWhole(line, resp3)
			if want.Err != nil || show(got) != show(want) {
				t.Errorf("%s\n got %s %v\nwant %s %v", line, show(got), got.Err, show(want), want.Err)
			}
		}
	}
}

func TestClusterHybridCursorsHaveTheMergedRankings(t *testing.T) {
	c := newCluster(t)
	const line = "FT.HYBRID i SEARCH fox VSIM @v A KNN 2 K 4 COMBINE RRF 2 WINDOW 6 LOAD 2 @__key @n WITHCURSOR"
	got, want := c.ask(line, false), c.askWhole(line, false)
	for at, rows := range map[int]int{1: 6, 3: 4} {
		read := func(n node, ids client.Reply) client.Reply {
			chunk, _ := n.call(nil, bytes.Fields([]byte("FT.CURSOR READ i "+ids.At(at).Text)), false)
			return chunk
		}
		got, want := read(c.shards[0], got), read(c.whole, want)
		if len(got.At(0).Elems) != 1+rows || show(got) != show(want) {
			t.Errorf("got %s, want %s", show(got), show(want))
		}
	}
}

func TestClusterProfileHasEachShard(t *testing.T) {
	c := newCluster(t)
	const query = "fox SCORER BM25STD NOCONTENT"
	got := c.ask("FT.PROFILE i SEARCH QUERY "+query, false)
	if want := c.askWhole("FT.SEARCH i "+query, false); show(got.At(0)) != show(want) {
		t.Errorf("got %s, want %s", show(got.At(0)), show(want))
	}
	if shards := got.At(1).At(1); strings.Count(show(shards), "Iterators profile") != len(c.shards) {
		t.Errorf("the profiles are %s, want one for each of %d shards", show(shards), len(c.shards))
	}
}

func TestClusterInfoAddsUp(t *testing.T) {
	c := newCluster(t)
	for _, n := range []node{c.shards[1], c.whole} {
		n.do("HSET bad n x")
	}
	got, want := c.ask("FT.INFO i", false), c.askWhole("FT.INFO i", false)
	for _, name := range []string{"attributes", "num_docs", "percent_indexed", "Index Errors", "field statistics"} {
		i := 1 + slices.Index(want.Texts(), name)
		if i == 0 || show(got.At(i)) != show(want.At(i)) {
			t.Errorf("%s: got %s, want %s", name, show(got.At(i)), show(want.At(i)))
		}
	}
}

func TestShardsWithOtherFieldsAreRefused(t *testing.T) {
	c := newCluster(t)
	c.shards[2].do("FT.ALTER i SCHEMA ADD extra TAG")
	if got := c.ask("FT.SEARCH i * SORTBY k", false); !strings.Contains(fmt.Sprint(got.Err), "differs between") {
		t.Errorf("got %s, error %v, want an error that the index differs between nodes", show(got), got.Err)
	}
}

// The profiler belongs to one command, while the request of a cursor lives on.
func TestProfileEndsWithTheFirstChunk(t *testing.T) {
	c := newCluster(t)
	reply := c.askWhole("FT.PROFILE i AGGREGATE QUERY * WITHCURSOR COUNT 1", false)
	entry := c.whole.Cursors.Take(c.whole.Catalog.Named(0, []byte("i")), reply.At(0).At(1).Int(), 0)
	if entry == nil || entry.Request.Profiler != nil {
		t.Errorf("after %s, want an idle cursor without a profiler", show(reply))
	}
}
