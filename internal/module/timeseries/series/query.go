package series

import (
	"math"
	"slices"
	"sort"

	"sigrun/internal/sys/budget"
)

// Query selects samples and may aggregate them.
type Query struct {
	From, To int64 // both included
	Reverse  bool
	Count    int     // the most rows; at least 1
	Times    []int64 // sorted; nil for any
	ByValue  bool
	Min, Max float64

	Buckets Buckets
	Offset  int64 // from the start of a bucket to the time of its row
	Empty   bool  // empty buckets between samples get rows too

	// Budget pays for the rows, and for work that is not one pass over the samples. Once it is
	// spent, results are incomplete. It may be nil.
	Budget *budget.Budget
	// Drain, unless nil, takes the rows in batches, and Run returns none. It must not keep them.
	Drain func(rows []Sample)
}

const (
	drainRows   = 1024
	stepsPerRow = 10  // to make and print the row of an empty bucket
	stepsPerGap = 400 // to find the samples on both sides of it
)

// Run appends the rows for v to dst: its samples if kind is 0, or else one row per bucket.
// latest is empty, or one more sample that is newer than all of v.
func (q *Query) Run(dst []Sample, v View, latest []Sample, kind Aggregator) []Sample {
	r := runner{Query: q, view: v, rows: dst, left: q.Count, state: Accumulator{Kind: kind}}
	if q.From > q.To {
		return dst
	}
	latest = slices.Clone(latest[before(latest, q.From):upTo(latest, q.To)])
	r.viewEnd = math.MaxInt64
	if len(latest) > 0 {
		r.viewEnd = latest[0].Time - 1
	}
	from, to := q.From, q.To
	if q.Times != nil {
		from, to = max(from, q.Times[0]), min(to, q.Times[len(q.Times)-1])
	}
	if q.Reverse {
		r.take(latest)
	}
	v.Scan(from, to, q.Reverse, r.take)
	if !q.Reverse {
		r.take(latest)
	}
	if kind != 0 && r.wanted() {
		r.finish()
	}
	r.drain()
	return r.rows
}

func (q *Query) rejects(s Sample) bool {
	_, listed := slices.BinarySearch(q.Times, s.Time)
	return q.Times != nil && !listed || q.ByValue && !(q.Min <= s.Value && s.Value <= q.Max)
}

// gap is two samples with only NaN between them. The zero value covers no time.
type gap struct{ left, right Sample }

func (g gap) at(t int64) float64 { return interpolate(g.left, g.right, t).Value }

// runner is one run of a query. "Next" and "previous" follow the query's direction.
type runner struct {
	*Query
	view View
	rows []Sample
	left int // rows that may still be added

	state       Accumulator
	started     bool
	first, last int64   // the times of the current bucket
	carried     float64 // the value of the last row

	gap     gap   // the last one that the scan has crossed
	viewEnd int64 // later samples are not in the view
}

func (r *runner) wanted() bool { return r.left > 0 && !r.Budget.Spent() }

func (r *runner) add(rows ...Sample) {
	rows = rows[:min(len(rows), r.left)]
	room, ok := budget.Grow(r.Budget, r.rows, len(rows))
	if !ok {
		return
	}
	r.rows = append(room, rows...)
	r.left -= len(rows)
	if len(r.rows) >= drainRows {
		r.drain()
	}
}

func (r *runner) drain() {
	if r.Drain != nil {
		r.Drain(r.rows)
		r.rows = r.rows[:0]
	}
}

func (r *runner) take(run []Sample) (more bool) {
	if r.Times != nil || r.ByValue {
		run = slices.DeleteFunc(run, r.rejects)
	}
	switch r.state.Kind {
	case 0:
		r.add(run...)
		return r.wanted()
	case TWA:
		run = slices.DeleteFunc(run, func(s Sample) bool { return math.IsNaN(s.Value) })
	}
	for len(run) > 0 && r.wanted() {
		if !r.started || r.outside(run[0]) {
			r.advance(run[0])
		}
		n := r.inBucket(run)
		r.state.Add(run[:n])
		run = run[n:]
	}
	return r.wanted()
}

