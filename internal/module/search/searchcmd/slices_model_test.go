package searchcmd

import (
	"bufio"
	"bytes"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sigrun/internal/command"
	"sigrun/internal/ds/vec"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
)

// The queries of these tests end a slice at every step, and random writes run in between. A query must reply what it
// does in a transaction just before, where it never pauses. Other tests compare those replies with the peer's.

// user is a client that may do everything.
type user struct{}

func (user) ReadsAllKeys() bool                 { return true }
func (user) MayUsePrefixes([]string, bool) bool { return true }
func (user) MayUseKey([]byte, bool) bool        { return true }
func (user) Replicated() bool                   { return false }
func (user) MaxBulk() int                       { return 1 << 30 }
func (user) Unlimited() bool                    { return false }
func (user) Library() string                    { return "" }
func (user) WantsValkeyReplies() bool           { return false }
func (user) Unsent() int                        { return 0 }

// conn is a client of a rig, with a loop of its own.
type conn struct {
	*command.Ctx
	t          testing.TB
	rig        *rig
	workerLock *keyspace.WorkerLock
	db         int
	asPart     bool // run queries as a cluster shard does
	reruns     int  // how often a command has asked to run again
}

func (r *rig) connect(t testing.TB) *conn {
	workerLock := r.Keyspace.NewWorkerLock()
	c := &conn{Ctx: r.newCtx(workerLock), t: t, rig: r, workerLock: workerLock}
	c.Caller = user{}
	c.Settings.MaxBulk = 1 << 30
	return c
}

// turn calls f with the worker lock.
func (c *conn) turn(f func()) {
	c.workerLock.Lock()
	defer c.workerLock.Unlock()
	c.Tx.SetNow(c.rig.Keyspace.Time.Millis(c.rig.clock.Mono()))
	c.Tx.Select(c.db)
	f()
}

// lockingAll calls f with all partitions locked.
func (c *conn) lockingAll(f func()) {
	c.turn(func() {
		c.Tx.LockAll()
		defer c.Tx.Unlock()
		f()
	})
}

func (c *conn) begin(line string) {
	words, err := testkit.SplitArgs(line)
	testkit.NoError(c.t, err)
	var argv [][]byte
	for _, word := range words {
		argv = append(argv, []byte(word))
	}
	c.Begin(c.rig.table.LookupReplayed(argv[0]), argv)
	c.Keys = new(command.KeyFinder).Find(c.Spec, argv)
	c.W.Buf = c.W.Buf[:0]
}

func (c *conn) part() command.Handler {
	if !c.asPart {
		return nil
	}
	return gatherRules(c.rig.Service)[c.Spec.Name].Part
}

func (c *conn) run() {
	run := c.Spec.Run
	if part := c.part(); part != nil {
		run = part
	}
	err := run(c.Ctx)
	c.Outcome.Wait = command.WaitOf(err)
	if err != nil && c.Outcome.Wait == nil {
		c.W.Error(err.Error())
	}
}

func (c *conn) reply() testkit.Reply {
	reply, err := testkit.ReadReply(bufio.NewReader(bytes.NewReader(c.W.Buf)))
	if err != nil || len(reply.Raw) != len(c.W.Buf) {
		c.t.Fatalf("%.500q is no reply: %v", c.W.Buf, err)
	}
	return reply
}

// exec runs lines as a transaction with all partitions locked, and returns the last reply.
func (c *conn) exec(lines ...string) testkit.Reply {
	c.lockingAll(func() {
		for _, line := range lines {
			c.begin(line)
			c.run()
		}
	})
	return c.reply()
}

// query runs a command without keys, and calls between at the end of each slice. It runs it again if it asks for that.
func (c *conn) query(line string, between func() error) testkit.Reply {
	c.Settings.EndSlice = func(*command.Ctx) (err error) {
		c.Tx.Locks.WithoutWorkerLock(func() { err = between() })
		return err
	}
	defer func() { c.Settings.EndSlice = nil }()
	for {
		c.turn(func() {
			c.begin(line)
			c.run()
		})
		if c.Tx.Locks.Held() || c.Tx.DB() != c.db {
			c.t.Fatalf("%s leaves a partition locked, or database %d selected", line, c.Tx.DB())
		}
		if c.Outcome.Wait == nil {
			return c.reply()
		}
		c.reruns++
		testkit.Eventually(c.t, "the query to be ready", c.Outcome.Wait.Until.Fired)
	}
}

