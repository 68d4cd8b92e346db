package modules

import (
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"sigrun/internal/base/invariant"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
)

// greedy is a command that asks for much more than its request, after a script for converse.
type greedy struct{ prepare, command string }

// Short names, for the tables below.
var (
	repeat     = strings.Repeat
	counting   = moduletest.Counting
	jsonArray  = moduletest.JSONArray
	jsonString = moduletest.JSONString
	converse   = moduletest.Converse
)

// peakIsComparable says whether resident memory can be held against a bound. The peak is read from /proc, and the
// bounds are those of a plain build.
var peakIsComparable = runtime.GOOS == "linux" && !testkit.Race && !invariant.Enabled && !testkit.Covering()

// inTree returns the cases whose modules are in the tree.
func inTree(cases []greedy) []greedy {
	return slices.DeleteFunc(slices.Clone(cases), func(g greedy) bool { return !testkit.HasCommand(g.command) })
}

// sameElement is a path that matches the first element n times.
func sameElement(n int) string { return "$" + jsonArray("0", n) }

var (
	manyZeros   = "JSON.SET k $ " + jsonArray("0", 20_000)
	oneLongText = "JSON.SET k $ " + jsonArray(jsonString(100_000), 1)
	twoSamples  = "TS.ADD k 0 1 LABELS a 1; TS.ADD k 4000000 1"
	someVectors = counting(`VADD k VALUES 2 1 %[1]d e%[1]d SETATTR {"a":%[1]d};`, 200)
)

// greedyForMemory each need about 100 MB.
var greedyForMemory = []greedy{
	{manyZeros, "JSON.SET k $[*] " + jsonString(5000)},
	{manyZeros, `JSON.MERGE k $[*] {"a":` + jsonString(5000) + "}"},
	{"JSON.SET k $ " + jsonArray(`""`, 20_000), "JSON.STRAPPEND k $[*] " + jsonString(5000)},
	{"JSON.SET k $ " + jsonArray("[]", 20_000), "JSON.ARRAPPEND k $[*] " + jsonString(5000)},
	{"JSON.SET k $ [0]", "JSON.MSET k $ " + jsonArray("0", 20_000) + " k $[*] " + jsonString(5000)},
	{"JSON.SET k $ " + jsonArray("0", 500_000), "JSON.NUMINCRBY k $[*] 1"},
	{oneLongText, "JSON.GET k " + sameElement(1000)},
	{oneLongText, "JSON.RESP k " + sameElement(1000)},
	{oneLongText, "JSON.MGET" + repeat(" k", 1000) + " ."},
	{manyZeros, "JSON.GET k NEWLINE " + repeat("x", 5000)},
	{twoSamples, "TS.RANGE k - + AGGREGATION sum 1 EMPTY"},
	{twoSamples, "TS.MRANGE - + AGGREGATION sum 1 EMPTY FILTER a=1"},
	{twoSamples, "TS.MRANGE - + AGGREGATION sum 8 EMPTY FILTER a=1 GROUPBY a REDUCE sum"},
	{twoSamples, "TS.NRANGE 2 k k - + AGGREGATION sum sum 2 EMPTY"},
	{counting("TS.CREATE k%d LABELS a 1;", 200), "TS.MGET SELECTED_LABELS " + repeat("x", 500_000) + " FILTER a=1"},
	{"", "VADD k REDUCE 5000 VALUES 5000" + repeat(" 1", 5000) + " e"},
	{"VADD k VALUES 1 1 " + repeat("x", 10_000), "VRANDMEMBER k -10000"},
	{someVectors, "VSIM k VALUES 2 1 1 FILTER 1" + repeat("+1", 200_000)},
	{"", "BF.RESERVE k 0.01 70000000"},
	{"BF.RESERVE k 0.01 1 EXPANSION 70000000; BF.ADD k a", "BF.MADD k b c d"},
	{"", "CF.RESERVE k 100000000"},
	{"", "CMS.INITBYDIM k 5000 5000"},
	{"", "TOPK.RESERVE k 4000000"},
}

