// Package array implements the array type: a sparse map from indexes to strings, with a cursor for inserts.
//
// Neighbouring elements share a chunk, which is a small listpack (see chunk.go). A B+tree maps the first index of each
// chunk to its block. So empty places cost neither memory nor time, and finding an index costs O(log n).
//
//	root: | btree.Tree | count | length | next | bytes | frozen |   8 bytes each after the tree
//
// Invariants: (1) no chunk is empty, and the ranges of chunks do not overlap; (2) count is the number of elements, and
// length the highest index plus 1; (3) bytes is the size of the chunks' blocks; (4) while frozen is set, preserve is
// called before a chunk is added, changed or removed; (5) only the last chunk may have a larger block than it needs.
package array

import (
	"encoding/binary"
	"math"
	"slices"

	"sigrun/internal/ds/btree"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

const (
	// MaxIndex is the highest index, so that a length fits 64 bits.
	MaxIndex = math.MaxUint64 - 1
	// MaxValue is the length of the longest value, in bytes. It leaves room for the rest of its listpack.
	MaxValue = math.MaxInt32 - 64
)

// Value is a text, or an integer that stands for its text. A text that an Array returns is a view, which is valid
// until the array's next change.
type Value = listpack.Entry

// Array is a view of an array. The zero Array is empty and can be read, but not changed.
type Array struct {
	heap *offheap.Heap
	root offheap.Ref
}

// field is the offset of a number in the root.
type field int

const (
	countField field = field(btree.HeaderSize) + 8*iota
	lengthField
	nextField
	bytesField
	frozenField
	rootSize
)

// Is reports whether o is an array.
func Is(o value.Object) bool { return o.Rec.Kind() == value.KindArray }

// Of is the array that o holds.
func Of(o value.Object) Array { return at(o.Heap, o.Root()) }

func at(h *offheap.Heap, root offheap.Ref) Array { return Array{h, root} }

// New returns an empty array, which the caller has to store or free.
func New(h *offheap.Heap) Array {
	a := Array{h, h.Alloc(int(rootSize), offheap.Values)}
	clear(a.header())
	return a
}

// Word returns the reference to the array that is stored in its key's record.
func (a Array) Word() uint64 { return uint64(a.root) }

func (a Array) header() []byte { return a.heap.Space().Bytes(a.root, int(rootSize)) }

func (a Array) tree() *btree.Tree { return btree.Open(a.heap, a.root, 0) }

func (a Array) get(f field) uint64 {
	if a.root == 0 {
		return 0
	}
	return binary.LittleEndian.Uint64(a.header()[f:])
}

func (a Array) put(f field, n uint64) { binary.LittleEndian.PutUint64(a.header()[f:], n) }

func (a Array) add(f field, n int) { a.put(f, a.get(f)+uint64(n)) }

// Count is the number of elements.
func (a Array) Count() int { return int(a.get(countField)) }

// Length is the highest index plus 1, or 0 if there are no elements.
func (a Array) Length() uint64 { return a.get(lengthField) }

// Next is the index after the cursor, or 0 if there is no cursor. It is above MaxIndex if the cursor is at the end.
func (a Array) Next() uint64 { return a.get(nextField) }

// SetNext puts the cursor before index, or removes it if index is 0.
func (a Array) SetNext(index uint64) { a.put(nextField, index) }

// Get returns the value at index.
func (a Array) Get(index uint64) (v Value, ok bool) {
	w := a.Walker()
	return w.Get(index)
}

// Set stores a copy of v at index, and reports whether the index was unused. The index is at most MaxIndex. v has at
// most MaxValue bytes, and must not point into this array.
func (a Array) Set(index uint64, v Value) (added bool) {
	added = a.chunks().set(Element{index, v})
	if added {
		a.add(countField, 1)
		a.put(lengthField, max(a.Length(), index+1))
	}
	return added
}

// minRun is the number of values from which it pays to build whole chunks of them.
const minRun = 16

// SetAll stores copies of texts at consecutive indexes, starting at first.
func (a Array) SetAll(first uint64, texts [][]byte) {
	if len(texts) < minRun || first < a.Length() {
		w := a.Walker()
		for i, text := range texts {
			w.Set(first+uint64(i), listpack.TextEntry(text))
		}
		return
	}
	var room [maxElements]Element
	for run := range slices.Chunk(texts, maxElements) {
		for i, text := range run {
			room[i] = Element{first + uint64(i), listpack.TextEntry(text)}
		}
		a.extend(room[:len(run)])
		first += uint64(len(run))
	}
}

// extend adds elements as new chunks. Their indexes must be ascending, and at least Length.
func (a Array) extend(elements []Element) {
	if n := len(elements); n > 0 {
		a.chunks().store(elements)
		a.add(countField, n)
		a.put(lengthField, elements[n-1].Index+1)
	}
}

// Delete removes the elements between two indexes, both included and in either order. It returns their number. The
// cursor is kept even if the array becomes empty.
func (a Array) Delete(from, to uint64) (n int) {
	low, high := min(from, to), max(from, to)
	chunks := a.chunks()
	for c, ok := chunks.nearest(low); ok && c.first <= high; {
		last := c.last()
		n += chunks.cut(c, low, high)
		if last >= high {
			break
		}
		c, ok = chunks.ceiling(last + 1)
	}
	if n == 0 {
		return 0
	}
	chunks.joinAround(low)
	a.add(countField, -n)
	if high >= a.Length()-1 {
		a.put(lengthField, chunks.end())
	}
	return n
}
