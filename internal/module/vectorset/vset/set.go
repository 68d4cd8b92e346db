// Package vset is a vector set: elements with a name, a vector and optional attributes,
// searchable by cosine similarity. It lives off the Go heap.
//
//	root ─► dict (by name) ──► record: name, ID ◄──┐
//	     ─► btree (in order) ─┘                    │
//	     ─► hnsw graph ──► node: vector, links, name, attributes ─► record
//	     ─► projection matrix
//
// Invariant: the dict, the tree and the graph have the same elements, and all nodes are
// linked. A set is not safe for concurrent use.
package vset

import (
	"bytes"
	"iter"
	"unsafe"

	"sigrun/internal/ds/btree"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/hnsw"
	"sigrun/internal/ds/vec"
	"sigrun/internal/sys/offheap"
)

// Options never change during the life of a set.
type Options struct {
	Quantization vec.Quantization
	Dim          int // 1 to vec.MaxUnitDim
	M            int // 2 to hnsw.MaxM
	// InputDim, if not 0, is the dimension of vectors before they are projected to Dim. Its
	// product with Dim is MaxMatrix at most.
	InputDim int
}

// LinkBytes is the memory for the links of an element, on the lowest level.
func (o *Options) LinkBytes() int { return 4 * 2 * o.M }

// MatrixBytes is the memory for the projection.
func (o *Options) MatrixBytes() int { return 4 * o.InputDim * o.Dim }

// header follows the dict.Root.
type header struct {
	options    Options
	graph      hnsw.Header
	order      btree.Tree
	matrix     offheap.Ref
	attributes int
	frozen     bool
}

// The words of a node.
const (
	nameWord = iota
	attributesWord
	words
)

// Watcher keeps the past of a frozen set. The heap's Saving answers it.
type Watcher interface {
	// Changing is called before an element changes or leaves.
	Changing(s *Set, id hnsw.ID)
	// Added is called when an ID has gone to a new element.
	Added(id hnsw.ID)
}

// Set is a view of a set. Callers may read and search its Graph.
type Set struct {
	Options
	Graph   hnsw.Graph
	root    dict.Root
	head    *header
	watcher Watcher
}

// Create makes s an empty set in h, with a Hadamard projection if o asks for one.
func (s *Set) Create(h *offheap.Heap, o Options) {
	root := dict.NewRoot(h, int(unsafe.Sizeof(header{})))
	headerOf(root).options = o
	s.Open(h, root.Ref)
	if o.InputDim > 0 {
		s.head.matrix = s.count(h.Alloc(o.MatrixBytes(), offheap.Values))
		s.fillMatrix()
	}
}

func headerOf(root dict.Root) *header {
	return (*header)(unsafe.Add(root.Heap.Ptr(root.Ref), dict.RootSize))
}

// Open makes s a view of the set whose root is r.
func (s *Set) Open(h *offheap.Heap, r offheap.Ref) {
	s.root = dict.Root{Heap: h, Ref: r}
	s.head = headerOf(s.root)
	s.Options, s.watcher = s.head.options, nil
	s.Graph = hnsw.Graph{Header: &s.head.graph, Heap: h, Space: vec.Unit(s.Quantization, s.Dim), M: s.M, Words: words}
}

// Ref is the root block.
func (s *Set) Ref() offheap.Ref { return s.root.Ref }

// Len is the number of elements.
func (s *Set) Len() int { return s.Graph.Len() }

// Attributed is the number of elements that have attributes.
func (s *Set) Attributed() int { return s.head.attributes }

// Bytes is the size of all blocks.
func (s *Set) Bytes() int {
	h := s.root.Heap
	return h.Size(s.root.Ref) + s.root.Bytes() + s.root.Dict().TableBytes(h) + s.head.order.Bytes() + int(s.Graph.Bytes())
}

// SetFrozen says whether a Watcher is to be told of changes.
func (s *Set) SetFrozen(frozen bool) { s.head.frozen = frozen }

// changing begins a change of an element, or with 0 of the set.
func (s *Set) changing(id hnsw.ID) {
	if !s.head.frozen {
		return
	}
	if h := s.root.Heap; s.watcher == nil {
		s.watcher, s.Graph.Changing = h.Saving(h.Ptr(s.root.Ref)).(Watcher), s.changing
	}
	if id != 0 {
		s.watcher.Changing(s, id)
	}
}

func (s *Set) count(r offheap.Ref) offheap.Ref {
	s.root.AddBytes(s.root.Heap.Size(r))
	return r
}

// drop frees the block that r names, if any.
func (s *Set) drop(r *offheap.Ref) {
	if *r != 0 {
		s.root.AddBytes(-s.root.Heap.Size(*r))
		s.root.Heap.Free(*r, offheap.Values)
		*r = 0
	}
}

