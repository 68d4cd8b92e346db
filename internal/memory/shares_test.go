package memory

import (
	"maps"
	"testing"
)

func TestDivide(t *testing.T) {
	wanted := map[int]int64{1: 60, 2: 30}
	for whole, want := range map[int64]map[int]int64{0: wanted, 100: wanted, 55: {1: 30, 2: 15}, 5: {1: 1, 2: 1}} {
		if got, fit := Divide(whole, 10, wanted); !maps.Equal(got, want) || fit != maps.Equal(want, wanted) {
			t.Errorf("%d bytes give %v (fit: %t), want %v", whole, got, fit, want)
		}
	}
}

// TestOverdraftsOfAllSharesCanBeLoaded divides all that a container holds, and lets each share use its whole overdraft.
func TestOverdraftsOfAllSharesCanBeLoaded(t *testing.T) {
	const machine = 256 << 20
	whole := capacityOf(machine, 0)
	for _, shares := range []int64{1, 2, 50} {
		limit := whole / shares
		u := Usage{Machine: machine, Enforced: true, MaxMemory: limit, Elsewhere: whole - limit}
		if sum := shares * u.DataRoom(); sum <= whole || sum > whole+reserveOf(machine) {
			t.Errorf("%d shares may hold %d bytes, want up to a reserve more than %d", shares, sum, whole)
		}
	}
}
