package searchcmd_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
)

const (
	outOfBudget = "-OOM command not allowed when it needs more memory"
	partialData = "Index contains partial data"
)

func startSearch(t *testing.T, args ...string) searcher {
	return dialSearch(t, testkit.StartSigrun(t, searchArgs(args...)...))
}

// numbered repeats a pattern n times, with a space before it and a number in place of its #.
func numbered(pattern string, n int) string {
	var all strings.Builder
	for i := range n {
		all.WriteString(" " + strings.ReplaceAll(pattern, "#", strconv.Itoa(i)))
	}
	return all.String()
}

// fillUnique writes the documents from first to last. Each has "all", and words that no other has.
func (c searcher) fillUnique(first, last, words int) {
	c.t.Helper()
	c.MustDo("EVAL", `for i = ARGV[1], ARGV[2] do
		local t = {'all'}
		for j = 1, ARGV[3] do t[j+1] = 'w' .. i .. 'x' .. j end
		server.call('HSET', 'd' .. i, 'n', i, 't', table.concat(t, ' '))
	end`, "0", strconv.Itoa(first), strconv.Itoa(last), strconv.Itoa(words))
}

// counted is the memory that counts towards maxmemory, give or take the buffers of clients. It turns compression off,
// because no write is refused while compression is freeing memory.
func (c searcher) counted() int {
	c.t.Helper()
	c.run("CONFIG SET value-compression no")
	c.await("INFO memory", "lazyfree_pending_objects:0") // no write is refused while lazy frees are pending
	policy := c.run("CONFIG GET maxmemory-policy").Texts()[1]
	low, high := 0, 1<<28
	for high-low > 1<<16 {
		middle := (low + high) / 2
		if c.run("CONFIG SET maxmemory-policy noeviction maxmemory %d; SET probe 1 XX", middle).IsError() {
			low = middle
		} else {
			high = middle
		}
	}
	c.run("CONFIG SET maxmemory 0 maxmemory-policy %s", policy)
	return high
}

// leaveRoom sets maxmemory to so many bytes more than are in use, and returns it.
func (c searcher) leaveRoom(bytes int) string {
	c.t.Helper()
	limit := strconv.Itoa(c.counted() + bytes)
	c.MustDo("CONFIG", "SET", "maxmemory", limit)
	return limit
}

func TestSearchScanHaltsAtMaxmemory(t *testing.T) {
	testkit.Slow(t)
	s := testkit.StartSigrun(t, searchArgs("--maxmemory-policy", "allkeys-lru")...)
	c := dialSearch(t, s)
	c.fillUnique(1, 3000, 40) // the index takes 12 MB
	c.run("FT.CREATE small PREFIX 1 d1 SCHEMA n NUMERIC; FT.SEARCH small *")
	limit := c.leaveRoom(3 << 20)
	c.run("FT.CREATE i SCHEMA t TEXT g TAG")
	saysSo := func() {
		t.Helper()
		for _, query := range []string{"FT.SEARCH i all", "FT.AGGREGATE i * WITHCURSOR", "FT.TAGVALS i g",
			"FT.SPELLCHECK i al"} {
			c.expect(query, "-OOM "+partialData)
		}
		c.expect("MULTI; FT.SEARCH i all; EXEC", `*[-"OOM `+partialData)
		c.await("FT.INFO i", `+"background indexing status" +"OOM failure"`)
		c.await("FT.INFO i", "+indexing :0")
		c.await("INFO search", "search_OOM_indexing_failures_indexes_count:1")
		c.expect("FT.SEARCH small * LIMIT 0 0", "*[:1111]")
		c.expect("DBSIZE", ":3000")
	}
	saysSo()
	s.WaitLog("is incomplete because maxmemory")

	for _, withContent := range []bool{true, false} {
		c.run("SAVE")
		s.Kill9()
		if !withContent {
			testkit.NoError(t, os.Remove(filepath.Join(s.Dir, "dump.rdb.search")))
		}
		s.Restart(searchArgs("--maxmemory-policy", "allkeys-lru", "--maxmemory", limit)...)
		c = dialSearch(t, s)
		saysSo()
	}

	c.expect("CONFIG SET search-on-oom ignore; FT.SEARCH i all LIMIT 0 0", "*[:")
	c.Hello(3)
	c.expect("CONFIG SET search-on-oom return; FT.SEARCH i all LIMIT 0 0", `+warning *[+"`+partialData)
	c.expect("FT.TAGVALS i g", "-OOM "+partialData)
	c.expect("CONFIG SET search-on-oom fail; FT.SEARCH i all", "-OOM "+partialData)
	c.expect("CONFIG SET maxmemory 0; FT.SEARCH i all LIMIT 0 0", "+total_results :3000")
	c.expect("INFO search", "search_OOM_indexing_failures_indexes_count:0")
}