// world is a rig with the indexes i for hashes and j for JSON, a client that reads, and one that changes everything.
type world struct {
	*rig
	reader, writer *conn
	random         moduletest.Rand
	keys           int
	compaction     keyspace.Compaction
	sweeper        keyspace.Sweeper
}

const (
	createHashes = "FT.CREATE i PREFIX 1 d: SCHEMA t TEXT g TAG INDEXMISSING n NUMERIC l GEO " +
		"v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2 " +
		"h VECTOR HNSW 8 TYPE FLOAT32 DIM 32 DISTANCE_METRIC L2 EF_RUNTIME 1000"
	createJSON = "FT.CREATE j ON JSON PREFIX 1 j: SCHEMA $.t AS t TEXT $.n[*] AS n NUMERIC"
)

func newWorld(t *testing.T, seed uint64, keys int) *world {
	return populate(t, newRig(t), seed, keys)
}

func populate(t *testing.T, r *rig, seed uint64, keys int) *world {
	w := &world{rig: r, reader: r.connect(t), writer: r.connect(t), random: moduletest.NewRand(seed), keys: keys}
	r.Keyspace.SetPolicy(eviction.AllKeysRandom, 5, 10, 1)
	w.writer.exec(createHashes, createJSON)
	for i := range keys {
		w.writer.exec(w.fill(fmt.Sprint("HSET d:", i, " ", allFields)), w.fill(fmt.Sprint("JSON.SET j:", i, " ", root)))
	}
	return w
}

const (
	hashFields = 7
	allFields  = "t 'WORD WORD WORD' g WORD n NUM l NUM,1 v VEC h LONG x NUM"
	root       = `$ '{"t":"WORD WORD","n":[NUM,NUM],"x":NUM}'`
)

func vector(x, dim int) string {
	var b []byte
	for range dim {
		b = vec.Float32.Append(b, float64(x))
	}
	return `"` + strings.ReplaceAll(fmt.Sprintf(" % x", b), " ", `\x`) + `"`
}

var placeholders = regexp.MustCompile(`\b(KEY|WORD|NUM|VEC|LONG)\b`)

// fill replaces each placeholder by a random value.
func (w *world) fill(template string) string {
	r := w.random
	return placeholders.ReplaceAllStringFunc(template, func(name string) string {
		switch name {
		case "KEY":
			return fmt.Sprint(r.IntN(w.keys + w.keys/8))
		case "WORD":
			return fmt.Sprint("w", r.IntN(2<<r.IntN(9)))
		case "VEC":
			return vector(r.IntN(500), 1)
		case "LONG":
			return vector(r.IntN(500), 32)
		}
		return fmt.Sprint(r.IntN(80))
	})
}

var writes = []string{
	"HSET d:KEY " + allFields, "HSET d:KEY " + allFields, "HSET d:KEY " + allFields, "HSET d:KEY " + allFields,
	"HSET d:KEY t WORD", "HSET d:KEY n NUM", "HSET d:KEY x NUM", "HSET d:KEY n bad", "HSETNX d:KEY x NUM",
	"HDEL d:KEY g", "HDEL d:KEY t g n l v h x", "DEL d:KEY", "SET d:KEY text",
	"RENAME d:KEY d:KEY", "RENAME d:KEY other", "RENAME other d:KEY", "COPY d:KEY d:KEY REPLACE", "MOVE d:KEY 1",
	"PEXPIRE d:KEY NUM", "PERSIST d:KEY", "HPEXPIRE d:KEY NUM FIELDS 1 n", "HPEXPIRE d:KEY NUM FIELDS 1 x",
	"JSON.SET j:KEY " + root, "JSON.SET j:KEY " + root, "JSON.SET j:KEY $.x NUM", "JSON.ARRAPPEND j:KEY $.n NUM",
	"JSON.DEL j:KEY", "JSON.MSET j:KEY $.x NUM j:KEY " + root,
}

// change does one thing that can happen between two slices.
func (w *world) change() {
	c, r := w.writer, w.random
	switch r.IntN(32) {
	case 0:
		w.clock.Advance(5 * time.Millisecond)
	case 1:
		c.turn(func() { w.sweeper.Sweep(c.Tx, func() bool { return true }) })
	case 2:
		c.turn(func() { w.compaction.Step(c.Tx, 100) })
	case 3:
		c.turn(func() { keyspace.NewEvictor().Evict(c.Tx, nil) })
	case 4, 5, 6: // the second change must not pass for the old value
		key := w.fill("d:KEY")
		c.exec(w.fill("HSET "+key+" x NUM t WORD"), w.fill("HSET "+key+" "+allFields))
	default:
		c.exec(w.fill(moduletest.Pick(r, writes...)))
	}
}

