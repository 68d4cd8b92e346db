package series

import (
	"math"
	"slices"
)

// Saved is an open bucket in the terms of RedisTimeSeries, so that each server can continue the other's. The meaning of
// X and Y depends on the aggregator:
//
//	Min, Max, Range          the maximum, and the minimum
//	Sum, Avg                 the sum
//	StdP, StdS, VarP, VarS   the sum, and the sum of the squares
//	First, Last              the value
//	TWA                      the area under the samples
//
// That is less precise than an Accumulator, and too little for a variance, so [History.Refine] reads the samples.
type Saved struct {
	N        int64 // the samples that counted; where a file does not have their number, 1 stands for any
	X, Y     float64
	Mean     bool   // Avg: the sum has overflowed, and X is the mean
	Preceded bool   // TWA: a non-NaN sample precedes the bucket
	Previous Sample // TWA: the last non-NaN sample, which precedes the bucket while N is 0
	From     int64  // TWA: the time at which the area begins
}

// Saved converts a to the form that RDB files store.
func (a *Accumulator) Saved() Saved {
	s := Saved{N: a.n, X: a.total.value()}
	switch a.Kind {
	case Min, Max, Range:
		s.X, s.Y = a.extremes.high, a.extremes.low
		if a.n == 0 {
			s.X, s.Y = -math.MaxFloat64, math.MaxFloat64
		}
	case Avg:
		if a.total.shrunk {
			s.X, s.Mean = a.value(), true
		}
	case StdP, StdS, VarP, VarS:
		s.X, s.Y = a.spread.powerSums(float64(a.n))
	case First, Last:
		s.X = a.kept.Value
	case TWA:
		s.Preceded, s.Previous, s.From = a.preceded, a.kept, a.from
	}
	return s
}

// powerSums returns the sum of the n values, and the sum of their squares.
func (s *spread) powerSums(n float64) (sum, squares float64) {
	if n == 0 {
		return 0, 0
	}
	origin := s.origin * s.scale
	values := exact(origin).times(n).plus(s.sum)
	all := s.squares.plus(values.plus(s.sum).times(origin)) // Σ(o+d)² = Σd² + o·(Σ(o+d) + Σd)
	return values.rounded() / s.scale, all.rounded() / s.scale / s.scale
}

// accumulator is the reverse of Accumulator.Saved.
func (s Saved) accumulator(kind Aggregator) Accumulator {
	a := Accumulator{Kind: kind, n: max(0, s.N)}
	if kind == TWA {
		a.preceded, a.kept, a.from = s.Preceded, s.Previous, s.From
		a.kept.Time = max(0, a.kept.Time)
	}
	if a.n == 0 {
		return a
	}

	switch kind {
	case Min, Max, Range:
		a.extremes = extremes{low: s.Y, high: s.X}
	case Sum, Avg, TWA:
		a.total.sum = exact(s.X)
		if s.Mean {
			a.total.shrink()
			a.total.sum = a.total.sum.times(float64(s.N))
		}
	case StdP, StdS, VarP, VarS:
		mean := s.X / float64(s.N)
		deviations := exact(s.Y).minus(exact(s.X).squared().over(float64(s.N)))
		a.spread = spread{origin: mean, scale: 1, squares: exact(max(0, deviations.rounded()))}
	case First, Last:
		a.kept.Value = s.X
	}
	return a
}

// Resume gives r its open bucket as it was saved.
func (r *Rule) Resume(saved Saved) { r.State = saved.accumulator(r.State.Kind) }

// Refine recomputes the precise state of a loaded rule from the samples of its open bucket, in a few scans. Call it
// after Resume, once the source has all its samples and its options. The rule then continues exactly like the one that
// was saved, unless samples of that bucket had been freed.
func (h *History) Refine(saved Saved) {
	r, s := h.rule, h.source
	inUse := saved.N > 0 && s.stored > 0 && r.Holds(s.last.Time)
	if !inUse || h.rebuild(saved) {
		return
	}
	if freed, ok := h.freedPart(saved); ok {
		summary := *r
		summary.Resume(freed)
		s.summaries.store(s.heap, append(slices.Clone(s.summaries.all(s.heap)), summary))
	}
}

