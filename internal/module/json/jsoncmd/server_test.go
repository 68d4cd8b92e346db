package jsoncmd_test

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

func TestJSONTracking(t *testing.T) {
	s := testkit.StartSigrun(t)
	c := s.Dial(t)
	c.Hello(3)
	s.Do("JSON.SET", "k", "$", "[]")
	c.MustDo("CLIENT", "TRACKING", "ON")
	c.MustDo("JSON.GET", "k")
	for want, line := range []string{"JSON.ARRPOP k", "JSON.ARRAPPEND k $ 1"} {
		s.Do(strings.Fields(line)...)
		testkit.Eventually(t, "the invalidation", func() bool {
			c.MustDo("PING")
			return len(c.Pushes) >= want
		})
		c.MustDo("JSON.GET", "k")
		if len(c.Pushes) != want {
			t.Errorf("%d invalidations after %s, want %d", len(c.Pushes), line, want)
		}
	}
}

// largeJSON is about half a megabyte, with large containers inside each other.
func largeJSON() string {
	var members []string
	for i := range 4000 {
		members = append(members, fmt.Sprintf(`"user \"%d\"":{"n":%d,"tags":["é",null,0.5]}`, i, i))
	}
	users := "{" + strings.Join(members, ",") + "}"
	text := `"` + strings.Repeat(`a\n`, 70_000) + `"`
	return `{"n":0,"users":` + users + `,"old":[1,` + users + `,2],"text":` + text + "}"
}

// The base file must hold the document as it was at the start of the snapshot, or later writes would count twice.
func TestJSONRewriteUnderWrites(t *testing.T) {
	settings := []string{"--aof-use-rdb-preamble no", "--rdbcompression yes"}
	if testkit.All() {
		settings = append(settings, "--rdbcompression no", "--rdb-version 9")
	}
	for _, setting := range settings {
		s := testkit.StartSigrun(t, strings.Fields("--appendonly yes --appendfsync no "+setting)...)
		c := s.Dial(t)
		c.MustDo("JSON.MSET", "k", "$", largeJSON(), "gone", "$", largeJSON(), "small", "$", "[1]")
		c.MustDo("EXPIRE", "k", "100000")

		writes := writesDuringRewrite()
		if i := slices.IndexFunc(c.Pipeline(writes...), testkit.Reply.IsError); i >= 0 {
			t.Fatalf("%s failed", writes[i])
		}
		moduletest.AwaitInfo(t, c, "aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0")
		moduletest.AwaitInfo(t, c, "aof_last_bgrewrite_status:ok")

		want := c.MustDo("DEBUG", "DIGEST").Text
		c.MustDo("DEBUG", "LOADAOF")
		if c.MustDo("DEBUG", "DIGEST").Text != want {
			t.Errorf("%s: the AOF holds other data", setting)
		}

		c.MustDo("FLUSHALL", "SYNC")
		testkit.Eventually(t, "all values to be freed", func() bool {
			return strings.Contains(c.Do("MEMORY", "MALLOC-STATS").Text, "values: 0\n")
		})
	}
}

func writesDuringRewrite() [][]string {
	writes := [][]string{
		{"BGREWRITEAOF"},
		{"JSON.NUMINCRBY", "gone", "n", "1"},
		{"COPY", "gone", "copy"},
		{"DEL", "gone"},
	}
	for i := range 300 {
		writes = append(writes, [][]string{
			{"JSON.NUMINCRBY", "k", "n", "1"},
			{"RENAME", "k", "moved"},
			{"JSON.ARRAPPEND", "moved", fmt.Sprintf(`old[1]['user "%d"'].tags`, 10*i), "1"},
			{"RENAME", "moved", "k"},
			{"JSON.STRAPPEND", "k", "text", `"more"`},
			{"JSON.DEL", "k", fmt.Sprintf(`users['user "%d"']`, i)},
		}...)
	}
	return writes
}

// embedding returns an array of n floats that need all their 64 bits.
func embedding(n int) string { return "[" + moduletest.Counting("0.%d1,", n-1) + "-0.3]" }

// A small document is saved at once, and a large one in parts.
func TestRoundedArraysSurviveFiles(t *testing.T) {
	for _, preamble := range []string{"yes", "no"} {
		s := testkit.StartSigrun(t, "--appendonly", "yes", "--appendfsync", "no", "--aof-use-rdb-preamble", preamble)
		c := s.Dial(t)
		keys := []string{"FP16", "BF16", "FP32", "FP64"}
		for _, key := range keys {
			c.MustDo("JSON.SET", key, "$", `{"v":`+embedding(20)+"}", "FPHA", key)
		}
		c.MustDo("JSON.SET", "FP16", "$.large", embedding(30_000), "FPHA", "FP16")

		// An array shows the formats of its numbers, and a number on its own shows its exact value.
		state := func() string {
			arrays := c.MustDo(slices.Concat([]string{"JSON.MGET"}, keys, []string{"$.*"})...)
			numbers := c.MustDo(slices.Concat([]string{"JSON.MGET"}, keys, []string{"$.*[::7]"})...)
			return string(arrays.Raw) + string(numbers.Raw)
		}
		want := state()
		c.MustDo("BGREWRITEAOF")
		moduletest.AwaitInfo(t, c, "aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0")
		c.MustDo("DEBUG", "LOADAOF")
		c.MustDo("RESTORE", "BF16", "0", c.MustDo("DUMP", "BF16").Text, "REPLACE")
		if state() != want {
			t.Errorf("preamble %s: the documents have changed", preamble)
		}
	}
}