// greedyForWork each need more than 100,000 steps, beyond what their request and data explain.
var greedyForWork = []greedy{
	{manyZeros, "JSON.GET k" + counting(" $..a%d", 20)},
	{manyZeros, "JSON.MGET" + repeat(" k", 20) + " $..a"},
	{manyZeros, "JSON.MSET" + repeat(" k $[*] 1", 5)},
	{"JSON.SET k $ [0]", "JSON.NUMINCRBY k " + sameElement(5000) + " 1"},
	{"JSON.SET k $ [" + jsonArray("0", 5000) + "]", "JSON.ARRINDEX k " + sameElement(200) + " 1"},
	{"JSON.SET k $ [" + jsonArray("0", 5000) + "]", "JSON.DEBUG FIELDS k " + sameElement(200)},
	{oneLongText, `JSON.GET k $[?(@=~"[xz]{99}y")]`},
	{twoSamples, "TS.RANGE k - + AGGREGATION sum 100 EMPTY"},
	{"TS.CREATE k; TS.MADD" + counting(" k %d 1", 5000), "TS.NRANGE 100" + repeat(" k", 100) + " - + COUNT 1"},
	{counting("TS.CREATE k%d LABELS a 1;", 500), "TS.QUERYINDEX a=1" + counting(" b!=%d", 500)},
	{
		"TS.CREATE k; TS.MADD" + counting(" k %d 1", 5000) +
			counting("; TS.CREATE d%[1]d; TS.CREATERULE k d%[1]d AGGREGATION sum 9999", 60),
		"TS.ADD k 5 2 ON_DUPLICATE last",
	},
	{someVectors, "VSIM k VALUES 2 1 1 FILTER .a<0" + repeat("||.a<0", 500)},
	{"CMS.INITBYDIM k 1 50000", "CMS.INCRBY k a 1 b 1 c 1"},
	{"CMS.INITBYDIM k 1 50000", "CMS.QUERY k a b c"},
	{"CMS.INITBYDIM k 1 50000", "CMS.MERGE k 9" + repeat(" k", 9)},
	{"TOPK.RESERVE k 1 1 50000 0.9", "TOPK.ADD k a b c"},
	{"TOPK.RESERVE k 1 1 20 0.9999; TOPK.INCRBY k a 100000", "TOPK.INCRBY k b 100000"},
	{"TOPK.RESERVE k 100000", "TOPK.QUERY k" + repeat(" a", 20)},
	{"BF.RESERVE k 1e-300 1; BF.ADD k a", "BF.MEXISTS k" + repeat(" a", 500)},
	{"CF.RESERVE k 4 MAXITERATIONS 1; CF.INSERT k ITEMS" + repeat(" a", 2000), "CF.MEXISTS k" + repeat(" a", 500)},
	{"CF.RESERVE k 4 MAXITERATIONS 1; CF.INSERT k ITEMS" + repeat(" a", 2000), "CF.COMPACT k"},
	{
		"TDIGEST.CREATE k COMPRESSION 99999; TDIGEST.ADD k" + counting(" %d", 5000),
		"TDIGEST.QUANTILE k" + repeat(" 0.9", 200),
	},
	{
		"TDIGEST.CREATE k COMPRESSION 99999; TDIGEST.ADD k" + counting(" %d", 5000),
		"TDIGEST.MERGE d 9" + repeat(" k", 9),
	},
}

// refuses checks that each command fails with the error and changes nothing.
func refuses(t *testing.T, c *testkit.Client, cases []greedy, want string) {
	t.Helper()
	for _, g := range inTree(cases) {
		c.MustDo("FLUSHALL", "SYNC")
		converse(t, c, g.prepare)
		before := c.Do("DEBUG", "DIGEST").Text
		if got := c.Do(strings.Fields(g.command)...); !got.IsError() || !strings.Contains(got.Text, want) {
			t.Errorf("%.60s: got %.80q, want an error with %q", g.command, got.Raw, want)
		}
		if c.Do("DEBUG", "DIGEST").Text != before {
			t.Errorf("%.60s has changed the data", g.command)
		}
	}
}

func TestBudgetOfMemory(t *testing.T) {
	testkit.Slow(t)
	refuses(t, testkit.StartSigrun(t, "--memory-limit", "48mb", "--maxmemory", "10mb").Dial(t), greedyForMemory, "OOM ")
}

func TestBudgetOfWork(t *testing.T) {
	c := testkit.StartSigrun(t).Dial(t)
	c.Do("CONFIG", "SET", "command-work-limit", "100000")
	refuses(t, c, greedyForWork, "command-work-limit")
}

