package series

import (
	"cmp"
	"math"
	"slices"

	"sigrun/internal/memory/budget"
)

// Reduction aggregates the values that several series have at the same times. Its memory grows
// with the number of different times.
type Reduction struct {
	kind     Aggregator
	budget   *budget.Budget
	partials []partial     // one per timestamp, in order of first appearance
	totals   []total       // parallel to partials, for Sum and Avg
	spreads  []spread      // parallel to partials, for variances and deviations
	places   map[int64]int // timestamp → index in partials; filled lazily
	latest   int64         // the greatest timestamp so far
	next     int           // index in partials at which the next sample is expected
}

// partial is the aggregate of one time so far. Each series passes over all partials, so their size decides the speed.
// That is why totals and spreads lie elsewhere, and exist only for the reducers that need them.
type partial struct {
	time     int64
	n        int64
	extremes extremes
}

// bytesPerTime is the most memory for one time: in the lists, in the map and in the result.
const bytesPerTime = 152

// NewReduction returns a reduction of no series, which takes its memory from b. kind is not First, Last or TWA.
func NewReduction(kind Aggregator, b *budget.Budget) *Reduction {
	return &Reduction{kind: kind, budget: b, places: map[int64]int{}, latest: -1}
}

// Release returns the memory to the budget. It ends the use of r.
func (r *Reduction) Release() { r.budget.Release(bytesPerTime * len(r.partials)) }

// Add aggregates a batch of samples from one series. It stops when the budget is spent.
func (r *Reduction) Add(samples []Sample) {
	at, kind := r.next, r.kind
	if len(samples) > 0 && len(r.partials) > 0 && samples[0].Time == r.partials[0].time { // the next series begins
		at = 0
	}
	for i, s := range samples {
		// Series mostly have the same times. So the next place is usually right, which saves a lookup.
		if at == len(r.partials) || r.partials[at].time != s.Time {
			var ok bool
			at, ok = r.place(s.Time)
			if !ok {
				return
			}
		}
		if kind.takes(s.Value) {
			p := &r.partials[at]
			p.n++
			switch kind {
			case Min, Max, Range:
				p.extremes.add(s.Value, p.n == 1)
			case Sum, Avg:
				r.totals[at].add(s.Value)
			case StdP, StdS, VarP, VarS:
				r.spreads[at].add(samples[i : i+1])
			}
		}
		at++
	}
	r.next = at
}

// place returns the index of time t, which it adds if it is new. ok is false if the budget refuses that.
func (r *Reduction) place(t int64) (at int, ok bool) {
	if t <= r.latest {
		for i := len(r.places); i < len(r.partials); i++ {
			r.places[r.partials[i].time] = i
		}
		if at, known := r.places[t]; known {
			return at, true
		}
	}
	if !r.budget.Take(bytesPerTime) {
		return 0, false
	}
	r.latest = max(r.latest, t)
	r.partials = append(r.partials, partial{time: t})
	if r.kind == Sum || r.kind == Avg {
		r.totals = append(r.totals, total{})
	} else if r.kind.measuresSpread() {
		r.spreads = append(r.spreads, spread{})
	}
	return len(r.partials) - 1, true
}

// Samples returns the result in order of time.
func (r *Reduction) Samples() []Sample {
	samples := make([]Sample, len(r.partials))
	for i, p := range r.partials {
		samples[i] = Sample{Time: p.time, Value: r.value(i)}
	}
	slices.SortFunc(samples, func(a, b Sample) int { return cmp.Compare(a.Time, b.Time) })
	return samples
}

// value is the result of partial i. Where all series have NaN, so has the result, unless it is a count.
func (r *Reduction) value(i int) float64 {
	a := Accumulator{Kind: r.kind, n: r.partials[i].n, extremes: r.partials[i].extremes}
	switch {
	case a.n == 0 && !r.kind.counts():
		return math.NaN()
	case r.totals != nil:
		a.total = r.totals[i]
	case r.spreads != nil:
		a.spread = r.spreads[i]
	}
	return a.value()
}
