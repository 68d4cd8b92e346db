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

// searcher is a client that takes command lines.
type searcher struct {
	*testkit.Client
	t *testing.T
}

func searchArgs(more ...string) []string {
	usual := []string{"--search-timeout", "0", "--enable-debug-command", "yes", "--repl-diskless-sync-delay", "0"}
	return append(usual, more...)
}

func dialSearch(t *testing.T, s *testkit.Server) searcher { return searcher{s.Dial(t), t} }

// run sends commands that are separated by semicolons, and returns the last reply.
func (c searcher) run(format string, a ...any) (last testkit.Reply) {
	c.t.Helper()
	for line := range strings.SplitSeq(fmt.Sprintf(format, a...), ";") {
		args, err := testkit.SplitArgs(strings.Join(strings.Fields(line), " "))
		testkit.NoError(c.t, err)
		last = c.Do(args...)
	}
	return last
}

func (c searcher) expect(lines, want string) {
	c.t.Helper()
	if got := testkit.Show(c.run("%s", lines)); !strings.Contains(got, want) {
		c.t.Fatalf("%s\n got %s\nwant %s", lines, got, want)
	}
}

func (c searcher) await(lines, want string) {
	c.t.Helper()
	testkit.Eventually(c.t, lines+" to give "+want, func() bool {
		return strings.Contains(testkit.Show(c.run("%s", lines)), want)
	})
}

func (c searcher) fill(n int) {
	const script = `for i = 1, ARGV[1] do
		server.call('HSET', 'd'..i, 'n', i, 't', 'words w'..i, 'v', struct.pack('<f', i))
	end`
	c.MustDo("EVAL", script, "0", strconv.Itoa(n))
}

// agree compares the index of a database with its keys.
func (c searcher) agree(db int, after string) {
	c.t.Helper()
	var want []string
	for _, key := range c.run("SELECT %d; KEYS d*", db).Texts() {
		if n, _ := strconv.Atoi(c.Do("HGET", key, "n").Text); n >= 3 {
			want = append(want, key)
		}
	}
	got := c.MustDo("FT.SEARCH", "i", "@n:[3 inf]", "NOCONTENT").Texts()[1:]
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		c.t.Fatalf("after %s, database %d finds %v, want %v", after, db, got, want)
	}
}

const createNumbers = "FT.CREATE i PREFIX 1 d SCHEMA n NUMERIC t TEXT " +
	"v VECTOR HNSW 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2"

func TestSearchFollowsEveryChange(t *testing.T) {
	primary := testkit.StartSigrun(t, searchArgs("--appendonly", "yes")...)
	c, replica := dialSearch(t, primary), dialSearch(t, testkit.StartSigrun(t, searchArgs()...))
	c.run("%s; SELECT 1; %[1]s; HSET d1 n 5", createNumbers)
	dump, r := c.Do("DUMP", "d1").Text, moduletest.NewRand(1)
	changes := strings.Split("HSET ka n #|HSET ka n #|HSET ka n # t a|HSET ka n x|HSETNX ka n #|"+
		"HINCRBY ka n #|HINCRBYFLOAT ka n #|HDEL ka n|DEL ka kb|UNLINK ka|"+
		"SET ka 1|RENAME ka kb|RENAME ka other|RENAME other ka|COPY ka kb REPLACE|COPY ka kb DB 1 REPLACE|MOVE ka 0|MOVE ka 1|SWAPDB 0 1|PEXPIREAT ka 1|"+
		"EXPIRE ka 99999|HPEXPIREAT ka 1 FIELDS 1 n|HSETEX ka EX 99999 FIELDS 1 n #|HGETDEL ka FIELDS 1 n|SUNIONSTORE ka none|"+
		"MULTI; HSET ka n #; SWAPDB 0 1; HSET kb n #; SELECT 0; DEL ka; EXEC|"+
		"MULTI; HSET ka n #; FLUSHDB; HSET kb n #; "+createNumbers+"; EXEC|"+
		`EVAL "server.call('HSET', 'ka', 'n', #) server.call('RENAME', 'ka', 'kb')" 0`, "|")
	for step := range 600 {
		key := fmt.Sprint("d", r.IntN(5))
		fill := strings.NewReplacer("ka", key, "kb", fmt.Sprint("d", r.IntN(5)), "#", fmt.Sprint(r.IntN(9)))
		change := fill.Replace(moduletest.Pick(r, changes...))
		c.run("SELECT %d; %s", r.IntN(2), change)
		switch {
		case step == 150:
			c.MustDo("DEBUG", "RELOAD")
		case step == 300:
			c.MustDo("DEBUG", "LOADAOF")
		case step == 450:
			replica.run("FT.CREATE old SCHEMA t TEXT; REPLICAOF 127.0.0.1 %d", primary.Port)
			replica.await("ROLE", `"connected"`)
			replica.agree(1, "a full sync")
		case step%20 == 0:
			c.MustDo("RESTORE", key, "0", dump, "REPLACE")
		}
		c.agree(0, change)
		c.agree(1, change)
	}
	c.run("SET done 1")
	replica.await("GET done", "1")
	replica.agree(1, "replication")
	replica.agree(0, "replication")
	replica.expect("FT._LIST", "*[+i]")
	c.run("FT.DROPINDEX i DD; MULTI; FT.CREATE b TEMPORARY 0 SCHEMA t TEXT; HSET b t a; EXEC; SET done 2")
	replica.await("SELECT 1; GET done", "2")
	replica.await("FT._LIST", "*[]")
	replica.expect("EXISTS b", ":0")
}

