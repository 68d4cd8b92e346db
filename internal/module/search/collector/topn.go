// Package collector keeps the best hits of a search, by score or by a sort key.
package collector

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search/document"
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

	// The worst hit that CollectScore has kept, once there are n.
	threshold   float64
	thresholdID uint64

	budget  *budget.Budget
	charged int // the most bytes that the hits have taken
	bytes   int // size of the hits; may still include dropped hits
}

// maxSorted is the largest n for which the hits are kept sorted.
const maxSorted = 32

// NewTopN returns a collector that charges its memory to b. Once b is spent, it may lose hits. If n is 0, the caller
// must not add any hits.
func NewTopN(n int, order Order, b *budget.Budget) TopN { return NewTopNIn(nil, n, order, b) }

// NewTopNIn is like NewTopN, but stores the hits in the given buffer if it is large enough.
func NewTopNIn(buf []Hit, n int, order Order, b *budget.Budget) TopN {
	hits := slices.Grow(buf[:0], min(n, maxSorted))
	return TopN{n: n, order: order, hits: hits, threshold: math.Inf(-1), thresholdID: math.MaxUint64, budget: b}
}

// Collect adds h if it can be among the first n hits. It copies the sort key.
func (t *TopN) Collect(h Hit) {
	if t.full && t.order.Compare(h, t.hits[t.n-1]) > 0 {
		return
	}
	if t.n <= maxSorted {
		t.insert(h)
		return
	}
	if !t.charge(h) {
		return
	}
	h.Key.Bytes = bytes.Clone(h.Key.Bytes)
	t.hits = budget.Append(t.budget, t.hits, h)
	if len(t.hits) == 2*t.n {
		t.hits = t.Sorted()
		t.full = true
	}
}

// insert puts a hit that is among the first n into the sorted hits. Asking for the newest documents is the worst case,
// and a common one: every hit then goes to the front, and its key is about as long as the one that drops out.
func (t *TopN) insert(h Hit) {
	var dropped Hit
	if t.full {
		dropped = t.hits[t.n-1]
		t.hits = t.hits[:t.n-1]
		t.full = false
		t.bytes -= dropped.size()
	}
	if !t.charge(h) {
		return
	}
	if len(dropped.Key.Bytes) == len(h.Key.Bytes) {
		h.Key.Bytes = append(dropped.Key.Bytes[:0], h.Key.Bytes...)
	} else {
		h.Key.Bytes = bytes.Clone(h.Key.Bytes)
	}

	i := 0
	if len(t.hits) > 0 && t.order.Compare(h, t.hits[0]) > 0 {
		i, _ = slices.BinarySearchFunc(t.hits, h, t.order.Compare)
	}
	t.hits = append(t.hits, Hit{}) // slices.Insert would move h to the heap
	copy(t.hits[i+1:], t.hits[i:])
	t.hits[i] = h
	t.full = len(t.hits) == t.n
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

// CollectScore adds a hit if its score can be among the n highest. The Order must be ascending, because scores are
// stored negated. No score may be NaN.
func (t *TopN) CollectScore(id uint64, score float64) {
	if !t.Admits(id, score) {
		return
	}
	if t.n <= maxSorted {
		t.insertNumber(id, -score)
	} else {
		t.Collect(Hit{id, document.NumberValue(-score)})
	}
	if t.full {
		last := &t.hits[t.n-1]
		t.threshold, t.thresholdID = -last.Key.Number, last.ID
	}
}

// Admits reports whether CollectScore may keep a hit. It admits NaN.
func (t *TopN) Admits(id uint64, score float64) bool {
	return !(score < t.threshold || score == t.threshold && id > t.thresholdID)
}

// Threshold is the lowest score that CollectScore may still keep. That is -Inf at first.
func (t *TopN) Threshold() float64 { return t.threshold }

// insertNumber puts a hit that is among the first n into the sorted hits, whose keys are all numbers.
func (t *TopN) insertNumber(id uint64, key float64) {
	if !t.full {
		t.hits = append(t.hits, Hit{Key: document.NumberValue(0)})
		t.full = len(t.hits) == t.n
	}
	hits, i := t.hits, len(t.hits)-1
	for ; i > 0; i-- {
		before := &hits[i-1]
		if before.Key.Number < key || before.Key.Number == key && before.ID < id {
			break
		}
		hits[i].ID, hits[i].Key.Number = before.ID, before.Key.Number
	}
	hits[i].ID, hits[i].Key.Number = id, key
}

// Sorted returns the first n hits.
func (t *TopN) Sorted() []Hit {
	if t.n > maxSorted {
		budget.SortFunc(t.budget, t.hits, t.order.Compare)
	}
	return t.hits[:min(t.n, len(t.hits))]
}
