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
	"sigrun/internal/ds/radixsort"
	"sigrun/internal/sys/bigbuf"
)

// sortKey represents an element during sorting. Its Value is an index into sorter.elems. Its Key is the rank, which
// decides nearly all comparisons. The rank is the numeric weight mapped to an integer of the same order or, with ALPHA,
// eight bytes of the string. It is inverted for DESC.
type sortKey = radixsort.Item[int32]

// computeRanks computes the sortKey of each element. A missing weight counts as 0 or, with ALPHA, sorts before all
// strings.
func (s *sorter) computeRanks() {
	s.keys = bigbuf.Array(s.keys, len(s.elems))
	for i, h := range s.elems {
		elem := s.entries.Get(h)
		e, ok := elem, true
		if s.by != nil {
			e, ok = s.find(s.by, elem)
		}
		k := sortKey{Value: int32(i)}
		switch {
		case s.alpha:
			s.noteWord(i, e, ok)
			k.Key = s.wordRank(i, 0)
		case ok:
			k.Key = s.numberRank(e)
		default:
			k.Key = s.rank(0)
		}
		s.keys[i] = k
	}
	// With BY and ALPHA, elements with equal weights keep their order. Equal numeric weights are decided by comparing
	// the elements.
	s.strict = !s.alpha || s.by == nil
}

// noteWord records e, if found, as the string that ALPHA compares for element i. As in C's string comparison, a NUL
// byte ends the string, except with STORE, whose result must be the same everywhere.
func (s *sorter) noteWord(i int, e listpack.Entry, found bool) {
	whole := len(e.Bytes())
	if !s.store && !e.IsInt {
		e = listpack.TextEntry(untilNUL(e.Bytes()))
	}
	switch {
	case !found:
		s.setWord(i, handle.None)
	case s.by != nil || len(e.Bytes()) < whole:
		s.setWord(i, s.entries.Add(e))
	}
}

// setWord sets the comparison string of element i. The first call fills s.words with the elements themselves.
func (s *sorter) setWord(i int, word handle.Handle) {
	if len(s.words) == 0 {
		s.words = bigbuf.Array(s.words, len(s.elems))
		copy(s.words, s.elems)
	}
	s.words[i] = word
}

// word returns the string that orders element i among elements of equal rank.
func (s *sorter) word(i int) handle.Handle {
	if len(s.words) == 0 {
		return s.elems[i]
	}
	return s.words[i]
}

// pieceBytes is the number of bytes of a string that fit into a rank.
const pieceBytes = 8

// wordRank returns one 8-byte piece of element i's comparison string as a rank.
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

// numberRank parses e as a number and returns its rank. It sets s.invalid if e is not a number.
func (s *sorter) numberRank(e listpack.Entry) uint64 {
	if e.IsInt {
		return s.rank(float64(e.Int))
	}
	f, ok := s.c.ParseFloat(untilNUL(e.Bytes()))
	s.invalid = s.invalid || !ok
	return s.rank(f)
}

// rank maps f to an integer that sorts in the same order, or in reverse for DESC.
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

// compare is the three-way comparison of two elements: by rank, then by string.
func (s *sorter) compare(a, b sortKey) int {
	if a.Key != b.Key {
		return cmp.Compare(a.Key, b.Key)
	}
	x, y := s.word(int(a.Value)), s.word(int(b.Value))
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

// compareAll is like compare, but breaks ties by original position. Without s.words, tied elements are identical, so
// their order does not matter.
func (s *sorter) compareAll(a, b sortKey) int {
	if c := s.compare(a, b); c != 0 || len(s.words) == 0 {
		return c
	}
	return cmp.Compare(a.Value, b.Value)
}

// order sorts s.keys at least far enough that s.keys[s.lo:s.hi] is final.
func (s *sorter) order() {
	switch {
	case s.invalid || s.lo == s.hi:
	case s.strict || s.hi-s.lo == len(s.keys):
		s.sort(s.keys, 0)
	default:
		partsort.Sort(s.keys, s.lo, s.hi, s.compare)
	}
}
