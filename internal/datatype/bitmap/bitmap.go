// Package bitmap treats byte slices as strings of bits. Bit 0 is the most significant
// bit of the first byte:
//
//	byte     0                 1
//	bits    |0 1 2 3 4 5 6 7| 8 9 10 11 …
//	value   |128 64 … 2 1   | 128 …
//
// The functions work in place and retain nothing. Positions are in bits and start at 0.
// All loops process whole 64-bit words, so they run at memory speed.
package bitmap

import (
	"crypto/subtle"
	"encoding/binary"
	"math/bits"
	"slices"
)

const wordBytes = 8

// Get is the bit at position i of b; beyond b's end there are zeros.
func Get(b []byte, i uint64) bool {
	at := i / 8
	return at < uint64(len(b)) && b[at]&(0x80>>(i%8)) != 0
}

// Put sets or clears the bit at position i, which must be inside b.
func Put(b []byte, i uint64, on bool) {
	mask := byte(0x80) >> (i % 8)
	if on {
		b[i/8] |= mask
	} else {
		b[i/8] &^= mask
	}
}

// Count is the number of ones in b.
func Count(b []byte) int {
	n, b := countBlocks(b)
	for len(b) >= 4*wordBytes {
		c := b[:4*wordBytes]
		n += bits.OnesCount64(binary.LittleEndian.Uint64(c)) +
			bits.OnesCount64(binary.LittleEndian.Uint64(c[8:])) +
			bits.OnesCount64(binary.LittleEndian.Uint64(c[16:])) +
			bits.OnesCount64(binary.LittleEndian.Uint64(c[24:]))
		b = b[4*wordBytes:]
	}
	for len(b) >= wordBytes {
		n += bits.OnesCount64(binary.LittleEndian.Uint64(b))
		b = b[wordBytes:]
	}
	for _, c := range b {
		n += bits.OnesCount8(c)
	}
	return n
}

// CountRange is the number of ones from position first to last, both inclusive
// and inside b.
func CountRange(b []byte, first, last int64) int {
	head, tail := edges(first, last)
	b = b[first/8 : last/8+1]
	n := Count(b)
	n -= bits.OnesCount8(b[0] &^ head)
	return n - bits.OnesCount8(b[len(b)-1]&^tail)
}

// edges returns masks for the bits of a range that lie in its first and its last byte.
func edges(first, last int64) (head, tail byte) {
	return 0xff >> (first % 8), 0xff << (7 - last%8)
}

// Index returns the position of the first 1 bit (if on) or 0 bit in [first, last], or -1. The range must be inside b.
func Index(b []byte, on bool, first, last int64) int64 {
	var flip byte // XOR mask that turns the wanted bit into a 1
	if !on {
		flip = 0xff
	}
	head, tail := edges(first, last)
	at, end := first/8, last/8
	for at <= end {
		c := b[at] ^ flip
		if at == first/8 {
			c &= head
		}
		if at == end {
			c &= tail
		}
		if c != 0 {
			return at*8 + int64(bits.LeadingZeros8(c))
		}
		at++
		if at < end {
			at += int64(skip(b[at:end], flip))
		}
	}
	return -1
}

// skip returns the number of leading bytes of b that equal c, which is 0 or 0xff.
func skip(b []byte, c byte) (n int) {
	var same uint64
	if c != 0 {
		same = ^same
	}
	n = skipBlocks(b, same)
	for len(b)-n >= 4*wordBytes {
		w := b[n : n+4*wordBytes]
		if (binary.LittleEndian.Uint64(w)^same)|(binary.LittleEndian.Uint64(w[8:])^same)|
			(binary.LittleEndian.Uint64(w[16:])^same)|(binary.LittleEndian.Uint64(w[24:])^same) != 0 {
			break
		}
		n += 4 * wordBytes
	}
	for n < len(b) && b[n] == c {
		n++
	}
	return n
}

// And sets dst to a AND b, padding both with zeros. dst may be a, and must be at least as long as either input.
func And(dst, a, b []byte) {
	if len(a) > len(b) {
		a = a[:len(b)]
	}
	b = b[:len(a)]
	clear(dst[len(a):])
	dst = dst[:len(a)]
	n := andBlocks(dst, a, b)
	dst, a, b = dst[n:], a[n:], b[n:]
	for len(dst) >= wordBytes && len(a) >= wordBytes && len(b) >= wordBytes {
		binary.LittleEndian.PutUint64(dst, binary.LittleEndian.Uint64(a)&binary.LittleEndian.Uint64(b))
		dst, a, b = dst[wordBytes:], a[wordBytes:], b[wordBytes:]
	}
	for i := range dst {
		dst[i] = a[i] & b[i]
	}
}

// Or sets dst to a OR b, padding both with zeros. dst may be a, and must be at least as long as either input.
func Or(dst, a, b []byte) {
	a, b = align(dst, a, b)
	dst = dst[:len(a)]
	n := orBlocks(dst, a, b)
	dst, a, b = dst[n:], a[n:], b[n:]
	for len(dst) >= wordBytes && len(a) >= wordBytes && len(b) >= wordBytes {
		binary.LittleEndian.PutUint64(dst, binary.LittleEndian.Uint64(a)|binary.LittleEndian.Uint64(b))
		dst, a, b = dst[wordBytes:], a[wordBytes:], b[wordBytes:]
	}
	for i := range dst {
		dst[i] = a[i] | b[i]
	}
}

// Xor sets dst to a XOR b, padding both with zeros. dst may be a, and must be at least as long as either input.
func Xor(dst, a, b []byte) {
	a, b = align(dst, a, b)
	subtle.XORBytes(dst, a, b)
}

// align copies the excess of the longer input to dst and zeroes dst beyond it. It returns a and b truncated to their
// common length, for the caller to combine.
func align(dst, a, b []byte) (x, y []byte) {
	n := min(len(a), len(b))
	rest := a
	if len(b) > n {
		rest = b
	}
	clear(dst[n+copy(dst[n:], rest[n:]):])
	return a[:n], b[:n]
}

// Not sets dst to the complement of a. Both have the same length, and may be the same slice.
func Not(dst, a []byte) {
	n := notBlocks(dst, a)
	dst, a = dst[n:], a[n:]
	for len(dst) >= 2*wordBytes && len(a) >= 2*wordBytes {
		binary.LittleEndian.PutUint64(dst, ^binary.LittleEndian.Uint64(a))
		binary.LittleEndian.PutUint64(dst[8:], ^binary.LittleEndian.Uint64(a[8:]))
		dst, a = dst[2*wordBytes:], a[2*wordBytes:]
	}
	for i := range dst {
		dst[i] = ^a[i]
	}
}

// Tally counts the ones of a: it flips each such bit in odd, and sets it in repeated if it was set in odd. So a bit
// ends up set in odd but not in repeated if it was counted exactly once. odd and repeated have at least the size of a.
func Tally(odd, repeated, a []byte) {
	var room [2048]byte
	for part := range slices.Chunk(a, len(room)) {
		n := len(part)
		And(room[:n], odd[:n], part)
		Or(repeated[:n], repeated[:n], room[:n])
		Xor(odd[:n], odd[:n], part)
		odd, repeated = odd[n:], repeated[n:]
	}
}
