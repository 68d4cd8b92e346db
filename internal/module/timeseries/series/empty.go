package series

import (
	"math"

	"sigrun/internal/memory/budget"
)

// This file makes the rows of empty buckets, for Query.Empty. Their number does not depend on the samples, so the
// budget pays for each.

const stepsPerRow = 10 // budget cost of making and printing an empty bucket's row

// extent returns the time range whose buckets get rows with EMPTY. It reaches from the first sample in the query's
// range to the last. It extends to an end of the range if the series has non-NaN samples on both sides of that end.
// Without any rows, from exceeds to.
func (r *runner) extent() (from, to int64) {
	from, to = r.From, r.To
	if from == 0 || !r.numbersSurround(from-1) {
		first, ok := r.view.find(from, to, false, CountAll)
		if !ok {
			return 1, 0
		}
		from = first.Time
	}
	if !r.numbersSurround(to) {
		last, _ := r.view.find(from, to, true, CountAll)
		to = last.Time
	}
	return from, to
}

// numbersSurround reports whether there are non-NaN samples both at or before time t and after it.
func (r *runner) numbersSurround(t int64) bool {
	if _, ok := r.numberAfter(t); !ok {
		return false
	}
	_, ok := r.numberBefore(t + 1)
	return ok
}

// fillUpTo emits the empty buckets that cover the times up to t.
func (r *runner) fillUpTo(t int64) {
	if r.done >= t {
		return
	}
	rows := min((t-r.done-1)/r.Buckets.Duration, int64(r.left)-1) + 1
	r.Budget.Work(budget.Product(rows, stepsPerRow))

	g := r.gapBetween(r.done, t)
	for r.done < t && r.wantsMore() {
		first, last := r.Buckets.Around(r.done + 1)
		r.emit(first, last, r.emptyValue(g, first, last))
	}
}

// gap holds the nearest non-NaN samples on both sides of a run of empty buckets, as far as the aggregator needs them.
type gap struct {
	previous, next       Sample
	hasPrevious, hasNext bool
}

// gapBetween finds the samples around the range (after, to], which must have no samples other than NaN.
func (r *runner) gapBetween(after, to int64) (g gap) {
	kind := r.state.Kind
	if kind == Last || kind == TWA {
		g.previous, g.hasPrevious = r.numberBefore(after + 1)
	}
	if kind == TWA {
		g.next, g.hasNext = r.numberAfter(to)
	}
	return g
}

// emptyValue returns the value of the empty bucket [first, last] in g. Last repeats the previous value, and TWA
// interpolates between the samples on both sides.
func (r *runner) emptyValue(g gap, first, last int64) float64 {
	switch kind := r.state.Kind; {
	case kind == Sum || kind.counts():
		return 0
	case kind == Last && g.hasPrevious:
		return g.previous.Value
	case kind == TWA && g.hasPrevious && g.hasNext:
		from, to := r.edges(first, last)
		return averageOfLine(g.previous, g.next, from, to)
	}
	return math.NaN()
}
