package migrate

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/migrate"
	"sigrun/test/harness"
)

// define makes indexes with all kinds of options, and all that goes with them.
func define(t *testing.T, s *harness.Node) {
	do(t, s, `FT.CREATE people ON HASH PREFIX 2 p: q: FILTER "@age>1" LANGUAGE german SCORE 0.5 SCORE_FIELD s
			PAYLOAD_FIELD pl TEMPORARY 100000 STOPWORDS 1 und NOHL MAXTEXTFIELDS SCHEMA
			name AS n TEXT WEIGHT 2 PHONETIC dm:en SORTABLE UNF age NUMERIC SORTABLE at GEO
			tags TAG SEPARATOR | CASESENSITIVE INDEXEMPTY area GEOSHAPE FLAT
			v VECTOR HNSW 10 TYPE FLOAT32 DIM 4 DISTANCE_METRIC L2 M 8 EF_RUNTIME 77 INDEXMISSING;
		FT.ALTER people SCHEMA ADD bio TEXT; FT.ALTER people SCHEMA ADD weight NUMERIC;
		FT.CREATE docs ON JSON SCORE 0 NOOFFSETS NOFREQS SCHEMA $.t AS t TAG SORTABLE $.x AS x TEXT NOSTEM
			$.f AS f VECTOR FLAT 6 TYPE FLOAT64 DIM 2 DISTANCE_METRIC COSINE;
		FT.ALIASADD folks people; FT.SYNUPDATE people cars auto wagen; FT.DICTADD slang yo sup;
		HSET p:1 name Meier age 30 bio auto; JSON.SET d $ '{"t":"a"}'`)
}

// hideDefinitions takes away what only a Sigrun has, if one stands in for the peer with modules.
func hideDefinitions(t *testing.T, s *harness.Node) {
	if s.Kind.IsSigrun() {
		do(t, s, "ACL SETUSER default -ft._definitions")
	}
}

func requireDefinitions(t *testing.T, s *harness.Node) {
	t.Helper()
	for _, query := range []string{"folks @n:mayer", "people wagen", "docs @t:{a}"} {
		harness.Await(t, query, func() bool { return do(t, s, "FT.SEARCH "+query).Elems[0].Int() == 1 })
	}
	contains(t, do(t, s, "FT.DICTDUMP slang").String(), "yo", "sup")
}

func TestScanCopiesSearch(t *testing.T) {
	t.Parallel()
	from := stack(t)
	define(t, from)
	for _, to := range []*harness.Node{sigrun(t), sigrun(t), stack(t)} {
		do(t, to, "FT.CREATE stale SCHEMA a TEXT; FT.ALIASADD folks stale; FT.DICTADD slang old")
		m := between(t, from, to)
		m.Scan = true
		m.fails(t, "not empty")
		m.Replace = true
		m.onAsk = func() { do(t, from, "FT.DICTADD late word") }
		m.succeeds(t)
		requireDefinitions(t, to)
		contains(t, do(t, to, "FT.DICTDUMP late").String(), "word")
		contains(t, to.Try("FT.INFO", "stale").Text, "Unknown")
		m.verifies(t, nil)
		do(t, to, "FT.DICTDEL late word")
		from = to
	}
}

func TestScanCopiesIndexesOfAllDatabases(t *testing.T) {
	t.Parallel()
	from, to := sigrun(t), sigrun(t)
	do(t, from, "SELECT 3; FT.CREATE i SCHEMA a TEXT; FT.ALIASADD b i")
	m := between(t, from, to)
	m.verifies(t, migrate.ErrDifferent, `"index:3/i": missing on the target`)
	m.Scan = true
	m.succeeds(t)
	do(t, to, "SELECT 3; FT.INFO b")
}

