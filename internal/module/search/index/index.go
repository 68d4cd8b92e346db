// Package index holds the content of one search index, off the Go heap.
//
//	documents  a DocTable of records (Doc), found by key and by id
//	text       one term dictionary for all text fields; occurrence.go has the meaning of its postings
//	tags       a term dictionary for each field
//	numbers    a B+tree of documents for each field; geohashes and shapes use one too
//	vectors    a knn.Index for each field
//
// Put takes a document through three steps: the extractor reads and checks its values, the analyzer writes its
// postings, and the indexer stores its record. A fingerprint of the values spares the last two if they have not
// changed. It also lets saved content be checked against any data set (save.go).
//
// A changed document gets a new id, so posting lists only grow at their end. Deleted ids stay in them until a sweep
// comes by (sweep.go). Everything else forgets a document at once.
//
// Readers hold RLock, and methods that change anything need Lock. Nobody may wait for a partition while holding either.
// A query reads a Snapshot, which lets it unlock the index now and then.
//
// Builds with invariants check the locks, and the whole content after a load and before it is freed (check.go). Health
// says what a panic does to an index.
package index

import (
	"fmt"
	"math"
	"math/bits"
	"sync"
	"sync/atomic"

	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/btree"
	"sigrun/internal/module/search/knn"
	"sigrun/internal/module/search/postings"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/sys/contain"
	"sigrun/internal/sys/offheap"
)

// AnalyzerOptions are the settings that decide which terms a text has.
type AnalyzerOptions struct {
	MinStem, MinPhonetic int // bytes of the shortest word that gets a stem, or a phonetic code
	Gap                  int // positions between the texts of a JSON array
}

// Failures counts the documents that were left out because of a value or of their size.
type Failures struct {
	Count       int64
	Reason, Key string // describe the most recent failure
}

// Stats describe the content.
type Stats struct {
	LastID      uint64
	Length      uint64 // total weighted word count of all documents
	Records     int64  // entries in posting lists and trees
	Footprint   int64  // sum of Doc.footprint over all documents
	DocBytes    int64
	ColumnBytes int64
	ShapeBytes  int64
	Changes     uint64 // documents added or removed
	Sweeps      int64
	SweptBytes  int64
	Failures    Failures
}

// FieldIndex is the content of one field. Only the members for its type are used.
type FieldIndex struct {
	Tags        postings.TermDict
	Vectors     *knn.Index
	MaxBoxWidth float64 // width of the widest bounding box in a shape field
	Failures    Failures

	tree btree.Tree
}

// Index is the content of an index. Other packages only read its fields.
type Index struct {
	sync.RWMutex
	Heap      *offheap.Heap
	Docs      DocTable
	Terms     postings.TermDict
	Missing   postings.TermDict // maps a field name to the documents that lack the field
	Fields    []*FieldIndex     // indexed by schema.Field.Number
	Stats     Stats
	Health    Health
	Snapshots Snapshots
	Metrics   Metrics

	schema        *schema.Schema
	options       AnalyzerOptions
	byFieldExpiry btree.Tree // the documents that have a cellFieldExpiry
	epoch         uint8      // stamped on the documents that Put has seen since BeginReconcile
	sweeper       sweeper
	saver         *saver // nil unless Save runs
	freeing       bool
}

// Metrics are the metrics of an index as of the last time a writer unlocked it. Reading them needs no lock.
type Metrics struct {
	Bytes              atomic.Int64 // allocated in the index's heap
	VectorBytes        atomic.Int64 // a part of Bytes
	Docs, Failures     atomic.Int64
	Sweeps, SweptBytes atomic.Int64 // copied from Stats

	failuresByType [8]atomic.Int64 // indexed by the bit position of a schema.Type

	account   func(bytes int64) // called with each change of Index.Size
	accounted int64
}

// update refreshes the metrics from a locked index.
func (f *Metrics) update(x *Index) {
	used, slack := x.Heap.Used(), x.Heap.Slack()
	if size := countedSize(used-x.Snapshots.held, slack); size != f.accounted {
		f.account(size - f.accounted)
		f.accounted = size
	}
	publish(&f.Bytes, used)
	publish(&f.VectorBytes, x.VectorBytes())
	publish(&f.Docs, int64(x.Docs.Len()))
	if f.Failures.Load() != x.Stats.Failures.Count {
		f.updateFailures(x)
	}
	publish(&f.Sweeps, x.Stats.Sweeps)
	publish(&f.SweptBytes, x.Stats.SweptBytes)
}

func (f *Metrics) updateFailures(x *Index) {
	f.Failures.Store(x.Stats.Failures.Count)
	counts := map[schema.Type]int64{}
	for i, field := range x.Fields {
		counts[x.schema.Fields[i].Type] += field.Failures.Count
	}
	for t, n := range counts {
		f.FailuresOf(t).Store(n)
	}
}

// FailuresOf counts the failures for which the fields of one type are to blame.
func (f *Metrics) FailuresOf(t schema.Type) *atomic.Int64 {
	return &f.failuresByType[bits.TrailingZeros8(uint8(t))]
}

