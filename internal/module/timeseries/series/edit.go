package series

import (
	"math"
	"slices"

	"sigrun/internal/module/timeseries/chunk"
)

// Sizes in samples. A merge stays below fullChunk+smallChunk, which a chunk can hold.
const (
	maxTail    = 64
	smallChunk = 192
	fullChunk  = 512
)

// Outcome is what Put did.
type Outcome uint8

// The values of Outcome.
const (
	Appended  Outcome = iota // the sample is the newest
	Amended                  // the sample was out of order, or replaced a value
	Unchanged                // the policy kept the old value
	Refused                  // the duplicate policy rejected the sample
	Expired                  // the sample is older than the retention period
)

// Changed reports whether the series has changed.
func (o Outcome) Changed() bool { return o <= Amended }

// Ignores reports whether x is too close to the newest sample, in time and in value, to be worth keeping. The
// destination of a rule ignores nothing.
func (s Series) Ignores(x Sample) bool {
	soon := x.Time >= s.last.Time && x.Time-s.last.Time <= s.options.IgnoreTime
	if !soon || s.stored == 0 || s.source.len > 0 {
		return false
	}
	return math.Abs(x.Value-s.last.Value) <= s.options.IgnoreValue
}

// Put adds a sample. If its time already has one, p decides. The caller has to feed the rules.
func (s Series) Put(x Sample, p Policy) Outcome {
	if x.Time < s.Floor() {
		return Expired
	}
	if s.tail.len >= maxTail {
		s.compressTail()
	}
	if x.Time <= s.last.Time && s.stored > 0 {
		return s.amend(x, p)
	}

	s.trimIfDue()
	if n := s.tail.len; n < s.tail.cap {
		s.tail.len++
		s.tail.all(s.heap)[n] = x
	} else {
		s.tail.replace(s.heap, n, n, x)
	}
	s.last = x
	s.stored++
	return Appended
}

// compressTail turns the tail into a chunk, together with the small chunks before it if they make a full one.
func (s Series) compressTail() {
	w := workspaces.Get().(*workspace)
	defer workspaces.Put(w)

	chunks := s.chunks.all(s.heap)
	first := firstToMerge(chunks, s.tail.len)
	samples := w.samples[:0]
	for _, c := range chunks[first:] {
		samples = w.decode(s.heap.Space(), c, len(samples))
	}
	samples = append(samples, s.tail.all(s.heap)...)
	s.stored -= s.tail.len
	s.tail.len = 0

	n := w.encodeToFit(samples)
	s.splice(first, len(chunks), s.newChunk(w, samples[:n]))
	s.rewrite(w, first+1, first+1, samples[n:])
}

// firstToMerge returns the first of the small chunks at the end that make a full chunk together with n more samples.
// If they are too few, it returns len(chunks).
func firstToMerge(chunks []Chunk, n int) int {
	i := len(chunks)
	for ; i > 0 && n < fullChunk && chunks[i-1].Len() < smallChunk; i-- {
		n += chunks[i-1].Len()
	}
	if n < fullChunk {
		return len(chunks)
	}
	return i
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
	s.copyForViews(s.chunks.all(s.heap)[i:j])
	for _, c := range s.chunks.all(s.heap)[i:j] {
		s.stored -= c.Len()
		s.freeChunk(c)
	}
	s.chunks.replace(s.heap, i, j, with...)
}

// rewrite replaces the chunks [i, j) by a chunk of samples: by none if there are none, and by two if there are too
// many.
func (s Series) rewrite(w *workspace, i, j int, samples []Sample) {
	switch n := len(samples); {
	case n == 0:
		s.splice(i, j)
	case n > chunk.MaxSamples:
		s.rewrite(w, i, j, samples[:n/2])
		s.rewrite(w, i+1, i+1, samples[n/2:])
	default:
		w.encode(samples)
		s.splice(i, j, s.newChunk(w, samples))
	}
}