func TestSearchHaltedScanSparesTheRest(t *testing.T) {
	c := startSearch(t)
	c.fillUnique(1, 1000, 60)
	c.run("HSET misfit n x; FT.CREATE i SCHEMA n NUMERIC; FT.SEARCH i *")
	c.leaveRoom(1 << 20)
	c.expect("FT.ALTER i SCHEMA ADD t TEXT; FT.SEARCH i all", "-OOM "+partialData)
	c.expect("FT.SEARCH i '@n:[1 inf]' LIMIT 0 0", "*[:1000]")
	c.expect("FT.CREATE none PREFIX 1 other SCHEMA t TEXT; FT.SEARCH none *", "*[:0]")
	c.expect("FT.CREATE j SCHEMA t TEXT n NUMERIC; FT.SEARCH j *", "-OOM "+partialData)
	c.expect("FT.DROPINDEX j DD; KEYS *", `*["misfit"]`)
}

func TestSearchFailsWhileADocumentNeedsTooMuch(t *testing.T) {
	c := startSearch(t, "--maxmemory", "20mb")
	const graph = "VECTOR HNSW 8 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2 M 4096"
	long := strconv.Quote(strings.Repeat("x", 1<<19))
	for _, test := range [][2]string{
		{"SCHEMA $.t AS t TEXT", strconv.Quote(numbered("w#", 100_000))},
		{"SCHEMA" + numbered("$.t AS c# TAG SORTABLE", 100), long},
		{"SCHEMA $.t[*] AS v " + graph, "[" + strings.Repeat("[1],", 2000) + "[2]]"},
		{"FILTER '" + numbered("exists(@c#) ||", 100) + " 1' SCHEMA" + numbered("$.t AS c# TAG NOINDEX", 100), long},
	} {
		schema, value := test[0], test[1]
		c.run("FLUSHALL; FT.CREATE i ON JSON %s; JSON.SET small $ {}; JSON.SET large $ {}", schema)
		c.MustDo("JSON.SET", "large", "$.t", value)
		c.expect("FT.SEARCH i * NOCONTENT", "-OOM "+partialData)
		c.expect("FT.INFO i", `+"last indexing error key" "large"`)
		c.expect("CONFIG SET search-on-oom ignore; FT.SEARCH i * NOCONTENT", `*[:1 "small"]`)
		c.run("CONFIG SET search-on-oom fail")
		c.expect("JSON.SET large $ {}; FT.SEARCH i * LIMIT 0 0", "*[:2]")
	}
}

func TestSearchEvictionConverges(t *testing.T) {
	testkit.Long(t, "it fills the memory of a server several times")
	unique := func(words int) func(int) string {
		return func(i int) string { return numbered(fmt.Sprint(i, "w#"), words) }
	}
	const graph = "VECTOR HNSW 8 TYPE UINT8 DIM 4 DISTANCE_METRIC L2 M 4096"
	for _, test := range []struct {
		name, field string
		documents   int // two and a half times what fits
		value       func(i int) string
	}{
		{"unique words", "TEXT", 3000, unique(30)},
		{"unique tags", "TAG SEPARATOR ' '", 100, unique(1000)},
		{"wide graph", graph, 300, func(i int) string { return fmt.Sprintf("%04d", i) }},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := startSearch(t, "--maxmemory-policy", "allkeys-random")
			c.run("FT.CREATE i SCHEMA t %s", test.field)
			c.leaveRoom(4 << 20)
			for i := range test.documents {
				left := c.Pipeline([]string{"HSET", fmt.Sprint("d", i), "t", test.value(i)}, []string{"DBSIZE"})
				if left[0].IsError() || int(left[1].Int()) < min(i, test.documents/6) {
					t.Fatalf("write %d: %s with %d keys left, want success and at least %d keys",
						i, testkit.Show(left[0]), left[1].Int(), min(i, test.documents/6))
				}
			}
			if c.Info("evicted_keys") == "0" {
				t.Error("evicted_keys = 0, want some evictions")
			}
		})
	}
}

