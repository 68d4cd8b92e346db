package zset

import (
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/ds/btree"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/sys/offheap"
)

// ahead is how many records an Iter of a large set loads at a time, so that their
// cache misses overlap.
const ahead = 32

// Iter visits members in order, or in reverse. Any change to the set invalidates it.
type Iter struct {
	h       *offheap.Heap
	left    int
	reverse bool
	small   bool

	lp      []byte
	at      listpack.Pos // position of the next member or, in reverse, of its score
	scoreAt listpack.Pos
	member  []byte
	number  int64 // the current member, if isInt is set
	isInt   bool
	text    []byte // buffer in which Member formats an integer

	cursor btree.Cursor
	rec    dict.Rec
	i, n   int // refs[i:n] are to be visited
	refs   [ahead]offheap.Ref
}

// Iter returns an iterator over n members, starting at rank from. With reverse, ranks count down from the highest
// score. All n members must exist.
func (s *Set) Iter(from, n int, reverse bool) (it Iter) {
	it.h, it.left, it.reverse, it.small = s.Heap, n, reverse, s.Small()
	if n <= 0 {
		return it
	}
	switch {
	case !it.small:
		if reverse {
			from = s.Len() - 1 - from
		}
		it.cursor.Seek(s.Heap, s.table().tree(), from)
	case reverse:
		it.lp = s.pack()
		it.at = listpack.Seek(it.lp, -1-2*from)
	default:
		it.lp = s.pack()
		it.at = listpack.Seek(it.lp, 2*from)
	}
	return it
}

// Next goes to the next member and reports whether there is one.
func (it *Iter) Next() bool {
	if it.left <= 0 {
		return false
	}
	it.left--
	switch {
	case !it.small:
		if it.i == it.n {
			it.load()
		}
		it.rec = dict.At(it.h, it.refs[it.i])
		it.i++
	case it.reverse:
		it.scoreAt = it.at
		it.at = listpack.Prev(it.lp, it.at)
		it.readMember(it.at)
		it.at = listpack.Prev(it.lp, it.at)
	default:
		it.scoreAt = it.readMember(it.at)
		it.at = listpack.Skip(it.lp, it.scoreAt, 1)
	}
	return true
}

// readMember takes the member at p and returns the position of its score.
func (it *Iter) readMember(p listpack.Pos) (next listpack.Pos) {
	b, next, short := listpack.Short(it.lp, p)
	if short {
		it.member, it.isInt = b, false
		return next
	}
	e, next := listpack.GetNext(it.lp, p)
	it.member, it.number, it.isInt = e.Bytes(), e.Int, e.IsInt
	return next
}

// load reads some refs and starts loading their records.
func (it *Iter) load() {
	want := it.refs[:min(ahead, it.left+1)]
	if it.reverse {
		it.n = it.cursor.Backward(it.h, want)
	} else {
		it.n = it.cursor.Forward(it.h, want)
	}
	it.i = 0
	for _, r := range it.refs[:it.n] {
		dict.PrefetchRef(it.h, r)
	}
}

// Member returns a view of the current member, valid until the next call of Next. It may allocate if IsInt is true; Int
// does not.
func (it *Iter) Member() []byte {
	switch {
	case !it.small:
		return it.rec.Key()
	case it.isInt:
		it.text = num.AppendInt(it.text[:0], it.number)
		return it.text
	}
	return it.member
}

// IsInt reports whether Member has to format an integer. Only then can its view become
// invalid before the set changes.
func (it *Iter) IsInt() bool { return it.isInt }

// Int returns the current member, if IsInt is true.
func (it *Iter) Int() int64 { return it.number }

// Entry is the member as an integer, or as a view that is valid until the set changes.
func (it *Iter) Entry() listpack.Entry {
	if it.isInt {
		return listpack.Entry{Int: it.number, IsInt: true}
	}
	return listpack.TextEntry(it.Member())
}

// Score returns the current member's score.
func (it *Iter) Score() float64 {
	if it.small {
		return packedScore(it.lp, it.scoreAt)
	}
	return math.Float64frombits(it.rec.Word())
}

// ScoreText is the text of the score as num.AppendDouble gives it, if it is stored: a
// view that is valid until the set's next change.
func (it *Iter) ScoreText() (text []byte, ok bool) {
	if !it.small {
		return nil, false
	}
	text, _, _ = listpack.Short(it.lp, it.scoreAt)
	return text, isShortDecimal(text)
}

// StoredScore returns the current score of a small set as its listpack has it. A text may be in another program's
// spelling. It is valid until the set's next change.
func (it *Iter) StoredScore() listpack.Entry { return listpack.Get(it.lp, it.scoreAt) }

// each returns a function that returns one member after the other.
func (s *Set) each() func() (member []byte, score float64) {
	it := s.Iter(0, s.Len(), false)
	return func() ([]byte, float64) {
		it.Next()
		return it.Member(), it.Score()
	}
}

// Each calls visit for each member, in no order, until it returns false. visit
// must not change the set.
func (s *Set) Each(visit func(member []byte, score float64) bool) {
	if !s.Small() {
		s.table().Each(func(r offheap.Ref) bool {
			return visit(dict.At(s.Heap, r).Key(), scoreAt(s.Heap, r))
		})
		return
	}
	it := s.Iter(0, s.Len(), false)
	for it.Next() && visit(it.Member(), it.Score()) {
	}
}

// EachCommon calls visit for each member that two large sets have, in no order, until it returns false.
func (s *Set) EachCommon(other *Set, visit func(member []byte) bool) {
	s.table().Compare(other.table().Dict(), func(r offheap.Ref, found bool) bool {
		return !found || visit(dict.At(s.Heap, r).Key())
	})
}

// Step is what one step of a scan found.
type Step struct {
	Next uint64 // the next cursor, or 0 at the end
	heap *offheap.Heap
	refs []offheap.Ref
}

// Scan runs one ZSCAN step of a large set from cursor, and finds at least count members if that many remain. refs is
// scratch space. The result is valid until the set's next change.
func (s *Set) Scan(cursor uint64, count int, refs []offheap.Ref) Step {
	refs, next := s.table().Dict().ScanFrom(s.Heap, cursor, count, refs)
	return Step{Next: next, heap: s.Heap, refs: refs}
}

// Each calls visit for what was found until it returns false.
func (p *Step) Each(visit func(member []byte, score float64) bool) {
	for _, r := range p.refs {
		if !visit(dict.At(p.heap, r).Key(), scoreAt(p.heap, r)) {
			return
		}
	}
}