func (s *Set) word(id hnsw.ID, i int) *offheap.Ref { return (*offheap.Ref)(s.Graph.Word(id, i)) }

func (s *Set) idOf(name offheap.Ref) hnsw.ID { return hnsw.ID(dict.At(s.root.Heap, name).Word()) }

// Find returns the ID of an element, or 0.
func (s *Set) Find(name []byte) hnsw.ID {
	var p dict.Pos
	if !s.root.Dict().Find(s.root.Heap, dict.Hash(name), name, &p) {
		return 0
	}
	return s.idOf(p.Ref())
}

// Name is a view of an element's name.
func (s *Set) Name(id hnsw.ID) []byte { return dict.At(s.root.Heap, *s.word(id, nameWord)).Key() }

// Attributes is a view of an element's attributes, or nil.
func (s *Set) Attributes(id hnsw.ID) []byte {
	if r := *s.word(id, attributesWord); r != 0 {
		return dict.At(s.root.Heap, r).Key()
	}
	return nil
}

// SetAttributes copies the attributes of an element. An empty text removes them.
func (s *Set) SetAttributes(id hnsw.ID, text []byte) {
	s.changing(id)
	word := s.word(id, attributesWord)
	if *word != 0 {
		s.drop(word)
		s.head.attributes--
	}
	if len(text) > 0 {
		r, _ := dict.NewRecord(s.root.Heap, offheap.Values, dict.Shape{Kind: dict.KindKey, Expiry: -1}, text)
		*word = s.count(r)
		s.head.attributes++
	}
}

// Enrol makes a node that the caller has added to the Graph an element, under a new name.
func (s *Set) Enrol(id hnsw.ID, name []byte) {
	h := s.root.Heap
	r, word := dict.NewRecord(h, offheap.Values, dict.Shape{Kind: dict.KindOther, Expiry: -1}, name)
	dict.PutWord(word, uint64(id))
	s.root.Dict().Insert(h, dict.Hash(name), r)
	s.head.order.Insert(h, 0, r)
	*s.word(id, nameWord), *s.word(id, attributesWord) = s.count(r), 0
}

// Put adds an element, or replaces its vector and keeps its attributes. The links are
// chosen among ef nodes, within reason. Nothing changes if the element has that vector already.
func (s *Set) Put(scratch *hnsw.Scratch, name []byte, code vec.Code, ef int) (id hnsw.ID, changed bool) {
	g := &s.Graph
	var attributes []byte
	id = s.Find(name)
	if id != 0 {
		if bytes.Equal(g.Space.Bytes(code), g.Space.Bytes(g.Code(id))) {
			return id, false
		}
		attributes = bytes.Clone(s.Attributes(id))
		s.Remove(scratch, id)
	}
	s.changing(0)
	id = g.Add(code)
	if s.head.frozen {
		s.watcher.Added(id)
	}
	s.Enrol(id, name)
	s.SetAttributes(id, attributes)
	g.Link(scratch, id, min(ef, s.maxEF()))
	return id, true
}

// maxEF bounds the work of linking an element to about a quarter of a second. A link cannot be
// refused halfway, and more candidates than this would hardly improve it.
func (s *Set) maxEF() int {
	const (
		comparedBytes = 2e9
		overhead      = 256 // of a comparison, in bytes
		usualEF       = 200
	)
	// Each candidate is compared with up to M neighbours.
	return max(usualEF, comparedBytes/(s.M*(s.Graph.Space.CodeSize()+overhead)))
}

// Remove deletes an element.
func (s *Set) Remove(scratch *hnsw.Scratch, id hnsw.ID) {
	s.SetAttributes(id, nil)
	s.Graph.Unlink(scratch, id)
	var p dict.Pos
	h, name := s.root.Heap, s.Name(id)
	s.root.Dict().Find(h, dict.Hash(name), name, &p)
	s.head.order.Delete(h, 0, p.Ref())
	s.root.Dict().Delete(h, &p)
	s.drop(s.word(id, nameWord))
	s.Graph.Remove(id)
}

// Rank is the number of names before name, or with equal also up to it.
func (s *Set) Rank(name []byte, equal bool) int {
	return s.head.order.BelowMember(s.root.Heap, name, equal)
}

// Names yields views of n names in order, from a rank on. The set must have so many.
func (s *Set) Names(rank, n int) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		var c btree.Cursor
		var one [1]offheap.Ref
		c.Seek(s.root.Heap, &s.head.order, rank)
		for range n {
			c.Forward(s.root.Heap, one[:])
			if !yield(dict.At(s.root.Heap, one[0]).Key()) {
				return
			}
		}
	}
}
