package searchcmd

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"sigrun/internal/module/search/document"
	"sigrun/internal/sys/budget"
)

// hit is a document and what it is sorted by.
type hit struct {
	id  uint64
	key document.Value
}

// ranking keeps the first hits of an order. It collects twice as many as it needs and then drops
// the worse half, so most hits cost one comparison with the last that was kept.
type ranking struct {
	want       int
	descending bool
	hits       []hit
	cut        bool // the first want hits are sorted

	budget  *budget.Budget // a refusal ends the matches
	charged int            // the most bytes that the hits have taken
	bytes   int            // of the hits, and of some that have been dropped
}

func (r *ranking) compare(a, b hit) int {
	if x, y := a.key.Number, b.key.Number; a.key.Kind == b.key.Kind && (x < y || x > y) {
		if x < y != r.descending {
			return -1
		}
		return 1
	}
	lacks := func(v *document.Value) bool { return v.Kind == document.Missing || math.IsNaN(v.Number) }
	if x, y := lacks(&a.key), lacks(&b.key); x && !y {
		return 1
	} else if y && !x {
		return -1
	}
	order := cmp.Compare(a.key.Number, b.key.Number)
	if order == 0 {
		order = cmp.Or(bytes.Compare(a.key.Bytes, b.key.Bytes), cmp.Compare(a.id, b.id))
	}
	if r.descending {
		return -order
	}
	return order
}

// fewHits are simply kept in order.
const fewHits = 32

// offer copies the key if it keeps the hit.
func (r *ranking) offer(h hit) {
	if r.cut && r.compare(h, r.hits[r.want-1]) > 0 {
		return
	}
	if !r.afford(h) {
		return
	}
	h.key.Bytes = bytes.Clone(h.key.Bytes)
	if r.want <= fewHits {
		i, _ := slices.BinarySearchFunc(r.hits, h, r.compare)
		r.hits = slices.Insert(r.hits[:min(len(r.hits), r.want-1)], i, h)
		r.cut = len(r.hits) == r.want
	} else if r.hits = append(r.hits, h); len(r.hits) == 2*r.want {
		r.hits, r.cut = r.sorted(), true
	}
}

// size is about what a hit takes in a growing list.
func (h *hit) size() int { return 80 + len(h.key.Bytes) }

// afford reports whether there is memory for one more hit.
func (r *ranking) afford(h hit) bool {
	r.bytes += h.size()
	if r.bytes <= r.charged {
		return true
	}
	if r.cut { // hits have been dropped, so it is time to count again
		r.bytes = h.size()
		for i := range r.hits {
			r.bytes += r.hits[i].size()
		}
	}
	more := max(r.bytes+r.bytes/4-r.charged, 0)
	r.charged += more
	return r.budget.Take(more)
}

// offerScore is offer for the highest scores, with ids that increase.
func (r *ranking) offerScore(id uint64, score float64) {
	if !r.cut || score > r.lowestScore() {
		r.offer(hit{id, document.Value{Kind: document.Number, Number: -score}})
	}
}

// lowestScore is what a hit has to exceed after a cut.
func (r *ranking) lowestScore() float64 { return -r.hits[r.want-1].key.Number }

func (r *ranking) sorted() []hit {
	slices.SortFunc(r.hits, r.compare)
	return r.hits[:min(r.want, len(r.hits))]
}