// changing returns a function that does about n changes during a query of that many slices.
func (w *world) changing(n, slices int) func() error {
	return func() error {
		for due := n + w.random.IntN(slices); due >= slices; due -= slices {
			w.change()
		}
		return nil
	}
}

// queries use only scorers that ignore document frequencies, because those are estimates.
var queries = []string{
	"FT.SEARCH i * LIMIT 0 999",
	"FT.SEARCH i 'w1*|WORD' SCORER DISMAX WITHSCORES RETURN 2 t x LIMIT 0 50 HIGHLIGHT",
	`FT.SEARCH i "w'*1*' -@g:{w2*}" SORTBY t RETURN 2 n x LIMIT 0 700 DIALECT 2`,
	`FT.SEARCH i '"w0 w1" | %w12% | ismissing(@g)' SORTBY n DESC RETURN 1 x LIMIT 0 99 DIALECT 2`,
	"FT.SEARCH i '@n:[10 24] | (@l:[30 1 700 km] w1*)' SCORER DOCSCORE RETURN 2 n l LIMIT 0 99",
	"FT.SEARCH i '@n:[0 70] ~w0' SCORER DOCSCORE NOCONTENT INKEYS 4 d:KEY d:KEY d:KEY d:KEY",
	"FT.SEARCH i '*=>[KNN 9 @v $b AS d]' PARAMS 2 b VEC RETURN 2 d x DIALECT 2",
	"FT.SEARCH i '(w1*)=>[KNN 30 @h $b AS d]' PARAMS 2 b LONG RETURN 1 d LIMIT 0 30 DIALECT 2",
	"FT.SEARCH i '(-w0)=>[KNN 9 @h $b HYBRID_POLICY BATCHES AS d]' PARAMS 2 b LONG RETURN 1 d DIALECT 2",
	"FT.SEARCH i 'w* @v:[VECTOR_RANGE 9000 $b]' PARAMS 2 b VEC SORTBY n RETURN 1 x LIMIT 0 99 DIALECT 2",
	"FT.SEARCH j 'w1* | @n:[5 9]' SCORER DOCSCORE LIMIT 0 99",
	"FT.AGGREGATE i * LOAD 2 @t @x GROUPBY 1 @g REDUCE COUNT_DISTINCT 1 @t REDUCE SUM 1 @x REDUCE QUANTILE 2 @n 0.5",
	"FT.AGGREGATE i -w0 LOAD 3 @__key @x @t SORTBY 2 @n DESC MAX 600",
	"FT.AGGREGATE i w0|w1 SCORER DISMAX ADDSCORES LOAD 1 @x GROUPBY 1 @__score REDUCE TOLIST 1 @x",
	"FT.AGGREGATE i w0|w1 SCORER DISMAX WITHCOUNT WITHSCORES EXPLAINSCORE LOAD 2 @__key @x FILTER exists(@x) LIMIT 2 9",
	"FT.HYBRID i SEARCH w0|w1 SCORER DISMAX VSIM @v VEC EXPLAINSCORE APPLY matched_terms() AS m",
	"FT.AGGREGATE j * LOAD 3 $.x AS x GROUPBY 1 @x REDUCE COUNT 0",
	"FT.HYBRID i SEARCH w1* SCORER DISMAX VSIM @v VEC FILTER '@n:[0 15]' LOAD 2 @__key @x",
	"FT.TAGVALS i g",
}

// canonical shows a reply without what may differ: the order of a hash's fields, and the time of FT.HYBRID.
func canonical(r testkit.Reply) string {
	if !r.IsAggregate() {
		return testkit.Show(r)
	}
	var parts []string
	for _, element := range r.Elems {
		parts = append(parts, canonical(element))
	}
	if i := slices.Index(parts, "+execution_time"); i >= 0 {
		parts = parts[:i]
	}
	isFields := len(parts)%2 == 0 && !slices.ContainsFunc(r.Elems, testkit.Reply.IsAggregate)
	if isFields && len(parts) <= 2*hashFields {
		var fields []string
		for pair := range slices.Chunk(parts, 2) {
			fields = append(fields, pair[0]+"="+pair[1])
		}
		parts = slices.Sorted(slices.Values(fields))
	}
	return fmt.Sprint(parts)
}

