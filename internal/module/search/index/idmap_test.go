package index

import (
	"maps"
	"slices"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit/heaptest"
)

func TestAgainstMap(t *testing.T) {
	h, r := heaptest.New(t), rng.New(1)
	var m idMap
	want := map[uint64]uint64{}
	for range 5000 {
		id, word := r.Uint64n(1<<r.Uint64n(22)), r.Uint64n(3)
		if got := m.Get(h, id); got != want[id] {
			t.Fatalf("id %d has %d, want %d", id, got, want[id])
		}
		m.Set(h, id, word)
		want[id] = word
		if word == 0 {
			delete(want, id)
		}
	}
	var ids []uint64
	for id, word := m.Next(h, 0); word != 0; id, word = m.Next(h, id) {
		ids = append(ids, id)
		m.Set(h, id, 0)
	}
	if !slices.Equal(ids, slices.Sorted(maps.Keys(want))) {
		t.Errorf("Next found %d ids, want %d", len(ids), len(want))
	}
}
