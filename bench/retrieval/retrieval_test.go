package retrieval

import (
	"math"
	"testing"

	"sigrun/test/harness"
)

// stagedEngine has two probes. At each width it finds so many of their 20 neighbours, and takes EF microseconds.
func stagedEngine(right map[int]int) *Engine {
	corpus := &Corpus{Neighbours: map[Figure][][]int{Nearest: {
		{0, 1, 2, 3, 4, 5, 6, 7, 8, 9},
		{10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20}, // two tie for the last place
	}}}
	return &Engine{corpus: corpus, ask: func(r request) answer {
		const stranger = 99
		found := make([][]int, 2)
		for document := range 2 * results {
			probe := document / results
			if document >= right[r.EF] {
				document = stranger
			}
			found[probe] = append(found[probe], document)
		}
		return answer{Micros: float64(r.EF), Found: found}
	}}
}

func TestTimeAtRecall(t *testing.T) {
	for _, c := range []struct {
		right map[int]int
		want  float64
	}{
		{map[int]int{10: 20}, 10},
		{map[int]int{10: 12, 20: 19}, 20},
		{map[int]int{10: 12, 20: 16, 40: 20}, 35}, // 0.95 is three quarters of the way from 0.8 to 1
	} {
		if got := stagedEngine(c.right).Meter(Nearest)(); math.Abs(got-c.want) > 1e-9 {
			t.Errorf("with %v right: %v µs, want %v", c.right, got, c.want)
		}
	}

	err := harness.Try(func() { stagedEngine(map[int]int{widest: 18}).Meter(Nearest) })
	if err == nil {
		t.Error("an engine that never reaches the recall has got a time")
	}
}
