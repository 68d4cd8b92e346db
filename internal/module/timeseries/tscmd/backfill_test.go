package tscmd_test

import (
	"fmt"
	"strconv"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
)

// TestBackfill fills half an hour of a day that has a sample per second, in two series at once.
func TestBackfill(t *testing.T) {
	testkit.Slow(t)
	c := testkit.StartSigrun(t).Dial(t)
	for _, key := range []string{"a", "b"} {
		moduletest.Converse(t, c, fmt.Sprintf(`TS.CREATE %[1]s; TS.CREATE %[1]s:day
			TS.CREATERULE %[1]s %[1]s:day AGGREGATION count 86400000`, key))
		args := []string{"TS.MADD"}
		for second := 1799; second < 86400; second++ {
			args = append(args, key, strconv.Itoa(1000*second), "1")
		}
		c.MustDo(args...)
	}
	moduletest.Converse(t, c, "TS.ADD a 86400000 1") // closes a's bucket; b's stays open
	args := []string{"TS.MADD"}
	for second := range 1799 {
		time := strconv.Itoa(1000 * second)
		args = append(args, "a", time, "1", "b", time, "1")
	}
	for i, got := range c.MustDo(args...).Elems {
		if got.IsError() {
			t.Fatalf("sample %d: %s", i, got)
		}
	}
	moduletest.Converse(t, c, "TS.GET a:day => *[:0 +86400]; TS.GET b:day LATEST => *[:0 +86400]")
}

// TestBackfillEqualsSingleSamples: TS.MADD has the replies and leaves the data of one TS.ADD for
// each sample, also on a replica with another default policy.
func TestBackfillEqualsSingleSamples(t *testing.T) {
	primary := testkit.StartSigrun(t, "--repl-diskless-sync-delay", "0", "--ts-duplicate-policy", "sum")
	replica := testkit.StartSigrun(t, "--replicaof", "127.0.0.1", strconv.Itoa(primary.Port)).Dial(t)
	batched, single := primary.Dial(t), testkit.StartSigrun(t, "--ts-duplicate-policy", "sum").Dial(t)
	moduletest.AwaitInfo(t, replica, "master_link_status:up")
	state := func(c *testkit.Client) string {
		text := c.MustDo("DEBUG", "DIGEST").Text
		return text + testkit.Show(c.MustDo("TS.MRANGE", "-", "+", "LATEST", "FILTER", "all=1"))
	}
	r := moduletest.NewRand(1)
	for round := range testkit.Cases(40, 100) {
		setUp := randomRules(r)
		moduletest.Converse(t, batched, setUp)
		moduletest.Converse(t, single, setUp)
		samples := randomBackfill(r)
		for i, got := range batched.MustDo(append([]string{"TS.MADD"}, samples...)...).Elems {
			want := single.Do(append([]string{"TS.ADD"}, samples[3*i:3*i+3]...)...)
			if testkit.Show(got) != testkit.Show(want) {
				t.Fatalf("round %d, sample %d: got %s, want %s", round, i, got, want)
			}
		}
		want := state(single)
		if got := state(batched); got != want {
			t.Fatalf("%s; TS.MADD %s:\ngot  %s\nwant %s", setUp, samples, got, want)
		}
		batched.MustDo("WAIT", "1", "0")
		if got := state(replica); got != want {
			t.Fatalf("round %d: the replica has %s, want %s", round, got, want)
		}
	}
}

// randomRules is a script that makes the series a to e. Two of them are sources, and some rules form a chain.
func randomRules(r moduletest.Rand) string {
	script := "FLUSHALL SYNC"
	for _, key := range []string{"a", "b", "c", "d", "e"} {
		options := moduletest.Pick(r,
			"", "", "RETENTION 250", "DUPLICATE_POLICY block", "DUPLICATE_POLICY last IGNORE 5 5")
		script += fmt.Sprintf("; TS.CREATE %s %s LABELS all 1", key, options)
	}
	for _, link := range []string{"a c", "b d", moduletest.Pick(r, "a e", "c e")} {
		kind := moduletest.Pick(r, "avg", "twa", "sum", "last", "countnan", "std.p")
		script += fmt.Sprintf("; TS.CREATERULE %s AGGREGATION %s %d", link, kind, moduletest.Pick(r, 50, 100, 1000))
	}
	return script + "; TS.MADD a 120 1 b 120 1 a 300 2 b 300 2"
}

// randomBackfill returns keys, times and values. Most samples are late, and near the one before.
func randomBackfill(r moduletest.Rand) (args []string) {
	start := 0
	for i := range 60 {
		if i%15 == 0 {
			start = moduletest.Pick(r, 0, 100, 200, 270, 400)
		}
		key := moduletest.Pick(r, "a", "a", "a", "a", "a", "a", "b", "b", "b", moduletest.Pick(r, "c", "d", "e"))
		time := start + moduletest.Pick(r, 0, 10, 20, 30, 40, 50) + moduletest.Pick(r, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9)
		args = append(args, key, strconv.Itoa(time), moduletest.Pick(r, "1", "-1", "0.1", "7", "nan"))
	}
	return args
}
