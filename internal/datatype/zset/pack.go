package zset

import (
	"bytes"

	"sigrun/internal/base/num"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/value"
)

// This file implements the listpack encoding.

func findPacked(lp, member []byte) listpack.Pos {
	return listpack.Find(lp, listpack.First(lp), member, 1)
}

// packedScore is the score at p.
func packedScore(lp []byte, p listpack.Pos) float64 {
	if lp[p] < 0x80 { // an integer of one byte
		return float64(lp[p])
	}
	f, _ := scoreOf(listpack.Get(lp, p))
	return f
}

// scoreOf is the score that e holds; ok is false if e is none.
func scoreOf(e listpack.Entry) (f float64, ok bool) {
	if e.IsInt {
		return float64(e.Int), true
	}
	if len(e.Bytes()) == 0 {
		return 0, false
	}
	return num.ParseBound(e.Bytes())
}

// Limits of a short decimal: digits in all, and digits after the point.
const (
	shortDigits = 7
	shortPlaces = 4
)

// isShortDecimal reports whether b is a fraction such as "12.5", without needless zeros. num.AppendDouble gives the
// same text for its value; this was checked exhaustively. Some longer decimals get more digits than they need, and
// other programs may have stored any spelling.
func isShortDecimal(b []byte) bool {
	if len(b) > 0 && b[0] == '-' {
		b = b[1:]
	}
	if len(b) < 3 || len(b) > shortDigits+1 || b[len(b)-1] == '0' || b[0] == '0' && b[1] != '.' {
		return false
	}
	point := 0
	for i, c := range b {
		if c-'0' <= 9 {
			continue
		}
		places := len(b) - 1 - i
		if c != '.' || i == 0 || point > 0 || places == 0 || places > shortPlaces {
			return false
		}
		point = i
	}
	return point > 0
}

// wholeLimit is the largest magnitude of a score that is kept as an integer.
const wholeLimit = 1 << 62

// whole converts score to an integer, and reports whether a listpack stores it as one.
func whole(score float64) (n int64, ok bool) {
	if score < -wholeLimit || score > wholeLimit {
		return 0, false
	}
	n = int64(score)
	return n, float64(n) == score
}

// compareEntry compares the text of e with member.
func compareEntry(e listpack.Entry, member []byte) int {
	if !e.IsInt {
		return bytes.Compare(e.Bytes(), member)
	}
	var room [num.MaxIntLen]byte
	return bytes.Compare(num.AppendInt(room[:0], e.Int), member)
}

// pair is a member of a listpack: its rank, and the position of its first entry. After the last member, at is End.
type pair struct {
	rank int
	at   listpack.Pos
}

// searchPacked returns the first member for which before is false, from the member first on. before gets the positions
// of a member and of its score. This is a binary search, although it has to walk to each member that it tries: to skip
// an entry costs far less than to parse a score.
func searchPacked(lp []byte, first pair, before func(member, score listpack.Pos) bool) pair {
	for n := listpack.Len(lp)/2 - first.rank; n > 0; {
		half := n / 2
		member := listpack.Skip(lp, first.at, 2*half)
		score := listpack.Next(lp, member)
		if before(member, score) {
			first = pair{first.rank + half + 1, listpack.Next(lp, score)}
			n -= half + 1
		} else {
			n = half
		}
	}
	return first
}

func firstPair(lp []byte) pair { return pair{0, listpack.First(lp)} }

// packedByScore returns the ranks [from, to) of the members of a listpack whose scores are in r. Most ranges include
// one end of the set, so it tries the ends first.
func packedByScore(lp []byte, r *Range) (from, to int) {
	if listpack.Empty(lp) {
		return 0, 0
	}
	below := func(_, score listpack.Pos) bool { return r.below(packedScore(lp, score)) }
	notAbove := func(_, score listpack.Pos) bool { return !r.above(packedScore(lp, score)) }
	first := firstPair(lp)
	lowest, highest := packedScore(lp, listpack.Next(lp, first.at)), packedScore(lp, listpack.Last(lp))
	if r.above(lowest) || r.below(highest) {
		return 0, 0
	}
	if r.below(lowest) {
		first = searchPacked(lp, first, below)
	}
	if !r.above(highest) {
		return first.rank, listpack.Len(lp) / 2
	}
	return first.rank, searchPacked(lp, first, notAbove).rank
}

// before reports whether member e is before the range that begins at b.
func (b *Bound) before(e listpack.Entry) bool {
	if b.End != 0 {
		return b.End > 0
	}
	c := compareEntry(e, b.Member)
	return c < 0 || c == 0 && b.Open
}

