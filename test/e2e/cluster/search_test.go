package cluster

import (
	"encoding/binary"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

const documents = 240

// searchQueries have no ties, which a cluster breaks in another order. $v is a vector.
const searchQueries = `FT.SEARCH i * LIMIT 0 0
FT.SEARCH alias @g:{a|b} SORTBY n DESC LIMIT 7 9 WITHSORTKEYS
FT.SEARCH i red SORTBY name RETURN 1 t HIGHLIGHT LIMIT 0 1000
FT.SEARCH i crimson SORTBY n NOCONTENT
FT.SEARCH i * SORTBY n LIMIT 500 5
FT.SEARCH i fox SCORER DOCSCORE WITHSCORES LIMIT 3 4
FT.SEARCH i "*=>[KNN 12 @v $v]" RETURN 1 __v_score LIMIT 5 20
FT.SEARCH i "@g:{a}=>[KNN 9 @v $v AS d]" SORTBY n RETURN 2 n d LIMIT 1 2
FT.SEARCH i "*=>[KNN 9 @v $v AS d]" SORTBY d DESC NOCONTENT LIMIT 0 2
FT.SEARCH i "*=>[KNN 9 @v $v]" LIMIT 0 0
FT.SEARCH i "@v:[VECTOR_RANGE 0.1 $v]=>{$yield_distance_as: d}" SORTBY d RETURN 1 d
FT.SEARCH j "@n:[10 50]" SORTBY n DIALECT 3
FT.AGGREGATE i * GROUPBY 1 @g REDUCE COUNT 0 REDUCE AVG 1 @n REDUCE MIN 1 @n REDUCE MAX 1 @n REDUCE SUM 1 @n SORTBY 1 @g
FT.AGGREGATE i * GROUPBY 1 @g REDUCE QUANTILE 2 @n 0.3 REDUCE COUNT_DISTINCT 1 @t REDUCE FIRST_VALUE 3 @name BY @n SORTBY 1 @g
FT.AGGREGATE i * LOAD 1 @t APPLY "split(@t, ' ')" AS w GROUPBY 1 @w REDUCE COUNT 0 AS c REDUCE MIN 1 @w FILTER @c>1 SORTBY 1 @w
FT.AGGREGATE i * GROUPBY 0 REDUCE COUNT 0 REDUCE COUNT_DISTINCTISH 1 @t
FT.AGGREGATE i * GROUPBY 1 @g REDUCE TOLIST 1 @g AS l SORTBY 1 @g
FT.AGGREGATE i nothing GROUPBY 0 REDUCE COUNT 0
FT.AGGREGATE i * LIMIT 0 0
FT.AGGREGATE i fox LOAD 2 @__key @t FILTER @n%2==0 APPLY 0-@n AS m SORTBY 1 @m LIMIT 4 6 FILTER @n%4==0
FT.AGGREGATE i red|fox LOAD * SORTBY 2 @n DESC
FT.AGGREGATE i fox APPLY matched_terms() AS terms SORTBY 1 @n
FT.AGGREGATE i * SORTBY 1 @n MAX 30 GROUPBY 1 @g REDUCE TOLIST 1 @n
FT.AGGREGATE i "*=>[KNN 20 @v $v AS d]" GROUPBY 1 @g REDUCE MIN 1 @d
FT.AGGREGATE j * LOAD 3 $.list AS l SORTBY 1 @n DIALECT 3
FT.HYBRID i SEARCH fox SCORER DOCSCORE VSIM @v $v COMBINE LINEAR 0 LOAD 3 @__key @__score @n
FT.HYBRID i SEARCH fox SCORER DOCSCORE VSIM @v $v KNN 2 K 7 FILTER @g:{a} SORTBY 1 @n LIMIT 0 50
FT.TAGVALS i g
FT.SYNDUMP i
FT.DICTDUMP words
`

const wrongQueries = `FT.SEARCH nowhere *
FT.SEARCH i (
FT.AGGREGATE i * APPLY @unknown AS x
FT.CREATE i SCHEMA x TAG
FT.DROPINDEX nowhere
`

// scoredQueries depend on term frequencies, which count deleted documents until these are swept.
const scoredQueries = `FT.SEARCH i fox WITHSCORES NOCONTENT SCORER TFIDF
FT.SEARCH i "fox owl green" WITHSCORES NOCONTENT SCORER TFIDF
FT.SEARCH i "(crimson|ow*) @g:{a}" WITHSCORES NOCONTENT SCORER BM25STD
FT.AGGREGATE i fox|owl ADDSCORES SCORER BM25STD LOAD 1 @n SORTBY 2 @__score DESC
FT.HYBRID i SEARCH fox|red YIELD_SCORE_AS s VSIM @v $v COMBINE LINEAR 0
FT.SPELLCHECK i "fix owl rad only7" TERMS INCLUDE words
`

const definitions = `FT.CREATE i PREFIX 1 d: SCORE_FIELD rank SCHEMA t TEXT n NUMERIC SORTABLE name TAG v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2
FT.ALTER i SCHEMA ADD g TAG
FT.CREATE j ON JSON PREFIX 1 j: SCHEMA $.n AS n NUMERIC
FT.ALIASADD alias i
FT.SYNUPDATE i colours red crimson
FT.DICTADD words fax rod
`

func searchNode(t testing.TB, args ...string) *testkit.Server {
	return sigrun(t, append(args, "--search-timeout", "0", "--search-default-dialect", "2")...)
}

func point(x, y float32) string {
	return string(binary.LittleEndian.AppendUint64(nil, uint64(math.Float32bits(x))<<32|uint64(math.Float32bits(y))))
}

// twins are a cluster and a single server with the same documents.
type twins struct {
	*cluster
	single *testkit.Server
}

func newTwins(t *testing.T, shards, nodes int) twins {
	w := twins{create(t, shards, slices.Repeat([]kind{searchNode}, nodes)...), searchNode(t)}
	single, random := w.single.Dial(t), rng.New(1)
	for i, line := range slices.Collect(strings.Lines(definitions)) {
		single.MustDo(strings.Fields(line)...)
		w.nodes[i%shards].do("%s", line)
	}
	share := func() float32 { return float32(random.Uint64n(1<<20)) / (1 << 20) }
	var writes [][]string
	for i := range documents {
		n := strconv.Itoa(i)
		text, key := "only"+n, "d:"+n
		for range 2 + random.Uint64n(6) {
			text += " " + strings.Fields("red green fox owl stone")[random.Uint64n(5)]
		}
		if i%4 == 0 {
			key = "d:{b}" + n // on the first shard
		}
		writes = append(writes, []string{"JSON.SET", "j:" + n, "$", fmt.Sprintf(`{"n":%d,"list":[%[1]d,null]}`, i)},
			[]string{"HSET", key, "t", text, "n", n, "name", "n" + n, "g", string(rune('a' + i%7)), "rank", fmt.Sprint(share()), "v", point(share(), share())})
	}
	single.Pipeline(writes...)
	for _, n := range w.nodes[:shards] {
		n.client.Pipeline(writes...) // each takes its own
	}
	return w
}

// compare checks that a node answers as the single server does, in both protocols.
func (w twins) compare(n *node, queries string) {
	w.t.Helper()
	for _, proto := range []int{2, 3} {
		ours, single := n.Dial(w.t), w.single.Dial(w.t)
		ours.Hello(proto)
		single.Hello(proto)
		for line := range strings.Lines(queries) {
			words, err := testkit.SplitArgs(strings.TrimSpace(line))
			testkit.NoError(w.t, err)
			if strings.Contains(line, "$v") {
				words = append(words, "PARAMS", "2", "v", point(0.5, 0.5))
			}
			got, _, _ := strings.Cut(string(ours.Do(words...).Raw), "execution_time")
			want, _, _ := strings.Cut(string(single.Do(words...).Raw), "execution_time")
			if got != want || strings.HasPrefix(want, "-") != strings.Contains(wrongQueries, line) {
				w.t.Errorf("RESP%d: %s got %.600q\nwant %.600q", proto, line, got, want)
			}
		}
		if got, want := pages(ours), pages(single); len(want) < 3 || !slices.Equal(got, want) {
			w.t.Errorf("the cursor gave %q, want %q", got, want)
		}
		if count, _ := ours.MustDo("FT.INFO", "i").Get("num_docs"); count.Int() != documents {
			w.t.Errorf("num_docs is %v", count)
		}
	}
}

func pages(c *testkit.Client) (all []string) {
	r := c.MustDo(strings.Fields("FT.AGGREGATE i * LOAD 1 @t SORTBY 1 @n MAX 100 WITHCURSOR COUNT 30")...)
	for ; r.Elems[1].Int() != 0; r = c.MustDo("FT.CURSOR", "READ", "i", r.Elems[1].Text) {
		all = append(all, r.Elems[0].String())
	}
	return append(all, r.Elems[0].String())
}

var countAll = strings.Fields("FT.SEARCH i * LIMIT 0 0")

func expect(t *testing.T, r testkit.Reply, text string) {
	t.Helper()
	if !strings.Contains(string(r.Raw), text) {
		t.Errorf("got %q, want %q in it", r.Raw, text)
	}
}

// counting keeps counting the documents on a node while move runs.
func counting(n *node, move func()) {
	var stop atomic.Bool
	c, done := n.Dial(n.t), make(chan struct{})
	defer func() { stop.Store(true); <-done }()
	go func() {
		defer close(done)
		for !stop.Load() {
			r, err := c.TryDo(countAll...)
			if err != nil || r.IsError() || r.Elems[0].Int() != documents {
				n.t.Errorf("counted %v, %v", r, err)
				return
			}
		}
	}()
	move()
}

func TestSearchAnswersLikeOneServer(t *testing.T) {
	t.Parallel()
	w := newTwins(t, 3, 4)
	w.nodes[3].await("FT.DICTDUMP words", "fax")
	w.compare(w.nodes[1], searchQueries+scoredQueries+wrongQueries)
	w.compare(w.nodes[3], searchQueries+scoredQueries)
	expect(t, w.nodes[0].do("FT.PROFILE i SEARCH QUERY * NOCONTENT"), fmt.Sprintf(":%d\r\n", documents))

	var inScripts, inTransactions int64
	for _, n := range w.nodes[:w.shards] {
		inScripts += n.client.MustDo("EVAL", "return server.call('FT.SEARCH', 'i', '*')[1]", "0").Int()
		inTransactions += n.client.Pipeline([]string{"MULTI"}, countAll, []string{"EXEC"})[2].Elems[0].Elems[0].Int()
	}
	if inScripts != documents || inTransactions != documents {
		t.Errorf("the shards have %d documents in scripts, and %d in transactions", inScripts, inTransactions)
	}

	w.nodes[0].do("FT.DROPINDEX i DD")
	w.nodes[1].do("FT.DROPINDEX j DD")
	for _, n := range w.nodes {
		n.await("DBSIZE", ":0")
	}
}

func TestSearchFollowsSlots(t *testing.T) {
	t.Parallel()
	w := newTwins(t, 2, 2)
	from, other, to, slot := w.nodes[0], w.nodes[1], start(t, searchNode), hashslot.Slot([]byte("b"))
	to.do("CLUSTER SET-CONFIG-EPOCH 3")
	to.do("CLUSTER MEET 127.0.0.1 %d %s", from.Port, from.bus)
	w.nodes = append(w.nodes, to)
	w.agree()
	to.await("FT.DICTDUMP words", "fax")

	to.do("CLUSTER SETSLOT %d IMPORTING %s", slot, from.id)
	from.do("CLUSTER SETSLOT %d MIGRATING %s", slot, to.id)
	migrate := func(n int) {
		for _, key := range from.do("CLUSTER GETKEYSINSLOT %d %d", slot, n).Texts() {
			from.do("MIGRATE 127.0.0.1 %d %s 0 60000", to.Port, key)
		}
	}
	counting(other, func() { migrate(30) })
	w.compare(other, searchQueries)
	counting(other, func() { migrate(documents) })
	for _, n := range []*node{to, other, from} {
		n.do("CLUSTER SETSLOT %d NODE %s", slot, to.id)
	}
	w.agree()

	from.do("DEBUG SLOTMIGRATION PREVENT-PAUSE 1")
	from.do("CLUSTER MIGRATESLOTS SLOTSRANGE 4000 8000 NODE %s", to.id)
	to.await("CLUSTER GETSLOTMIGRATIONS", "waiting-for-paused") // both nodes have the keys
	w.compare(to, searchQueries)
	counting(other, func() {
		from.do("DEBUG SLOTMIGRATION PREVENT-PAUSE 0")
		from.await("CLUSTER GETSLOTMIGRATIONS", "success")
		w.agree()
	})
	w.compare(from, searchQueries)
	if strings.Contains(from.Log(), "already exists") {
		t.Error("a node that has the indexes seems to refuse them")
	}
}

// A transaction moves its keys without blocking, and its changes reach the index only at its end.
func TestSearchDuringMigrateInATransaction(t *testing.T) {
	t.Parallel()
	w := newTwins(t, 2, 2)
	from, to, slot := w.nodes[0], w.nodes[1], hashslot.Slot([]byte("b"))
	to.do("CLUSTER SETSLOT %d IMPORTING %s", slot, from.id)
	from.do("CLUSTER SETSLOT %d MIGRATING %s", slot, to.id)
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.NoError(t, err)
	defer silent.Close()

	keys := from.do("CLUSTER GETKEYSINSLOT %d 5", slot).Texts()
	stays, moved := keys[0], keys[1:]
	counting(to, func() {
		for _, key := range moved {
			mover := from.Dial(t) // on each loop in turn, so not always on the one that answers queries
			move := fmt.Sprintf("MIGRATE 127.0.0.1 %d %s 0 60000", to.Port, key)
			linger := fmt.Sprintf("MIGRATE 127.0.0.1 %d %s 0 100", silent.Addr().(*net.TCPAddr).Port, stays)
			replies := mover.Pipeline([]string{"MULTI"}, strings.Fields(move), strings.Fields(linger), []string{"EXEC"})
			expect(t, replies[3], "+OK\r\n-IOERR")
		}
	})
	expect(t, to.client.Do(countAll...), fmt.Sprintf(":%d\r\n", documents))
}

func TestSearchIsCompleteOrFails(t *testing.T) {
	t.Parallel()
	w := newTwins(t, 2, 2)
	near, far, all := w.nodes[0], w.nodes[1], fmt.Sprintf(":%d\r\n", documents)
	locally := func(n *node, line string) {
		n.client.Pipeline([]string{"MULTI"}, strings.Fields(line), []string{"EXEC"})
	}

	locally(near, "FT.ALTER i SCHEMA ADD x TAG")
	expect(t, near.client.Do(countAll...), "differs between the nodes")
	near.do("FT.ALTER i SCHEMA ADD x TAG")
	expect(t, near.client.Do(countAll...), all)
	locally(far, "FT.DROPINDEX j")
	expect(t, near.client.Do("FT.SEARCH", "j", "*"), "no such index (on node "+far.id)

	near.do("CLIENT PAUSE 600000 WRITE")
	far.do("CLIENT KILL TYPE normal")
	expect(t, near.client.Do(countAll...), all)
	near.do("CLIENT UNPAUSE")

	near.do("ACL SETUSER ann on >a +ft.search +ft._fanout ~d:*")
	ann := near.Dial(t)
	ann.MustDo("AUTH", "ann", "a")
	expect(t, ann.Do("FT._FANOUT", "default"), "-NOPERM")
	far.do("CONFIG SET requirepass secret")
	expect(t, ann.Do(countAll...), "primaryauth: NOAUTH")
	far.do("ACL SETUSER node on >n +ft._fanout +acl|setuser")
	near.do("CONFIG SET primaryuser node primaryauth n")
	expect(t, ann.Do(countAll...), "does not exist")
	far.do("ACL SETUSER ann on +ft.search ~other:*")
	expect(t, ann.Do(countAll...), "-NOPERM")
	far.do("ACL SETUSER ann ~d:*")
	expect(t, ann.Do(countAll...), all)

	far.do("CLIENT PAUSE 600000 ALL")
	ann.Send(countAll...)
	near.await("INFO clients", "blocked_clients:1") // and its loop serves others
	near.do("CONFIG SET cluster-node-timeout 300")
	expect(t, near.client.Do(countAll...), "-CLUSTERDOWN")
	far.Kill9()
	r, err := ann.Receive()
	testkit.NoError(t, err)
	expect(t, r, "-CLUSTERDOWN Node "+far.id)
}

func TestSearchOverTLS(t *testing.T) {
	t.Parallel()
	secure, _ := withTLS(t)
	c := create(t, 2, secure, secure)
	near, far := c.nodes[0], c.nodes[1]
	near.do("FT.CREATE i SCHEMA g TAG")
	far.do("HSET a g found")
	expect(t, near.do("FT.TAGVALS i g"), "found")
	expect(t, far.do("CLIENT LIST"), "laddr=127.0.0.1:"+far.do("CONFIG GET tls-port").Elems[1].Text)
}

func TestLinksFollowChangesOfUsers(t *testing.T) {
	t.Parallel()
	c := create(t, 2, searchNode, searchNode)
	near, far := c.nodes[0], c.nodes[1]
	near.do("FT.CREATE i SCHEMA g TAG")
	near.do("ACL SETUSER ann on >a +ft.search ~*")
	ann := near.Dial(t)
	ann.MustDo("AUTH", "ann", "a")
	far.do("CONFIG SET requirepass secret")
	far.do("AUTH secret")
	for _, change := range []string{
		"ACL SETUSER ann off", "ACL DELUSER ann",
		"ACL SETUSER node off", "ACL DELUSER node", "ACL SETUSER node resetpass >new", "ACL SETUSER node -acl|setuser",
	} {
		far.do("ACL SETUSER ann reset on +ft.search ~*")
		far.do("ACL SETUSER node reset on >n +ft._fanout +acl|setuser")
		near.do("CONFIG SET primaryuser node primaryauth n")
		expect(t, ann.Do(countAll...), ":0")
		far.do("%s", change)
		if r := ann.Do(countAll...); !r.IsError() {
			t.Errorf("after %s the query gives %v", change, r)
		}
	}
	near.do("CONFIG SET primaryuser default primaryauth secret")
	expect(t, near.client.Do(countAll...), ":0")
	far.do("CONFIG SET requirepass other")
	expect(t, near.client.Do(countAll...), "WRONGPASS")
}
