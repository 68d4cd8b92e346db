// Package index holds the content of one search index, off the Go heap.
//
//	documents  records (Doc), found by key and by id
//	text       one lexicon for all text fields; see Occurrence for its entries
//	tags       a lexicon for each field
//	numbers    a B+tree of documents for each field; geohashes and shapes use one too
//	vectors    a knn.Index for each field
//
// A changed document gets a new id, so posting lists only grow at their end. Deleted ids
// stay in them until a sweep comes by (sweep.go). Everything else forgets a document at once.
//
// Each document has a fingerprint of its indexed values. A write that leaves them alone costs
// no indexing, and saved content can be checked against any data set (file.go).
//
// Readers hold RLock, and methods that change anything need Lock. Nobody may wait for a shard
// while holding either.
//
// Builds with invariants check the locks, and the whole content after a load and before it is
// freed (check.go). Health says what a panic does to an index.
package index

import (
	"fmt"
	"math"
	"sync"
	"sync/atomic"

	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/btree"
	"sigrun/internal/ds/dict"
	"sigrun/internal/module/search/knn"
	"sigrun/internal/module/search/postings"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/sys/contain"
	"sigrun/internal/sys/offheap"
)

// Tuning is the settings that decide which terms a text has.
type Tuning struct {
	MinStem, MinPhonetic int // bytes of the shortest word that gets a stem, or a sound
	Gap                  int // positions between the texts of a JSON array
}

// Failures counts the documents that were left out because of a value or of their size.
type Failures struct {
	Count       int64
	Reason, Key string // of the last one
}

// Stats describe the content.
type Stats struct {
	LastID      uint64
	Length      uint64 // of all documents
	Records     int64  // entries in posting lists and trees
	Footprint   int64  // of all documents; see Doc.footprint
	DocBytes    int64
	ColumnBytes int64
	ShapeBytes  int64
	Changes     uint64 // documents added or removed
	Sweeps      int64
	SweptBytes  int64
	Failures    Failures
}

// Part is the content of one field. Only the members for its type are used.
type Part struct {
	Tags     postings.TermDict
	Vectors  *knn.Index
	Widest   float64 // no shape's box is wider
	Failures Failures

	tree btree.Tree
}

// Index is the content of an index. Users only read its fields.
type Index struct {
	sync.RWMutex
	Heap    *offheap.Heap
	Terms   postings.TermDict
	Missing postings.TermDict // by the name of the field
	Parts   []*Part           // by the number of the field
	Stats   Stats
	Health  Health

	schema  *schema.Schema
	tuning  Tuning
	byKey   dict.Dict
	byID    idMap      // see Figures
	due     btree.Tree // documents by their cellDue
	epoch   uint8      // of the documents that Put has seen since Doubt
	sweeper sweeper
	saving  *saving // nil unless Save runs
	freeing bool
	meter   meter

	bookmarks bookmarks
	work      *workspace // only during Put
}

// meter reports each change of an index's size, in bytes.
type meter struct {
	account   func(bytes int64)
	accounted int64
	uncounted atomic.Int64 // see Uncounted
}

func (m *meter) update(used int64) {
	if used != m.accounted {
		m.account(used - m.accounted)
		m.accounted = used
	}
}

// New returns an empty index. It reports each change of its size to account. panics may be nil.
func New(space *offheap.Space, s *schema.Schema, t Tuning, account func(bytes int64), panics *contain.Panics) *Index {
	x := &Index{Heap: offheap.NewPrivateHeap(space), tuning: t, meter: meter{account: account}}
	x.Health.panics = panics
	x.Health.label = fmt.Sprintf("the search index %q", s.Name)
	x.SetSchema(s)
	return x
}

// maxSlack is up to how many free bytes in its pages count for an index. For a small one they are
// most of its memory. More would keep eviction from seeing what it has freed.
const maxSlack = 1 << 20

// Size is the bytes of a locked index that count towards maxmemory.
func Size(x *Index) int64 { return x.Heap.Used() + min(x.Heap.Slack(), maxSlack) }

// Uncounted is the free bytes in the pages of x that Size leaves out. They are resident, and only x
// can use them. It needs no lock.
func Uncounted(x *Index) int64 { return x.meter.uncounted.Load() }

// Unlock ends a Lock.
func (x *Index) Unlock() {
	x.meter.update(Size(x))
	x.meter.uncounted.Store(max(x.Heap.Slack()-maxSlack, 0))
	x.RWMutex.Unlock()
}

// Schema is the definition.
func (x *Index) Schema() *schema.Schema { return x.schema }

