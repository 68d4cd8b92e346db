package knn

import (
	"cmp"
	"math"
	"slices"
)

// candidate is a document whose distance lies within bounds.
type candidate struct {
	doc       uint64
	low, high float64
}

// ranking collects the documents that may be among the k nearest within a radius.
type ranking struct {
	candidates []candidate
	k          int
	ranged     bool    // NaN is out
	multi      bool    // a document may come with different distances
	bound      float64 // no farther document is wanted
	settleAt   int
}

func (r *ranking) reset(q *Query, multi bool) {
	*r = ranking{candidates: r.candidates[:0], k: q.K, bound: math.Inf(1), multi: multi}
	if q.Range {
		r.k, r.ranged, r.bound = math.MaxInt, true, q.Radius
	}
}

func (r *ranking) wants(low float64) bool {
	return low <= r.bound || !r.ranged && math.IsInf(r.bound, 1)
}

// add may get a document several times. The least distance counts.
func (r *ranking) add(c candidate) {
	r.candidates = append(r.candidates, c)
	if len(r.candidates) >= max(r.settleAt, r.k) {
		r.settle()
	}
}

// byDistance sorts NaN last.
func byDistance(a, b float64) int { return cmp.Compare(-b, -a) }

// settle leaves each wanted document once, nearest first.
func (r *ranking) settle() {
	all, sameDoc := r.candidates, func(a, b candidate) bool { return a.doc == b.doc }
	if r.multi {
		slices.SortFunc(all, func(a, b candidate) int { return cmp.Or(cmp.Compare(a.doc, b.doc), byDistance(a.low, b.low)) })
		all = slices.CompactFunc(all, sameDoc)
	}
	slices.SortFunc(all, func(a, b candidate) int { return cmp.Or(byDistance(a.high, b.high), cmp.Compare(a.doc, b.doc)) })
	all = slices.CompactFunc(all, sameDoc)
	if len(all) >= r.k {
		last := all[r.k-1].high
		if last < r.bound {
			r.bound = last
		}
		rivals := slices.DeleteFunc(all[r.k:], func(c candidate) bool { return !(c.low < last) })
		all = all[:r.k+len(rivals)]
	}
	r.candidates, r.settleAt = all, 2*len(all)+16
}

func (r *ranking) appendHits(dst []Hit) []Hit {
	for _, c := range r.candidates {
		dst = append(dst, Hit{c.doc, c.low})
	}
	return dst
}
