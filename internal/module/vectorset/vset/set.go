// Package vset is a vector set: elements with a name, a vector and optional attributes, which can be searched by cosine
// similarity. It lives outside the Go heap.
//
// Each element has a record with its name, and a node in an HNSW graph. They refer to each other:
//
//	root ─► dict (by name) ───► record: name, ID ◄──┐
//	     ─► btree (in order) ─┘                     │
//	     ─► graph ─► node: vector, links, name ─────┘
//	                       attributes ─► record: JSON text
//	     ─► projection matrix
//
// The dict, the tree and the graph always have the same elements, and all nodes are linked. A set is not safe for
// concurrent use.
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

// Projects reports whether vectors are projected before they are stored.
func (o *Options) Projects() bool { return o.InputDim > 0 }

// LinkBytes is the memory for the links of an element on the lowest level, which has 2M of them.
func (o *Options) LinkBytes() int { return 2 * o.M * offheap.SizeOf[hnsw.ID]() }

// MatrixBytes is the memory for the projection.
func (o *Options) MatrixBytes() int { return float32Size * o.InputDim * o.Dim }

// header follows the dict.Root in the root block.
type header struct {
	options    Options
	graph      hnsw.Header
	order      btree.Tree  // the element names, in byte order
	matrix     offheap.Ref // 0 without a projection
	attributes int         // number of elements with attributes
	frozen     bool        // a snapshot is running, so changes go to its Watcher first
}

// The words that a set keeps in each node. Both refer to records.
const (
	nameWord       = iota
	attributesWord // 0 if the element has no attributes
	numWords
)

// Watcher preserves the old state of a frozen set, so that it can be saved while it changes. The heap's Saving must map
// the address of the set's root to it.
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
	watcher Watcher // nil until this view first changes a frozen set
}