// compare runs a query in a transaction, and then in time slices. disturb gets the number of slices.
func (w *world) compare(line string, disturb func(slices int) func() error) (got, want string) {
	atomic := w.reader.exec(line)
	if atomic.IsError() {
		w.reader.t.Fatalf("%s: %s", line, atomic.Text)
	}
	count := 0
	w.reader.query(line, func() error {
		count++
		return nil
	})
	return canonical(w.reader.query(line, disturb(max(count, 1)))), canonical(atomic)
}

// verify checks the indexes, and that all memory comes back when they and the keys go.
func (w *world) verify() {
	c := w.writer
	c.lockingAll(func() {
		for _, ix := range w.Catalog.All() {
			ix.RLock()
			testkit.NoError(c.t, ix.Check())
			ix.RUnlock()
		}
		c.Tx.Global().Flush(-1, false)
	})
	testkit.Eventually(c.t, "the memory to be freed", func() bool {
		return w.Keyspace.Used() == w.Keyspace.UsedFor(offheap.Tables)
	})
}

func TestALongQuerySeesOneInstant(t *testing.T) {
	testkit.Slow(t)
	for seed := range uint64(testkit.Cases(1, 6)) {
		w := newWorld(t, seed, testkit.Cases(200, 700))
		for round := range 3 {
			w.reader.asPart = round == 1
			for _, template := range queries {
				line := w.fill(template)
				changes := w.keys / (7 - 3*round) // in the end as many as there are keys
				got, want := w.compare(line, func(slices int) func() error { return w.changing(changes, slices) })
				if got != want {
					t.Fatalf("seed %d: %.200s\n got %.3000s\nwant %.3000s", seed, line, got, want)
				}
			}
		}
		w.verify()
	}
}

// This is the negative control: its writer changes a field outside the schema without saving the old value for the
// query.
func TestTheModelNoticesAWriterThatHandsNothingOver(t *testing.T) {
	w := newWorld(t, 1, 50)
	cheat := func() error {
		w.writer.lockingAll(func() {
			w.writer.Tx.Global().SetIndexer(nil)
			w.writer.begin(w.fill("HSET d:49 x changed"))
			w.writer.run()
			w.writer.begin("FT.ALIASUPDATE alias i") // reinstalls the indexer
			w.writer.run()
		})
		return nil
	}
	if got, want := w.compare(queries[0], func(int) func() error { return cheat }); got == want {
		t.Error("the change goes unnoticed")
	}
}

// A cursor sees another instant in each read. It must return no key twice, none with values that do not match, and
// each one that has matched throughout.
func TestACursorReturnsEachKeyOnce(t *testing.T) {
	for seed := range uint64(testkit.Cases(3, 30)) {
		w := newWorld(t, seed, 150)
		const query = "FT.AGGREGATE i '@n:[0 59]' LOAD 3 @__key @n @x"
		steady := map[string]bool{}
		for _, row := range w.reader.exec(query).Elems[1:] {
			steady[moduletest.Field(row, "__key").Text] = true
		}
		write := func() error {
			for w.random.IntN(4) == 0 {
				key, n := w.fill("d:KEY"), w.random.IntN(63)
				w.writer.exec(fmt.Sprint("HSET ", key, " n ", n, " x ", n))
				if n > 59 {
					delete(steady, key)
				}
			}
			return nil
		}

		seen := map[string]bool{}
		for line := query + " WITHCURSOR COUNT 17"; line != "FT.CURSOR READ i 0"; {
			reply := w.reader.query(line, write)
			for _, row := range reply.Elems[0].Elems[1:] {
				key := moduletest.Field(row, "__key").Text
				if n, _ := strconv.Atoi(moduletest.Field(row, "n").Text); seen[key] || n > 59 {
					t.Fatalf("seed %d: %s comes twice, or does not match", seed, testkit.Show(row))
				}
				seen[key] = true
			}
			line = "FT.CURSOR READ i " + reply.Elems[1].Text
			_ = write()
		}
		maps.DeleteFunc(steady, func(key string, _ bool) bool { return seen[key] })
		if len(steady) > 0 {
			t.Fatalf("seed %d: the cursor has lost %v", seed, steady)
		}
		w.verify()
	}
}
