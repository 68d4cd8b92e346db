package series

import (
	"math"
	"slices"
	"sort"
	"sync"

	"sigrun/internal/module/timeseries/chunk"
	"sigrun/internal/sys/offheap"
)

// Sample is a value at a time in milliseconds, which is never negative.
type Sample = chunk.Sample

// Chunk describes a block of compressed samples, which never changes.
type Chunk struct {
	First, Last int64
	word        uint64 // the block (40 bits), its samples (10) and its bytes (14)
}

func (c Chunk) ref() offheap.Ref { return offheap.Ref(c.word & (1<<offheap.RefBits - 1)) }

func (c *Chunk) setRef(r offheap.Ref) { c.word = c.word>>offheap.RefBits<<offheap.RefBits | uint64(r) }

func describe(samples []Sample, size int) Chunk {
	return Chunk{samples[0].Time, samples[len(samples)-1].Time, uint64(len(samples)|size<<10) << offheap.RefBits}
}

// Len is the number of samples.
func (c Chunk) Len() int { return int(c.word >> offheap.RefBits & 1023) }

// Size is the number of bytes.
func (c Chunk) Size() int { return int(c.word >> (offheap.RefBits + 10)) }

// workspace is the room for one chunk in both forms.
type workspace struct {
	codec   chunk.Codec
	samples [chunk.MaxSamples + 1]Sample
	encoded []byte
}

var workspaces = sync.Pool{New: func() any { return new(workspace) }}

// decode puts the samples of c behind the first n of w, and returns them all.
func (w *workspace) decode(space *offheap.Space, c Chunk, n int) []Sample {
	w.codec.Decode(w.samples[n:n+c.Len()], space.Bytes(c.ref(), c.Size()))
	return w.samples[:n+c.Len()]
}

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

// overlapping returns the range of the chunks that may have samples in [from, to].
func overlapping(chunks []Chunk, from, to int64) (i, j int) {
	i = sort.Search(len(chunks), func(k int) bool { return chunks[k].Last >= from })
	return i, i + sort.Search(len(chunks)-i, func(k int) bool { return chunks[i+k].First > to })
}

// View reads the samples of a series within its retention. It is valid until the series changes.
type View struct {
	space  *offheap.Space
	chunks []Chunk
	tail   []Sample
	floor  int64 // earlier samples are hidden
	stored int   // samples, hidden ones included
}

// Scan visits the samples in [from, to] in runs, until visit returns false. A run is not empty.
// visit may overwrite it but must not keep it.
func (v *View) Scan(from, to int64, reverse bool, visit func(run []Sample) bool) {
	from = max(from, v.floor)
	if from > to {
		return
	}
	w := workspaces.Get().(*workspace)
	defer workspaces.Put(w)
	i, j := overlapping(v.chunks, from, to)
	for step := 0; step <= j-i; step++ {
		k, run := i+step, v.tail
		if reverse {
			k = j - step
		}
		if k < j {
			run = w.decode(v.space, v.chunks[k], 0)
		}
		run = run[before(run, from):upTo(run, to)]
		if k == j {
			run = append(w.samples[:0], run...)
		}
		if reverse {
			slices.Reverse(run)
		}
		if len(run) > 0 && !visit(run) {
			return
		}
	}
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

// neighbor returns the nearest sample after or before t that is not NaN.
func (v *View) neighbor(t int64, after bool) (s Sample, ok bool) {
	from, to := int64(0), t
	if after {
		from, to = t, math.MaxInt64
	}
	v.Scan(from, to, !after, func(run []Sample) bool {
		for i := 0; i < len(run) && !ok; i++ {
			s, ok = run[i], run[i].Time != t && !math.IsNaN(run[i].Value)
		}
		return !ok
	})
	return s, ok
}

// WithHidden returns a view of all samples in memory, also those before the retention.
func (v View) WithHidden() View {
	v.floor = 0
	return v
}

// Len is the number of samples.
func (v *View) Len() int {
	n, from := v.stored, int64(0)
	for _, c := range v.chunks {
		if c.Last >= v.floor {
			break
		}
		n, from = n-c.Len(), c.Last+1
	}
	all := v.WithHidden()
	all.Scan(from, v.floor-1, false, func(run []Sample) bool {
		n -= len(run)
		return true
	})
	return n
}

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

// Chunk describes chunk i. That of an empty series has the times -1.
func (v *View) Chunk(i int) Chunk {
	switch {
	case i < len(v.chunks):
		return v.chunks[i]
	case len(v.tail) > 0:
		return describe(v.tail, 16*len(v.tail))
	}
	return Chunk{First: -1, Last: -1}
}