// TestBudgetEndsABatch: the items before the limit count, and a replica gets only those. It
// applies them whatever its own limits are.
func TestBudgetEndsABatch(t *testing.T) {
	testkit.NeedModule(t, "timeseries")
	testkit.NeedModule(t, "bloom")
	primary := testkit.StartSigrun(t, "--repl-diskless-sync-delay", "0", "--command-work-limit", "100000")
	replica := testkit.StartSigrun(t, "--replicaof", "127.0.0.1", strconv.Itoa(primary.Port),
		"--command-work-limit", "1", "--maxmemory", "1mb")
	c := primary.Dial(t)
	moduletest.AwaitInfo(t, replica.Dial(t), "master_link_status:up")
	converse(t, c, `TS.CREATE s DUPLICATE_POLICY last; TS.CREATE d; TS.CREATERULE s d AGGREGATION sum 999999
		CF.RESERVE c 4 MAXITERATIONS 9999 EXPANSION 0; TOPK.RESERVE t 1 1 2 0.9999; BF.RESERVE big 0.01 9000000
		TS.MADD`+counting(" s 1%04d 1", 5000)+";"+manyZeros+"; JSON.SET k $[*] "+jsonString(50))
	for _, command := range []string{
		"TS.MADD" + counting(" s 1%04d 2", 100),
		"CF.INSERT c ITEMS" + counting(" %d", 30),
		"TOPK.INCRBY t a 100000" + counting(" %d 100000", 10),
		"BF.INSERT b ERROR 1e-300 CAPACITY 1 ITEMS" + counting(" %d", 300),
	} {
		got := c.MustDo(strings.Fields(command)...).Elems
		if got[0].IsError() || !strings.Contains(got[len(got)-1].Text, "command-work-limit") {
			t.Errorf("%.30s: got %s … %s, want success and then a work limit error", command, got[0], got[len(got)-1])
		}
	}
	testkit.Eventually(t, "equal data", func() bool {
		return replica.Do("DEBUG", "DIGEST").Text == c.Do("DEBUG", "DIGEST").Text
	})
}

// TestBudgetAllowsWhatIsInProportion: neither large data nor a long request is refused, even
// in a full cache with the lowest limit of work.
func TestBudgetAllowsWhatIsInProportion(t *testing.T) {
	testkit.Slow(t)
	testkit.NeedModule(t, "timeseries")
	testkit.NeedModule(t, "bloom")
	c := testkit.StartSigrun(t, "--maxmemory", "20mb", "--maxmemory-policy", "volatile-lru").Dial(t)
	c.MustDo("CONFIG", "SET", "value-compression", "no") // so that the cache stays full
	converse(t, c, counting("SETRANGE f%[1]d 100000 x; EXPIRE f%[1]d 9999;", 250))
	c.MustDo("CONFIG", "SET", "command-work-limit", "1")
	converse(t, c, "JSON.SET j $ "+jsonArray(`{"a":1,"b":"text"}`, 20_000)+`
		JSON.GET j; JSON.GET j $..*; JSON.GET j $[?(@.a>0)].b; JSON.RESP j; JSON.NUMINCRBY j $..a 1
		JSON.SET j $[*].b "other"; JSON.MSET j $[0].a 1 j $[1].a 2; JSON.DEL j $..b
		TS.CREATE s LABELS a 1; TS.CREATE d; TS.CREATERULE s d AGGREGATION sum 10
		TS.MADD`+counting(" s %d 1", 50_000)+`
		JSON.SET r $ `+jsonArray(`"first.last@example.org"`, 3000)+`; JSON.GET r $[?(@=~"^[a-z.]{1,64}@.{1,255}$")]
		TS.RANGE s - +; TS.MRANGE - + FILTER a=1; TS.NRANGE 2 s d - +; TS.READ s -
		BF.RESERVE b 0.01 3000000; BF.MADD b`+counting(" %d", 20_000)+`
		CMS.INITBYDIM m 20000 5; CMS.INITBYDIM n 20000 5; CMS.MERGE m 2 m n;`+someVectors+`
		VSIM k VALUES 2 1 1 FILTER (.a)in[7`+counting(",-%d1", 20_000)+`] => *["e7"]`)
}

