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
	times  []int64
	states []Accumulator
	places map[int64]int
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
		// Series mostly have the same times, which spares the map.
		if at == len(r.times) || r.times[at] != s.Time {
			var known bool
			at, known = r.places[s.Time]
			if !known {
				if !r.budget.Take(bytesPerTime) {
					return
				}
				at = len(r.times)
				r.places[s.Time], r.times, r.states = at, append(r.times, s.Time), append(r.states, Accumulator{Kind: r.kind})
			}
		}
		r.states[at].Add(samples[i : i+1])
		at++
	}
}

// Samples returns the result in order of time.
func (r *Reduction) Samples() []Sample {
	samples := make([]Sample, len(r.times))
	for i, t := range r.times {
		samples[i] = (Sample{Time: t, Value: math.NaN()})
		if r.states[i].N > 0 || r.kind == CountNaN {
			samples[i].Value = r.states[i].Value()
		}
	}
	slices.SortFunc(samples, func(a, b Sample) int { return cmp.Compare(a.Time, b.Time) })
	return samples
}
