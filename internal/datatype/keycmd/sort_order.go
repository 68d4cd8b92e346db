package keycmd

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/ds/handle"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/ds/partsort"
	"sigrun/internal/sys/bigbuf"
)

// sortKey stands for an element while elements are ordered. Nearly always the rank
// says which of two comes first: it is the number, made to be compared as an
// integer, or a piece of the word, and turned round for DESC.
type sortKey struct {
	rank uint64
	i    int32 // of s.elems
}

// rate gives each element its key. Missing numbers count as 0, missing words come
// before all others.
func (s *sorter) rate() {
	s.keys = bigbuf.Array(s.keys, len(s.elems))
	for i, h := range s.elems {
		elem := s.entries.Get(h)
		e, ok := elem, true
		if s.by != nil {
			e, ok = s.find(s.by, elem)
		}
		k := sortKey{i: int32(i)}
		switch {
		case s.alpha:
			s.noteWord(i, e, ok)
			k.rank = s.wordRank(i, 0)
		case ok:
			k.rank = s.numberRank(e)
		default:
			k.rank = s.rank(0)
		}
		s.keys[i] = k
	}
	// Words that are equal leave elements in their order; numbers that are equal
	// leave the elements themselves to be compared.
	s.strict = !s.alpha || s.by == nil
}

// noteWord makes e the word of element i, if it was found. As in the comparisons of C libraries, a NUL byte ends the
// word. That does not apply to a result that is stored, which must be the same everywhere.
func (s *sorter) noteWord(i int, e listpack.Entry, found bool) {
	whole := len(e.Bytes)
	if !s.store {
		e.Bytes = untilNUL(e.Bytes)
	}
	switch {
	case !found:
		s.setWord(i, handle.None)
	case s.by != nil || len(e.Bytes) < whole:
		s.setWord(i, s.entries.Add(e))
	}
}

// setWord gives element i another word than itself. Only the first such word makes the array necessary.
func (s *sorter) setWord(i int, word handle.Handle) {
	if len(s.words) == 0 {
		s.words = bigbuf.Array(s.words, len(s.elems))
		copy(s.words, s.elems)
	}
	s.words[i] = word
}

// word returns what decides the place of element i among those of equal rank.
func (s *sorter) word(i int) handle.Handle {
	if len(s.words) == 0 {
		return s.elems[i]
	}
	return s.words[i]
}

// pieceBytes is how much of a word makes a rank.
const pieceBytes = 8

// wordRank is the rank of a piece of the word of element i.
func (s *sorter) wordRank(i, piece int) (rank uint64) {
	var digits [num.MaxIntLen]byte
	if word := s.entries.Text(s.word(i), &digits); len(word) > piece*pieceBytes {
		word = word[piece*pieceBytes:]
		if len(word) >= pieceBytes {
			rank = binary.BigEndian.Uint64(word)
		} else {
			var room [pieceBytes]byte
			copy(room[:], word)
			rank = binary.BigEndian.Uint64(room[:])
		}
	}
	if s.desc {
		return ^rank
	}
	return rank
}

// numberRank is the rank of a number; it notes if e is none.
func (s *sorter) numberRank(e listpack.Entry) uint64 {
	if e.IsInt {
		return s.rank(float64(e.Int))
	}
	f, ok := s.c.ParseFloat(untilNUL(e.Bytes))
	s.invalid = s.invalid || !ok
	return s.rank(f)
}

// rank orders as numbers do.
func (s *sorter) rank(f float64) uint64 {
	if f == 0 {
		f = 0 // not -0
	}
	b := math.Float64bits(f)
	if b>>63 != 0 {
		b = ^b
	} else {
		b |= 1 << 63
	}
	if s.desc {
		return ^b
	}
	return b
}

// compare tells by its sign which of two elements comes first; 0 if the order does
// not say.
func (s *sorter) compare(a, b sortKey) int {
	if a.rank != b.rank {
		return cmp.Compare(a.rank, b.rank)
	}
	x, y := s.word(int(a.i)), s.word(int(b.i))
	switch {
	case x == y:
		return 0
	case x == handle.None:
		return s.turn(-1)
	case y == handle.None:
		return s.turn(1)
	}
	var roomX, roomY [num.MaxIntLen]byte
	return s.turn(bytes.Compare(s.entries.Text(x, &roomX), s.entries.Text(y, &roomY)))
}

// turn turns a comparison round for DESC.
func (s *sorter) turn(c int) int {
	if s.desc {
		return -c
	}
	return c
}

// compareAll is compare, where the first of two equal ones comes first. Without s.words, equal elements are
// identical, so their order is not worth any work.
func (s *sorter) compareAll(a, b sortKey) int {
	if c := s.compare(a, b); c != 0 || len(s.words) == 0 {
		return c
	}
	return cmp.Compare(a.i, b.i)
}

// order brings the wanted part of s.keys into order, at its place.
func (s *sorter) order() {
	switch {
	case s.invalid || s.lo == s.hi:
	case s.strict || s.hi-s.lo == len(s.keys):
		s.sort(s.keys, 0)
	default:
		partsort.Sort(s.keys, s.lo, s.hi, s.compare)
	}
}
