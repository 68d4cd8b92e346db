// Package series is a time series outside the Go heap, with its labels, its compaction rules and
// the queries on it.
//
//	root ─┬─ directory ── compressed chunks (ds/tschunk), in order of time
//	      ├─ tail: up to 64 of the newest samples, not compressed
//	      └─ labels, rules, keys of the source and the destinations
//
// A full tail becomes a small chunk, and small chunks at the end are merged once they hold 512
// samples. So a sample is encoded about twice. A late sample rewrites one chunk.
//
// Invariants: (1) times strictly increase through the chunks and the tail; (2) no chunk is empty;
// (3) a chunk is replaced, never changed, so a Snapshot reads it without a lock.
package series

import (
	"math"
	"slices"
	"unsafe"

	"sigrun/internal/sys/offheap"
)

// Policy says what a second sample for the same time does. The numbers are those of RDB files,
// where 0 leaves it to the server.
type Policy uint8

// The policies.
const (
	Block Policy = iota + 1
	KeepLast
	KeepFirst
	KeepMin
	KeepMax
	KeepSum
)

// String is the name in lower case.
func (p Policy) String() string {
	return [...]string{"", "block", "last", "first", "min", "max", "sum"}[p]
}

// Overwrite is KeepLast that also lets NaN replace a number. No series has it as its own.
const Overwrite = KeepSum + 1

