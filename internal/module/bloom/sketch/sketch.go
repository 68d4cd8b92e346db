// Package sketch has five probabilistic structures: Bloom filters, cuckoo filters, count-min
// sketches, top-k lists and t-digests. Their hash functions and arrays are those of RedisBloom,
// so its data loads as it is. The same operations give the same state on every machine.
//
// All five have one frame, which frees, copies, moves and freezes them:
//
//	first block: header, then the type's state
//	               ├─ table ── array, array, …   bits, buckets or counters; may be huge
//	               ├─ main  ┐ small lists that
//	               └─ extra ┘ the type defines
//
// No operation moves the first block. Nothing here is safe for concurrent use, reads included.
package sketch

import (
	"cmp"
	"encoding/binary"
	"errors"
	"unsafe"

	"sigrun/internal/sys/budget"
	"sigrun/internal/sys/offheap"
)

var le = binary.LittleEndian

// Type says which structure a Sketch is.
type Type uint8

// The types. The two Bloom filters differ in their hash functions and sizes.
const (
	TypeBloom Type = iota
	TypeValkeyBloom
	TypeCuckoo
	TypeCountMin
	TypeTopK
	TypeTDigest
)

// An operation that returns one of these errors has changed nothing.
var (
	ErrFull     = errors.New("the filter is full")
	ErrTooLarge = errors.New("the sketch is too large")
	ErrInvalid  = errors.New("the parameters are invalid")
	ErrOverflow = errors.New("a count would overflow")
)

// Quota is what operations may still use.
type Quota struct {
	Bytes uint64 // for arrays; see MaxQuota
	// Budget, unless nil, has to grant those bytes too, and any work that depends on the shape of
	// a sketch. If it does not, the operation returns its error.
	Budget *budget.Budget
}

// MaxQuota is the most Bytes of a Quota.
const MaxQuota = 64 << 30

// MaxArrays limits how often a filter grows.
const MaxArrays = 1<<16 - 1

// take spends the product of factors, and returns it.
func (q *Quota) take(factors ...uint64) (size int, err error) {
	size = budget.Product(factors...)
	if uint64(size) > q.Bytes {
		q.Budget.TakeMapped(size) // its error comes first, but Keep would make a cache evict in vain
		return 0, cmp.Or(q.Budget.Err(), ErrTooLarge)
	}
	if !q.Budget.Keep(size) {
		return 0, q.Budget.Err()
	}
	q.Bytes -= uint64(size)
	return size, nil
}

// Sketch is a structure of any Type. Its owner frees it exactly once.
type Sketch struct {
	Heap *offheap.Heap
	Ref  offheap.Ref
}

type header struct {
	typ                Type
	frozen             bool
	outside            int // bytes in all other blocks
	table, main, extra block
}

// block is a list of elements without pointers. It is empty when zero.
type block struct {
	ref offheap.Ref
	len int
}

type firstBlock[T any] struct {
	header
	state T
}

func create[T any](h *offheap.Heap, typ Type, state T) Sketch {
	first := firstBlock[T]{header{typ: typ}, state}
	s := Sketch{h, h.Alloc(int(unsafe.Sizeof(first)), offheap.Values)}
	*(*firstBlock[T])(h.Ptr(s.Ref)) = first
	return s
}

func (s Sketch) header() *header { return (*header)(s.Heap.Ptr(s.Ref)) }

func stateOf[T any](s Sketch) *T { return &(*firstBlock[T])(s.Heap.Ptr(s.Ref)).state }

// view returns the elements of b. They are valid until b is resized.
func view[T any](s Sketch, b block) []T {
	if b.ref == 0 {
		return nil
	}
	return unsafe.Slice((*T)(s.Heap.Ptr(b.ref)), b.len)
}

// resize gives b n elements and returns them. New ones are zero.
func resize[T any](s Sketch, b *block, n int) []T {
	old, width := *b, int(unsafe.Sizeof(*new(T)))
	b.len = n
	if n > old.len && (old.ref == 0 || n*width > s.Heap.Size(old.ref)) {
		b.ref = s.Heap.Alloc(max(n, old.len+old.len/4)*width, offheap.Values)
		s.header().outside += s.Heap.Size(b.ref)
		copy(view[T](s, *b), view[T](s, old))
		s.release(&block{ref: old.ref})
	}
	elements := view[T](s, *b)
	if n > old.len {
		offheap.Zero(s.Heap.Space().Bytes(b.ref, n*width)[old.len*width:])
	}
	return elements
}