func TestSearchLeavesOutWhatHasGone(t *testing.T) {
	c := dialSearch(t, testkit.StartSigrun(t, searchArgs()...))
	c.fill(3)
	c.run("%s; DEBUG SET-ACTIVE-EXPIRE 0; PEXPIRE d1 1; HPEXPIRE d2 1 FIELDS 1 n", createNumbers)
	c.await("FT.SEARCH i '@n:[1 3]' NOCONTENT", `*[:1 "d3"]`)
	c.expect(`FT.SEARCH i '*=>[KNN 1 @v $b]' PARAMS 2 b "\x00\x00\x00\x00" NOCONTENT DIALECT 2`, `*[:1 "d2"]`)
	c.expect("DBSIZE", ":3")
	c.expect("MULTI; HSET d4 n 4; FT.SEARCH i '@n:[4 4]'; DEL d4; EXEC", `*[:1 "d4" *["n" "4"]]`)
	c.expect(`EVAL "server.call('HSET', 'd5', 't', 'lua') return server.call('FT.SEARCH', 'i', 'lua')" 0`, `*[:1 "d5"`)
	c.await("CONFIG SET maxmemory-policy allkeys-random maxmemory 1; FT.SEARCH i *", "*[:0]")
	c.expect("FT.CREATE j SCHEMA t TEXT", "-OOM")
}

func TestSearchIsCompleteOrSaysSo(t *testing.T) {
	c := dialSearch(t, testkit.StartSigrun(t, searchArgs()...))
	c.fill(3000)
	for _, lines := range [][2]string{
		{"FT.CREATE i SCHEMA t TEXT", "FT.SEARCH i word LIMIT 0 0"},
		{"FT.ALTER i SCHEMA ADD n NUMERIC", "FT.SEARCH i @n>0 LIMIT 0 0 DIALECT 2"},
	} {
		if got := testkit.Show(c.Pipeline(strings.Fields(lines[0]), strings.Fields(lines[1]))[1]); got != "*[:3000]" {
			t.Errorf("search right after %s = %s, want *[:3000]", lines[0], got)
		}
	}
	c.expect("MULTI; FT.CREATE j SCHEMA t TEXT; FT.SEARCH j w1* LIMIT 0 0; EXEC", "*[:1111]")
	slow := "FT.SEARCH i " + strings.Repeat("*zz|", 2000) + "word TIMEOUT 1" // six million comparisons
	c.expect(slow, "-Timeout limit was reached")
	c.expect("FT.CONFIG SET MAXEXPANSIONS 5; FT.SEARCH i w1*", "-Max prefix expansions")
	c.Hello(3)
	c.expect(slow, "-Timeout limit was reached")
	c.expect("FT.SEARCH i w1*", "-Max prefix expansions")
	c.expect("FT.CONFIG SET ON_TIMEOUT RETURN; "+slow, `+warning *[+"Timeout limit was reached"]`)
	c.expect("FT.SEARCH i w1*", `+warning *[+"Max prefix expansions`)
	c.expect("INFO search", "search_incomplete_queries:6")
}