func TestSearchSweepsOneLargeDocument(t *testing.T) {
	c := startSearch(t)
	c.run("FT.CREATE i SCHEMA t TEXT")
	c.fillUnique(1, 1000, 0)
	c.fillUnique(0, 0, 20_000)
	c.await("DEL d0; FT.INFO i", "+num_terms :1 ")
}

func TestSearchDefinitionsCountTowardsMaxmemory(t *testing.T) {
	testkit.Long(t, "it fills the memory of a server several times")
	c := startSearch(t)
	long := strings.Repeat("x", 20_000)
	for _, line := range []string{
		"FT.DICTADD d #" + long, "FT.DICTADD #" + long + " word", "FT.SYNUPDATE i group #" + long,
		"FT.SYNUPDATE i #" + long + " word", "FT.ALIASADD #" + long + " i", "FT.ALTER i SCHEMA ADD #" + long + " TAG",
		"FT.CREATE # PREFIX 1 " + long + " SCHEMA t TEXT", "FT.CREATE # STOPWORDS 1 " + long + " SCHEMA t TEXT",
	} {
		c.run("FT.CREATE i SCHEMA t TEXT")
		c.leaveRoom(2 << 20)
		refused := func(i int) bool {
			reply := c.run("%s", strings.Replace(line, "#", strconv.Itoa(i), 1))
			return strings.HasPrefix(testkit.Show(reply), "-OOM")
		}
		for i := 0; !refused(i); i++ {
			if i*len(long) > 3<<20 {
				t.Fatalf("%.30s never fills the memory", line)
			}
		}
		c.await("FLUSHALL SYNC; SET k v", "+OK")
	}

	c.run("CONFIG SET maxmemory 40mb; FT.CREATE i SCHEMA t TEXT")
	words := make([]string, 400_000)
	for i := range words {
		words[i] = strconv.Itoa(i)
	}
	for _, head := range [][]string{{"FT.DICTADD", "d", "a"}, {"FT.SYNUPDATE", "i", "g"}} {
		if got := testkit.Show(c.Do(slices.Concat(head, words, words)...)); !strings.HasPrefix(got, "-OOM") {
			t.Errorf("%s = %s, want an OOM error", head[0], got)
		}
	}
	c.expect("FT.DICTDUMP d", "*[]")
	c.expect("FT.SYNDUMP i", "*[]")
}

func TestSearchSmallIndexesCountWithTheirPages(t *testing.T) {
	c := startSearch(t)
	const indexes = 100
	for i := range indexes {
		c.run("FT.CREATE %d SCHEMA t TEXT n NUMERIC", i)
	}
	before := c.counted()
	for i := range 20 {
		c.run("HSET d%d n 1 t %s", i, strings.Repeat("w", 8*i+1))
	}
	if each := (c.counted() - before) / indexes; each < 10*4096 {
		t.Errorf("an index with twenty block sizes counts as %d bytes, want at least 40960", each)
	}
}

// useUpRoom sets a memory-limit that leaves no room for commands, except for garbage that can be collected.
func (c searcher) useUpRoom() {
	testkit.SkipUnderRace(c.t, "the detector's memory counts against the limit")
	const ample = 256 << 20
	c.MustDo("DEBUG", "POPULATE", "64", "ballast", "1000000") // so that the limit is above the lowest allowed
	c.run("MEMORY PURGE; CONFIG SET value-compression no memory-limit %d", ample)
	c.run("CONFIG SET memory-limit %d", ample-c.InfoInt("sigrun_memory_room"))
}

