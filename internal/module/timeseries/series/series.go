// Package series is a time series outside the Go heap, with its labels, its compaction rules and the queries on it.
//
//	root ─┬─ directory ── compressed chunks (package chunk), in order of time
//	      ├─ tail: up to 64 of the newest samples, not compressed
//	      └─ labels, rules, and the keys of the source and the destinations
//
// A full tail becomes a small chunk, and small chunks at the end are merged once they hold 512 samples. So a sample is
// encoded about twice. A late sample rewrites one chunk.
//
// Three things always hold:
//
//   - Times strictly increase through the chunks and the tail.
//   - No chunk is empty.
//   - A chunk is replaced, never changed, so a [Snapshot] or a detached [View] reads it without the series' lock.
package series

import (
	"slices"
	"unsafe"

	"sigrun/internal/sys/offheap"
)

// Options are the settings of a series. Times are in milliseconds and not negative.
type Options struct {
	Retention   int64 // counted back from the newest sample; 0 keeps all
	IgnoreTime  int64 // see Series.Ignores
	IgnoreValue float64
	// ChunkSize and Uncompressed are kept for other servers. They do not affect memory here.
	ChunkSize    int32
	Uncompressed bool
	Policy       Policy
}

// root is the first block of a series. The fields that adding a sample needs come first, so that they share cache
// lines.
type root struct {
	options   Options
	last      Sample // the newest sample; zero if there is none
	stored    int
	untrimmed int // see Series.Untrimmed
	tail      array[Sample]
	rules     array[Rule]

	chunks       array[Chunk]
	labels       array[byte]
	source       array[byte] // length-prefixed source key; empty if no rule writes to the series
	destinations array[byte] // length-prefixed destination key of each rule
	summaries    summaries   // partial aggregates of freed samples; see History
	chunkBytes   int         // total size of the chunks' blocks
	frozen       bool        // a Snapshot is in progress; Heap.Saving returns it
	lender       uint32      // key of the series' detached views in register.loans, or 0
}

// Series is a handle of a time series. It is not safe for concurrent use.
type Series struct {
	*root
	heap *offheap.Heap
	Ref  offheap.Ref // the root block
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

// SetOptions replaces the settings. A new retention postpones the next trim.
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
	return View{
		space:  s.heap.Space(),
		chunks: s.chunks.all(s.heap),
		tail:   s.tail.all(s.heap),
		floor:  s.Floor(),
		stored: s.stored,
	}
}

// Stored is the number of samples in memory, including those outside the retention that are not freed yet.
func (s Series) Stored() int { return s.stored }

// Snapshot is the samples of a series at one moment. It shares the chunks with the series, and has its own copy of the
// directory and the tail. Reading it needs no lock.
type Snapshot struct {
	View
	root    offheap.Ref
	retired []offheap.Ref // chunks that only the snapshot still has
}

// Freeze returns a snapshot. Until its release, the heap's Saving must return it for the address of s.Ref, and s must
// not be freed or defragmented.
func (s Series) Freeze() *Snapshot {
	v := s.View()
	v.chunks = slices.Clone(v.chunks)
	v.tail = slices.Clone(v.tail)
	s.frozen = true
	return &Snapshot{View: v, root: s.Ref}
}

// adopt takes over a chunk that the series has dropped, if it is a part of the snapshot.
func (p *Snapshot) adopt(c Chunk) bool {
	if !contains(p.chunks, c) {
		return false
	}
	p.retired = append(p.retired, c.ref())
	return true
}

// Release ends the snapshot, frees up to n of its blocks, and reports whether none is left. The caller holds the lock
// of the series, which is in h.
func (p *Snapshot) Release(h *offheap.Heap, n int) (done bool) {
	At(h, p.root).frozen = false
	for ; n > 0 && len(p.retired) > 0; n-- {
		h.Free(p.retired[0], offheap.Values)
		p.retired = p.retired[1:]
	}
	return len(p.retired) == 0
}
