package decode

import (
	"bytes"
	"fmt"
	"iter"
	"math"
	"math/big"
	"slices"
)

// reader keeps its first error. After that it returns zeros and all its loops end, so a decoder need not check.
type reader struct {
	data  []byte
	pos   int
	depth int
	err   error
}

// fail returns a placeholder for the value that could not be read.
func (r *reader) fail(what string) *node {
	if r.err == nil {
		r.err = fmt.Errorf("%s at byte %d", what, r.pos)
	}
	return &node{}
}

func (r *reader) more() bool { return r.err == nil && r.pos < len(r.data) }

// has fails unless n bytes are left.
func (r *reader) has(n int) bool {
	if n < 0 || n > len(r.data)-r.pos {
		r.fail("the value ends too early")
	}
	return r.err == nil
}

func (r *reader) take(n int) []byte {
	if !r.has(n) {
		return nil
	}
	r.pos += n
	return r.data[r.pos-n : r.pos]
}

func (r *reader) byte() byte { return byte(r.bigEndian(1)) }

// skip consumes text if it comes next, and reports whether it did.
func (r *reader) skip(text string) bool {
	return r.err == nil && bytes.HasPrefix(r.data[r.pos:], []byte(text)) && r.take(len(text)) != nil
}

func (r *reader) expect(text string) {
	if !r.skip(text) {
		r.fail(fmt.Sprintf("%q is missing", text))
	}
}

// until returns the bytes before the next delimiter end, and consumes the delimiter too.
func (r *reader) until(end byte) []byte {
	b := r.take(bytes.IndexByte(r.data[r.pos:], end))
	r.byte()
	return b
}

// bigEndian reads an unsigned number of up to eight bytes.
func (r *reader) bigEndian(size int) (n uint64) {
	for _, b := range r.take(size) {
		n = n<<8 | uint64(b)
	}
	return n
}

// signed reads a big-endian two's complement integer of size bytes.
func (r *reader) signed(size int) int64 {
	unused := 64 - 8*size
	return int64(r.bigEndian(size)<<unused) >> unused
}

func (r *reader) littleEndian(size int) (n uint64) {
	for i, b := range r.take(size) {
		n |= uint64(b) << (8 * i)
	}
	return n
}

// counted reads a big-endian length prefix of size bytes, and returns the data that follows it.
func (r *reader) counted(size int) []byte { return r.take(int(r.bigEndian(size))) }

func (r *reader) float32() *node { return scalar(math.Float32frombits(uint32(r.bigEndian(4)))) }

func (r *reader) float64() *node { return scalar(math.Float64frombits(r.bigEndian(8))) }

// maxInteger is the size of the longest integer in bytes. Printing takes more than linear time.
const maxInteger = 1024

// integer reads an unsigned little-endian number of any size.
func (r *reader) integer(size int) *big.Int {
	if size > maxInteger {
		r.fail("a huge integer")
	}
	b := slices.Clone(r.take(size))
	slices.Reverse(b)
	return new(big.Int).SetBytes(b)
}

// times yields 0 to n-1, and stops after a read error. It fails at once if fewer than n bytes remain, since each
// element takes at least one.
func (r *reader) times(n int) iter.Seq[int] {
	return func(yield func(int) bool) {
		r.has(n)
		for i := 0; i < n && r.err == nil; i++ {
			if !yield(i) {
				return
			}
		}
	}
}

// nested reads a value that may contain others.
func (r *reader) nested(read func() *node) *node {
	if r.depth == maxDepth || r.err != nil {
		return r.fail("too deep a nesting")
	}
	r.depth++
	defer func() { r.depth-- }()
	return read()
}

// elements adds n values to a list.
func (r *reader) elements(to *node, n int, read func() *node) *node {
	for range r.times(n) {
		to.add(r.nested(read))
	}
	return to
}

// pairs adds n keys with their values to an object.
func (r *reader) pairs(to *node, n int, read func() *node) *node {
	for range r.times(n) {
		to.set(r.nested(read), r.nested(read))
	}
	return to
}

// earlier returns an entry of a table of strings that have come before.
func (r *reader) earlier(table []*node, i int) *node {
	if i < 0 || i >= len(table) {
		return r.fail("a reference to nothing")
	}
	return table[i]
}
