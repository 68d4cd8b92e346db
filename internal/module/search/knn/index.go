// Package knn is the index of a vector field. It finds the documents whose vectors are
// nearest to a query, exactly (FLAT) or through a graph (HNSW; Malkov and Yashunin, 2018).
//
// A writer only stores a vector, or marks it as deleted, and queues it. A goroutine, the
// builder, changes the graph. A search measures the queued vectors one by one, so it sees
// every write at once.
//
//	Add ─► queued ─► linked ─► Delete ─► queued ─► unlinked ─► Reclaim
//
// The documents hold their vectors anyway. So a graph of long Float32 vectors stores
// compact codes only, and the last few candidates are ranked by their originals. Of longer
// codes, a search mostly reads only the coarse half.
//
// The caller locks an Index. Search, PreferPrefilter, Len and Bytes need a shared lock. The
// other methods need an exclusive one, unless they say otherwise, and only those use the
// heap. The builder needs neither lock. A search may unlock the index during the functions of its Query, if it is
// among Options.Readers.
package knn

import (
	"bytes"
	"fmt"
	"iter"
	"math"
	"slices"
	"sync/atomic"

	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/hnsw"
	"sigrun/internal/ds/vec"
	"sigrun/internal/module/search/epoch"
	"sigrun/internal/sys/contain"
	"sigrun/internal/sys/offheap"
)

// Options describe an index.
type Options struct {
	Type   vec.Type
	Metric vec.Metric
	Dim    int  // 1 to vec.MaxDim
	Multi  bool // a document may have several vectors
	// M is the number of links of a new node, taken as 2 to hnsw.MaxM. With 0 there is no
	// graph, and all searches are exact.
	M int
	// EFConstruction is the number of candidates from which a new node's links are chosen.
	EFConstruction int
	// Panics, unless nil, recovers panics of the graph builder. After a panic, all searches scan instead of using the
	// graph.
	Panics *contain.Panics
	// Readers, unless nil, tracks the searches that have temporarily released their lock. No node that they may be
	// visiting is freed.
	Readers *epoch.Readers
}

// Handle names the vectors of one document. The zero Handle names none.
type Handle uint32

// Indexes of the 64-bit words stored with each graph node.
const (
	docWord  = iota // the document, or deleted
	nextWord        // with Multi: the document's next node
)

const deleted = math.MaxUint64

// minCompactDim is the least dimension at which compact codes save enough to be worth it.
const minCompactDim = 32

// minTwoLevelDim is the least dimension at which codes get a coarse half that searches read first. Shorter codes would
// save less than two cache lines.
const minTwoLevelDim = 96

// Index holds the vectors of one field.
type Index struct {
	options Options
	graph   hnsw.Graph
	exact   vec.Space
	compact bool // the graph stores quantized codes, not the exact vectors
	live    int
	deleted int // vectors deleted since the last ForceReclaim, at most reclaimSlice
	buffer  vec.Buffer
	builder builder
}

// New returns an empty index in heap h. The caller must Free it.
func New(h *offheap.Heap, o Options) *Index {
	x := &Index{options: o, exact: vec.Exact(o.Type, o.Metric, o.Dim)}
	x.graph = hnsw.Graph{Header: new(hnsw.Header), Heap: h, Space: x.exact, Words: 1}
	if o.Multi {
		x.graph.Words++
	}
	if o.M != 0 {
		x.graph.M = min(max(o.M, 2), hnsw.MaxM)
		x.compact = o.Type == vec.Float32 && o.Dim >= minCompactDim
		switch {
		case x.compact && o.Dim >= minTwoLevelDim:
			x.graph.Space = vec.TwoLevel(o.Metric, o.Dim)
		case x.compact:
			x.graph.Space = vec.Compact(o.Metric, o.Dim)
		}
	}
	return x
}

// Len is the number of vectors.
func (x *Index) Len() int { return x.live }

// Bytes is the memory that the index has taken from its heap.
func (x *Index) Bytes() int64 { return x.graph.Bytes() }

// BytesFor is about how much memory Add takes for vectors of that many bytes.
func (x *Index) BytesFor(vectors int) int {
	const bookkeeping = 32 // the node's places in the table and in the builder's queue
	return vectors / x.options.vectorSize() * (offheap.RoundUp(x.graph.NodeSize(0)) + bookkeeping)
}

func (o *Options) vectorSize() int { return o.Dim * o.Type.Size() }

func (x *Index) doc(id hnsw.ID) uint64 { return atomic.LoadUint64(x.graph.Word(id, docWord)) }

// setDoc sets the document of a node. The caller holds builder.mu.
func (x *Index) setDoc(id hnsw.ID, doc uint64) {
	x.builder.snapshot.remember(id, x.doc(id))
	atomic.StoreUint64(x.graph.Word(id, docWord), doc)
}

func (x *Index) next(id hnsw.ID) hnsw.ID {
	if !x.options.Multi {
		return 0
	}
	return hnsw.ID(*x.graph.Word(id, nextWord))
}

