package cells

import (
	"math"
	"testing"

	"sigrun/bench/rig"
	"sigrun/internal/base/rng"
)

func TestScatteredDrawsEachOnce(t *testing.T) {
	const n = 1500
	seen := map[uint64]bool{}
	s := &scattered{n: n}
	for range n {
		seen[s.Next()] = true
	}
	if len(seen) != n || seen[n] {
		t.Errorf("drew %d different numbers, want each number below %v", len(seen), n)
	}
}

// TestZipfShape compares the frequency of the first ranks with their probability.
func TestZipfShape(t *testing.T) {
	const n, draws = 1000, 400_000
	for _, s := range []float64{0.5, 0.99, 1, 1.5} {
		z := newZipf(rng.New(7), n, s)
		counts := make([]float64, n)
		for range draws {
			counts[z.next()]++
		}
		sum := 0.0
		for k := 1; k <= n; k++ {
			sum += math.Pow(float64(k), -s)
		}
		for _, rank := range []int{0, 1, 2, 9, 99} {
			want := draws * math.Pow(float64(rank+1), -s) / sum
			if off := math.Abs(counts[rank] - want); off > 5*math.Sqrt(want)+1 {
				t.Errorf("s=%v: rank %d came %v times, want about %.0f", s, rank, counts[rank], want)
			}
		}
	}
}

func TestLimits(t *testing.T) {
	for _, c := range []struct {
		limit      Limit
		higher     bool
		peer, ours float64
		holds      bool
		text       string
	}{
		{Times(0.9), false, 10, 9, true, "≤0.90×"},
		{Times(0.9), false, 10, 9.1, false, "≤0.90×"},
		{Times(0.99), true, 0.5, 0.495, true, "≥0.99×"},
		{Times(0.99), true, 0.5, 0.49, false, "≥0.99×"},
		{Flat(48), false, rig.None, 48, true, "≤48.0"},
		{Flat(1.5), true, rig.None, 1.4, false, "≥1.50"},
	} {
		out := rig.Outcome{Peer: c.peer, Ours: c.ours}
		if got := c.limit.Holds(out, c.higher); got != c.holds {
			t.Errorf("limit %s, peer %v, ours %v: Holds = %v, want %v",
				c.limit.Text(c.higher), c.peer, c.ours, got, c.holds)
		}
		if got := c.limit.Text(c.higher); got != c.text {
			t.Errorf("printed as %s, want %s", got, c.text)
		}
	}
}