// Nothing but a snapshot shows a dictionary once the statistics are gone.
func TestLoneDictionary(t *testing.T) {
	t.Parallel()
	for _, scan := range []bool{false, true} {
		from, to := stack(t), sigrun(t)
		do(t, from, "FT.DICTADD slang yo; CONFIG RESETSTAT")
		m := between(t, from, to)
		m.Scan = scan
		m.succeeds(t)
		contains(t, do(t, to, "FT.DICTDUMP slang").String(), "yo")
	}
}

func TestReplicationComparesSearch(t *testing.T) {
	t.Parallel()
	from, to := stack(t), sigrun(t)
	m := between(t, from, to)
	confirm := m.Confirm
	m.Confirm = nil
	m.succeeds(t)
	define(t, from) // these arrive as commands
	m.Confirm = confirm
	m.succeeds(t)
	requireDefinitions(t, to)
}

func TestVerifyFindsEachDifferenceOfSearch(t *testing.T) {
	t.Parallel()
	a, b := stack(t), sigrun(t)
	define(t, a)
	define(t, b)
	m := between(t, a, b)
	for _, c := range [][2]string{
		{"FT.ALIASADD other docs", "the aliases differ"},
		{"FT.SYNUPDATE docs g a b", "the synonyms differ"},
		{"FT.DICTADD slang new", `"dictionary:slang": the words differ`},
		{"FT.DROPINDEX docs", `"index:docs": missing`},
		{"FT.CREATE i SCHEMA t TEXT", `"index:i": only on`},
		{"FT.DROPINDEX i; FT.CREATE i SCHEMA t TEXT PHONETIC dm:en", "the options or fields differ"},
	} {
		do(t, b, c[0])
		m.verifies(t, migrate.ErrDifferent, c[1])
		do(t, a, c[0])
	}
	m.verifies(t, nil)
}

func TestSearchWithoutSnapshot(t *testing.T) {
	t.Parallel()
	from, to := stack(t), sigrun(t)
	define(t, from)
	do(t, from, "ACL SETUSER default -psync")
	hideDefinitions(t, from)
	m := between(t, from, to)
	m.CheckOnly = true
	m.fails(t, `--accept "search-details"`)

	m.CheckOnly, m.Accept = false, append(m.Accept, "search-details")
	m.succeeds(t)
	contains(t, do(t, to, "FT.SEARCH people wagen").String(), "p:1")
	contains(t, do(t, to, "FT.INFO people").String(), "german", "@age>1", "INDEXMISSING", "und", "weight")
	contains(t, do(t, to, "FT.SEARCH docs @t:{a}").String(), `"d"`)
}

func TestTargetWithoutSearch(t *testing.T) {
	t.Parallel()
	from, to := sigrun(t), valkey(t)
	do(t, from, "FT.CREATE i SCHEMA a TEXT; SET k v")
	m := between(t, from, to)
	m.Scan = true
	m.fails(t, `--accept "index:i"`)
	m.Accept = append(m.Accept, "index:i", "command:FT.CREATE")
	m.succeeds(t)
	contains(t, to.Try("GET", "k").Text, "v")
}

func TestScanCopiesRules(t *testing.T) {
	testkit.NeedModule(t, "timeseries")
	t.Parallel()
	from, witness := stack(t), stack(t)
	for _, s := range []*harness.Node{from, witness} {
		do(t, s, `TS.CREATE raw DUPLICATE_POLICY last IGNORE 1 1; TS.CREATE mean; TS.CREATE total; TS.CREATE weighted;
			TS.CREATERULE raw mean AGGREGATION avg 100; TS.CREATERULE raw total AGGREGATION sum 1000 5;
			TS.CREATERULE raw weighted AGGREGATION twa 100;
			TS.MADD raw 10 1 raw 90 9 raw 101 0.1 raw 112 20`)
	}
	const late, next = "TS.ADD raw 123 60", "TS.ADD raw 2000 1"
	to := sigrun(t)
	m := between(t, from, to)
	m.Scan = true
	m.onAsk = func() { do(t, from, late) }
	m.succeeds(t)

	do(t, witness, late+";"+next)
	back := stack(t)
	m = between(t, to, back)
	m.Scan, m.Accept = true, []string{"open-buckets"} // RedisTimeSeries recomputes twa in its own way
	m.succeeds(t)
	do(t, to, "CONFIG SET min-replicas-to-write 0")
	for s, keys := range map[*harness.Node]string{to: "raw mean total weighted", back: "raw mean total"} {
		do(t, s, next)
		for key := range strings.FieldsSeq(keys) {
			contains(t, do(t, s, "TS.RANGE "+key+" - +").String(), do(t, witness, "TS.RANGE "+key+" - +").String())
		}
	}
}

