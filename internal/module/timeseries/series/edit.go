package series

import (
	"math"
	"slices"

	"sigrun/internal/module/timeseries/chunk"
	"sigrun/internal/sys/offheap"
)

// Sizes in samples. A merge stays below fullChunk+smallChunk, which a chunk can hold.
const (
	maxTail    = 64
	smallChunk = 192
	fullChunk  = 512
)

// Outcome is what Put did.
type Outcome uint8

// The outcomes. Only the first two change the series.
const (
	Appended Outcome = iota
	Amended          // a late sample, or another value for a time
	Unchanged
	Refused // by the policy
	Expired // before the retention
)

// Ignores reports whether x is too close to the newest sample to be worth keeping.
func (s Series) Ignores(x Sample) bool {
	return x.Time >= s.last.Time && x.Time-s.last.Time <= s.options.IgnoreTime &&
		math.Abs(x.Value-s.last.Value) <= s.options.IgnoreValue && s.stored > 0 && s.source.len == 0
}

// Put adds a sample. p decides if its time is taken. The rules are left to the caller.
func (s Series) Put(x Sample, p Policy) Outcome {
	if x.Time < s.Floor() {
		return Expired
	}
	if s.tail.len >= maxTail {
		s.seal()
	}
	if x.Time <= s.last.Time && s.stored > 0 {
		return s.amend(x, p)
	}
	countAppend(s)
	if n := s.tail.len; n < s.tail.cap {
		s.tail.len++
		s.tail.all(s.heap)[n] = x
	} else {
		s.tail.replace(s.heap, n, n, x)
	}
	s.last, s.stored = x, s.stored+1
	return Appended
}

// seal compresses the tail.
func (s Series) seal() {
	w := workspaces.Get().(*workspace)
	defer workspaces.Put(w)
	chunks := s.chunks.all(s.heap)
	i, n := len(chunks), s.tail.len
	for ; i > 0 && n < fullChunk && chunks[i-1].Len() < smallChunk; i-- {
		n += chunks[i-1].Len()
	}
	if n < fullChunk {
		i = len(chunks)
	}
	samples := w.samples[:0]
	for _, c := range chunks[i:] {
		samples = w.decode(s.heap.Space(), c, len(samples))
	}
	samples = append(samples, s.tail.all(s.heap)...)
	s.stored, s.tail.len = s.stored-s.tail.len, 0
	n = w.encodeSnugly(samples)
	s.splice(i, len(chunks), s.newChunk(w, samples[:n]))
	s.rewrite(w, i+1, i+1, samples[n:])
}

// encodeSnugly encodes the first n samples. It leaves some out if the others then fill a
// smaller class of blocks. For values that hardly compress, that saves more than the encoding does.
func (w *workspace) encodeSnugly(samples []Sample) (n int) {
	const step = 32 // bytes
	w.encoded = w.codec.Append(w.encoded[:0], samples)
	size := len(w.encoded)
	if size < 2048 || offheap.RoundUp(size)-size < 2*step {
		return len(samples)
	}
	smaller := size
	for offheap.RoundUp(smaller) > size {
		smaller -= step
	}
	n = len(samples) * (offheap.RoundUp(smaller) - step/2) / size
	w.encoded = w.codec.Append(w.encoded[:0], samples[:n])
	return n
}

// newChunk stores the samples that w has just encoded.
func (s Series) newChunk(w *workspace, samples []Sample) Chunk {
	c := describe(samples, len(w.encoded))
	c.setRef(s.allocChunk(w.encoded))
	s.stored += len(samples)
	return c
}

// splice replaces the chunks [i, j) by new ones.
func (s Series) splice(i, j int, with ...Chunk) {
	for _, c := range s.chunks.all(s.heap)[i:j] {
		s.stored -= c.Len()
		s.freeChunk(c)
	}
	s.chunks.replace(s.heap, i, j, with...)
}

// rewrite replaces the chunks [i, j) by those of samples.
func (s Series) rewrite(w *workspace, i, j int, samples []Sample) {
	switch n := len(samples); {
	case n == 0:
		s.splice(i, j)
	case n > chunk.MaxSamples:
		s.rewrite(w, i, j, samples[:n/2])
		s.rewrite(w, i+1, i+1, samples[n/2:])
	default:
		w.encoded = w.codec.Append(w.encoded[:0], samples)
		s.splice(i, j, s.newChunk(w, samples))
	}
}

// amend is Put for a sample that is not the newest.
func (s Series) amend(x Sample, p Policy) Outcome {
	w := workspaces.Get().(*workspace)
	defer workspaces.Put(w)
	chunks, samples := s.chunks.all(s.heap), s.tail.all(s.heap)
	k, _ := overlapping(chunks, x.Time, x.Time)
	if k < len(chunks) {
		samples = w.decode(s.heap.Space(), chunks[k], 0)
	}
	i, j := before(samples, x.Time), upTo(samples, x.Time)
	if i < j {
		var ok bool
		if x.Value, ok = p.resolve(samples[i].Value, x.Value); !ok {
			return Refused
		}
		if math.Float64bits(x.Value) == math.Float64bits(samples[i].Value) {
			return Unchanged
		}
	}
	if k < len(chunks) {
		s.rewrite(w, k, k+1, slices.Replace(samples, i, j, x))
	} else {
		s.tail.replace(s.heap, i, j, x)
		s.stored += 1 - (j - i)
	}
	if x.Time == s.last.Time {
		s.last = x
	}
	return Amended
}

// Delete removes the samples in [from, to] and returns their number, hidden ones included.
func (s Series) Delete(from, to int64) int {
	n := s.stored
	s.remove(from, to)
	if from <= s.last.Time && s.last.Time <= to {
		s.last = Sample{}
		v := s.View()
		v.Scan(0, math.MaxInt64, true, func(run []Sample) bool {
			s.last = run[0]
			return false
		})
	}
	s.SetUntrimmed(s.untrimmed)
	return n - s.stored
}

func (s Series) remove(from, to int64) {
	if from > to {
		return
	}
	tail := s.tail.all(s.heap)
	i, j := before(tail, from), upTo(tail, to)
	s.tail.replace(s.heap, i, j)
	s.stored -= j - i
	i, j = overlapping(s.chunks.all(s.heap), from, to)
	if j-i > 2 {
		s.splice(i+1, j-1)
		j = i + 2
	}
	w := workspaces.Get().(*workspace)
	defer workspaces.Put(w)
	for ; j > i; j-- {
		samples := w.decode(s.heap.Space(), s.chunks.all(s.heap)[j-1], 0)
		s.rewrite(w, j-1, j, slices.Delete(samples, before(samples, from), upTo(samples, to)))
	}
}