// VectorBytes is the memory of the vector fields of a locked index.
func (x *Index) VectorBytes() (bytes int64) {
	for vectors := range x.vectorIndexes {
		bytes += vectors.Bytes()
	}
	return bytes
}

// publish stores n only if the value has changed, because an atomic load is cheaper than a store.
func publish(figure *atomic.Int64, n int64) {
	if figure.Load() != n {
		figure.Store(n)
	}
}

// New returns an empty index. It reports each change of its size to account, in bytes. panics may be nil.
func New(
	space *offheap.Space, s *schema.Schema, o AnalyzerOptions, account func(bytes int64), panics *contain.Panics,
) *Index {
	x := &Index{Heap: offheap.NewPrivateHeap(space), options: o, Metrics: Metrics{account: account}}
	x.Docs = DocTable{heap: x.Heap, lock: &x.RWMutex, last: math.MaxUint64}
	x.Snapshots.index = x
	x.Heap.PostponeFrees(x.Snapshots.postponeFree)
	x.Health.panics = panics
	x.Health.label = fmt.Sprintf("the search index %q", s.Name)
	x.SetSchema(s)
	return x
}

// maxSlack caps the free bytes in an index's heap pages that count towards maxmemory. They are most of a small index's
// memory. Counting more would hide from eviction what it has freed.
const maxSlack = 1 << 20

// Size is the bytes of a locked index that count towards maxmemory. What it keeps for snapshots does not: their queries
// pay for that, and eviction could not free it.
func (x *Index) Size() int64 { return countedSize(x.Heap.Used()-x.Snapshots.held, x.Heap.Slack()) }

func countedSize(used, slack int64) int64 { return used + min(slack, maxSlack) }

// Lock takes the write lock.
func (x *Index) Lock() {
	x.Snapshots.locks.Add(1)
	x.RWMutex.Lock()
}

// Unlock ends a Lock. It first frees some of what snapshots have left behind.
func (x *Index) Unlock() {
	if x.Snapshots.reclaimable() {
		x.Health.change(x.Snapshots.reclaim)
	}
	x.Snapshots.writes.Add(1)
	x.Metrics.update(x)
	x.RWMutex.Unlock()
}

// Schema is the definition.
func (x *Index) Schema() *schema.Schema { return x.schema }

// Options returns the analyzer options that the index was created with.
func (x *Index) Options() AnalyzerOptions { return x.options }

// Values is how many vectors, numbers, points or shapes the index has in a field.
func (x *Index) Values(f *schema.Field) int {
	if vectors := x.Fields[f.Number].Vectors; vectors != nil {
		return vectors.Len()
	}
	return x.Fields[f.Number].tree.Len()
}

// SetSchema replaces the definition by one that has the same fields, and perhaps more.
func (x *Index) SetSchema(s *schema.Schema) {
	invariant.Assert(len(s.Fields) >= len(x.Fields), "an index loses fields")
	x.schema = s
	for _, f := range s.Fields[len(x.Fields):] {
		p := &FieldIndex{}
		if f.Type == schema.Vector {
			p.Vectors = knn.New(x.Heap, vectorOptions(x, f))
		}
		x.Fields = append(x.Fields, p)
	}
}

func vectorOptions(x *Index, f *schema.Field) knn.Options {
	return knn.Options{
		Type:           f.Vector.Type,
		Metric:         f.Vector.Metric,
		Dim:            f.Vector.Dim,
		Multi:          x.schema.JSON && f.Path.Multiple(),
		M:              f.Vector.M,
		EFConstruction: f.Vector.EFConstruction,
		Panics:         x.Health.panics,
		Readers:        &x.Snapshots.readers,
	}
}

// vectorIndexes yields the knn.Index of each vector field.
func (x *Index) vectorIndexes(yield func(*knn.Index) bool) {
	for _, f := range x.Fields {
		if f.Vectors != nil && !yield(f.Vectors) {
			return
		}
	}
}

// Backlog is the number of vectors that wait to be linked into an HNSW graph.
func (x *Index) Backlog() (n int) {
	for vectors := range x.vectorIndexes {
		n += vectors.Backlog()
	}
	return n
}

// fixedTermDicts is how many term dictionaries an index has besides those of its fields.
const fixedTermDicts = 2

// termDict returns term dictionary number i, or nil if i is past the last.
func (x *Index) termDict(i int) *postings.TermDict {
	switch {
	case i == 0:
		return &x.Terms
	case i == 1:
		return &x.Missing
	case i-fixedTermDicts < len(x.Fields):
		return &x.Fields[i-fixedTermDicts].Tags
	}
	return nil
}

// assertLocked checks, in builds with invariants, that somebody holds Lock.
func assertLocked(mu *sync.RWMutex) {
	if invariant.Enabled {
		invariant.Assert(!mu.TryRLock(), "an index changes without its lock")
	}
}

// assertReadable checks, in builds with invariants, that mu is locked for reading or writing.
func assertReadable(mu *sync.RWMutex) {
	if invariant.Enabled {
		invariant.Assert(!mu.TryLock(), "an index is read without its lock")
	}
}