func TestSearchQueriesKeepToTheirBudget(t *testing.T) {
	c := startSearch(t)
	c.fillUnique(1, 2000, 30)
	c.MustDo("HSET", "long", "n", "0", "t", strings.Repeat("echo ", 100_000), "v", "a")
	c.run("FT.CREATE i SCHEMA t TEXT n NUMERIC v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2; FT.SEARCH i *")
	c.useUpRoom()
	tag := strings.Repeat("x", 200)
	for _, query := range []string{
		"FT.SEARCH i echo HIGHLIGHT TAGS " + tag + " " + tag,
		"FT.SEARCH i echo SUMMARIZE",
		"FT.SEARCH i echo RETURN 90" + numbered("t AS a#", 30),
		"FT.SEARCH i '" + strings.Repeat("echo ", 30) + "' SLOP 1 NOCONTENT",
		"FT.SEARCH i w1*|w2*|w3* NOCONTENT",
		"FT.SEARCH i " + strings.Repeat("word|", 20_000) + "word",
		"FT.EXPLAIN i " + strings.Repeat("word|", 20_000) + "word",
		"FT.PROFILE i SEARCH QUERY w1*|w2*|w3* NOCONTENT",
		"FT.SPELLCHECK i w100x|w200x|w300x DISTANCE 4",
		"FT.AGGREGATE i * GROUPBY 1 @n" + numbered("REDUCE TOLIST 1 @t AS a#", 10),
		"FT.AGGREGATE i * LOAD 1 @t" + numbered("APPLY @t AS a#", 10) + " SORTBY 1 @n MAX 9999 LIMIT 0 9999",
		"FT.AGGREGATE i echo LOAD 1 @t" + strings.Repeat(` APPLY 'format("%s%s",@t,@t)' AS t`, 4) + " LIMIT 0 0",
		"FT.HYBRID i SEARCH echo VSIM @v a LOAD 90" + numbered("@t AS a#", 30),
	} {
		if got := testkit.Show(c.run("%s", query)); !strings.HasPrefix(got, outOfBudget) {
			t.Errorf("%.60s = %.100s, want %s", query, got, outOfBudget)
		}
	}
	// The failed queries have released their memory, and ordinary queries work above maxmemory.
	c.run("CONFIG SET memory-limit 0 maxmemory 1")
	c.expect("FT.SEARCH i all LIMIT 0 2000 HIGHLIGHT", "<b>all</b>")
}

// To find these documents takes milliseconds, and to explain their scores takes seconds.
func TestHybridExplainsWithinItsTimeout(t *testing.T) {
	testkit.Long(t, "it waits for a timeout")
	c := startSearch(t)
	c.run("FT.CREATE i SCHEMA t TEXT v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2")
	for k := range 500 {
		c.run("HSET %d t echo v a", k)
	}
	query := strings.Repeat("echo ", 900)
	reply := c.run("FT.HYBRID i SEARCH '%s' VSIM @v a COMBINE RRF 2 WINDOW 500 EXPLAINSCORE TIMEOUT 50", query)
	if got := testkit.Show(reply); !strings.Contains(got, "Timeout") {
		t.Errorf("got %.200s, want a timeout", got)
	}
}

// rest reads a cursor to its end. It calls between before each read, with the keys of the last chunk.
func (c searcher) rest(reply testkit.Reply, between func(keys []string)) (all []string) {
	c.t.Helper()
	for {
		if reply.IsError() {
			c.t.Fatalf("after %d rows: %s", len(all), reply.Text)
		}
		var keys []string
		for _, row := range reply.Elems[0].Elems[1:] {
			keys = append(keys, row.Elems[slices.Index(row.Texts(), "__key")+1].Text)
		}
		all = append(all, keys...)
		if reply.Elems[1].Text == "0" {
			return all
		}
		between(keys)
		reply = c.Do("FT.CURSOR", "READ", "i", reply.Elems[1].Text)
	}
}

func TestCursorsAreSmallAndPause(t *testing.T) {
	testkit.Slow(t)
	const documents = 12_000
	c := startSearch(t)
	c.run("FT.CREATE i SCHEMA t TEXT n NUMERIC")
	c.fillUnique(1, documents, 0)
	slow := strings.Repeat(" APPLY log(@n) AS x", 10)
	for steps, want := range map[string]int{
		"* LOAD 2 @__key @n" + slow:                                       documents,
		"'@n:[1 5000] all' LOAD 2 @__key @n" + slow + " LIMIT 1000 99999": 4000,
		"* LOAD 2 @__key @n" + slow + " FILTER @n%4000==0":                3,
		"all LOAD 2 @__key @n" + slow + " SORTBY 2 @n DESC MAX 2500":      2500,
		"* LOAD 2 @__key @n" + slow + " GROUPBY 1 @__key":                 documents,
	} {
		keys := c.rest(c.run("FT.AGGREGATE i %s TIMEOUT 1 WITHCURSOR COUNT 99999", steps), func([]string) {})
		slices.Sort(keys)
		if len(keys) != want || len(slices.Compact(keys)) != want {
			t.Errorf("%.30s: %d rows, want %d different ones", steps, len(keys), want)
		}
	}

	// Sorted rows take memory, and no more of them are kept than fit.
	const sorted = "FT.AGGREGATE i * SORTBY 1 @n MAX 5000 WITHCURSOR COUNT 1"
	c.leaveRoom(1 << 20)
	for range 100 {
		c.expect("FT.AGGREGATE i * LOAD 1 @n WITHCURSOR COUNT 1", `*["n" "1"]`)
	}
	c.expect("SET k v", "+OK")
	first := c.run(sorted)
	c.expect("SET k v", "-OOM")
	c.expect(sorted, "-OOM Open cursors")
	c.expect("FT.CURSOR DEL i "+first.Elems[1].Text+"; SET k v", "+OK")
}

