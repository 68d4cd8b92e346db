package quicklist

import (
	"sync/atomic"

	"sigrun/internal/ds/listpack"
)

// The fill of a list (list-max-listpack-size) limits its nodes. A positive fill is a number of elements, and a negative
// fill selects one of five sizes in bytes.

// sizes are the largest listpacks of the fills -1 to -5, in bytes.
var sizes = [...]int{4 << 10, 8 << 10, 16 << 10, 32 << 10, 64 << 10}

const (
	// safeSize bounds nodes that have no other limit but a number of elements.
	safeSize = 8 << 10
	// entryOverhead is the encoding overhead, in bytes, assumed when deciding whether an element fits into a node.
	entryOverhead = 8
	// joinedOverhead is the bytes saved by merging two listpacks: one header and one terminator.
	joinedOverhead = 7

	noLimit = 1<<32 - 1
)

// largeFrom overrides the length in bytes from which an element gets its own node. If it is 0, the list's fill decides.
var largeFrom atomic.Int64

// SetLargeFrom makes elements of n bytes or more large, in all lists, for tests; 0
// leaves it to the fill again.
func SetLargeFrom(n int64) { largeFrom.Store(n) }

// Limits returns a listpack's maximum bytes and elements for a list-max-listpack-size setting. The limit that does not
// apply is very large.
func Limits(fill int) (bytes, count int) {
	switch {
	case fill > 0:
		return noLimit, fill
	case fill == 0:
		return noLimit, 1
	}
	return sizes[min(-fill, len(sizes))-1], noLimit
}

// Exceeds reports whether a listpack of that many bytes and elements is larger than a
// fill allows.
func Exceeds(fill, bytes, count int) bool {
	maxBytes, maxCount := Limits(fill)
	if maxBytes != noLimit {
		return bytes > maxBytes
	}
	return bytes > safeSize || count > maxCount
}

// blockLimit is up to which size a node's block doubles.
func blockLimit(fill int) int {
	if fill < 0 {
		bytes, _ := Limits(fill)
		return bytes
	}
	return safeSize
}

// isLarge reports whether an element of n bytes gets a node of its own.
func isLarge(n, fill int) bool {
	if from := largeFrom.Load(); from != 0 {
		return int64(n) >= from
	}
	return n > blockLimit(fill)
}

// takes reports whether node n, if there is one, has room for an element of size
// bytes.
func (c chain) takes(n *node, size int) bool {
	return n != nil && !n.plain() && hasRoom(c.fill(), n.size(c.h), n.count(), size)
}

// hasRoom reports whether a listpack of that many bytes and elements takes an element of size bytes.
func hasRoom(fill, bytes, count, size int) bool {
	return !isLarge(size, fill) && !Exceeds(fill, bytes+size+entryOverhead, count+1)
}

// takesHowMany returns for how many of the first elements node n has room, and their size in a listpack.
func (c chain) takesHowMany(n *node, elements [][]byte) (count, size int) {
	if n.plain() {
		return 0, 0
	}
	fill, bytes, held := c.fill(), n.size(c.h), n.count()
	for ; count < len(elements) && hasRoom(fill, bytes+size, held+count, len(elements[count])); count++ {
		size += listpack.Size(elements[count])
	}
	return count, size
}

func (c chain) fill() int { return int(c.root.fill) }
