package series

import (
	"sort"
	"sync"

	"sigrun/internal/module/timeseries/chunk"
	"sigrun/internal/sys/offheap"
)

// Chunk is an entry of the directory. It describes a block of compressed samples, which never changes.
type Chunk struct {
	First, Last int64  // the times of its oldest and its newest sample
	word        uint64 // from the lowest bit up: the block's Ref, the number of samples, the number of bytes
}

// The parts of Chunk.word.
const (
	lenBits   = 10
	lenShift  = offheap.RefBits
	sizeShift = lenShift + lenBits
	refMask   = 1<<offheap.RefBits - 1
)

// describe returns the entry for samples that take size bytes, without a block.
func describe(samples []Sample, size int) Chunk {
	return Chunk{
		First: samples[0].Time,
		Last:  samples[len(samples)-1].Time,
		word:  uint64(len(samples))<<lenShift | uint64(size)<<sizeShift,
	}
}

func (c Chunk) ref() offheap.Ref { return offheap.Ref(c.word & refMask) }

func (c *Chunk) setRef(r offheap.Ref) { c.word = c.word&^refMask | uint64(r) }

// Len is the number of samples.
func (c Chunk) Len() int { return int(c.word >> lenShift & (1<<lenBits - 1)) }

// Size is the number of bytes.
func (c Chunk) Size() int { return int(c.word >> sizeShift) }

func (c Chunk) bytes(space *offheap.Space) []byte { return space.Bytes(c.ref(), c.Size()) }

// overlapping returns the range [i, j) of the chunks that may have samples in [from, to].
func overlapping(chunks []Chunk, from, to int64) (i, j int) {
	i = sort.Search(len(chunks), func(k int) bool { return chunks[k].Last >= from })
	n := sort.Search(len(chunks)-i, func(k int) bool { return chunks[i+k].First > to })
	return i, i + n
}

// contains reports whether c is one of the chunks.
func contains(chunks []Chunk, c Chunk) bool {
	i, j := overlapping(chunks, c.First, c.First)
	return i < j && chunks[i] == c
}

// workspace has room for one chunk, both decoded and encoded.
type workspace struct {
	codec   chunk.Codec
	samples [chunk.MaxSamples + 1]Sample // one more for a late sample
	encoded []byte
}

var workspaces = sync.Pool{New: func() any { return new(workspace) }}

// decode puts the samples of c behind the first n of w, and returns them all.
func (w *workspace) decode(space *offheap.Space, c Chunk, n int) []Sample {
	w.codec.Decode(w.samples[n:n+c.Len()], c.bytes(space))
	return w.samples[:n+c.Len()]
}

// encode leaves the chunk of samples in w.encoded.
func (w *workspace) encode(samples []Sample) { w.encoded = w.codec.Append(w.encoded[:0], samples) }

// encodeToFit encodes the first n samples. It leaves some out if the others then fill a smaller size class of blocks.
// For values that hardly compress, that saves more than the encoding does.
func (w *workspace) encodeToFit(samples []Sample) (n int) {
	const (
		minSize = 2048 // smaller blocks waste little
		step    = 32   // bytes
	)
	w.encode(samples)
	size := len(w.encoded)
	if waste := offheap.RoundUp(size) - size; size < minSize || waste < 2*step {
		return len(samples)
	}

	smaller := size
	for offheap.RoundUp(smaller) > size {
		smaller -= step
	}
	target := offheap.RoundUp(smaller) - step/2
	n = len(samples) * target / size
	w.encode(samples[:n])
	return n
}
