package index

import (
	"bytes"
	"errors"
	"iter"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/btree"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/epoch"
	"sigrun/internal/module/search/postings"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/sys/offheap"
)

// Snapshot is a point-in-time view of an index. It holds the index's read lock, except between Pause and Resume. A
// snapshot that never pauses costs writers nothing. Four rules keep a paused snapshot consistent:
//
//   - A changed document gets a new id, so the snapshot ignores the ids above its last one.
//   - A deleted or replaced document is only retired: it stays in the map of ids, so the sweep keeps its postings.
//   - An expiry changes in place, so the writer saves the old value for the snapshot.
//   - No block of the heap is freed, so pointers to documents, terms and postings outlast a pause. Positions in trees
//     do not, and TermsFrom and Span seek again.
//
// The lengths of posting lists and of spans are the present ones. They are only estimates anyway.
//
// One goroutine uses a snapshot, and writers call Abort and Held. It must not be copied.
type Snapshot struct {
	// These fields mirror those of Index. The tables are shallow copies, which Resume refreshes.
	Heap    *offheap.Heap
	Docs    DocTable
	Terms   postings.TermDict
	Missing postings.TermDict
	Fields  []*FieldIndex
	Stats   Stats

	index  *Index
	schema *schema.Schema
	locked bool
	pauses int

	// These are set by the first pause. The index's lock guards them.
	epoch         epoch.Epoch
	garbageBefore int64 // Snapshots.postponed at the first pause
	err           error // set by Abort, returned by Resume
}

// Open locks x, and makes s its snapshot. s must be zero or closed.
func (s *Snapshot) Open(x *Index) {
	x.RLock()
	*s = Snapshot{Heap: x.Heap, Docs: x.Docs, Terms: x.Terms, Missing: x.Missing, Fields: x.Fields, Stats: x.Stats}
	s.index, s.schema = x, x.schema
	s.Docs.last = x.Stats.LastID
	s.locked = true
}

// Close ends s, whether it is paused or not. Further calls do nothing.
func (s *Snapshot) Close() {
	if s.locked {
		s.locked = false
		s.index.RUnlock()
	}
	if s.pauses > 0 {
		s.index.Snapshots.remove(s)
	}
}

// Pause unlocks the index. Until Resume, nothing of it may be read, not even through a view.
func (s *Snapshot) Pause() {
	if s.pauses == 0 {
		s.Docs.past = &past{documents: s.Docs.Len()}
		s.index.Snapshots.add(s)
	}
	s.pauses++
	s.locked = false
	s.index.RUnlock()
}

// Resume locks the index again. After an error, s may only be closed, and all views are invalid.
func (s *Snapshot) Resume() error {
	x := s.index
	x.RLock()
	s.locked = true
	if s.err != nil {
		return s.err
	}
	s.Docs.byKey, s.Docs.byID, s.Docs.norms = x.Docs.byKey, x.Docs.byID, x.Docs.norms
	s.Terms, s.Missing = x.Terms, x.Missing
	return x.Health.Err()
}

// Locked reports whether s is open and not paused.
func (s *Snapshot) Locked() bool { return s.locked }

// errFreed is the error of Resume for an index that has been emptied.
var errFreed = errors.New("the content of the index is gone")

// Abort gives up a paused snapshot, so that it holds no more memory. Resume returns err. The caller holds Lock.
func (s *Snapshot) Abort(err error) {
	assertLocked(&s.index.RWMutex)
	s.err = err
	s.index.Snapshots.remove(s)
}

// Held is about how many bytes writers have kept for s, on the Go heap and off it. The caller holds either lock.
func (s *Snapshot) Held() int64 {
	if s.Docs.past == nil {
		return 0
	}
	return s.index.Snapshots.postponed - s.garbageBefore + s.Docs.past.bytes
}

// Schema is the definition at the instant of s.
func (s *Snapshot) Schema() *schema.Schema { return s.schema }

// Retired yields the documents of s that have been changed or deleted since, in no order. Trees and vector indexes
// have forgotten those.
func (s *Snapshot) Retired(yield func(Doc) bool) {
	if s.Docs.past == nil {
		return
	}
	for _, id := range s.Docs.past.retired {
		if !yield(s.Docs.ByID(id)) {
			return
		}
	}
}

// IsRetired reports whether a document of s has been changed or deleted since s was opened.
func (s *Snapshot) IsRetired(id uint64) bool { return s.pauses > 0 && !s.index.Docs.ByID(id).Exists() }

// TermsFrom yields the terms >= from in order. Unlike terms.From, it allows s to pause during the loop.
func (s *Snapshot) TermsFrom(terms *postings.TermDict, from []byte) iter.Seq2[[]byte, *postings.Term] {
	return func(yield func([]byte, *postings.Term) bool) {
		for paused := true; paused; {
			pauses := s.pauses
			paused = false
			for text, t := range terms.From(s.Heap, from) {
				if !yield(text, t) {
					return
				}
				if s.pauses != pauses {
					from = append(bytes.Clone(text), 0) // the next possible text
					paused = true
					break
				}
			}
		}
	}
}

// TermsNear yields the terms that m matches, in order. It jumps over the terms behind a prefix that m has ruled out. It
// calls visit for each term that it looks at, and ends if that returns false. visit may let s pause.
func (s *Snapshot) TermsNear(
	terms *postings.TermDict, m *analysis.FuzzyMatcher, visit func(text []byte) bool,
) iter.Seq2[[]byte, *postings.Term] {
	const stepsPerJump = 8 // a jump costs about as much as passing that many terms
	return func(yield func([]byte, *postings.Term) bool) {
		var from, ruledOut []byte
		for jumps := true; jumps; {
			passed := 0
			jumps = false
			for text, t := range s.TermsFrom(terms, from) {
				if !visit(text) {
					return
				}
				if len(ruledOut) > 0 && bytes.HasPrefix(text, ruledOut) {
					passed++
					jumps = passed == stepsPerJump
					if jumps {
						break
					}
					continue
				}
				matches, hopeless := m.Compare(text)
				if matches && !yield(text, t) {
					return
				}
				ruledOut, passed = append(ruledOut[:0], text[:hopeless]...), 0
			}
			if jumps {
				from = append(from[:0], ruledOut...)
				from[len(from)-1]++ // valid UTF-8 has no byte 0xff
			}
		}
	}
}

// Between returns the documents whose value of f is in [lo, hi]. The value of a shape is the lowest x of its bounding
// box.
func (s *Snapshot) Between(f *schema.Field, lo, hi float64) Span {
	invariant.Assert(s.locked, "a paused snapshot is read")
	span := Span{snapshot: s, tree: &s.Fields[f.Number].tree, key: btree.Key(lo), end: btree.Key(hi) + 1}
	span.locate()
	return span
}

// FirstStale returns a document of which an indexed field expired before now, or the zero Doc.
func (s *Snapshot) FirstStale(now clock.UnixMilli) Doc {
	invariant.Assert(s.locked && s.pauses == 0, "the tree of expiries has moved on")
	tree := &s.index.byFieldExpiry
	if tree.Len() == 0 {
		return Doc{}
	}
	var c btree.Cursor
	c.Seek(s.Heap, tree, 0)
	if expiry, ref := c.Peek(); expiry < btree.Key(float64(now)) {
		return s.Docs.at(ref)
	}
	return Doc{}
}
