package tscmd_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
)

// TestMistakesCanBeUndone: a time in the wrong unit, or a mistyped retention, only hides samples.
func TestMistakesCanBeUndone(t *testing.T) {
	const (
		wrongUnit = "TS.ADD k 1700000002000000 3; TS.ADD k 1700000009000000 4"
		repair    = "TS.DEL k 1700000002000000 +"
	)
	moduletest.Suite{}.Run(t, func(p *moduletest.Pair) {
		for _, script := range []string{
			wrongUnit + ";" + repair,
			wrongUnit + "; DEBUG RELOAD;" + repair,
			wrongUnit + "; TS.ALTER k RETENTION 0",
			wrongUnit + "; TS.DEL k - +; TS.ALTER k RETENTION 0",
			"TS.ALTER k RETENTION 1; TS.ADD k 1700000003000 3; TS.ALTER k RETENTION 86400000",
			"TS.ALTER k RETENTION 1; DEBUG RELOAD; TS.ALTER k RETENTION 86400000",
		} {
			const setUp = "FLUSHALL; TS.CREATE k RETENTION 86400000; TS.MADD k 1700000000000 1 k 1700000001000 2;"
			for line := range strings.SplitSeq(setUp+script, ";") {
				p.Do(strings.Fields(line)...)
				p.Do("TS.RANGE", "k", "-", "+")
			}
		}
	})
}

func TestMistakeIsUndoneInDestinations(t *testing.T) {
	moduletest.Converse(t, testkit.StartSigrun(t).Dial(t), `TS.CREATE k RETENTION 1000; TS.CREATE d RETENTION 1000
		TS.CREATERULE k d AGGREGATION sum 10; TS.MADD k 1 1 k 11 2 k 21 3 k 500000 7 k 600000 8
		TS.RANGE d - + => *[*[:500000 +7]]; TS.DEL k 599000 +; TS.DEL k 500000 +; TS.ADD k 22 4
		TS.RANGE d - + LATEST => *[*[:0 +1] *[:10 +2] *[:20 +7]]`)
}

// TestCopiesTrimAlike: a series that was loaded frees its hidden samples with the same
// sample as the original. Otherwise a longer retention would show others on a replica.
func TestCopiesTrimAlike(t *testing.T) {
	c := testkit.StartSigrun(t).Dial(t)
	moduletest.Converse(t, c, "TS.CREATE a RETENTION 100")
	now := 0
	add := func(n int, keys ...string) {
		args := []string{"TS.MADD"}
		for range n {
			now++
			for _, key := range keys {
				args = append(args, key, strconv.Itoa(now), "1")
			}
		}
		c.MustDo(args...)
	}
	for _, n := range []int{1, 300, 511, 512, 513, 1500} {
		add(n, "a")
		c.MustDo("RESTORE", "b", "0", c.MustDo("DUMP", "a").Text, "REPLACE")
		add(400, "a", "b")
		moduletest.Converse(t, c, "COPY a all REPLACE; TS.ALTER all RETENTION 0; TS.ALTER b RETENTION 0")
		original, loaded := c.MustDo("TS.RANGE", "all", "-", "+").Elems, c.MustDo("TS.RANGE", "b", "-", "+").Elems
		if len(original) != len(loaded) || len(loaded) < 400 || len(loaded) > 1200 {
			t.Fatalf("at time %d the original has %d samples, the copy %d; want equal counts of 400 to 1200",
				now, len(original), len(loaded))
		}
	}
	moduletest.Converse(t, c, "TS.ALTER b RETENTION 1")
	held := c.MustDo("TS.RANGE", "all", "-", "+", "COUNT", "1")
	add(500, "b")
	moduletest.Converse(t, c, fmt.Sprint("TS.ALTER b RETENTION 0; TS.RANGE b - + COUNT 1 => ", testkit.Show(held)))
}