// A gap between two samples costs its rows, and no search for these samples.
func TestBudgetAllowsManyGaps(t *testing.T) {
	testkit.NeedModule(t, "timeseries")
	c := testkit.StartSigrun(t, "--command-work-limit", "100000").Dial(t)
	converse(t, c, "TS.CREATE s; TS.MADD"+counting(" s %d0 1", 2000)+`
		TS.RANGE s - + AGGREGATION twa 5 EMPTY; TS.REVRANGE s - + AGGREGATION twa 5 EMPTY`)
}

// Redis before 7 writes scripts to its AOF as they are.
func TestReplayedScriptHasNoBudget(t *testing.T) {
	testkit.NeedModule(t, "bloom")
	const script = "redis.call('CMS.INITBYDIM', 'm', 1, 50000) redis.call('CMS.INCRBY', 'm', 'a', 1) " +
		"redis.call('SET', 'after', 1)"
	dir := t.TempDir()
	log := testkit.AppendCommand(nil, "EVAL", script, "0")
	testkit.NoError(t, os.WriteFile(filepath.Join(dir, "appendonly.aof"), log, 0o600))
	c := testkit.StartSigrun(t, "--dir", dir, "--appendonly", "yes", "--command-work-limit", "1000").Dial(t)
	converse(t, c, "GET after => \"1\"")
}

// TestBudgetCoversTransactions: what the commands of a transaction or a script take adds up.
func TestBudgetCoversTransactions(t *testing.T) {
	testkit.NeedModule(t, "bloom")
	c := testkit.StartSigrun(t, "--memory-limit", "48mb", "--maxmemory", "10mb", "--value-compression", "no").Dial(t)
	converse(t, c, oneLongText+"; MULTI;"+repeat("JSON.GET k;", 400))
	if got := c.MustDo("EXEC").Elems; got[0].IsError() || !strings.HasPrefix(got[len(got)-1].Text, "OOM ") {
		t.Errorf("EXEC: got %.40q … %.40q, want success and then OOM", got[0].Text, got[len(got)-1].Text)
	}
	got := c.Do("EVAL", "for i = 1, 500 do server.call('CMS.INITBYDIM', i, 5000, 5) end", "0")
	if !strings.HasPrefix(got.Text, "OOM ") {
		t.Errorf("EVAL: got %s, want an OOM error", got)
	}
	c.MustDo("FLUSHALL", "SYNC")
	got = c.Do("EVAL", "for i = 1, 5000 do server.call('JSON.SET', i, '$', ARGV[1]) end", "0", jsonString(10_000))
	if !strings.HasPrefix(got.Text, "OOM ") {
		t.Errorf("EVAL with one value for many keys: got %s, want an OOM error", got)
	}
}

// TestResidentMemoryStaysBounded lets clients on several loops ask for too much at once.
func TestResidentMemoryStaysBounded(t *testing.T) {
	testkit.Long(t, "it fills the memory of a server many times")
	if !peakIsComparable {
		t.Skip("the peak is read from /proc, and holds for a plain build")
	}
	const maxMemory, bound = 20 << 20, 20<<20*3/2 + 50<<20
	s := testkit.StartSigrun(t, "--maxmemory", strconv.Itoa(maxMemory), "--memory-limit", "56mb", "--io-threads", "4")
	c := s.Dial(t)
	for _, g := range inTree(greedyForMemory) {
		c.MustDo("FLUSHALL", "SYNC")
		converse(t, c, g.prepare)
		var clients sync.WaitGroup
		for range 4 {
			client := s.Dial(t)
			clients.Go(func() {
				defer client.Close()
				if _, err := client.TryDo(strings.Fields(g.command)...); err != nil {
					t.Error(err)
				}
			})
		}
		clients.Wait()
		if peak := residentPeak(t, c.Info("process_id")); peak > bound {
			t.Fatalf("%.60s: peak resident memory = %d MB, want at most %d", g.command, peak>>20, bound>>20)
		}
	}
}

// residentPeak is the most bytes that a process has had in memory.
func residentPeak(t *testing.T, pid string) int {
	status, err := os.ReadFile("/proc/" + pid + "/status")
	testkit.NoError(t, err)
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	kilobytes, err := strconv.Atoi(strings.Fields(rest)[0])
	testkit.NoError(t, err)
	return kilobytes << 10
}
