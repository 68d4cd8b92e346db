package series

import (
	"math"
	"slices"
	"sort"
)

// This file aggregates the buckets of a query. It always fills them forwards, as a rule does. So a reverse query, a
// forward query and a compaction agree to the last digit.

func (r *runner) aggregate() {
	r.neighbors = newNeighbors()
	r.last = math.MaxInt64 // so that the first bucket is never taken as adjacent
	from, to := r.From, r.To
	if r.Empty {
		from, to = r.extent()
	}
	if r.Reverse {
		r.aggregateInReverse(from, to)
	} else {
		r.aggregateSpan(from, to)
	}
}

// The largest span that a reverse query aggregates at once.
const (
	spanChunks       = 16
	spanEmptyBuckets = 1024
)

// aggregateInReverse goes back in spans of whole buckets, and reverses the rows of each. The spans grow, because a
// query often wants only the newest rows.
func (r *runner) aggregateInReverse(from, to int64) {
	w := workspaces.Get().(*workspace)
	defer workspaces.Put(w)
	r.pending = w.samples[:0]

	for chunks := 1; from <= to && r.wantsMore(); chunks = min(2*chunks, spanChunks) {
		start := max(from, r.spanStart(to, chunks))
		r.aggregateSpan(start, to)
		slices.Reverse(r.pending)
		r.add(r.pending...)
		r.pending = r.pending[:0]
		to = start - 1
	}
}

// spanStart is the start of a span that ends at time to, and covers about that many chunks.
func (r *runner) spanStart(to int64, chunks int) int64 {
	var t int64
	if _, end := overlapping(r.view.chunks, 0, to); end >= chunks {
		t = r.view.chunks[end-chunks].First
	}
	most := int64(min(r.left, spanEmptyBuckets))
	if r.Empty && (to-t)/r.Buckets.Duration >= most {
		t = to - (most-1)*r.Buckets.Duration
	}
	first, _ := r.Buckets.Around(t)
	return first
}

// aggregateSpan emits the buckets that cover [from, to], oldest first.
func (r *runner) aggregateSpan(from, to int64) {
	r.started, r.done = false, from-1
	r.view.Scan(from, to, false, r.take)
	if r.started && r.wantsMore() {
		r.endBucket()
	}
	if r.Empty {
		r.fillUpTo(to)
	}
}

// take aggregates the next samples. It overwrites run.
func (r *runner) take(run []Sample) (more bool) {
	// With NaN removed, the first sample of a bucket is the next value that the previous bucket needs, which saves a
	// search.
	linked := r.state.Kind == TWA || r.state.Kind == Last && r.Empty
	if linked && !r.Occupied {
		run = slices.DeleteFunc(run, isNaN)
	}

	for len(run) > 0 && r.wantsMore() {
		if r.started && run[0].Time > r.last {
			if linked && r.state.n > 0 && !isNaN(run[0]) {
				r.neighbors.link(r.state.kept, run[0])
			}
			r.endBucket()
		}
		if !r.started {
			r.beginBucket(run[0].Time)
		}
		n := r.inBucket(run)
		r.state.add(run[:n])
		run = run[n:]
	}
	return r.wantsMore()
}

// inBucket counts the samples at the start of run that are in the current bucket. It uses a galloping search, because
// a bucket may have one sample or all of them.
func (r *runner) inBucket(run []Sample) int {
	n := 1
	for n < len(run) && run[n].Time <= r.last {
		n *= 4
	}
	return sort.Search(min(n, len(run)), func(i int) bool { return run[i].Time > r.last })
}

// edges returns the interval over which the bucket [first, last] computes its time-weighted average, clipped to the
// query's range.
func (r *runner) edges(first, last int64) (from, to int64) {
	return max(first, r.From), min(later(last, 1), r.To)
}

// beginBucket begins the bucket whose first sample is at time t.
func (r *runner) beginBucket(t int64) {
	r.started = true
	if adjacent := r.last < t && t-r.last <= r.Buckets.Duration; adjacent { // the usual case needs no division
		r.first, r.last = r.last+1, later(r.last, r.Buckets.Duration)
	} else {
		r.first, r.last = r.Buckets.Around(t)
	}
	if r.Empty {
		r.fillUpTo(r.first - 1)
	}

	r.state = Accumulator{Kind: r.state.Kind}
	if r.state.Kind != TWA {
		return
	}
	if previous, ok := r.numberBefore(t); ok {
		edge, _ := r.edges(r.first, r.last)
		r.state.setSampleBefore(previous, edge)
	}
}

// endBucket emits the current bucket. If none of its samples counted, it is an empty one.
func (r *runner) endBucket() {
	r.started = false
	if r.state.n != 0 {
		r.emit(r.first, r.last, r.bucketValue())
	} else if r.Occupied {
		g := r.gapBetween(max(r.first, r.From)-1, min(r.last, r.To))
		r.emit(r.first, r.last, r.emptyValue(g, r.first, r.last))
	}
}

func (r *runner) bucketValue() float64 {
	if r.state.Kind != TWA {
		return r.state.value()
	}
	next, ok := r.numberAfter(r.state.kept.Time)
	if !ok {
		return r.state.value()
	}
	_, edge := r.edges(r.first, r.last)
	return r.state.averageBefore(next, edge)
}

// emit makes the row of the bucket [first, last].
func (r *runner) emit(first, last int64, value float64) {
	r.done = last
	row := Sample{Time: later(first, r.Offset), Value: value}
	if r.Reverse {
		r.pending = append(r.pending, row)
	} else {
		r.add(row)
	}
}
