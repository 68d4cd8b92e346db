package knn

import (
	"maps"
	"slices"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/ds/vec"
	"sigrun/internal/module/search/epoch"
)

// history is an index that changes, and remembers the vectors that its documents had.
type history struct {
	*Index
	all     model
	handles map[uint64]Handle // handles of the documents that still exist
	random  *rng.Source
}

func (h *history) add() {
	doc := uint64(len(h.all) + 1)
	h.all[doc] = vectorsOf(h.options, doc+1, 1)
	h.handles[doc] = h.Add(doc, h.all[doc])
}

func (h *history) freed() int { return int(h.graph.Added()) - h.graph.Len() }

// change deletes a document or gives it a new number, adds one, and brings the graph up to date.
func (h *history) change() {
	doc := 1 + h.random.Uint64n(uint64(len(h.all)))
	handle, exists := h.handles[doc]
	delete(h.handles, doc)
	switch {
	case exists && doc%2 == 0:
		h.Delete(handle)
	case exists:
		next := uint64(len(h.all) + 1)
		h.all[next], h.handles[next] = h.all[doc], handle
		h.Relabel(handle, next)
	}
	h.add()
	work(h.Index, 99)
	h.Reclaim()
}

// The index changes whenever a search asks its filter. In one dimension a graph finds the very nearest vectors, so
// the hits must be those of the instant at which the search began.
func TestASearchOutlastsChanges(t *testing.T) {
	for _, m := range []int{0, 16} {
		var readers epoch.Readers
		o := Options{Type: vec.Float32, Metric: vec.L2, Dim: 1, M: m, EFConstruction: 32, Readers: &readers}
		h := &history{manual(t, o), model{}, map[uint64]Handle{}, rng.New(1)}
		for range 800 {
			h.add()
		}
		work(h.Index, 800)

		for round := range 30 {
			before := maps.Clone(h.all)
			maps.DeleteFunc(before, func(doc uint64, _ []byte) bool { return h.handles[doc] == 0 })
			q := Query{Vector: vectorsOf(o, uint64(1e6+round), 1), K: 5, EF: 14}
			want := before.search(h.Index, &q)

			q.LastDoc = uint64(len(h.all))
			q.Original = func(doc uint64) []byte { return before[doc] }
			q.Accept = func(uint64) bool {
				h.change()
				return true
			}
			q.Retired = func(yield func(uint64) bool) {
				for doc := range before {
					if h.handles[doc] == 0 && !yield(doc) {
						return
					}
				}
			}
			reader, freed := readers.Enter(), h.freed()
			got := h.Search(nil, &q)
			if h.freed() != freed {
				t.Fatal("a node is freed under a reader")
			}
			readers.Leave(reader)
			h.Reclaim()
			if !slices.Equal(got, want) {
				t.Fatalf("M %d, round %d:\n got %v\nwant %v", m, round, got, want)
			}
		}
		if h.graph.Len() != h.Len() {
			t.Errorf("%d of %d nodes are left over", h.graph.Len()-h.Len(), h.graph.Len())
		}
	}
}
