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
	kind     Aggregator
	budget   *budget.Budget
	partials []partial     // in the order in which their times turned up
	places   map[int64]int // the index of each time; filled only when a time has to be looked up
	latest   int64         // of the times
	next     int           // the index after that of the last sample
}

// partial is the aggregate of one time so far. It has those fields of an Accumulator that a reducer uses. Each series
// passes over all partials, so their size decides the speed.
type partial struct {
	time int64
	x, y float64
	n    uint32
	mean bool
}

func (p *partial) accumulator(kind Aggregator) Accumulator {
	return Accumulator{Kind: kind, Mean: p.mean, N: int64(p.n), X: p.x, Y: p.y}
}

// add is Accumulator.Add for one value that counts.
func (p *partial) add(kind Aggregator, v float64) {
	p.n++
	switch kind {
	case Min, Max, Range:
		if v > p.x || p.n == 1 {
			p.x = v
		}
		if v < p.y || p.n == 1 {
			p.y = v
		}
	case Avg:
		p.x, p.mean = addToMean(p.x, p.mean, v, float64(p.n))
	default:
		p.x += v
		p.y += float64(v * v)
	}
}

// bytesPerTime is the memory for one time: in the list, in the map and in the result.
const bytesPerTime = 104

// NewReduction returns a reduction of no series, which takes its memory from b. kind is not First, Last or TWA.
func NewReduction(kind Aggregator, b *budget.Budget) *Reduction {
	return &Reduction{kind: kind, budget: b, places: map[int64]int{}, latest: -1}
}

// Release returns the memory to the budget. It ends the use of r.
func (r *Reduction) Release() { r.budget.Release(bytesPerTime * len(r.partials)) }

// Add takes the samples of one series, or the next of them. It stops when the budget is spent.
func (r *Reduction) Add(samples []Sample) {
	at, kind := r.next, r.kind
	if len(samples) > 0 && len(r.partials) > 0 && samples[0].Time == r.partials[0].time { // the next series begins
		at = 0
	}
	for _, s := range samples {
		// Series mostly have the same times. So the next place is usually right, which saves a lookup.
		if at == len(r.partials) || r.partials[at].time != s.Time {
			var ok bool
			at, ok = r.place(s.Time)
			if !ok {
				return
			}
		}
		if kind.takes(s.Value) {
			r.partials[at].add(kind, s.Value)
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
	return len(r.partials) - 1, true
}

// Samples returns the result in order of time.
func (r *Reduction) Samples() []Sample {
	samples := make([]Sample, len(r.partials))
	for i, p := range r.partials {
		samples[i] = Sample{Time: p.time, Value: math.NaN()}
		if a := p.accumulator(r.kind); a.N > 0 || r.kind == CountNaN {
			samples[i].Value = a.Value()
		}
	}
	slices.SortFunc(samples, func(a, b Sample) int { return cmp.Compare(a.Time, b.Time) })
	return samples
}
