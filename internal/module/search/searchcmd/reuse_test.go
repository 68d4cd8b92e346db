package searchcmd

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"sigrun/internal/module/search"
	"sigrun/internal/testkit"
)

// indexOfTexts makes an index i of n documents with different texts in t, and returns a function that runs commands.
func indexOfTexts(t *testing.T, n int) func(lines ...string) string {
	r := newRig(t)
	r.Slice = search.DefaultSlice
	do := r.loop()
	do("FT.CREATE i SCHEMA t TEXT")
	for i := range n {
		do(fmt.Sprintf("HSET %d t word,%0100d", i, i))
	}
	return do
}

func TestQueriesLeaveLittleGarbage(t *testing.T) {
	do := indexOfTexts(t, 1000)
	for query, limit := range map[string]uint64{
		"FT.SEARCH i word NOCONTENT":                                   2000,
		"FT.AGGREGATE i * LOAD 1 @t GROUPBY 0 REDUCE FIRST_VALUE 1 @t": 10_000,
	} {
		if reply := do(query); reply[0] != '*' {
			t.Fatalf("%s = %q, want an array", query, reply)
		}
		// The least of several runs counts, because pools lose values and other goroutines allocate too.
		least := ^uint64(0)
		for i := 0; i < 100 && least > limit; i++ {
			least = min(least, testkit.Allocated(func() { do(query) }))
		}
		if least > limit && !testkit.Race { // the race detector allocates by itself
			t.Errorf("%s allocates %d bytes, want at most %d", query, least, limit)
		}
	}
}

// Each row of an aggregation overwrites the strings of the row before, so a step has to copy what it keeps.
func TestStepsKeepTheTextOfAnEarlierRow(t *testing.T) {
	do := indexOfTexts(t, 20)
	first := strings.Repeat("0", 100)
	for _, steps := range []string{
		"SORTBY 1 @t",
		"GROUPBY 1 @t",
		"GROUPBY 0 REDUCE TOLIST 1 @t",
		"GROUPBY 0 REDUCE FIRST_VALUE 1 @t",
		"GROUPBY 0 REDUCE RANDOM_SAMPLE 2 @t 20",
		"GROUPBY 0 REDUCE COLLECT 3 FIELDS 1 @t",
		"GROUPBY 0 REDUCE COLLECT 2 FIELDS *",
		"APPLY split(@t) AS s GROUPBY 0 REDUCE FIRST_VALUE 1 @s",
		"APPLY substr(@t,5,100) AS s GROUPBY 1 @s",
	} {
		if reply := do("FT.AGGREGATE i * LOAD 1 @t " + steps); strings.Count(reply, first) != 1 {
			t.Errorf("%s does not show the first text once: %.300q", steps, reply)
		}
	}
}

// The budget of a command outlives the view of its query, which other queries reuse.
func TestBudgetLetsGoOfTheView(t *testing.T) {
	r := newRig(t)
	r.loop()("FT.CREATE i SCHEMA t TEXT")
	testkit.NoError(t, r.Config.Assign(search.SettingMaxTimeout, "1000"))
	workerLock := r.Keyspace.NewWorkerLock()
	workerLock.Lock()
	defer workerLock.Unlock()
	c := r.newCtx(workerLock)
	argv := bytes.Fields([]byte("FT.SEARCH i word"))
	c.Begin(r.table.LookupReplayed(argv[0]), argv)
	ix, err := r.Catalog.Open(c, c.Arg(1))
	testkit.NoError(t, err)
	testkit.NoError(t, r.Read(c, ix, new(search.Request), func(*search.View) error { return nil }))

	if !c.Budget().Check() {
		t.Fatal("the budget is spent before the ceiling")
	}
	r.clock.Advance(time.Second)
	if c.Budget().Check() {
		t.Fatal("the ceiling no longer applies after the query")
	}
}