// behind reports whether member e is behind the range that ends at b.
func (b *Bound) behind(e listpack.Entry) bool {
	if b.End != 0 {
		return b.End < 0
	}
	c := compareEntry(e, b.Member)
	return c > 0 || c == 0 && b.Open
}

// packedByMember returns the ranks [from, to) of the members of a listpack that are in r. With reverse, it searches
// from the end.
func packedByMember(lp []byte, r *LexRange, reverse bool) (from, to int) {
	if reverse {
		rank := listpack.Len(lp)/2 - 1
		p := listpack.Last(lp)
		for ; p != listpack.End && r.Max.behind(listpack.Get(lp, listpack.Prev(lp, p))); rank-- {
			p = listpack.Prev(lp, listpack.Prev(lp, p))
		}
		to = rank + 1
		for ; p != listpack.End && !r.Min.before(listpack.Get(lp, listpack.Prev(lp, p))); rank-- {
			p = listpack.Prev(lp, listpack.Prev(lp, p))
		}
		return rank + 1, to
	}
	p := listpack.First(lp)
	for ; p != listpack.End && r.Min.before(listpack.Get(lp, p)); from++ {
		p = listpack.Next(lp, listpack.Next(lp, p))
	}
	to = from
	for ; p != listpack.End && !r.Max.behind(listpack.Get(lp, p)); to++ {
		p = listpack.Next(lp, listpack.Next(lp, p))
	}
	return from, to
}

// follows reports whether e comes after the member and the score at these positions.
func (e *Element) follows(lp []byte, member, score listpack.Pos) bool {
	held := packedScore(lp, score)
	return held < e.Score || held == e.Score && compareEntry(listpack.Get(lp, member), e.Member) < 0
}

// followsPrevious reports whether e comes after the member before position p, or there is none. p may be End.
func (e *Element) followsPrevious(lp []byte, p listpack.Pos) bool {
	score := listpack.Last(lp)
	if p != listpack.End {
		score = listpack.Prev(lp, p)
	}
	return score == listpack.End || e.follows(lp, listpack.Prev(lp, score), score)
}

// packedPlace is where e belongs, which must not be in the listpack.
func packedPlace(lp []byte, e *Element) listpack.Pos {
	if e.followsPrevious(lp, listpack.End) { // as when the scores are times
		return listpack.End
	}
	before := func(member, score listpack.Pos) bool { return e.follows(lp, member, score) }
	return searchPacked(lp, firstPair(lp), before).at
}

// scoreItem prepares a score for a listpack. The item may refer to room.
func scoreItem(score float64, room *[num.MaxDoubleLen]byte) listpack.Item {
	if n, ok := whole(score); ok {
		return listpack.ItemOfInt(n)
	}
	return listpack.ItemOf(num.AppendDouble(room[:0], score))
}

// insertPacked puts a new member into the listpack in its place.
func (s *Set) insertPacked(e *Element) {
	var room [num.MaxDoubleLen]byte
	member, score := listpack.ItemOf(e.Member), scoreItem(e.Score, &room)
	lp := s.roomFor(member.Size() + score.Size())
	listpack.InsertPair(lp, packedPlace(lp, e), &member, &score)
}

// updatePacked gives the member at p the score of e, and moves the member if the order requires that.
func (s *Set) updatePacked(p listpack.Pos, e *Element) {
	lp := s.pack()
	at := listpack.Next(lp, p)
	next := listpack.Next(lp, at)
	passesNext := next != listpack.End && e.follows(lp, next, listpack.Next(lp, next))
	if passesNext || !e.followsPrevious(lp, p) {
		listpack.DeleteRange(lp, p, 2)
		s.insertPacked(e)
		return
	}
	var room [num.MaxDoubleLen]byte
	score := scoreItem(e.Score, &room)
	listpack.ReplaceItem(s.roomFor(score.Size()-listpack.SizeAt(lp, at)), at, score)
}

// roomFor grows the listpack's block so that n more bytes can be inserted in place, and returns the listpack.
func (s *Set) roomFor(n int) []byte {
	used := listpack.Bytes(s.pack())
	word, lp := value.GrowPack(s.Heap, s.Word, used, used+n)
	s.Word = word
	return lp
}

// deletePacked takes n members from p on out of the listpack.
func (s *Set) deletePacked(p listpack.Pos, n int) {
	lp, _ := listpack.DeleteRange(s.pack(), p, 2*n)
	s.Word = value.PutPack(s.Heap, s.Word, lp)
}
