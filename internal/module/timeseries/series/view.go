package series

import (
	"math"
	"slices"
	"sort"

	"sigrun/internal/module/timeseries/chunk"
	"sigrun/internal/sys/offheap"
)

// Sample is a value at a time in milliseconds, which is never negative.
type Sample = chunk.Sample

// sampleBytes is the size of a Sample that is not compressed.
const sampleBytes = 16

// before is the number of samples before time t.
func before(samples []Sample, t int64) int {
	if len(samples) == 0 || samples[0].Time >= t {
		return 0
	}
	return sort.Search(len(samples), func(i int) bool { return samples[i].Time >= t })
}

// upTo is the number of samples up to time t.
func upTo(samples []Sample, t int64) int {
	if len(samples) == 0 || samples[len(samples)-1].Time <= t {
		return len(samples)
	}
	return before(samples, t+1)
}

// within returns the range [i, j) of the samples whose times are in [from, to].
func within(samples []Sample, from, to int64) (i, j int) {
	return before(samples, from), upTo(samples, to)
}

// View reads the samples of a series within its retention. It is valid until the series changes, unless it is
// detached (see [Series.Detach]).
type View struct {
	space  *offheap.Space
	chunks []Chunk
	tail   []Sample
	floor  int64 // earlier samples are hidden
	stored int   // samples, hidden ones included
	loan   *loan // the chunks shared with the series, if the view is detached

	// Query.Run sets these for the running query.
	pacer  Pacer
	filter *Filter
}

// Pacer is called during a long query with the work done, in budget steps. It may pause the query, after it has
// detached the view that is being read. It returns false once the query has to end.
type Pacer func(steps int) (more bool)

// Spend calls p, unless it is nil.
func (p Pacer) Spend(steps int) (more bool) { return p == nil || p(steps) }

// Scan visits the samples in [from, to] in runs, until visit returns false. With reverse, the newest sample comes
// first. A run is not empty. visit may overwrite it but must not keep it.
func (v *View) Scan(from, to int64, reverse bool, visit func(run []Sample) bool) {
	from, to = v.filter.narrow(max(from, v.floor), to)
	if from > to {
		return
	}
	w := workspaces.Get().(*workspace)
	defer workspaces.Put(w)

	// The runs are the chunks [first, end), and the tail in the place of chunk end.
	first, end := overlapping(v.chunks, from, to)
	for step := 0; step <= end-first; step++ {
		k := first + step
		if reverse {
			k = end - step
		}
		run := v.tail
		if k < end {
			run = v.decode(w, v.chunks[k])
		}
		work := len(run)
		i, j := within(run, from, to)
		run = run[i:j]
		if k == end {
			run = append(w.samples[:0], run...) // visit must not overwrite the tail
		}

		if v.filter != nil {
			run = slices.DeleteFunc(run, v.filter.rejects)
		}
		if reverse {
			slices.Reverse(run)
		}
		stopped := len(run) > 0 && !visit(run)
		if !v.pacer.Spend(work) || stopped {
			return
		}
	}
}

func (v *View) decode(w *workspace, c Chunk) []Sample {
	if v.loan != nil {
		return v.loan.decode(w, c)
	}
	return w.decode(v.space, c, 0)
}

// Narrowed returns a view that has at least the samples in [from, to], and costs less to detach. It is good only for
// queries within these times.
func (v View) Narrowed(from, to int64) View {
	first, end := overlapping(v.chunks, max(from, v.floor), to)
	v.chunks = v.chunks[first:end]
	i, j := within(v.tail, from, to)
	v.tail = v.tail[i:max(i, j)]
	return v
}

// Append appends the first n samples from a time on to dst, or as many as there are.
func (v *View) Append(dst []Sample, from int64, n int) []Sample {
	v.Scan(from, math.MaxInt64, false, func(run []Sample) bool {
		dst = append(dst, run[:min(n, len(run))]...)
		n -= len(run)
		return n > 0
	})
	return dst
}

// Extend adds samples to v, but not to its series. They must be newer than all that v has.
func (v *View) Extend(newest []Sample) { v.tail = append(slices.Clip(v.tail), newest...) }

// find returns the first sample in [from, to] that counts for kind, or with reverse the last one.
func (v *View) find(from, to int64, reverse bool, kind Aggregator) (s Sample, found bool) {
	v.Scan(from, to, reverse, func(run []Sample) bool {
		i := slices.IndexFunc(run, func(s Sample) bool { return kind.takes(s.Value) })
		if i >= 0 {
			s, found = run[i], true
		}
		return !found
	})
	return s, found
}

// firstNumber returns the first sample in (after, to] that is not NaN.
func (v *View) firstNumber(after, to int64) (s Sample, found bool) {
	if after >= to {
		return s, false
	}
	return v.find(after+1, to, false, Count)
}

// lastNumber returns the last sample in [from, before) that is not NaN.
func (v *View) lastNumber(from, before int64) (s Sample, found bool) {
	return v.find(from, before-1, true, Count)
}

// WithHidden returns a view of all samples in memory, also those before the retention.
func (v View) WithHidden() View {
	v.floor = 0
	return v
}

// Len is the number of samples, without the hidden ones. It decodes at most one chunk.
func (v *View) Len() int {
	n := v.stored
	var from int64 // the hidden samples from here on are not subtracted yet
	for _, c := range v.chunks {
		if c.Last >= v.floor {
			break
		}
		n -= c.Len()
		from = c.Last + 1
	}
	all := v.WithHidden()
	all.Scan(from, v.floor-1, false, func(run []Sample) bool {
		n -= len(run)
		return true
	})
	return n
}

// lenFrom is the number of stored samples from time t on.
func (v View) lenFrom(t int64) int {
	v.floor = t
	return v.Len()
}

// oldest is the time of the first stored sample, of which there must be one.
func (v *View) oldest() int64 { return v.Chunk(0).First }

// samplesPerStep is how many samples are decoded and aggregated in one step of a budget.
const samplesPerStep = 2

// Steps is about the work of aggregating the samples in [from, to]. It decodes nothing.
func (v *View) Steps(from, to int64) int {
	i, j := overlapping(v.chunks, max(from, v.floor), to)
	n := len(v.tail)
	for _, c := range v.chunks[i:j] {
		n += c.Len()
	}
	return n / samplesPerStep
}

// NumChunks is the number of chunks. The newest samples, which are not compressed yet, count as one.
func (v *View) NumChunks() int { return max(1, len(v.chunks)+min(1, len(v.tail))) }

// Chunk describes chunk i. For an empty series, First and Last are -1.
func (v *View) Chunk(i int) Chunk {
	switch {
	case i < len(v.chunks):
		return v.chunks[i]
	case len(v.tail) > 0:
		return describe(v.tail, sampleBytes*len(v.tail))
	}
	return Chunk{First: -1, Last: -1}
}