// Add copies the vectors of a document: one, or with Multi several, back to back. The
// number doc is below 2^63.
func (x *Index) Add(doc uint64, vectors []byte) Handle {
	x.builder.mu.Lock()
	defer x.builder.mu.Unlock()
	x.reclaim(reclaimPerWrite)
	var first hnsw.ID
	size := x.options.vectorSize()
	for end := len(vectors); end > 0; end -= size { // backwards, so that each node can name the next
		code := x.graph.Space.Encode(&x.buffer, vectors[end-size:end])
		id := x.graph.Add(code)
		x.builder.snapshot.remember(id, absent)
		x.setDoc(id, doc)
		if x.options.Multi {
			*x.graph.Word(id, nextWord) = uint64(first)
		}
		x.enqueue(id)
		first = id
	}
	x.wake(minTasksToWake)
	return Handle(first)
}

// Delete removes the vectors of a document. The handle is dead afterwards.
func (x *Index) Delete(h Handle) {
	x.builder.mu.Lock()
	defer x.builder.mu.Unlock()
	for id := hnsw.ID(h); id != 0; id = x.next(id) {
		invariant.Assert(x.graph.Has(id) && x.doc(id) != deleted, "a dead handle is deleted")
		x.setDoc(id, deleted)
		x.live--
		x.deleted = min(x.deleted+1, reclaimSlice)
		switch {
		case !x.hasGraph():
			x.builder.unlinked = append(x.builder.unlinked, id)
		case x.graph.Linked(id) && id != x.builder.linking:
			x.builder.toUnlink = append(x.builder.toUnlink, id)
		} // Any other node is still in toLink, where the builder notices the deletion.
	}
	x.reclaim(reclaimPerWrite)
	x.wake(min(minTasksToWake, x.live+1)) // wake early if most of a small index is deleted
}

// Relabel gives the vectors of a document to another.
func (x *Index) Relabel(h Handle, doc uint64) {
	x.builder.mu.Lock()
	defer x.builder.mu.Unlock()
	for id := hnsw.ID(h); id != 0; id = x.next(id) {
		x.setDoc(id, doc)
	}
}

// Update is Delete and then Add, but vectors that are unchanged stay in the graph.
func (x *Index) Update(h Handle, doc uint64, vectors []byte) Handle {
	if x.holds(hnsw.ID(h), vectors) {
		x.Relabel(h, doc)
		return h
	}
	x.Delete(h)
	return x.Add(doc, vectors)
}

// holds reports whether the chain of nodes that begins at id has just these vectors.
func (x *Index) holds(id hnsw.ID, vectors []byte) bool {
	s := &x.graph.Space
	for v := range slices.Chunk(vectors, x.options.vectorSize()) {
		if id == 0 || !bytes.Equal(s.Bytes(s.Encode(&x.buffer, v)), s.Bytes(x.graph.Code(id))) {
			return false
		}
		id = x.next(id)
	}
	return id == 0
}

// Free stops the builder and frees all memory. A snapshot that is being saved fails.
func (x *Index) Free() {
	x.Stop()
	x.graph.FreeSome(math.MaxInt)
}

// Stop stops the builder permanently and waits for it. It frees no memory.
func (x *Index) Stop() {
	x.builder.mu.Lock()
	x.builder.closed = true
	x.builder.mu.Unlock()
	x.builder.done.Wait()
}

// deadShare is the threshold of ForceReclaim, which acts only while deleted vectors exceed 1/deadShare of the live
// vectors.
const deadShare = 16

// ForceReclaim frees deleted vectors for which the builder has found no time, about twice as many as were
// deleted since the last call. A writer calls it when memory is short. Otherwise eviction, which is
// faster than the builder, would remove all documents before their vectors give memory back.
func (x *Index) ForceReclaim() {
	tasks := 2 * x.deleted
	x.deleted = 0
	for ; tasks > 0 && deadShare*(x.graph.Len()-x.live) > x.live; tasks-- {
		if x.discardQueued() {
			s := searchStates.Get().(*searchState)
			x.build(&s.scratch)
			searchStates.Put(s)
		}
		x.Reclaim()
	}
}

// discardQueued takes the deleted nodes out of the queue for linking, if they are many. It reports
// whether other deleted nodes wait to be unlinked.
func (x *Index) discardQueued() (unlink bool) {
	b := &x.builder
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.paused() {
		return false
	}
	queuedDead := x.graph.Len() - x.live - len(b.toUnlink) - len(b.unlinked) - b.pinned.Len()
	worthAPass := 2*deadShare*queuedDead > len(b.toLink)
	if queuedDead > 1 && worthAPass { // the builder may be linking one of the deleted nodes
		b.toLink = slices.DeleteFunc(slices.Clone(b.toLink), func(id hnsw.ID) bool { // readers share it
			gone := id != b.linking && x.doc(id) == deleted
			if gone {
				b.unlinked = append(b.unlinked, id)
			}
			return gone
		})
	}
	return len(b.toUnlink) > 0
}

// Check verifies that the index has the vectors of just these documents, under their handles. A
// shared lock is enough.
func (x *Index) Check(handles iter.Seq2[uint64, Handle]) error {
	reached := 0
	for doc, h := range handles {
		for id := hnsw.ID(h); id != 0; id = x.next(id) {
			if !x.graph.Has(id) || x.doc(id) != doc || reached == x.live {
				return fmt.Errorf("the handle of document %d leads to node %d, which is not its own", doc, id)
			}
			reached++
		}
	}
	stored := 0
	for id := range x.graph.All() {
		if x.doc(id) != deleted {
			stored++
		}
	}
	if reached != x.live || stored != x.live {
		return fmt.Errorf("%d vectors are counted, %d are stored, and documents have %d", x.live, stored, reached)
	}
	return nil
}
