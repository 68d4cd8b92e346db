package aggregate

import (
	"bytes"
	"math"
	"runtime"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/module/search/expr"
	"sigrun/internal/testkit"
)

// manyGroups is just past a size at which a keyTable doubles, so that it is as empty as it gets.
const manyGroups = 25_000

// longCounter has manyGroups documents, and measures the heap after the last.
type longCounter struct {
	counter
	heap int
}

func (c *longCounter) Next([]expr.Value) (uint64, bool) {
	c.last++
	if c.last > manyGroups {
		c.heap = liveHeap()
	}
	return c.last, c.last <= manyGroups
}

func liveHeap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

func TestGroupsAreChargedWhatTheyTake(t *testing.T) {
	reducers := []string{"COUNT 0", "SUM 1 n", "TOLIST 1 n"}
	if testkit.All() {
		reducers = append(reducers,
			"AVG 1 n", "MIN 1 n", "MAX 1 n", "STDDEV 1 n", "QUANTILE 2 n 0.5", "COUNT_DISTINCT 1 n",
			"COUNT_DISTINCTISH 1 n", "FIRST_VALUE 1 n", "RANDOM_SAMPLE 2 n 1", "COLLECT 2 FIELDS *",
		)
	}
	for _, reduce := range reducers {
		plan := Plan{Limits: Limits{math.MaxInt, math.MaxInt, math.MaxInt}}
		plan.ParseStep(command.NewArgs(bytes.Fields([]byte("GROUPBY 1 @n REDUCE " + reduce))))
		source, before := new(longCounter), liveHeap()
		p, err := plan.Start(source)
		if err != nil {
			t.Fatal(err)
		}
		p.Next()
		taken, charged := (source.heap-before)/manyGroups, p.ReleaseResult()/manyGroups
		most := taken * 2
		if reduce == "COUNT 0" {
			most = taken + taken/8
		}
		if charged < taken-taken/16 || charged > most {
			t.Errorf("%s: a group is charged %d bytes, want %d to %d", reduce, charged, taken-taken/16, most)
		}
	}
}