func (p Policy) resolve(old, v float64) (kept float64, ok bool) {
	switch {
	case p == Overwrite:
		return v, true
	case p == Block, p >= KeepMin && math.IsNaN(old) != math.IsNaN(v):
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

// Options are the settings of a series. Times are in milliseconds and not negative.
type Options struct {
	Retention   int64 // counted back from the newest sample; 0 keeps all
	IgnoreTime  int64 // see Ignores
	IgnoreValue float64
	// ChunkSize and Uncompressed are kept for other servers. They do not affect memory here.
	ChunkSize    int32
	Uncompressed bool
	Policy       Policy
}

// root starts with what adding a sample needs.
type root struct {
	options Options
	last    Sample // zero without samples
	stored  int
	// untrimmed is explained at Untrimmed.
	untrimmed int
	tail      array[Sample]
	rules     array[Rule]

	chunks                       array[Chunk]
	labels, source, destinations array[byte]
	chunkBytes                   int
	frozen                       bool // the heap's Saving has a Snapshot
}

// Series is a handle. It is not safe for concurrent use.
type Series struct {
	*root
	heap *offheap.Heap
	Ref  offheap.Ref
}

// New returns an empty series, which its owner frees with FreeSome. It copies labels.
func New(h *offheap.Heap, o Options, labels Labels) Series {
	s := At(h, h.Alloc(int(unsafe.Sizeof(root{})), offheap.Values))
	*s.root = root{options: o}
	s.SetLabels(labels)
	return s
}

// At returns the series whose Ref is r.
func At(h *offheap.Heap, r offheap.Ref) Series { return Series{(*root)(h.Ptr(r)), h, r} }

// Options returns the settings.
func (s Series) Options() Options { return s.options }

// SetOptions replaces the settings. Another retention postpones the next trim.
func (s Series) SetOptions(o Options) {
	old := s.options
	s.options = o
	if o.Retention != old.Retention {
		s.SetUntrimmed(1)
	}
}

// Labels returns a view of the labels.
func (s Series) Labels() Labels { return s.labels.all(s.heap) }

// SetLabels copies l, which must not be a view of s.
func (s Series) SetLabels(l Labels) { s.labels.set(s.heap, l) }

// Last returns the newest sample, or a zero one and false.
func (s Series) Last() (Sample, bool) { return s.last, s.stored > 0 }

// View returns the samples.
func (s Series) View() View {
	return View{s.heap.Space(), s.chunks.all(s.heap), s.tail.all(s.heap), s.Floor(), s.stored}
}

// Stored is the number of samples in memory, hidden ones included.
func (s Series) Stored() int { return s.stored }

func (s Series) arrays() [6]*offheap.Ref {
	return [...]*offheap.Ref{&s.tail.ref, &s.rules.ref, &s.chunks.ref, &s.labels.ref, &s.source.ref, &s.destinations.ref}
}

// Size is the memory in bytes.
func (s Series) Size() int {
	n := s.heap.Size(s.Ref) + s.chunkBytes
	for _, r := range s.arrays() {
		if *r != 0 {
			n += s.heap.Size(*r)
		}
	}
	return n
}

// Effort is about the number of blocks.
func (s Series) Effort() int { return s.chunks.len + 3 }

// FreeSome frees about n blocks. After the first call, s is good for nothing else.
func (s Series) FreeSome(n int) (done bool) {
	keep := max(0, s.chunks.len-n)
	for _, c := range s.chunks.all(s.heap)[keep:] {
		s.heap.Free(c.ref(), offheap.Values)
	}
	s.chunks.len = keep
	if keep > 0 {
		return false
	}
	for _, r := range s.arrays() {
		if *r != 0 {
			s.heap.Free(*r, offheap.Values)
		}
	}
	s.heap.Free(s.Ref, offheap.Values)
	return true
}

// Copy returns a copy in h that has no rules and no source.
func (s Series) Copy(h *offheap.Heap) offheap.Ref {
	c := New(h, s.options, s.Labels())
	c.last, c.stored, c.untrimmed = s.last, s.stored, s.untrimmed
	c.tail.set(h, s.tail.all(s.heap))
	c.chunks.set(h, s.chunks.all(s.heap))
	chunks := c.chunks.all(h)
	for i, chunk := range chunks {
		chunks[i].setRef(c.allocChunk(s.heap.Space().Bytes(chunk.ref(), chunk.Size())))
	}
	return c.Ref
}

// Defrag offers m all blocks but the root. from and next are the numbers of chunks.
func (s Series) Defrag(m *offheap.Mover, from int) (next int, done bool) {
	for _, r := range s.arrays() {
		if from == 0 && *r != 0 {
			*r = m.Move(*r, offheap.Values)
		}
	}
	chunks := s.chunks.all(s.heap)
	for i := from; i < len(chunks); i++ {
		chunks[i].setRef(m.Move(chunks[i].ref(), offheap.Values))
		if m.Spent() {
			return i + 1, false
		}
	}
	return 0, true
}

// Snapshot is the samples of a series at one moment. Reading it needs no lock.
type Snapshot struct {
	View
	of      offheap.Ref
	retired []offheap.Ref // chunks that only the snapshot still has
}

// Freeze returns a snapshot. Until its release, the heap's Saving must return it for the address
// of s.Ref, and s must not be freed or defragmented.
func (s Series) Freeze() *Snapshot {
	v := s.View()
	v.chunks, v.tail, s.frozen = slices.Clone(v.chunks), slices.Clone(v.tail), true
	return &Snapshot{View: v, of: s.Ref}
}

// Release ends the snapshot and frees up to n of its blocks. The caller holds the series, in h.
func (p *Snapshot) Release(h *offheap.Heap, n int) (done bool) {
	At(h, p.of).frozen = false
	for ; n > 0 && len(p.retired) > 0; n, p.retired = n-1, p.retired[1:] {
		h.Free(p.retired[0], offheap.Values)
	}
	return len(p.retired) == 0
}

func (s Series) allocChunk(encoded []byte) offheap.Ref {
	r := s.heap.Alloc(len(encoded), offheap.Values)
	copy(s.heap.Space().Bytes(r, len(encoded)), encoded)
	s.chunkBytes += s.heap.Size(r)
	return r
}

func (s Series) freeChunk(c Chunk) {
	s.chunkBytes -= s.heap.Size(c.ref())
	if s.frozen {
		p := s.heap.Saving(s.heap.Ptr(s.Ref)).(*Snapshot)
		if i, j := overlapping(p.chunks, c.First, c.First); i < j && p.chunks[i] == c {
			p.retired = append(p.retired, c.ref())
			return
		}
	}
	s.heap.Free(c.ref(), offheap.Values)
}