// amend stores a sample whose time is not after the newest one. If that time has a sample already, p decides which
// value stays.
func (s Series) amend(x Sample, p Policy) Outcome {
	w := workspaces.Get().(*workspace)
	defer workspaces.Put(w)

	chunks := s.chunks.all(s.heap)
	k, _ := overlapping(chunks, x.Time, x.Time)
	inTail := k == len(chunks)
	samples := s.tail.all(s.heap)
	if !inTail {
		samples = w.decode(s.heap.Space(), chunks[k], 0)
	}

	i, j := within(samples, x.Time, x.Time)
	if duplicate := i < j; duplicate {
		old := samples[i].Value
		kept, ok := p.resolve(old, x.Value)
		if !ok {
			return Refused
		}
		if math.Float64bits(kept) == math.Float64bits(old) {
			return Unchanged
		}
		x.Value = kept
	}

	if inTail {
		s.tail.replace(s.heap, i, j, x)
		s.stored += 1 - (j - i)
	} else {
		s.rewrite(w, k, k+1, slices.Replace(samples, i, j, x))
	}
	if x.Time == s.last.Time {
		s.last = x
	}
	return Amended
}

// Delete removes the samples in [from, to] and returns their number, hidden ones included.
func (s Series) Delete(from, to int64) int {
	had := s.stored
	s.remove(from, to)
	if from <= s.last.Time && s.last.Time <= to {
		s.last = Sample{} // this also lowers the floor, so that the scan sees hidden samples
		v := s.View()
		v.Scan(0, math.MaxInt64, true, func(run []Sample) bool {
			s.last = run[0]
			return false
		})
	}
	if s.stored == 0 {
		s.summaries.dropFrom(s.heap, 0)
	} else if s.stored < had {
		s.summaries.dropFrom(s.heap, from)
	}
	s.SetUntrimmed(s.untrimmed) // clamp untrimmed to the remaining samples
	return had - s.stored
}

// remove deletes the samples in [from, to], without updating s.last and s.untrimmed.
func (s Series) remove(from, to int64) {
	if from > to {
		return
	}
	i, j := within(s.tail.all(s.heap), from, to)
	s.tail.replace(s.heap, i, j)
	s.stored -= j - i

	// Only the first and the last chunk can keep samples. Those between them need no decoding.
	first, end := overlapping(s.chunks.all(s.heap), from, to)
	if end-first > 2 {
		s.splice(first+1, end-1)
		end = first + 2
	}
	w := workspaces.Get().(*workspace)
	defer workspaces.Put(w)
	for k := end - 1; k >= first; k-- {
		samples := w.decode(s.heap.Space(), s.chunks.all(s.heap)[k], 0)
		i, j := within(samples, from, to)
		s.rewrite(w, k, k+1, slices.Delete(samples, i, j))
	}
}

// Policy says what a second sample for the same time does. The numbers are those of RDB files, where 0 leaves the
// choice to the server.
type Policy uint8

// The values of Policy.
const (
	Block Policy = iota + 1 // refuses the second sample
	KeepLast
	KeepFirst
	KeepMin
	KeepMax
	KeepSum

	// Overwrite is KeepLast that also lets NaN replace a number. It is for compaction; no series has it as its own.
	Overwrite
)

var policyNames = [...]string{"", "block", "last", "first", "min", "max", "sum"}

// String is the name in lower case. Overwrite has none.
func (p Policy) String() string { return policyNames[p] }

// resolve returns the value to keep if v arrives for the time of old. ok is false if the policy refuses v.
//
// KeepFirst and KeepLast prefer a number to NaN. The policies that compute refuse to mix the two.
func (p Policy) resolve(old, v float64) (kept float64, ok bool) {
	computes := p == KeepMin || p == KeepMax || p == KeepSum
	switch {
	case p == Overwrite:
		return v, true
	case p == Block, computes && math.IsNaN(old) != math.IsNaN(v):
		return old, false
	case math.IsNaN(old):
		return v, true
	case math.IsNaN(v), p == KeepFirst, p == KeepMin && old < v, p == KeepMax && old > v:
		return old, true
	case p == KeepSum:
		return old + v, true
	}
	return v, true
}
