package adaptive

import (
	"slices"
	"testing"

	"sigrun/internal/base/rng"
)

// TestQueue compares the queue with a slice, in phases with and without pops.
func TestQueue(t *testing.T) {
	const names, maxBytes = 500, 12_000
	var q queue
	var want []uint64
	r := rng.New(1)
	for step := range uint64(200_000) {
		hash := r.Uint64n(1 + r.Uint64n(names))
		switch i := slices.Index(want, hash); {
		case i < 0:
			q.push(hash)
			want = append(want, hash)
		case r.Uint64n(4) >= step/10_000%4:
			q.remove(hash)
			want = slices.Delete(want, i, i+1)
		default:
			got, live := q.pop()
			if !live {
				continue
			}
			if got != want[0] {
				t.Fatalf("step %d pops %d, want %d", step, got, want[0])
			}
			want = want[1:]
		}
		if q.live != len(want) || q.size() > maxBytes {
			t.Fatalf("step %d: %d entries in %d bytes, want %d within %d", step, q.live, q.size(), len(want), maxBytes)
		}
	}
}
