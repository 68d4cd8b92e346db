package series

import "math"

// neighbors caches the last search for a non-NaN sample in each direction. So a query searches a long stretch of NaN or
// of filtered samples once, and not once for each bucket in it.
type neighbors struct{ before, after search }

// search is the result of looking for the nearest non-NaN sample on one side of the time origin.
type search struct {
	origin int64
	number Sample
	found  bool
}

// newNeighbors returns an empty cache, whose searches start at the smallest and the largest timestamp.
func newNeighbors() neighbors { return neighbors{after: search{origin: math.MaxInt64}} }

// link records that p and q are consecutive non-NaN samples.
func (n *neighbors) link(p, q Sample) {
	n.before = search{origin: q.Time, number: p, found: true}
	n.after = search{origin: p.Time, number: q, found: true}
}

// numberBefore returns the last non-NaN sample before time t.
func (r *runner) numberBefore(t int64) (Sample, bool) {
	known := &r.neighbors.before
	if known.found && known.number.Time >= t {
		*known = newNeighbors().before
	}
	if known.origin < t {
		r.chargeSearch()
		if s, ok := r.view.lastNumber(known.origin, t); ok {
			known.number, known.found = s, true
		}
		known.origin = t
	}
	return known.number, known.found
}

// numberAfter returns the first non-NaN sample after time t.
func (r *runner) numberAfter(t int64) (Sample, bool) {
	known := &r.neighbors.after
	if known.found && known.number.Time <= t {
		*known = newNeighbors().after
	}
	if known.origin > t {
		r.chargeSearch()
		if s, ok := r.view.firstNumber(t, known.origin); ok {
			known.number, known.found = s, true
		}
		known.origin = t
	}
	return known.number, known.found
}

// chargeSearch pays for a search if each bucket may need one. Other queries search only at the ends of a span.
func (r *runner) chargeSearch() {
	const steps = 200 // cost of decoding one chunk
	if r.Occupied && len(r.view.chunks) > 0 {
		r.Budget.Work(steps)
	}
}