// A cursor returns each document that matches throughout exactly once, however the index changes.
func TestCursorsUnderWrites(t *testing.T) {
	testkit.Slow(t)
	const documents = 400
	c, r := startSearch(t), moduletest.NewRand(1)
	for _, query := range []string{"all", "*", "'@n:[0 inf]'", "all SORTBY 1 @n MAX 999"} {
		c.run("FLUSHALL; FT.CREATE i SCHEMA t TEXT n NUMERIC")
		c.fillUnique(1, documents, 2)
		deleted, round := map[string]bool{}, 0
		keys := c.rest(c.run("FT.AGGREGATE i %s LOAD 1 @__key WITHCURSOR COUNT 9", query), func(read []string) {
			round++
			writes := [][]string{{"HSET", fmt.Sprint("new", round), "t", "all", "n", "1"}}
			for range 40 {
				read = append(read, fmt.Sprint("d", 1+r.IntN(documents)))
			}
			deleted[read[len(read)-1]] = true
			for _, key := range read {
				if deleted[key] {
					writes = append(writes, []string{"DEL", key})
				} else {
					writes = append(writes, []string{"HSET", key, "t", fmt.Sprint("all round", round)})
				}
			}
			if round == 10 {
				writes = append(writes, strings.Fields("FT.ALTER i SCHEMA ADD n AS m NUMERIC"))
			}
			c.Pipeline(writes...)
		})
		times := map[string]int{}
		for _, key := range keys {
			times[key]++
		}
		for i := 1; i <= documents; i++ {
			key := fmt.Sprint("d", i)
			if times[key] > 1 || times[key] == 0 && !deleted[key] {
				t.Errorf("%s: %s was returned %d times, want once", query, key, times[key])
			}
			delete(times, key)
		}
		if len(times) > 0 {
			t.Errorf("%s: returned the new keys %v, want only keys from before the cursor", query, times)
		}
	}
	id := c.run("FT.AGGREGATE i * WITHCURSOR COUNT 1").Elems[1].Text
	c.expect("HSET d400 t again; DEBUG RELOAD; FT.CURSOR READ i "+id, "-Cursor not found")
}

func TestSearchTimeoutHasACeiling(t *testing.T) {
	c := startSearch(t)
	c.fillUnique(1, 3000, 1)
	c.MustDo("HSET", "long", "t", strings.Repeat("running ", 20_000)+"echo")
	c.run("FT.CREATE i SCHEMA t TEXT; FT.SEARCH i *; CONFIG SET search-max-timeout 1")
	c.expect("FT.CONFIG SET MAX_TIMEOUT 0", "-Invalid option")
	c.expect("FT.CONFIG SET TIMEOUT 0", "+OK")
	slow := strings.Repeat("*zz|", 2000) + "all"
	for _, query := range []string{
		"FT.SEARCH i " + slow, "FT.SEARCH i " + slow + " TIMEOUT 999999", "FT.PROFILE i SEARCH QUERY " + slow,
		"FT.AGGREGATE i " + slow + " TIMEOUT 0 WITHCURSOR",
		"FT.SEARCH i echo SUMMARIZE",
		"FT.AGGREGATE i echo LOAD 1 @t" + strings.Repeat(" FILTER strlen(upper(@t))", 200),
	} {
		if got := testkit.Show(c.run("%s", query)); !strings.HasPrefix(got, "-Timeout limit was reached") {
			t.Errorf("%.40s = %.100s, want a timeout error", query, got)
		}
	}
}