func TestOtherServersLoadRoundedArrays(t *testing.T) {
	peer, ours := testkit.StartModulePeer(t), testkit.StartSigrun(t)
	for _, format := range []string{"FP16", "BF16", "FP32"} {
		ours.Do("JSON.SET", "k", "$", "[257.01,-0.50000001]", "FPHA", format)
		peer.Dial(t).MustDo("RESTORE", "k", "0", ours.Do("DUMP", "k").Text, "REPLACE")
		if got, want := peer.Do("JSON.GET", "k", "$.*").Text, ours.Do("JSON.GET", "k", "$.*").Text; got != want {
			t.Errorf("%s: the peer has %s, want %s", format, got, want)
		}
	}
}

func TestRoundedArraysTakeLessMemory(t *testing.T) {
	c := testkit.StartSigrun(t).Dial(t)
	size := func(format string) int64 {
		c.MustDo("JSON.SET", "k", "$", embedding(1536), "FPHA", format)
		return c.MustDo("MEMORY", "USAGE", "k").Int()
	}
	full := size("FP64")
	for format, percent := range map[string]int64{"FP32": 62, "FP16": 40, "BF16": 40} {
		if got := size(format); got > full*percent/100 {
			t.Errorf("%s takes %d bytes, want at most %d%% of FP64's %d", format, got, percent, full)
		}
	}
}

func TestAutoCreationIsRefused(t *testing.T) {
	moduletest.Converse(t, testkit.StartSigrun(t).Dial(t),
		"CONFIG SET json-auto-create-deep-paths no; CONFIG SET json-auto-create-deep-paths yes => -ERR")
}

func TestInteropJSONFilesGoBothWays(t *testing.T) {
	from, want := testkit.StartModulePeer(t), largeJSON()
	from.Dial(t).MustDo("JSON.MSET", "k", "$", want, "small", "$", "7")
	for _, start := range []func(testing.TB, ...string) *testkit.Server{testkit.StartSigrun, testkit.StartModulePeer} {
		from.Dial(t).MustDo("SAVE")
		to := start(t)
		testkit.NoError(t, os.Rename(filepath.Join(from.Dir, "dump.rdb"), filepath.Join(to.Dir, "dump.rdb")))
		to.Kill9()
		to.Restart()
		if got := to.Do("JSON.MGET", "k", "small", ".").Texts(); !slices.Equal(got, []string{want, "7"}) {
			t.Fatalf("loaded %.80q, want %.80q and 7", got, want)
		}
		from = to
	}
}

func TestJSONReplicas(t *testing.T) {
	for _, oursLeads := range []bool{true, false} {
		args := []string{"--repl-diskless-sync-delay", "0", "--repl-diskless-sync", "no"}
		primary, replica := testkit.StartModulePeer(t, args...), testkit.StartSigrun(t, args...)
		if oursLeads {
			primary, replica = replica, primary
		}
		c, onReplica, m := primary.Dial(t), replica.Dial(t), jsonMaker{moduletest.NewRand(1)}
		c.Hello(3)
		onReplica.Hello(3)
		c.MustDo("JSON.SET", "edge", "$", `[{"n":9223372036854775807},2,3]`)
		onReplica.MustDo("REPLICAOF", "127.0.0.1", strconv.Itoa(primary.Port))
		moduletest.AwaitInfo(t, onReplica, "master_link_status:up")
		c.MustDo("JSON.ARRPOP", "edge", "FORMAT", "EXPAND", "$")
		c.Do("JSON.NUMINCRBY", "edge", "$[0].n", "1") // only the peer accepts these two
		c.Do("JSON.SET", "edge", "$[1]", "4 5")
		ask := []string{"JSON.MGET", "edge"}
		for round := range 60 {
			c.MustDo("JSON.SET", "k", "$", m.object(3))
			for range 12 {
				if args := m.command(); !strings.Contains(args[2], "[?") && !meetsOldRules(c, args) {
					c.Do(args...)
				}
			}
			ask = append(ask, strconv.Itoa(round))
			c.Do("RENAME", "k", strconv.Itoa(round)) // JSON.DEL may have deleted the key
		}
		moduletest.AwaitLastWrite(t, primary, replica)
		ask = append(ask, "$")
		if want, got := testkit.Show(c.Do(ask...)), testkit.Show(onReplica.Do(ask...)); got != want {
			t.Errorf("Sigrun is the primary: %v\nprimary: %s\nreplica: %s", oursLeads, want, got)
		}
	}
}

// An index reads "$g" as "$.g", and gets the values that FPHA has rounded.
func TestWhatAnIndexSees(t *testing.T) {
	testkit.NeedModule(t, "search")
	c := testkit.StartSigrun(t).Dial(t)
	moduletest.Converse(t, c, `FT.CREATE i ON JSON SCHEMA $g AS g TAG $.v[0] AS x NUMERIC `+
		`$.v AS v VECTOR FLAT 6 TYPE FLOAT16 DIM 2 DISTANCE_METRIC L2`)
	c.MustDo("JSON.SET", "k", "$", `{"g":"yes","v":[2049,0.1]}`, "FPHA", "FP16")
	const rounded = "\x00\x68\x66\x2e" // 2048 and 0.1 in half precision
	for _, query := range []string{"@g:{yes}", "@x:[2048 2048]", "@v:[VECTOR_RANGE 0.000001 $v]"} {
		reply := c.MustDo("FT.SEARCH", "i", query, "NOCONTENT", "PARAMS", "2", "v", rounded, "DIALECT", "2")
		if got := testkit.Show(reply); got != `*[:1 "k"]` {
			t.Errorf("%s: got %s, want only the key k", query, got)
		}
	}
}