// Create makes s an empty set in h, with a Hadamard projection if o asks for one.
func (s *Set) Create(h *offheap.Heap, o Options) {
	root := dict.NewRoot(h, offheap.SizeOf[header]())
	headerOf(root).options = o
	s.Open(h, root.Ref)
	if o.Projects() {
		s.head.matrix = h.Alloc(o.MatrixBytes(), offheap.Values)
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
	s.Options = s.head.options
	s.watcher = nil
	s.Graph = hnsw.Graph{
		Header: &s.head.graph,
		Heap:   h,
		Space:  vec.Unit(s.Quantization, s.Dim),
		M:      s.M,
		Words:  numWords,
	}
}

// Ref is the root block.
func (s *Set) Ref() offheap.Ref { return s.root.Ref }

// Len is the number of elements.
func (s *Set) Len() int { return s.Graph.Len() }

// AttributeCount is the number of elements that have attributes.
func (s *Set) AttributeCount() int { return s.head.attributes }

// SetFrozen says whether a Watcher is to be told of changes.
func (s *Set) SetFrozen(frozen bool) { s.head.frozen = frozen }

// watch connects this view and its graph to the Watcher of a frozen set. It reports whether the set is frozen.
func (s *Set) watch() (frozen bool) {
	if s.head.frozen && s.watcher == nil {
		h := s.root.Heap
		s.watcher = h.Saving(h.Ptr(s.root.Ref)).(Watcher)
		s.Graph.Changing = s.beforeChange
	}
	return s.head.frozen
}

// beforeChange has to be called before an element changes.
func (s *Set) beforeChange(id hnsw.ID) {
	if s.watch() {
		s.watcher.Changing(s, id)
	}
}

func (s *Set) word(id hnsw.ID, i int) *offheap.Ref { return (*offheap.Ref)(s.Graph.Word(id, i)) }

// idOf reads the ID in the record of a name.
func (s *Set) idOf(record offheap.Ref) hnsw.ID { return hnsw.ID(dict.At(s.root.Heap, record).Word()) }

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

// CodeBytes is a view of an element's vector as it is stored.
func (s *Set) CodeBytes(id hnsw.ID) []byte { return s.Graph.Space.Bytes(s.Graph.Code(id)) }

// Attributes is a view of an element's attributes, or nil.
func (s *Set) Attributes(id hnsw.ID) []byte {
	if r := *s.word(id, attributesWord); r != 0 {
		return dict.At(s.root.Heap, r).Key()
	}
	return nil
}

// SetAttributes gives an element a copy of text as its attributes. An empty text removes them.
func (s *Set) SetAttributes(id hnsw.ID, text []byte) {
	s.beforeChange(id)
	word := s.word(id, attributesWord)
	if *word != 0 {
		s.free(word)
		s.head.attributes--
	}
	if len(text) > 0 {
		r, _ := dict.NewRecord(s.root.Heap, offheap.Values, dict.Shape{Kind: dict.KindKey, Expiry: -1}, text)
		*word = s.track(r)
		s.head.attributes++
	}
}

// AddName turns a node that the caller has added to the Graph into an element, without attributes. The name must be
// new.
func (s *Set) AddName(id hnsw.ID, name []byte) {
	h := s.root.Heap
	r, word := dict.NewRecord(h, offheap.Values, dict.Shape{Kind: dict.KindWord, Expiry: -1}, name)
	dict.PutWord(word, uint64(id))
	s.root.Dict().Insert(h, dict.Hash(name), r)
	s.head.order.Insert(h, 0, r)

	*s.word(id, nameWord) = s.track(r)
	*s.word(id, attributesWord) = 0 // a copied node still points to the original's attributes
}

// Put adds an element, or replaces its vector and keeps its attributes. Nothing changes if the element has that vector
// already. The neighbours are chosen among ef candidates, up to a limit. code must not be a view of the set.
func (s *Set) Put(scratch *hnsw.Scratch, name []byte, code vec.Code, ef int) (id hnsw.ID, changed bool) {
	g := &s.Graph
	var attributes []byte
	if old := s.Find(name); old != 0 {
		if bytes.Equal(g.Space.Bytes(code), s.CodeBytes(old)) {
			return old, false
		}
		attributes = bytes.Clone(s.Attributes(old))
		s.Remove(scratch, old)
	}

	id = g.Add(code)
	if s.watch() {
		s.watcher.Added(id)
	}
	s.AddName(id, name)
	s.SetAttributes(id, attributes)
	g.Link(scratch, id, min(ef, s.maxEF()))
	return id, true
}

// maxEF limits the work of linking an element to about a quarter of a second. Linking cannot be refused halfway, and
// more candidates than this would hardly improve the links.
func (s *Set) maxEF() int {
	const (
		maxComparedBytes = 2e9
		overhead         = 256 // fixed cost of a comparison, as an equivalent in bytes
		usualEF          = 200
	)
	// Each candidate is compared with up to M neighbours.
	bytesPerCandidate := s.M * (s.Graph.Space.CodeSize() + overhead)
	return max(usualEF, maxComparedBytes/bytesPerCandidate)
}

// Remove deletes an element.
func (s *Set) Remove(scratch *hnsw.Scratch, id hnsw.ID) {
	s.SetAttributes(id, nil) // also tells the Watcher
	s.Graph.Unlink(scratch, id)

	var p dict.Pos
	h := s.root.Heap
	name := s.Name(id)
	s.root.Dict().Find(h, dict.Hash(name), name, &p)
	s.head.order.Delete(h, 0, p.Ref())
	s.root.Dict().Delete(h, &p)
	s.free(s.word(id, nameWord))

	s.Graph.Remove(id)
}

// Rank is the number of names that sort before name. With inclusive, name itself counts too, if the set has it.
func (s *Set) Rank(name []byte, inclusive bool) int {
	return s.head.order.BelowMember(s.root.Heap, name, inclusive)
}

// Names yields views of n names in order, from a rank on. The set must have that many.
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