func TestScanFollowsChangesThatOnlyDumpShows(t *testing.T) {
	testkit.NeedModule(t, "bloom")
	t.Parallel()
	from, to := stack(t, "notify-keyspace-events Ex"), sigrun(t)
	do(t, from, "TOPK.RESERVE top 3; TOPK.ADD top a; TDIGEST.CREATE digest; TDIGEST.ADD digest 1 9")
	m := between(t, from, to)
	m.Scan = true
	m.onAsk = func() { do(t, from, "TOPK.ADD top late; TDIGEST.ADD digest 5") }
	m.succeeds(t)
	contains(t, do(t, to, "TOPK.LIST top").String(), "late")
	contains(t, do(t, to, "TDIGEST.QUANTILE digest 0.5").String(), "5")
}

func TestWhatOnlyRedis8Has(t *testing.T) {
	t.Parallel()
	for _, scan := range []bool{true, false} {
		from, to := start(t, harness.Redis88), sigrun(t)
		do(t, from, `XADD orders 1 n 0; XCFGSET orders IDMP-DURATION 9999; XADD orders IDMP shop 1 * n 1;
			XGROUP CREATE orders g 0; XNACK orders g FAIL IDS 1 1 FORCE; ARSET rare 0 x`)
		m := between(t, from, to)
		m.Scan = scan
		m.succeeds(t)
		if n := do(t, to, "XADD orders IDMP shop 1 * n 1; XLEN orders").Int(); n != 2 {
			t.Errorf("%d entries after a repeated XADD, want 2", n)
		}
	}
}

func TestTargetWithoutProducers(t *testing.T) {
	t.Parallel()
	from, to := sigrun(t), sigrun(t, "rename-command XIDMPRECORD ''")
	do(t, from, `DEBUG POPULATE 5000; XADD orders IDMP shop 1 * n 1`)
	m := between(t, from, to)
	m.CheckOnly = true
	m.fails(t, "problems")
	contains(t, m.output.String(), `"stream-producers"`)
}

func TestNewCommandBeforeTheCutOver(t *testing.T) {
	t.Parallel()
	from, to := peer(t), sigrun(t, "rename-command MSETNX ''")
	do(t, from, "SET k v")
	m := between(t, from, to)
	m.onAsk = func() { do(t, from, "MSETNX k other") }
	m.fails(t, `--accept "command:MSETNX"`)
	inCharge(t, from)
}

func TestSampleCouldMissSkippedModules(t *testing.T) {
	t.Parallel()
	m := between(t, peer(t), sigrun(t, "rdb-skip-modules yes"))
	m.Sample = 10
	m.fails(t, `--accept "skipped-modules"`)
}

// The queries that keep such an index alive go to the source, and the target does not see them.
func TestTemporaryIndexLastsInImportMode(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const create = "HSET doc name lamp; FT.CREATE brief TEMPORARY 1 SCHEMA name TEXT"
	importing, ordinary := sigrun(t, "import-mode yes"), sigrun(t)
	do(t, importing, create)
	for range 2 { // so twice the idle time passes
		do(t, ordinary, create)
		ordinary.AwaitReply("FT._LIST", "*0")
	}
	importing.Expect("*1", "FT._LIST")
	importing.Expect(":1", "EXISTS", "doc")

	importing.Run("CONFIG SET import-mode no")
	importing.AwaitReply("FT._LIST", "*0")
}