// No scan advances during a transaction, unless a query finishes it.
func TestSearchWaitsForNewFields(t *testing.T) {
	c := dialSearch(t, testkit.StartSigrun(t, searchArgs()...))
	c.fill(1000)
	for _, test := range []struct{ rule, field, query, want string }{
		{"", "t TEXT", "FT.SEARCH i words LIMIT 0 0", "*[:1000]"},
		{"", "t TEXT", "FT.SEARCH i -w1* LIMIT 0 0", "*[:888]"},
		{"", "t TEXT", "FT.AGGREGATE i words GROUPBY 0 REDUCE COUNT 0", `"1000"`},
		{"", "t TEXT", "FT.SPELLCHECK i wordz", `*["1" "words"]`},
		{"", "n AS a-b NUMERIC", `FT.SEARCH i '@a\-b:[1 inf]' LIMIT 0 0`, "*[:1000]"},
		{"FILTER @m>0", "n AS m NUMERIC", "FT.SEARCH i * LIMIT 0 0", "*[:1000]"},
	} {
		create := "FT.DROPINDEX i; FT.CREATE i " + test.rule + " SCHEMA old TEXT g TAG; FT.SEARCH i *"
		alter := "FT.ALTER i SCHEMA ADD " + test.field + ";" + test.query
		c.expect(create+"; MULTI;"+alter+"; EXEC", test.want)
		c.expect(create+";"+alter, test.want)
	}
	c.expect("MULTI; FT.ALTER i SCHEMA ADD t TEXT; FT.SEARCH i '@old:x @g:{x}'; FT.INFO i; EXEC", "+indexing :1")
	c.expect("INFO search", "search_incomplete_queries:0")
}

func TestSearchForgetsExpiredValuesBeforeTheyAreDeleted(t *testing.T) {
	c := dialSearch(t, testkit.StartSigrun(t, searchArgs()...))
	c.run("DEBUG SET-ACTIVE-EXPIRE 0; FT.CREATE i FILTER exists(@shown) SCHEMA g TAG")
	c.run("HSET a g x shown 1; HSET b g y shown 1")
	c.run("PEXPIRE a 1")
	c.await("FT.TAGVALS i g", `*["y"]`)
	c.run("HPEXPIRE b 1 FIELDS 1 shown")
	c.await("FT.SEARCH i *", "*[:0]")
}

// At one index in each round of the housekeeper, these would take minutes.
func TestTemporaryIndexesExpireTogether(t *testing.T) {
	c := dialSearch(t, testkit.StartSigrun(t, searchArgs("--hz", "2")...))
	for i := range 300 {
		c.run("FT.CREATE i%d TEMPORARY 1 SCHEMA g TAG", i)
	}
	c.await("FT._LIST", "*[]")
}

func TestSearchPermissions(t *testing.T) {
	c := dialSearch(t, testkit.StartSigrun(t, searchArgs()...))
	c.run("FT.CREATE i PREFIX 2 a: b: SCHEMA g TAG; FT.ALIASADD alias i; HSET a:1 g x")
	for patterns, allowed := range map[string]bool{
		"~*": true, "%R~a* %R~b:*": true, "~?:*": true,
		"~a:*": false, "~a: ~b:": false, "~a:1* ~b:*": false, "%W~*": false, "~*:": false,
	} {
		c.run("ACL SETUSER u reset on nopass +@all %s; AUTH u x", patterns)
		for _, line := range []string{"FT.SEARCH alias *", "FT.TAGVALS i g", "FT.INFO i",
			"FT.SPELLCHECK i x", "FT.PROFILE i SEARCH QUERY *",
			"MULTI; FT.SEARCH i *; EXEC", `EVAL "return server.call('FT.SEARCH', 'i', '*')" 0`} {
			if got := testkit.Show(c.run("%s", line)); strings.Contains(got, "NOPERM") == allowed {
				t.Errorf("%s with %s = %s, want allowed = %t", line, patterns, got, allowed)
			}
		}
	}
	c.expect("ACL SETUSER u resetkeys %R~*; FT.DROPINDEX i DD", "NOPERM")
	c.expect("FT.CREATE j TEMPORARY 1 SCHEMA g TAG", "NOPERM")
	c.expect("ACL SETUSER u -@all +@read; FT.SEARCH i *", `"a:1"`)
}

