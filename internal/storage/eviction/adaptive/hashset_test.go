package adaptive

import (
	"testing"

	"sigrun/internal/base/rng"
)

func TestHashSetAgreesWithAMap(t *testing.T) {
	var set hashSet
	want, r := map[uint64]bool{}, rng.New(1)
	for step := range uint64(50_000) {
		n := r.Uint64n(2 + step/200)
		hash := 2 * n * n * n
		if set.has(hash) != want[hash] || set.len != len(want) {
			t.Fatalf("step %d: got %v among %d, want %v among %d", step, set.has(hash), set.len, want[hash], len(want))
		}
		if r.Uint64n(3) == 0 {
			set.remove(hash)
			delete(want, hash)
		} else {
			set.add(hash, 0)
			want[hash] = true
		}
	}
}
