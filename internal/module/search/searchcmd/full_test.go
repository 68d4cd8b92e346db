package searchcmd_test

import (
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// putOversized writes a hash that no server with a maxmemory of 20 MB or less can index.
func (c searcher) putOversized(key string) {
	c.t.Helper()
	c.MustDo("HSET", key, "t", "all"+numbered("w#", 100_000))
}

// fillCache limits the memory, and writes other keys until some are evicted. The policy is volatile-lru,
// so it takes only those.
func (c searcher) fillCache() {
	c.t.Helper()
	c.run("CONFIG SET maxmemory-policy volatile-lru value-compression no")
	c.leaveRoom(8 << 20)
	for round := 0; c.Info("evicted_keys") == "0"; round++ {
		c.run(`EVAL "for i = 1, 50 do server.call('SETEX', 's%d:' .. i, 9999, string.rep('x', 4000)) end" 0`, round)
	}
}

func TestSearchStepsOverAnOversizedDocument(t *testing.T) {
	testkit.Long(t, "it fills the memory of a server several times")
	args := searchArgs("--maxmemory", "20mb", "--search-save-content", "no")
	s := testkit.StartSigrun(t, args...)
	c := dialSearch(t, s)
	lacksOnlyIt := func(index string) {
		t.Helper()
		c.expect("FT.SEARCH "+index+" all LIMIT 0 0", "-OOM "+partialData)
		c.await("FT.INFO "+index, "+num_docs :1000")
		c.await("FT.INFO "+index, `+"last indexing error key" "large"`)
	}
	c.run("FT.CREATE i SCHEMA t TEXT")
	c.fillUnique(1, 1000, 1)
	c.putOversized("large")
	lacksOnlyIt("i")
	c.run("FT.CREATE scanned SCHEMA t TEXT")
	lacksOnlyIt("scanned")

	c.run("SAVE")
	s.Kill9()
	s.Restart(args...)
	c = dialSearch(t, s)
	lacksOnlyIt("i")
	lacksOnlyIt("scanned")

	c.fillCache()
	c.run("FT.CREATE full PREFIX 1 l SCHEMA t TEXT")
	c.expect("FT.SEARCH full all", "-OOM "+partialData)

	c.run("CONFIG SET maxmemory 0")
	c.expect("FT.SEARCH i all LIMIT 0 0", "*[:1001]")
	c.expect("FT.SEARCH full all LIMIT 0 0", "*[:1]")
}

// overfill writes 200 ordinary documents in one script, more than the server has memory to index.
func (c searcher) overfill() {
	c.t.Helper()
	c.leaveRoom(1 << 20)
	c.fillUnique(1001, 1200, 1800)
	c.expect("FT.SEARCH i all", "-OOM "+partialData)
	c.expect("FT.INFO i", `+"background indexing status" +"OOM failure"`)
}

func TestSearchDefersWritesOnAFullServer(t *testing.T) {
	testkit.Slow(t)
	c := startSearch(t)
	c.fillUnique(1, 300, 0)
	c.run("FT.CREATE i SKIPINITIALSCAN SCHEMA t TEXT")
	c.overfill()
	c.run("DEL d1199; CONFIG SET maxmemory 0; RENAME d1200 moved")
	c.Timeout = 2 * time.Minute // the query waits for all deferred documents, which is slow under the race detector
	c.await("FT.SEARCH i all LIMIT 0 0", "*[:199]")
	c.expect("INFO search", "search_OOM_indexing_failures_indexes_count:0")
}

func TestSearchFindsDeferredKeysThatItHasForgotten(t *testing.T) {
	c := startSearch(t)
	c.run("FT.CREATE i SCHEMA t TEXT")
	c.leaveRoom(1 << 20)
	c.MustDo("EVAL", `for i = 1, 800 do
		server.call('HSET', i .. string.rep('k', 20000), 't', 'all')
	end`, "0")
	c.expect("FT.SEARCH i all LIMIT 0 0", "-OOM "+partialData)
	c.expect("CONFIG SET maxmemory 0; FT.SEARCH i all LIMIT 0 0", "*[:800]")
}

func TestSearchDropSparesSkippedKeys(t *testing.T) {
	testkit.Long(t, "it fills the memory of a server several times")
	for _, test := range []struct {
		name, options, drop string
		write               func(c searcher)
		left                string
	}{
		{"oversized", "", "FT.DROPINDEX i DD", func(c searcher) { c.putOversized("large") }, ":301"},
		{"temporary", "TEMPORARY 9999", "FT.DROPINDEX i", func(c searcher) { c.putOversized("large") }, ":301"},
		{"deferred", "", "FT.DROPINDEX i DD", searcher.overfill, ":300"},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := startSearch(t, "--maxmemory", "20mb")
			c.fillUnique(1, 300, 0)
			c.run("FT.CREATE i %s SKIPINITIALSCAN SCHEMA t TEXT; HSET indexed t all", test.options)
			test.write(c)
			c.expect(test.drop+"; DBSIZE", test.left)
		})
	}
}

func TestSearchScansAFewDocumentsInAFullCache(t *testing.T) {
	c := startSearch(t)
	c.run("FT.CREATE i PREFIX 1 d SCHEMA t TEXT")
	c.fillUnique(1, 10, 2)
	c.fillCache()
	c.expect("FT.CREATE j PREFIX 1 d SCHEMA t TEXT; FT.SEARCH j all LIMIT 0 0", "*[:10]")
	c.expect("FT.ALTER i SCHEMA ADD n TEXT; FT.SEARCH i @n:7 NOCONTENT", `*[:1 "d7"]`)
}

func TestSearchAlterKeepsAnIndexInServiceInAFullCache(t *testing.T) {
	c := startSearch(t)
	c.fillUnique(1, 1000, 60)
	c.run(`EVAL "for i = 1, 1000 do server.call('HSET', 'd' .. i, 'title', 'old') end" 0`)
	c.run("FT.CREATE i PREFIX 1 d SCHEMA title TEXT n NUMERIC; FT.SEARCH i *")
	c.fillCache()
	before := c.run("DBSIZE").Int()
	c.expect("FT.ALTER i SCHEMA ADD t TEXT; FT.SEARCH i @t:all", "-OOM "+partialData)
	for _, query := range []string{"@title:old", "'@title:(old|new) @n:[1 inf]'", "* SORTBY n"} {
		c.expect("FT.SEARCH i "+query+" LIMIT 0 0", "*[:1000]")
	}
	for _, query := range []string{"old", "@title|t:old", "'old @t:(a b)'", "old INFIELDS 1 t", "old SORTBY t"} {
		c.expect("FT.SEARCH i "+query, "-OOM "+partialData)
	}
	if after := c.run("DBSIZE").Int(); before-after > 200 {
		t.Errorf("the scan evicted %d of %d keys, want at most 200", before-after, before)
	}

	c.Hello(3)
	c.expect("FT.SEARCH i old", "-OOM "+partialData)
	c.expect("CONFIG SET search-on-oom return; FT.SEARCH i old LIMIT 0 0", `+warning *[+"`+partialData)
	if got := testkit.Show(c.run("FT.SEARCH i @title:old LIMIT 0 0")); strings.Contains(got, partialData) {
		t.Errorf("query of a fully indexed field = %s, want no partial data warning", got)
	}
}