func push[T any](s Sketch, b *block, element T) {
	last := b.len
	resize[T](s, b, last+1)[last] = element
}

func (s Sketch) release(b *block) {
	if b.ref != 0 {
		s.header().outside -= s.Heap.Size(b.ref)
		s.Heap.Free(b.ref, offheap.Values)
	}
	*b = block{}
}

func (s Sketch) table() []block { return view[block](s, s.header().table) }

func (s Sketch) addArray(size int) {
	var b block
	resize[byte](s, &b, size)
	push(s, &s.header().table, b)
}

func (s Sketch) dropArray() {
	last := s.Arrays() - 1
	s.changing(last, 0, len(s.Array(last)))
	s.release(&s.table()[last])
	s.header().table.len = last
}

// At returns a view of the sketch whose first block is root.
func At(h *offheap.Heap, root offheap.Ref) Sketch { return Sketch{h, root} }

// Effort is about the number of blocks.
func (s Sketch) Effort() int { return 1 + s.Arrays() }

// Type is the type of s.
func (s Sketch) Type() Type { return s.header().typ }

// Size is the number of bytes in all blocks. It takes constant time.
func (s Sketch) Size() int { return s.Heap.Size(s.Ref) + s.header().outside }

// Arrays is the number of arrays.
func (s Sketch) Arrays() int { return s.header().table.len }

// Array is a read-only view of array i, which is never empty.
func (s Sketch) Array(i int) []byte { return view[byte](s, s.table()[i]) }

// ArrayBytes is the total length of the arrays.
func (s Sketch) ArrayBytes() (n int) {
	for _, b := range s.table() {
		n += b.len
	}
	return n
}

// Locate finds a position in the concatenation of all arrays.
func (s Sketch) Locate(pos int64) (array, offset int, ok bool) {
	for i, b := range s.table() {
		if uint64(pos) < uint64(b.len) {
			return i, int(pos), true
		}
		pos -= min(int64(b.len), max(pos, 0))
	}
	return 0, 0, false
}

// Write overwrites a part of an array. Any bytes leave a valid sketch.
func (s Sketch) Write(array, offset int, data []byte) {
	s.changing(array, offset, len(data))
	copy(s.Array(array)[offset:], data)
}

// FreeSome frees about n blocks and reports whether none is left. After the first call,
// FreeSome is the only valid operation.
func (s Sketch) FreeSome(n int) (done bool) {
	for range min(n, s.Arrays()) {
		s.dropArray()
	}
	if s.Arrays() > 0 {
		return false
	}
	s.eachBlock(s.release)
	s.Heap.Free(s.Ref, offheap.Values)
	return true
}

// Free frees s.
func (s Sketch) Free() { s.FreeSome(MaxArrays) }

// eachBlock visits all blocks but the first. The table comes before its arrays.
func (s Sketch) eachBlock(visit func(*block)) {
	h := s.header()
	for _, b := range [...]*block{&h.main, &h.extra, &h.table} {
		if b.ref != 0 {
			visit(b)
		}
	}
	for i := range s.table() {
		visit(&s.table()[i])
	}
}

// Copy returns a deep copy in h, a heap of the same space.
func (s Sketch) Copy(h *offheap.Heap) offheap.Ref {
	clone := func(from offheap.Ref) offheap.Ref {
		size := h.Size(from)
		to := h.Alloc(size, offheap.Values)
		copy(h.Space().Bytes(to, size), h.Space().Bytes(from, size))
		return to
	}
	c := Sketch{h, clone(s.Ref)}
	c.header().frozen, c.header().outside = false, 0
	c.eachBlock(func(b *block) {
		b.ref = clone(b.ref)
		c.header().outside += h.Size(b.ref)
	})
	return c.Ref
}

// Defrag offers all blocks but the first to m. s must not be frozen.
func (s Sketch) Defrag(m *offheap.Mover, _ struct{}) (next struct{}, done bool) {
	s.eachBlock(func(b *block) { b.ref = m.Move(b.ref, offheap.Values) })
	return next, true
}
