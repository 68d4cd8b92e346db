package series

import "sigrun/internal/sys/budget"

// This file makes the rows of empty buckets, for Query.Empty. Their number does not depend on the samples, so the
// budget pays for each.

const (
	stepsPerRow = 10  // to make and print the row of an empty bucket
	stepsPerGap = 400 // to find the samples on both sides of it
)

// gap is two samples with only NaN between them. The TWA of an empty bucket lies on the line that joins them. The zero
// value covers no time.
type gap struct{ left, right Sample }

func (g gap) valueAt(t int64) float64 { return interpolate(g.left, g.right, t).Value }

// noteGap remembers the gap of a TWA between the current bucket and next, which saves gapAfter a search. It cannot do
// so if a filter may hide samples in the gap, or if one end is the latest sample of a compaction, which is not in the
// view.
func (r *runner) noteGap(next Sample) {
	if r.state.Kind != TWA || r.filters() {
		return
	}
	g := gap{r.state.Previous, next}
	if r.Reverse {
		g.left, g.right = g.right, g.left
	}
	if g.right.Time <= r.viewEnd {
		r.gap = g
	}
}

// gapAfter returns the last sample up to t and the first after it.
func (r *runner) gapAfter(t int64) (g gap, found bool) {
	if r.gap.left.Time <= t && t < r.gap.right.Time {
		return r.gap, true
	}
	r.Budget.Work(stepsPerGap)
	left, hasLeft := r.view.neighbor(t+1, backward)
	right, hasRight := r.view.neighbor(t, forward)
	return gap{left, right}, hasLeft && hasRight
}

// fillBeyondBucket fills the part of the range that lies on one side of the current bucket.
func (r *runner) fillBeyondBucket(side direction) {
	if side == forward {
		r.fill(r.last, r.To)
	} else {
		r.fill(r.From-1, r.first-1)
	}
}

// fill adds the rows of the empty buckets that cover the times (after, to].
func (r *runner) fill(after, to int64) {
	if !r.Empty || after >= to {
		return
	}
	value := r.state.Kind.EmptyValue()
	var around gap
	switch r.state.Kind {
	case Last:
		value = r.carried
	case TWA:
		var found bool
		around, found = r.gapAfter(after)
		if !found {
			return
		}
	}
	rows := min((to-after-1)/r.Buckets.Duration, int64(r.left)-1) + 1
	r.Budget.Work(budget.Product(rows, stepsPerRow))

	for after < to && r.wantsMore() {
		var first, last int64
		if r.Reverse {
			first, last = r.Buckets.Around(to)
			to = first - 1
		} else {
			first, last = r.Buckets.Around(after + 1)
			after = last
		}
		if r.state.Kind == TWA {
			in, out := r.edges(first, last)
			value = (around.valueAt(in) + around.valueAt(out)) / 2
		}
		r.add(Sample{Time: later(first, r.Offset), Value: value})
	}
}
