package knn

import (
	"cmp"
	"math"
	"slices"

	"sigrun/internal/memory/budget"
)

// candidate is a document whose distance lies in [low, high]. The two differ if it was measured by a compact code.
type candidate struct {
	doc       uint64
	low, high float64
}

// collector gathers the documents that may be among the k nearest, or within a radius. It appends candidates, and
// trims them whenever their number has doubled.
type collector struct {
	candidates []candidate
	k          int
	ranged     bool    // a distance of NaN is out of range
	multi      bool    // a document may come with different distances
	bound      float64 // no farther document is wanted
	trimAt     int
	budget     *budget.Budget
}

func (c *collector) reset(q *Query, multi bool) {
	*c = collector{candidates: c.candidates[:0], k: q.K, bound: math.Inf(1), multi: multi, budget: q.Budget}
	if q.Range {
		c.k = math.MaxInt
		c.ranged = true
		c.bound = q.Radius
	}
}

// wants reports whether a candidate whose distance is at least low can be in the result. A KNN search accepts NaN until
// it has k other candidates.
func (c *collector) wants(low float64) bool {
	return low <= c.bound || !c.ranged && math.IsInf(c.bound, 1)
}

// add adds a candidate. If a document is added several times, its least distance counts.
func (c *collector) add(next candidate) {
	c.candidates = budget.Append(c.budget, c.candidates, next)
	if len(c.candidates) >= max(c.trimAt, c.k) {
		c.trim()
	}
}

// byDistance sorts NaN last.
func byDistance(a, b float64) int { return cmp.Compare(-b, -a) }

// trim leaves each wanted document once, nearest first: the k with the least upper bounds, and all that may still
// turn out to be nearer than the last of those.
func (c *collector) trim() {
	all := c.candidates
	sameDoc := func(a, b candidate) bool { return a.doc == b.doc }
	// The vectors of one document have different distances. Only its nearest counts.
	if c.multi {
		budget.SortFunc(c.budget, all, func(a, b candidate) int {
			return cmp.Or(cmp.Compare(a.doc, b.doc), byDistance(a.low, b.low))
		})
		all = slices.CompactFunc(all, sameDoc)
	}
	budget.SortFunc(c.budget, all, func(a, b candidate) int {
		return cmp.Or(byDistance(a.high, b.high), cmp.Compare(a.doc, b.doc))
	})
	all = slices.CompactFunc(all, sameDoc)

	if len(all) >= c.k {
		last := all[c.k-1].high
		if last < c.bound {
			c.bound = last
		}
		contenders := slices.DeleteFunc(all[c.k:], func(other candidate) bool { return !(other.low < last) })
		all = all[:c.k+len(contenders)]
	}
	const minGrowth = 16
	c.candidates = all
	c.trimAt = 2*len(all) + minGrowth
}

func (c *collector) appendHits(dst []Hit) []Hit {
	dst = budget.Reserve(c.budget, dst, len(c.candidates))
	for _, found := range c.candidates {
		dst = append(dst, Hit{found.doc, found.low})
	}
	return dst
}
