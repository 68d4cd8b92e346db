package cluster

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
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

const definitions = `FT.CREATE i PREFIX 1 d: SCORE_FIELD rank SCHEMA t TEXT n NUMERIC SORTABLE name TAG ` +
	`v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2
FT.ALTER i SCHEMA ADD g TAG
FT.CREATE j ON JSON PREFIX 1 j: SCHEMA $.n AS n NUMERIC
FT.ALIASADD alias i
FT.SYNUPDATE i colours red crimson
FT.DICTADD words fax rod
`

var searchNode = sigrun.With("search-timeout 0", "search-default-dialect 2")

func point(x, y float32) string {
	bytes := binary.LittleEndian.AppendUint32(nil, math.Float32bits(x))
	return string(binary.LittleEndian.AppendUint32(bytes, math.Float32bits(y)))
}

// twins are a cluster and a single server with the same documents.
type twins struct {
	*cluster
	single *harness.Node
}

func newTwins(t *testing.T, shards, nodes int) twins {
	w := twins{create(t, shards, slices.Repeat([]harness.Kind{searchNode}, nodes)...), searchNode.Start(t)}
	single, random := w.single.Dial(), rng.New(1)
	for i, line := range slices.Collect(strings.Lines(definitions)) {
		single.MustDo(strings.Fields(line)...)
		w.Nodes[i%shards].Run("%s", line)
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
		group, rank := string(rune('a'+i%7)), fmt.Sprint(share())
		vector := point(share(), share())
		writes = append(writes,
			[]string{"JSON.SET", "j:" + n, "$", fmt.Sprintf(`{"n":%d,"list":[%[1]d,null]}`, i)},
			[]string{"HSET", key, "t", text, "n", n, "name", "n" + n, "g", group, "rank", rank, "v", vector})
	}
	single.Pipeline(writes...)
	for _, n := range w.Nodes[:shards] {
		n.Client().Pipeline(writes...) // each takes its own
	}
	return w
}