// SetSchema replaces the definition by one that has the same fields, and perhaps more.
func (x *Index) SetSchema(s *schema.Schema) {
	invariant.Assert(len(s.Fields) >= len(x.Parts), "an index loses fields")
	x.schema = s
	for _, f := range s.Fields[len(x.Parts):] {
		p := &Part{}
		if f.Type == schema.Vector {
			p.Vectors = knn.New(x.Heap, vectorOptions(x, f))
		}
		x.Parts = append(x.Parts, p)
	}
}

func vectorOptions(x *Index, f *schema.Field) knn.Options {
	v := &f.Vector
	return knn.Options{
		Type: v.Type, Metric: v.Metric, Dim: v.Dim, Multi: x.schema.JSON && f.Path.Multiple(),
		M: v.M, EFConstruction: v.EFConstruction, Panics: x.Health.panics,
	}
}

// Len is the number of documents.
func (x *Index) Len() int { return x.byKey.Len() }

// ReadStats returns the statistics to a caller without the lock.
func (x *Index) ReadStats() Stats {
	x.RLock()
	defer x.RUnlock()
	return x.Stats
}

// Backlog is the number of vectors that wait for their place in a graph.
func (x *Index) Backlog() (n int) {
	for _, p := range x.Parts {
		if p.Vectors != nil {
			n += p.Vectors.Backlog()
		}
	}
	return n
}

// Doc returns the document with that id, or the zero Doc.
func (x *Index) Doc(id uint64) Doc { return x.doc(x.ref(id)) }

// Prefetch starts loading the record of a document.
func (x *Index) Prefetch(id uint64) { dict.PrefetchRef(x.Heap, x.ref(id)) }

// Next returns the id of the first document from id on, or postings.End.
func (x *Index) Next(id uint64) uint64 {
	if id, r := x.byID.Next(x.Heap, id); r != 0 {
		return id
	}
	return postings.End
}

// Find returns the document of a key, or the zero Doc.
func (x *Index) Find(key []byte) Doc {
	assertReadable(x)
	var p dict.Pos
	if !x.byKey.Find(x.Heap, dict.Hash(key), key, &p) {
		return Doc{}
	}
	return x.doc(p.Ref())
}

// Span is a run of the entries of a tree. A document occurs once for each of its numbers.
type Span struct {
	Len int

	index *Index
	tree  *btree.Tree
	rank  int
}

func (x *Index) span(t *btree.Tree, lo, hi float64) Span {
	assertReadable(x)
	if t.Len() == 0 {
		return Span{}
	}
	first := t.Below(x.Heap, btree.Key(lo))
	return Span{max(0, t.Below(x.Heap, btree.Key(hi)+1)-first), x, t, first}
}

// Between returns the documents with a number in [lo, hi]. That of a shape is its box's lowest x.
func (x *Index) Between(f *schema.Field, lo, hi float64) Span {
	return x.span(&x.Parts[f.Number].tree, lo, hi)
}

// Stale returns the documents of which an indexed field expired before now, in Unix milliseconds.
func (x *Index) Stale(now int64) Span { return x.span(&x.due, math.Inf(-1), float64(now-1)) }

// Docs yields the documents in the order of their numbers.
func (s Span) Docs(yield func(Doc) bool) {
	if s.Len == 0 {
		return
	}
	var c btree.Cursor
	var refs [32]offheap.Ref
	h := s.index.Heap
	for c.Seek(h, s.tree, s.rank); s.Len > 0; s.Len -= len(refs) {
		batch := refs[:c.Forward(h, refs[:min(s.Len, len(refs))])]
		for _, r := range batch {
			dict.PrefetchRef(h, r)
		}
		for _, r := range batch {
			if !yield(s.index.doc(r)) {
				return
			}
		}
	}
}

// lexicon numbers the lexicons from 0. It returns nil behind the last.
func (x *Index) lexicon(i int) *postings.TermDict {
	switch {
	case i == 0:
		return &x.Terms
	case i == 1:
		return &x.Missing
	case i-2 < len(x.Parts):
		return &x.Parts[i-2].Tags
	}
	return nil
}

// assertLocked checks, in builds with invariants, that somebody holds Lock.
func assertLocked(x *Index) {
	if invariant.Enabled {
		invariant.Assert(!x.TryRLock(), "an index changes without its lock")
	}
}

// assertReadable is assertLocked for either lock.
func assertReadable(x *Index) {
	if invariant.Enabled {
		invariant.Assert(!x.TryLock(), "an index is read without its lock")
	}
}
