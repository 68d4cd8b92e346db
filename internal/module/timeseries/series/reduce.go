package series

import (
	"cmp"
	"math"
	"slices"

	"sigrun/internal/sys/budget"
)

// Reduction aggregates the values that several series have at the same times. Its memory grows
// with the number of different times.
type Reduction struct {
	kind   Aggregator
	budget *budget.Budget
	times  []int64       // in the order in which they turned up
	states []Accumulator // one for each time
	places map[int64]int // the index of each time
}

// bytesPerTime is the memory for one time: in the lists, in the map and in the result.
const bytesPerTime = 144

// NewReduction returns a reduction of no series, which takes its memory from b.
func NewReduction(kind Aggregator, b *budget.Budget) *Reduction {
	return &Reduction{kind: kind, budget: b, places: map[int64]int{}}
}

// Release returns the memory to the budget. It ends the use of r.
func (r *Reduction) Release() { r.budget.Release(bytesPerTime * len(r.times)) }

// Add takes the samples of one series. It stops when the budget is spent.
func (r *Reduction) Add(samples []Sample) {
	at := 0
	for i, s := range samples {
		// Series mostly have the same times. So the next place is usually right, which saves a lookup.
		if at == len(r.times) || r.times[at] != s.Time {
			var ok bool
			at, ok = r.place(s.Time)
			if !ok {
				return
			}
		}
		r.states[at].Add(samples[i : i+1])
		at++
	}
}

// place returns the index of time t, which it adds if it is new. ok is false if the budget refuses that.
func (r *Reduction) place(t int64) (at int, ok bool) {
	if at, known := r.places[t]; known {
		return at, true
	}
	if !r.budget.Take(bytesPerTime) {
		return 0, false
	}
	at = len(r.times)
	r.places[t] = at
	r.times = append(r.times, t)
	r.states = append(r.states, Accumulator{Kind: r.kind})
	return at, true
}

// Samples returns the result in order of time.
func (r *Reduction) Samples() []Sample {
	samples := make([]Sample, len(r.times))
	for i, t := range r.times {
		samples[i] = Sample{Time: t, Value: math.NaN()}
		if r.states[i].N > 0 || r.kind == CountNaN {
			samples[i].Value = r.states[i].Value()
		}
	}
	slices.SortFunc(samples, func(a, b Sample) int { return cmp.Compare(a.Time, b.Time) })
	return samples
}