func (r *runner) outside(s Sample) bool { return s.Time > r.last || s.Time < r.first }

// inBucket counts the samples that are in the current bucket, by a galloping search.
func (r *runner) inBucket(run []Sample) int {
	n := 1
	for n < len(run) && !r.outside(run[n]) {
		n *= 4
	}
	return sort.Search(min(n, len(run)), func(i int) bool { return r.outside(run[i]) })
}

// edges returns the times at which the query enters and leaves a bucket.
func (r *runner) edges(first, last int64) (in, out int64) {
	in, out = max(first, r.From), min(later(last, 1), r.To)
	if r.Reverse {
		return out, in
	}
	return in, out
}

// advance ends the current bucket and begins that of s.
func (r *runner) advance(s Sample) {
	first, last := r.Buckets.Around(s.Time)
	in, _ := r.edges(first, last)
	if r.started {
		_, out := r.edges(r.first, r.last)
		r.state.succeed(s, out)
		r.emit()
		r.noteGap(s)
		r.fill(min(r.last, last), max(r.first, first)-1)
		r.state.restart(in)
	} else if r.carried = math.NaN(); r.state.Kind == TWA {
		r.fillBeyond(first, last, r.Reverse)
		if previous, ok := r.view.neighbor(s.Time, r.Reverse); ok {
			r.state.precede(previous, in)
		}
	}
	r.started, r.first, r.last = true, first, last
}

// finish ends the last bucket. Only a TWA knows values beyond the samples in the range.
func (r *runner) finish() {
	switch weighted := r.state.Kind == TWA; {
	case weighted && r.started:
		if next, ok := r.view.neighbor(r.state.Previous.Time, !r.Reverse); ok {
			_, out := r.edges(r.first, r.last)
			r.state.succeed(next, out)
		}
		r.emit()
		r.fillBeyond(r.first, r.last, !r.Reverse)
	case weighted:
		r.fill(r.From-1, r.To)
	case r.started:
		r.emit()
	}
}

func (r *runner) emit() {
	if r.state.N == 0 {
		r.fill(r.first-1, r.last)
		return
	}
	r.carried = r.state.Value()
	r.add(Sample{Time: later(r.first, r.Offset), Value: r.carried})
}

// fillBeyond fills the part of the range that lies after or before a bucket.
func (r *runner) fillBeyond(first, last int64, after bool) {
	if after {
		r.fill(last, r.To)
	} else {
		r.fill(r.From-1, first-1)
	}
}

// noteGap remembers the gap of a TWA between the current bucket and next, which saves a search. A
// filter may hide samples in it, and the latest sample of a compaction is not in the view.
func (r *runner) noteGap(next Sample) {
	if r.state.Kind != TWA || r.Times != nil || r.ByValue {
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
	left, hasLeft := r.view.neighbor(t+1, false)
	right, hasRight := r.view.neighbor(t, true)
	return gap{left, right}, hasLeft && hasRight
}

// fill adds the rows of the empty buckets that cover the times (after, to].
func (r *runner) fill(after, to int64) {
	if !r.Empty || after >= to {
		return
	}
	v := r.state.Kind.OfNothing()
	var around gap
	switch r.state.Kind {
	case Last:
		v = r.carried
	case TWA:
		var found bool
		around, found = r.gapAfter(after)
		if !found {
			return
		}
	}
	rows := min((to-after-1)/r.Buckets.Duration, int64(r.left)-1) + 1
	r.Budget.Work(budget.Product(rows, stepsPerRow))
	for after < to && r.wanted() {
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
			v = (around.at(in) + around.at(out)) / 2
		}
		r.add(Sample{Time: later(first, r.Offset), Value: v})
	}
}
