package stringcmd

import (
	"math/bits"
	"sync"

	"sigrun/internal/sys/bigbuf"
)

// lcsScratch computes longest common subsequences, 64 cells of the table at a
// time.
//
// In the table of the lengths L(i,j) of the subsequences of a's first i and b's
// first j bytes, neighbours in a row differ by 0 or 1. So a row is one bit per
// byte of b, and the bit-parallel recurrence of Crochemore and others (2001),
//
//	v' = (v + (v & m)) | (v &^ m)     m: where b holds the row's byte of a
//
// makes the next one with an addition that carries from word to word; a zero
// bit in v is a step: L(i,j) = L(i,j-1)+1. Keeping all rows is enough to walk
// back from the end: at a mismatch the walk must go up if L(i-1,j) > L(i,j-1),
// and that is so just where row i has a step at j.
type lcsScratch struct {
	words int      // uint64 words per row
	rows  []uint64 // rows 0 to len(a)
	// masks has one bitmap for each distinct byte of a, marking its positions in b. Mask 0 is empty.
	masks []uint64
	ids   [256]uint16 // which of masks belongs to a byte
}

var scratches = sync.Pool{New: func() any { return new(lcsScratch) }}

func takeScratch() *lcsScratch { return scratches.Get().(*lcsScratch) }

func (s *lcsScratch) release() {
	s.rows, s.masks = bigbuf.FreeArray(s.rows), bigbuf.FreeArray(s.masks)
	scratches.Put(s)
}

// scratchSize returns the most scratch bytes that LCS needs for strings of n and m bytes. With onlyLen, one row
// suffices.
func scratchSize(n, m int, onlyLen bool) int {
	rows := n + 1
	if onlyLen {
		n, m, rows = min(n, m), max(n, m), 1
	}
	masks := min(n, 256) + 1
	return (rows + masks) * wordsOf(m) * 8
}

// lcsMemory is the size of the table of strings of n and m bytes, in bytes.
func lcsMemory(n, m int) int64 { return (int64(n) + 1) * int64(wordsOf(m)) * 8 }

func wordsOf(n int) int { return (n + 63) / 64 }

// prepare builds the masks for the bytes of a, allocates n rows, and initializes row 0 to all ones, which means length
// 0.
func (s *lcsScratch) prepare(a, b []byte, n int) {
	s.words = wordsOf(len(b))
	s.rows = bigbuf.Array(s.rows, n*s.words)
	for i := range s.words {
		s.rows[i] = ^uint64(0)
	}
	clear(s.ids[:])
	kinds := 1
	for _, c := range a {
		if s.ids[c] == 0 {
			s.ids[c] = uint16(kinds)
			kinds++
		}
	}
	s.masks = bigbuf.Array(s.masks, kinds*s.words)
	clear(s.masks)
	for j, c := range b {
		if id := int(s.ids[c]); id != 0 {
			s.masks[id*s.words+j/64] |= 1 << (j % 64)
		}
	}
}

// mask tells where in b the byte c is.
func (s *lcsScratch) mask(c byte) []uint64 {
	at := int(s.ids[c]) * s.words
	return s.masks[at : at+s.words]
}

// row is row i of the table.
func (s *lcsScratch) row(i int) []uint64 { return s.rows[i*s.words : (i+1)*s.words] }

// advance computes the row after src into dst, for a byte with mask m. dst may be src.
func advance(dst, src, m []uint64) {
	dst, m = dst[:len(src)], m[:len(src)]
	var sum, carry uint64
	for k, v := range src {
		sum, carry = bits.Add64(v, v&m[k], carry)
		dst[k] = sum | v&^m[k]
	}
}

// steps counts the zero bits of a row, which is the length of the subsequence.
func steps(row []uint64) (n int) {
	for _, v := range row {
		n += bits.OnesCount64(^v)
	}
	return n
}

// length is the length of the longest common subsequence of a and b.
func (s *lcsScratch) length(a, b []byte) int {
	if len(a) > len(b) {
		a, b = b, a // fewer rows of more words
	}
	s.prepare(a, b, 1)
	row := s.row(0)
	for _, c := range a {
		advance(row, row, s.mask(c))
	}
	return steps(row)
}

// table fills all rows and returns the length.
func (s *lcsScratch) table(a, b []byte) int {
	s.prepare(a, b, len(a)+1)
	for i, c := range a {
		advance(s.row(i+1), s.row(i), s.mask(c))
	}
	return steps(s.row(len(a)))
}

// lcsWalk walks through a table from its end to its beginning.
type lcsWalk struct {
	s    *lcsScratch
	a, b []byte
	i, j int // what is left of a and b
}

func (s *lcsScratch) walk(a, b []byte) lcsWalk { return lcsWalk{s, a, b, len(a), len(b)} }

// next moves back to the previous byte of the subsequence, and reports whether there is one. That byte is then at a[i]
// and b[j].
func (t *lcsWalk) next() bool {
	for t.i > 0 && t.j > 0 {
		switch j := t.j - 1; {
		case t.a[t.i-1] == t.b[j]:
			t.i--
			t.j--
			return true
		case t.s.rows[t.i*t.s.words+j/64]>>(j%64)&1 == 0:
			t.i--
		default:
			t.j--
		}
	}
	return false
}

// nextRange goes to the beginning of the last run of common bytes and returns
// where in a and b it begins and its size, 0 if there is none.
func (t *lcsWalk) nextRange() (i, j, size int) {
	if !t.next() {
		return 0, 0, 0
	}
	for size = 1; t.i > 0 && t.j > 0 && t.a[t.i-1] == t.b[t.j-1]; size++ {
		t.i--
		t.j--
	}
	return t.i, t.j, size
}
