package series

import (
	"math"
	"slices"

	"sigrun/internal/memory/budget"
)

// Query selects samples and may aggregate them. Its result is a list of rows, each a time and a value.
type Query struct {
	From, To int64 // both included
	Reverse  bool  // the same rows, but the newest comes first
	Count    int   // maximum number of rows; at least 1
	Filter

	Buckets Buckets
	Offset  int64 // milliseconds from a bucket's start to the timestamp of its row
	Empty   bool  // empty buckets between samples get rows too
	// Occupied gives a row to each bucket that has a sample, even if none of its samples counts for the aggregator.
	Occupied bool

	// Budget pays for the rows, and for any work beyond one pass over the samples. Once it is spent, the result is
	// incomplete. It may be nil.
	Budget *budget.Budget
	// Drain, unless nil, takes the rows in batches, and Run returns none. It must not keep them.
	Drain func(rows []Sample)
	// Pacer may be nil. Once it has ended the query, the result is incomplete.
	Pacer Pacer
}

// Filter hides samples from a query, as if the series did not have them. The zero value hides none.
type Filter struct {
	Times    []int64 // only samples at these times count; sorted, or nil for any time
	ByValue  bool    // only values in [Min, Max] count, and so no NaN
	Min, Max float64
}

func (f *Filter) rejects(s Sample) bool {
	if f.Times != nil {
		if _, listed := slices.BinarySearch(f.Times, s.Time); !listed {
			return true
		}
	}
	inRange := f.Min <= s.Value && s.Value <= f.Max
	return f.ByValue && !inRange
}

// narrow returns the part of [from, to] in which f may accept samples. f may be nil.
func (f *Filter) narrow(from, to int64) (int64, int64) {
	if f == nil || f.Times == nil {
		return from, to
	}
	return max(from, f.Times[0]), min(to, f.Times[len(f.Times)-1])
}

const (
	drainRows      = 1024 // the size of a batch for Query.Drain
	stepsPerBucket = 3    // budget cost of ending a bucket and beginning the next
)

// LooksBeyondRange reports whether samples before From or after To can change the rows of an aggregator. With
// Occupied they always can.
func (q *Query) LooksBeyondRange(kind Aggregator) bool {
	return kind == TWA || kind != None && q.Empty
}

// Run appends the rows for v to dst: its samples if kind is None, or else one row for each bucket.
func (q *Query) Run(dst []Sample, v *View, kind Aggregator) []Sample {
	if q.From > q.To {
		return dst
	}
	v.pacer, v.filter = q.Pacer, nil
	if q.Times != nil || q.ByValue {
		v.filter = new(q.Filter)
	}

	r := runner{Query: q, view: v, rows: dst, left: q.Count, state: Accumulator{Kind: kind}}
	if kind == None {
		v.Scan(q.From, q.To, q.Reverse, r.addSamples)
	} else {
		r.aggregate()
	}
	r.drain()
	return r.rows
}

// runner is one run of a query.
type runner struct {
	*Query
	view *View
	rows []Sample
	left int // rows that may still be added

	state       Accumulator // aggregate of the current bucket
	started     bool        // there is a current bucket
	first, last int64       // first and last millisecond of the current bucket
	done        int64       // the buckets up to this time have their rows
	pending     []Sample    // rows that have yet to be reversed
	neighbors   neighbors
}

func (r *runner) wantsMore() bool { return r.left > 0 && !r.Budget.Spent() }

func (r *runner) addSamples(run []Sample) (more bool) {
	r.add(run...)
	return r.wantsMore()
}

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

func isNaN(s Sample) bool { return math.IsNaN(s.Value) }