// compare checks that a node answers as the single server does, in both protocols. Both get setup first.
func (w twins) compare(n *harness.Node, queries string, setup ...string) {
	w.t.Helper()
	for _, proto := range []int{2, 3} {
		ours, single := n.Dial(), w.single.Dial()
		ours.Hello(proto)
		single.Hello(proto)
		if setup != nil {
			ours.MustDo(setup...)
			single.MustDo(setup...)
		}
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
			w.t.Errorf("num_docs = %v, want %d", count, documents)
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

// counting keeps counting the documents on a node while move runs.
func counting(n *harness.Node, move func()) {
	pause := time.Duration(harness.Repeats(5, 0, 0)) * time.Millisecond // the quick tests must not burn the CPU
	var stop atomic.Bool
	c, done := n.Dial(), make(chan struct{})
	defer func() { <-done }()
	defer stop.Store(true)
	go func() {
		defer close(done)
		for !stop.Load() {
			r, err := c.TryDo(countAll...)
			if err != nil || r.IsError() || r.Elems[0].Int() != documents {
				n.T().Errorf("counted %v, %v", r, err)
				return
			}
			time.Sleep(pause)
		}
	}()
	move()
}

func TestSearchAnswersLikeOneServer(t *testing.T) {
	t.Parallel()
	w := newTwins(t, 3, 4)
	w.Nodes[3].AwaitReply("FT.DICTDUMP words", "fax")
	w.compare(w.Nodes[1], searchQueries+scoredQueries+wrongQueries)
	w.compare(w.Nodes[3], searchQueries+scoredQueries)
	w.checkValkeyReplies()
	expect(t, w.Nodes[0].Run("FT.PROFILE i SEARCH QUERY * NOCONTENT"), fmt.Sprintf(":%d\r\n", documents))

	w.Nodes[0].Run("FT.DROPINDEX i DD")
	w.Nodes[1].Run("FT.DROPINDEX j DD")
	for _, n := range w.Nodes {
		n.AwaitReply("DBSIZE", ":0")
	}
}

// checkValkeyReplies checks that the node of a client decides on the kind of replies, whatever the others are set to.
func (w twins) checkValkeyReplies() {
	const more = `FT.SEARCH i @g:{a|b-c} SORTBY n NOCONTENT WITHPAYLOADS
		FT.AGGREGATE i * GROUPBY 1 @g REDUCE SUM 1 @n*2 SORTBY 1 upper(@g)
		FT.AGGREGATE i * SORTBY 1 abs(@n-40.25)`
	w.Nodes[0].Run("CONFIG SET module-replies redis")
	w.Nodes[2].Run("CONFIG SET module-replies valkey")
	w.compare(w.Nodes[1], searchQueries+scoredQueries+more, "CLIENT", "SETINFO", "LIB-NAME", "GlideGo")
	w.compare(w.Nodes[1], searchQueries)

	expect(w.t, w.Nodes[1].Run("FT.INFO i CLUSTER"), "+backfill_complete_percent_min\r\n$8\r\n1.000000")
	expect(w.t, w.Nodes[1].Run("FT.INFO i PRIMARY"), fmt.Sprintf("+capacity\r\n:%d\r\n", documents))
	var described, found int64
	for _, n := range w.Primaries() {
		count, _ := n.Run("FT.INFO i LOCAL").Get("num_docs")
		described += count.Int()
		found += n.Run("FT.SEARCH i * LOCALONLY").Elems[0].Int()
	}
	if described != documents || found != documents {
		w.t.Errorf("the shards describe %d local documents and find %d, want %d", described, found, documents)
	}
}

func TestSearchFollowsSlots(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	w := newTwins(t, 2, 2)
	const slot = movedSlot
	from, other := w.Nodes[0], w.Nodes[1]
	to := harness.StartClusterNode(t, searchNode)
	to.Run("CLUSTER SET-CONFIG-EPOCH 3")
	w.Add(to)
	w.Agree()
	to.AwaitReply("FT.DICTDUMP words", "fax")

	to.Run("CLUSTER SETSLOT %d IMPORTING %s", slot, from.ID)
	from.Run("CLUSTER SETSLOT %d MIGRATING %s", slot, to.ID)
	migrate := func(n int) {
		for _, key := range from.Run("CLUSTER GETKEYSINSLOT %d %d", slot, n).Texts() {
			from.Run("MIGRATE 127.0.0.1 %s %s 0 60000", to.Port, key)
		}
	}
	counting(other, func() { migrate(30) })
	w.compare(other, searchQueries)
	counting(other, func() { migrate(documents) })
	for _, n := range []*harness.Node{to, other, from} {
		n.Run("CLUSTER SETSLOT %d NODE %s", slot, to.ID)
	}
	w.Agree()

	from.Run("DEBUG SLOTMIGRATION PREVENT-PAUSE 1")
	from.Run("CLUSTER MIGRATESLOTS SLOTSRANGE 4000 8000 NODE %s", to.ID)
	to.AwaitReply("CLUSTER GETSLOTMIGRATIONS", "waiting-for-paused") // both nodes have the keys
	w.compare(to, searchQueries)
	counting(other, func() {
		from.Run("DEBUG SLOTMIGRATION PREVENT-PAUSE 0")
		from.AwaitReply("CLUSTER GETSLOTMIGRATIONS", "success")
		w.Agree()
	})
	w.compare(from, searchQueries)
	if strings.Contains(from.Process.Log(), "already exists") {
		t.Error("a node that has the indexes seems to refuse them")
	}
}

// A transaction moves its keys without blocking, and its changes reach the index only at its end.
func TestSearchDuringMigrateInATransaction(t *testing.T) {
	t.Parallel()
	w := newTwins(t, 2, 2)
	const slot = movedSlot
	from, to := w.Nodes[0], w.Nodes[1]
	to.Run("CLUSTER SETSLOT %d IMPORTING %s", slot, from.ID)
	from.Run("CLUSTER SETSLOT %d MIGRATING %s", slot, to.ID)
	silent := harness.SilentPort(t)

	keys := from.Run("CLUSTER GETKEYSINSLOT %d 5", slot).Texts()
	stays, moved := keys[0], keys[1:]
	counting(to, func() {
		for _, key := range moved {
			mover := from.Dial() // on each loop in turn, so not always on the one that answers queries
			move := fmt.Sprintf("MIGRATE 127.0.0.1 %s %s 0 60000", to.Port, key)
			linger := fmt.Sprintf("MIGRATE 127.0.0.1 %s %s 0 100", silent, stays)
			replies := pipeline(mover, "MULTI", move, linger, "EXEC")
			expect(t, replies[3], "+OK\r\n-IOERR")
		}
	})
	expect(t, to.Try(countAll...), fmt.Sprintf(":%d\r\n", documents))
}

func TestSearchIsCompleteOrFails(t *testing.T) {
	t.Parallel()
	w := newTwins(t, 2, 2)
	near, far := w.Nodes[0], w.Nodes[1]
	all := fmt.Sprintf(":%d\r\n", documents)
	locally := func(n *harness.Node, line string) { pipeline(n.Dial(), "FT._FANOUT default", line) }

	locally(near, "FT.ALTER i SCHEMA ADD x TAG")
	expect(t, near.Try(countAll...), "differs between the nodes")
	near.Run("FT.ALTER i SCHEMA ADD x TAG")
	expect(t, near.Try(countAll...), all)
	locally(far, "FT.DROPINDEX j")
	expect(t, near.Try("FT.SEARCH", "j", "*"), "in database 0) (on node "+far.ID)

	near.Run("CLIENT PAUSE 600000 WRITE")
	far.Run("CLIENT KILL TYPE normal")
	expect(t, near.Try(countAll...), all)
	near.Run("CLIENT UNPAUSE")

	near.Run("ACL SETUSER ann on >a +ft.search +ft._fanout ~d:*")
	ann := near.Dial()
	ann.MustDo("AUTH", "ann", "a")
	expect(t, ann.Do("FT._FANOUT", "default"), "-NOPERM")
	far.Run("CONFIG SET requirepass secret")
	expect(t, ann.Do(countAll...), "primaryauth: NOAUTH")
	far.Run("ACL SETUSER node on >n +ft._fanout +acl|setuser")
	near.Run("CONFIG SET primaryuser node primaryauth n")
	expect(t, ann.Do(countAll...), "does not exist")
	far.Run("ACL SETUSER ann on +ft.search ~other:*")
	expect(t, ann.Do(countAll...), "-NOPERM")
	far.Run("ACL SETUSER ann ~d:*")
	expect(t, ann.Do(countAll...), all)

	far.Run("CLIENT PAUSE 600000 ALL")
	ann.Send(countAll...)
	near.AwaitField("blocked_clients", "1") // and its loop serves others
	near.Run("CONFIG SET cluster-node-timeout 300")
	expect(t, near.Try(countAll...), "-CLUSTERDOWN")
	far.Kill()
	r, err := ann.Receive()
	testkit.NoError(t, err)
	expect(t, r, "-CLUSTERDOWN Node "+far.ID)
}

func TestSearchOverTLS(t *testing.T) {
	harness.NotInSample(t)
	t.Parallel()
	secure, _ := withTLS(t)
	c := create(t, 2, secure(), secure())
	near, far := c.Nodes[0], c.Nodes[1]
	near.Run("FT.CREATE i SCHEMA g TAG")
	far.Run("HSET a g found")
	expect(t, near.Run("FT.TAGVALS i g"), "found")
	expect(t, far.Run("CLIENT LIST"), "laddr=127.0.0.1:"+far.Run("CONFIG GET tls-port").Elems[1].Text)
}

func TestLinksFollowChangesOfUsers(t *testing.T) {
	t.Parallel()
	c := create(t, 2, searchNode, searchNode)
	near, far := c.Nodes[0], c.Nodes[1]
	near.Run("FT.CREATE i SCHEMA g TAG")
	near.Run("ACL SETUSER ann on >a +ft.search ~*")
	ann := near.Dial()
	ann.MustDo("AUTH", "ann", "a")
	far.Run("CONFIG SET requirepass secret")
	far.Run("AUTH secret")
	for _, change := range []string{
		"ACL SETUSER ann off", "ACL DELUSER ann",
		"ACL SETUSER node off", "ACL DELUSER node", "ACL SETUSER node resetpass >new", "ACL SETUSER node -acl|setuser",
	} {
		far.Run("ACL SETUSER ann reset on +ft.search ~*")
		far.Run("ACL SETUSER node reset on >n +ft._fanout +acl|setuser")
		near.Run("CONFIG SET primaryuser node primaryauth n")
		expect(t, ann.Do(countAll...), ":0")
		far.Run("%s", change)
		if r := ann.Do(countAll...); !r.IsError() {
			t.Errorf("after %s the query gives %v, want an error", change, r)
		}
	}
	near.Run("CONFIG SET primaryuser default primaryauth secret")
	expect(t, near.Try(countAll...), ":0")
	far.Run("CONFIG SET requirepass other")
	expect(t, near.Try(countAll...), "WRONGPASS")
}
