// Package sketch has five probabilistic structures: Bloom filters, cuckoo filters, count-min
// sketches, top-k lists and t-digests. Their hash functions and arrays are those of RedisBloom,
// so its data loads as it is. The same operations give the same state on every machine.
//
// All five have the same layout, so the same code frees, copies, moves and saves them:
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

	"sigrun/internal/base/murmur"
	"sigrun/internal/memory/budget"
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

// MaxArrays limits how often a filter grows.
const MaxArrays = 1<<16 - 1

// Sketch is a structure of any Type. Its owner frees it exactly once.
type Sketch struct {
	Heap *offheap.Heap
	Ref  offheap.Ref // the first block; 0 in the zero Sketch
}

// At returns a view of the sketch whose first block is root.
func At(h *offheap.Heap, root offheap.Ref) Sketch { return Sketch{h, root} }

// Exists reports whether s is not the zero Sketch.
func (s Sketch) Exists() bool { return s.Ref != 0 }

// Type is the type of s.
func (s Sketch) Type() Type { return s.header().typ }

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
	if pos < 0 {
		return 0, 0, false
	}
	for i, b := range s.table() {
		if pos < int64(b.len) {
			return i, int(pos), true
		}
		pos -= int64(b.len)
	}
	return 0, 0, false
}

// Write overwrites a part of an array. Any bytes leave a valid sketch.
func (s Sketch) Write(array, offset int, data []byte) {
	s.beforeChange(array, offset, len(data))
	copy(s.Array(array)[offset:], data)
}

// IsRate reports whether 0 < f < 1.
func IsRate(f float64) bool { return f > 0 && f < 1 }

// power returns x to the n by squaring. Unlike math.Pow, it rounds alike on all machines.
func power(x float64, n uint32) float64 {
	result := 1.0
	for ; n > 0; n >>= 1 {
		if n&1 != 0 {
			result *= x
		}
		x *= x
	}
	return result
}

// Grid is the shape of an array with one row of cells for each hash function.
type Grid struct{ Width, Depth uint64 }

// cell is the index in the whole array of item's cell in a row. The number of the row seeds the hash.
func (g Grid) cell(item []byte, row uint64) int {
	column := uint64(murmur.Sum32(item, uint32(row))) % g.Width
	return int(row*g.Width + column)
}

// Steps is the work of visiting the cells of an item.
func (g Grid) Steps(item []byte) int {
	const hashedPerStep = 16 // bytes
	return budget.Product(g.Depth, uint64(1+len(item)/hashedPerStep))
}

// take spends the quota for the array, and returns its size in bytes.
func (g Grid) take(cellSize uint64, quota *Quota) (size int, err error) {
	if min(g.Width, g.Depth) < 1 {
		return 0, ErrInvalid
	}
	return quota.take(g.Width, g.Depth, cellSize)
}

// Quota is what operations may still use.
type Quota struct {
	Bytes uint64 // bytes left for allocating arrays; at most MaxQuota
	// Budget, unless nil, is also charged for the arrays' bytes, and for any work that depends on the shape of a
	// sketch. If it runs out, the operation returns its error.
	Budget *budget.Budget
}

// MaxQuota is the largest value of Quota.Bytes.
const MaxQuota = 64 << 30

// take spends as many bytes as the product of factors, and returns that number.
func (q *Quota) take(factors ...uint64) (size int, err error) {
	size = budget.Product(factors...)
	if uint64(size) > q.Bytes {
		// The budget's error comes first. Keep would find it too, but would make a cache evict keys in vain.
		q.Budget.TakeMapped(size)
		return 0, cmp.Or(q.Budget.Err(), ErrTooLarge)
	}
	if !q.Budget.Keep(size) {
		return 0, q.Budget.Err()
	}
	q.Bytes -= uint64(size)
	return size, nil
}
