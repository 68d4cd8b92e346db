package series

import (
	"math"
	"slices"
	"sort"

	"sigrun/internal/sys/budget"
)

// Query selects samples and may aggregate them. Its result is a list of rows, each a time and a value.
type Query struct {
	From, To int64   // both included
	Reverse  bool    // the newest row comes first
	Count    int     // the most rows; at least 1
	Times    []int64 // only samples at these times count; sorted, or nil for any time
	ByValue  bool    // only values in [Min, Max] count
	Min, Max float64

	Buckets Buckets
	Offset  int64 // from the start of a bucket to the time of its row
	Empty   bool  // empty buckets between samples get rows too

	// Budget pays for the rows, and for any work beyond one pass over the samples. Once it is spent, the result is
	// incomplete. It may be nil.
	Budget *budget.Budget
	// Drain, unless nil, takes the rows in batches, and Run returns none. It must not keep them.
	Drain func(rows []Sample)
	// Pacer may be nil. Once it has ended the query, the result is incomplete.
	Pacer Pacer
}

const (
	drainRows      = 1024 // the size of a batch for Query.Drain
	stepsPerBucket = 3    // to end a bucket and begin the next
)

// Run appends the rows for v to dst: its samples if kind is None, or else one row for each bucket. latest is empty, or
// has one more sample, which is newer than all of v.
func (q *Query) Run(dst []Sample, v *View, latest []Sample, kind Aggregator) []Sample {
	if q.From > q.To {
		return dst
	}
	v.pacer = q.Pacer
	r := runner{Query: q, view: v, rows: dst, left: q.Count, state: Accumulator{Kind: kind}, viewEnd: math.MaxInt64}
	i, j := within(latest, q.From, q.To)
	latest = slices.Clone(latest[i:j]) // take overwrites its argument
	if len(latest) > 0 {
		r.viewEnd = latest[0].Time - 1
	}
	from, to := q.From, q.To
	if q.Times != nil {
		from = max(from, q.Times[0])
		to = min(to, q.Times[len(q.Times)-1])
	}

	if q.Reverse {
		r.take(latest)
	}
	v.Scan(from, to, q.Reverse, r.take)
	if !q.Reverse {
		r.take(latest)
	}

	if kind != None && r.wantsMore() {
		r.finish()
	}
	r.drain()
	return r.rows
}

func (q *Query) filters() bool { return q.Times != nil || q.ByValue }

// rejects reports whether a filter leaves s out. That by value leaves out NaN.
func (q *Query) rejects(s Sample) bool {
	if q.Times != nil {
		if _, listed := slices.BinarySearch(q.Times, s.Time); !listed {
			return true
		}
	}
	inRange := q.Min <= s.Value && s.Value <= q.Max
	return q.ByValue && !inRange
}

// runner is one run of a query. In its methods, "next" and "previous" follow the query's direction.
type runner struct {
	*Query
	view *View
	rows []Sample
	left int // rows that may still be added

	state       Accumulator // of the current bucket
	started     bool        // there is a current bucket
	first, last int64       // its times
	carried     float64     // the value of the last row, which Last repeats in empty buckets

	gap     gap   // the last one that the scan has crossed
	viewEnd int64 // later samples are not in the view
}

// direction is the one in which the query reads.
func (r *runner) direction() direction { return direction(!r.Reverse) }

func (r *runner) wantsMore() bool { return r.left > 0 && !r.Budget.Spent() }

// add adds rows to the result, as far as Count and the budget allow.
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
	if !r.Pacer.Spend(stepsPerBucket) {
		r.left = 0
	}
}

func (r *runner) drain() {
	if r.Drain != nil {
		r.Drain(r.rows)
		r.rows = r.rows[:0]
	}
}

// take filters and aggregates the next samples. It overwrites run.
func (r *runner) take(run []Sample) (more bool) {
	if r.filters() {
		run = slices.DeleteFunc(run, r.rejects)
	}
	switch r.state.Kind {
	case None:
		r.add(run...)
		return r.wantsMore()
	case TWA:
		run = slices.DeleteFunc(run, func(s Sample) bool { return math.IsNaN(s.Value) })
	}

	for len(run) > 0 && r.wantsMore() {
		if !r.started {
			r.beginFirstBucket(run[0])
		} else if r.outside(run[0]) {
			r.beginNextBucket(run[0])
		}
		n := r.inBucket(run)
		r.state.Add(run[:n])
		run = run[n:]
	}
	return r.wantsMore()
}

func (r *runner) outside(s Sample) bool { return s.Time > r.last || s.Time < r.first }

// inBucket counts the samples at the start of run that are in the current bucket. It uses a galloping search, because
// a bucket may have one sample or all of them.
func (r *runner) inBucket(run []Sample) int {
	n := 1
	for n < len(run) && !r.outside(run[n]) {
		n *= 4
	}
	return sort.Search(min(n, len(run)), func(i int) bool { return r.outside(run[i]) })
}

// edges returns the times at which the query enters and leaves the bucket [first, last].
func (r *runner) edges(first, last int64) (in, out int64) {
	in = max(first, r.From)
	out = min(later(last, 1), r.To)
	if r.Reverse {
		return out, in
	}
	return in, out
}

// beginFirstBucket begins the bucket of s, the first sample that counts.
func (r *runner) beginFirstBucket(s Sample) {
	r.started = true
	r.first, r.last = r.Buckets.Around(s.Time)
	r.carried = math.NaN()
	if r.state.Kind != TWA {
		return
	}

	behind := !r.direction()
	r.fillBeyondBucket(behind)
	if previous, ok := r.view.neighbor(s.Time, behind); ok {
		in, _ := r.edges(r.first, r.last)
		r.state.setSampleBefore(previous, in)
	}
}

// beginNextBucket ends the current bucket and begins that of s.
func (r *runner) beginNextBucket(s Sample) {
	_, out := r.edges(r.first, r.last)
	r.state.setSampleAfter(s, out)
	r.emit()

	first, last := r.Buckets.Around(s.Time)
	r.noteGap(s)
	r.fill(min(r.last, last), max(r.first, first)-1) // between the two buckets, whichever is earlier

	in, _ := r.edges(first, last)
	r.state.restart(in)
	r.first, r.last = first, last
}

// finish ends the last bucket. Only a TWA knows values beyond the samples in the range.
func (r *runner) finish() {
	weighted := r.state.Kind == TWA
	switch {
	case weighted && r.started:
		if next, ok := r.view.neighbor(r.state.Previous.Time, r.direction()); ok {
			_, out := r.edges(r.first, r.last)
			r.state.setSampleAfter(next, out)
		}
		r.emit()
		r.fillBeyondBucket(r.direction())
	case weighted:
		r.fill(r.From-1, r.To)
	case r.started:
		r.emit()
	}
}

// emit adds the row of the current bucket. A bucket in which no sample counted is empty.
func (r *runner) emit() {
	if r.state.N == 0 {
		r.fill(r.first-1, r.last)
		return
	}
	r.carried = r.state.Value()
	r.add(Sample{Time: later(r.first, r.Offset), Value: r.carried})
}
