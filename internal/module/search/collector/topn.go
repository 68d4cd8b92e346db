// Package collector keeps the best hits of a search, by score or by a sort key.
package collector

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"sigrun/internal/module/search/document"
	"sigrun/internal/sys/budget"
)

// Hit is a document and what it is sorted by.
type Hit struct {
	ID  uint64
	Key document.Value
}

// Order is the order of results. Hits without a key come last in either direction, and equal keys go by id.
type Order struct{ Descending bool }

// Compare is negative if a comes before b.
func (o Order) Compare(a, b Hit) int {
	if x, y := a.Key.Number, b.Key.Number; a.Key.Kind == b.Key.Kind && (x < y || x > y) { // the usual case
		if (x < y) != o.Descending {
			return -1
		}
		return 1
	}

	switch aLacks, bLacks := a.lacksKey(), b.lacksKey(); {
	case aLacks && !bLacks:
		return 1
	case bLacks && !aLacks:
		return -1
	}
	order := cmp.Compare(a.Key.Number, b.Key.Number)
	if order == 0 {
		order = cmp.Or(bytes.Compare(a.Key.Bytes, b.Key.Bytes), cmp.Compare(a.ID, b.ID))
	}
	if o.Descending {
		return -order
	}
	return order
}

func (h *Hit) lacksKey() bool { return h.Key.Kind == document.Missing || math.IsNaN(h.Key.Number) }

// size is about what a hit takes in a growing list.
func (h *Hit) size() int { return 80 + len(h.Key.Bytes) }

// TopN keeps the first n hits of an order. It collects twice as many and then drops the worse half, so most hits cost
// one comparison with the last that was kept. A few hits are simply kept sorted.
type TopN struct {
	n     int
	order Order
	hits  []Hit
	full  bool // the first n hits are sorted, and no worse one is needed

	budget  *budget.Budget
	charged int // the most bytes that the hits have taken
	bytes   int // of the hits, and of some that have been dropped
}

// maxSorted is the largest n for which the hits are kept sorted.
const maxSorted = 32

// NewTopN returns a collector that charges its memory to b. Once b is spent, it may lose hits. With an n of 0, it must
// get none.
func NewTopN(n int, order Order, b *budget.Budget) TopN {
	return TopN{n: n, order: order, hits: make([]Hit, 0, min(n, maxSorted)), budget: b}
}

// Collect copies the key if it keeps the hit.
func (t *TopN) Collect(h Hit) {
	if t.full && t.order.Compare(h, t.hits[t.n-1]) > 0 {
		return
	}
	if !t.charge(h) {
		return
	}
	h.Key.Bytes = bytes.Clone(h.Key.Bytes)

	if t.n <= maxSorted {
		i, _ := slices.BinarySearchFunc(t.hits, h, t.order.Compare)
		t.hits = slices.Insert(t.hits[:min(len(t.hits), t.n-1)], i, h)
		t.full = len(t.hits) == t.n
		return
	}
	t.hits = budget.Append(t.budget, t.hits, h)
	if len(t.hits) == 2*t.n {
		t.hits = t.Sorted()
		t.full = true
	}
}

// charge reports whether there is memory for one more hit.
func (t *TopN) charge(h Hit) bool {
	t.bytes += h.size()
	if t.bytes <= t.charged {
		return true
	}
	if t.full { // hits have been dropped, so it is time to count again
		t.bytes = h.size()
		for i := range t.hits {
			t.budget.Work(1)
			t.bytes += t.hits[i].size()
		}
	}
	more := max(t.bytes+t.bytes/4-t.charged, 0)
	t.charged += more
	return t.budget.Take(more)
}

// CollectScore is Collect for the highest scores, in the ascending Order. The ids must increase.
func (t *TopN) CollectScore(id uint64, score float64) {
	if threshold, ok := t.Threshold(); !ok || score > threshold {
		t.Collect(Hit{id, document.NumberValue(-score)})
	}
}

// Threshold is the score that CollectScore demands to be exceeded, once there is one.
func (t *TopN) Threshold() (score float64, ok bool) {
	if !t.full {
		return 0, false
	}
	return -t.hits[t.n-1].Key.Number, true
}

// Sorted returns the first n hits.
func (t *TopN) Sorted() []Hit {
	budget.SortFunc(t.budget, t.hits, t.order.Compare)
	return t.hits[:min(t.n, len(t.hits))]
}