const definitions = `FT.CREATE all PREFIX 2 x y FILTER @n>0 LANGUAGE french SCORE 0.5
	SCORE_FIELD s PAYLOAD_FIELD p STOPWORDS 1 le NOHL SKIPINITIALSCAN
	SCHEMA t AS text TEXT WEIGHT 2 NOSTEM PHONETIC dm:fr SORTABLE u TEXT NOINDEX g TAG SEPARATOR / CASESENSITIVE INDEXMISSING n NUMERIC SORTABLE l GEO
	f GEOSHAPE FLAT v VECTOR FLAT 6 TYPE FLOAT64 DIM 3 DISTANCE_METRIC IP;
	FT.CREATE json ON JSON SKIPINITIALSCAN SCHEMA $.g AS g TAG $.v[*] AS v VECTOR HNSW 8 TYPE FLOAT32 DIM 2 DISTANCE_METRIC COSINE M 7;
	FT.ALIASADD alias all; FT.SYNUPDATE all group SKIPINITIALSCAN chat minou; FT.DICTADD dict one two;
	HSET x1 t 'le chat' n 1 g A/B; JSON.SET j $ '{"g":"a,b"}'`

// definitions shows all that the constant of that name has set up.
func (c searcher) definitions() (all string) {
	for _, name := range []string{"alias", "json"} {
		all += testkit.Show(testkit.Reply{Kind: testkit.Array, Elems: c.MustDo("FT.INFO", name).Elems[:10]})
	}
	// The peer lacks these two FT.INFO fields.
	all = strings.NewReplacer(" +indexes_all +false", "", " +ef_runtime :10", "").Replace(all)
	all += fmt.Sprint(slices.Sorted(slices.Values(c.run("FT.DICTDUMP dict").Texts())))
	all += testkit.Show(c.run("FT.SEARCH all 'le minou @g:{B}' TIMEOUT 0"))
	return all + testkit.Show(c.run("FT.TAGVALS json g"))
}

func TestSearchDefinitionsTravel(t *testing.T) {
	peer, ours := testkit.StartModulePeer(t), testkit.StartSigrun(t, searchArgs()...)
	c := dialSearch(t, peer)
	c.run(definitions)
	want := c.definitions()
	check := func(s *testkit.Server, how string) {
		c = dialSearch(t, s)
		if c.definitions() != want {
			t.Fatalf("%s:\n got %s\nwant %s", how, c.definitions(), want)
		}
	}
	for _, way := range [][2]*testkit.Server{{peer, ours}, {ours, peer}} {
		c.MustDo("SAVE")
		way[1].Kill9()
		testkit.NoError(t, os.Rename(filepath.Join(way[0].Dir, "dump.rdb"), filepath.Join(way[1].Dir, "dump.rdb")))
		way[1].Restart()
		check(way[1], "from the other's file")
	}
	c = dialSearch(t, ours)
	c.run("CONFIG SET aof-use-rdb-preamble no appendonly yes")
	c.await("INFO persistence", `aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0`)
	c.MustDo("DEBUG", "LOADAOF")
	check(ours, "from commands")
}

func TestSearchContentSurvivesRestart(t *testing.T) {
	s := testkit.StartSigrun(t, searchArgs()...)
	c, path := dialSearch(t, s), filepath.Join(s.Dir, "dump.rdb.search")
	c.run(createNumbers)
	c.fill(500)
	c.MustDo("SAVE")
	saved, err := os.ReadFile(path)
	testkit.NoError(t, err)
	restart := func(content []byte, logged, found string) {
		t.Helper()
		s.Kill9()
		testkit.NoError(t, os.WriteFile(path, content, 0o600))
		s.Restart()
		s.WaitLog(logged)
		c = dialSearch(t, s)
		c.expect(`FT.SEARCH i 'words=>[KNN 1 @v $b]' PARAMS 2 b "\x00\x00\x00\x00" NOCONTENT DIALECT 2`, found)
	}
	restart(saved, "500 documents, 0 of them indexed again", `"d1"`)
	c.run("DEL d1; HSET d2 t other; SAVE")
	restart(saved, "499 documents, 1 of them indexed again", `"d3"`)
	saved[len(saved)/2]++
	restart(saved, "499 documents, 499 of them indexed again", `"d3"`)
	c.run("FLUSHALL; SAVE")
	if _, err := os.Stat(path); err == nil {
		t.Error("the content outlives its index")
	}
}

func TestMergedFileTakesAnAliasFromItsIndex(t *testing.T) {
	c := dialSearch(t, testkit.StartSigrun(t, searchArgs()...))
	c.run(`FT.CREATE saved SCHEMA t TEXT; FT.ALIASADD alias saved; SAVE; FT.DROPINDEX saved;
		FT.CREATE live SCHEMA t TEXT; FT.ALIASADD alias live; FT.ALIASADD other live; DEBUG RELOAD NOSAVE NOFLUSH`)
	c.expect("FT.ALIASLIST saved", `*["alias"]`)
	c.expect("FT.ALIASLIST live", `*["other"]`)
}
