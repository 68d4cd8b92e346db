package zset

import (
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/base/rng"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/listpack"
)

// Random returns a uniformly random member and its score. The member is valid until the
// set changes. room is scratch space for its text.
func (s *Set) Random(src *rng.Source, room *[num.MaxIntLen]byte) (member []byte, score float64) {
	if !s.Small() {
		r := s.table().Dict().Random(s.Heap, src)
		return dict.At(s.Heap, r).Key(), scoreAt(s.Heap, r)
	}
	lp := s.pack()
	e, next := listpack.GetNext(lp, listpack.Seek(lp, 2*int(src.Uint64n(uint64(s.Len())))))
	if e.IsInt {
		return num.AppendInt(room[:0], e.Int), packedScore(lp, next)
	}
	return e.Bytes(), packedScore(lp, next)
}

// Draw calls visit for n random members, with repetition, until it returns false. The score is valid only withScores.
func (s *Set) Draw(src *rng.Source, n int, withScores bool, visit func(member []byte, score float64) bool) {
	var room listpack.TextBuffer
	if !s.Small() || n < 4 {
		for ; n > 0 && visit(s.Random(src, (*[num.MaxIntLen]byte)(&room))); n-- {
		}
		return
	}
	lp := s.pack()
	all := listpack.AppendPositions(make([]listpack.Pos, 0, 128), lp, 1)
	for ; n > 0; n-- {
		e, next := listpack.GetNext(lp, all[src.Uint64n(uint64(len(all)))])
		score := 0.0
		if withScores {
			score = packedScore(lp, next)
		}
		if !visit(room.Text(e), score) {
			return
		}
	}
}

// Sample calls visit, in order, for n different members chosen uniformly at random. The
// set must have at least n members.
func (s *Set) Sample(src *rng.Source, n int, visit func(member []byte, score float64)) {
	if n > s.Len()/8 {
		s.sampleMany(src, n, visit)
		return
	}
	ranks := make([]int, 0, n)
	for len(ranks) < n { // redrawing duplicates keeps the sample uniform
		for range n - len(ranks) {
			ranks = append(ranks, int(src.Uint64n(uint64(s.Len()))))
		}
		slices.Sort(ranks)
		ranks = slices.Compact(ranks)
	}
	for _, rank := range ranks {
		it := s.Iter(rank, 1, false)
		it.Next()
		visit(it.Member(), it.Score())
	}
}

// sampleMany samples a large fraction of the set in one pass. It selects each member with probability (members still
// needed) / (members remaining).
func (s *Set) sampleMany(src *rng.Source, n int, visit func(member []byte, score float64)) {
	left := s.Len()
	it := s.Iter(0, left, false)
	for ; n > 0 && it.Next(); left-- {
		if src.Uint64n(uint64(left)) < uint64(n) {
			visit(it.Member(), it.Score())
			n--
		}
	}
}
