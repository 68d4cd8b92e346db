package balance

import (
	"slices"
	"testing"

	"sigrun/internal/base/rng"
)

func TestSpread(t *testing.T) {
	chance := rng.New(1)
	for range 1000 {
		before, n := 1+int(chance.Uint64n(64)), 1+int(chance.Uint64n(64))
		conns := make([]int, 65)
		most := 1 + chance.Uint64n(100)
		for i := range before {
			conns[i] = int(chance.Uint64n(most))
		}
		plan := Spread(conns[:before], n)
		for _, move := range plan {
			conns[move.From] -= move.Conns
			conns[move.To] += move.Conns
		}
		even := slices.Max(conns[:n])-slices.Min(conns[:n]) <= 1 && slices.Max(conns[n:]) == 0
		if !even || slices.Min(conns) < 0 || len(plan) >= max(before, n) {
			t.Fatalf("%d to %d loops: %v leaves %v, want an even spread in fewer moves than loops",
				before, n, plan, conns)
		}
	}
}