// rebuild replaces the rule's state by a precise one, and reports whether the samples allowed that. The state may cover
// only the newest samples of the bucket, for a rule ignores those that came before it.
func (h *History) rebuild(saved Saved) bool {
	switch h.rule.State.Kind {
	case Sum:
		return h.rebuildFrom(saved, h.rule.Open) || h.rebuildFrom(saved, h.startOfSum(saved.X))
	case Avg, TWA, StdP, StdS, VarP, VarS:
		return h.rebuildFrom(saved, h.startOfNewest(saved.N))
	}
	return false
}

// rebuildFrom aggregates the samples from a time on. If the result agrees with saved, it becomes the rule's state, and
// rebuildFrom returns true.
func (h *History) rebuildFrom(saved Saved, from int64) bool {
	a := Accumulator{Kind: h.rule.State.Kind}
	if saved.Preceded {
		previous, ok := h.numberBefore(from)
		if !ok {
			return false
		}
		a.setSampleBefore(previous, saved.From)
	}
	h.feed(&a, from, math.MaxInt64)

	sameCount := a.n == saved.N || a.Kind == Sum && a.n > 0
	sameTotal := a.total.sum.plain == saved.X || a.Saved().X == saved.X
	if !sameCount || !sameTotal && !a.Kind.measuresSpread() {
		return false
	}
	h.rule.State = a
	return true
}

// eachNumberBackwards yields the non-NaN samples of the open bucket, newest first.
func (h *History) eachNumberBackwards(yield func(x Sample)) {
	h.view.Scan(h.rule.Open, math.MaxInt64, true, func(run []Sample) bool {
		for _, x := range run {
			if !isNaN(x) {
				yield(x)
			}
		}
		return true
	})
}

// startOfNewest returns the time of the nth newest non-NaN sample in the open bucket, or the bucket's start if it has
// fewer.
func (h *History) startOfNewest(n int64) int64 {
	start := h.rule.Open
	h.eachNumberBackwards(func(x Sample) {
		n--
		if n == 0 {
			start = x.Time
		}
	})
	return start
}

// startOfSum is the earliest time from which the numbers add up to about sum, or else the start of the bucket.
func (h *History) startOfSum(sum float64) int64 {
	start := h.rule.Open
	var newest total
	h.eachNumberBackwards(func(x Sample) {
		newest.add(x.Value)
		if math.Abs(newest.value()-sum) <= 2*tolerance*math.Abs(sum) {
			start = x.Time
		}
	})
	return start
}

// freedPart returns the contribution of already freed samples to the saved bucket, by subtracting the stored samples.
// ok is false if there is none.
func (h *History) freedPart(saved Saved) (freed Saved, ok bool) {
	if h.rule.Open >= h.source.Floor() || h.view.oldest() < h.rule.Open {
		return freed, false
	}
	a := Accumulator{Kind: h.rule.State.Kind}
	h.feed(&a, h.rule.Open, math.MaxInt64)
	stored := a.Saved()
	if stored.N == 0 {
		return saved, true
	}

	freed = saved
	switch a.Kind {
	case Min, Max, Range: // an extreme that is still stored says nothing about the freed samples
		if saved.X <= stored.X {
			freed.X = math.Inf(-1)
		}
		if saved.Y >= stored.Y {
			freed.Y = math.Inf(1)
		}
		return freed, saved.X > stored.X || saved.Y < stored.Y
	case First, Last:
		return freed, saved.X != stored.X
	case Sum:
		freed.X -= stored.X
		return freed, true
	case TWA: // the freed part reaches up to the first stored non-NaN sample
		freed.N, freed.X = max(1, saved.N-stored.N+1), saved.X-stored.X
		freed.Previous = h.numberAfter(h.rule.Open - 1)
		return freed, saved.From < stored.From
	}
	freed.N, freed.X, freed.Y = saved.N-stored.N, saved.X-stored.X, saved.Y-stored.Y
	return freed, freed.N > 0 && !saved.Mean && !stored.Mean
}
