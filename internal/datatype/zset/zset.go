// Package zset implements the sorted set type: its two encodings and their conversion,
// and copying, saving, loading and digests.
//
//	kind          word of the record             members
//	KindZSetPack  block of a listpack            few: member, score, member, score … in order
//	KindZSet      root block ─► table and tree   any
//
//	root: | header of a dict.Dict | header of a btree.Tree | bytes of the records u64 |
//
// In the large encoding, each member is a record whose payload is the score. Both the
// table and the tree refer to it. The table finds it by name, and the tree by score or
// rank.
//
// A score is any double except NaN. Members with equal scores sort by their bytes, and
// -0 equals 0. A listpack stores whole scores as integers, so -0 becomes 0 there. It
// stores other scores as the shortest text that parses back to the same number. Text
// is what files and replies need, and a binary search parses only a few scores.
//
// A sorted set converts to the large encoding when it exceeds value.Limits, and never
// converts back. OBJECT ENCODING shows the conversion, so it must happen at the same
// point as in Valkey.
//
// Invariants: (1) a stored sorted set is never empty; (2) members are unique and in
// order; (3) the table and the tree hold the same records; (4) the root's byte count is
// the size of those records' blocks.
package zset

import (
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Set is a handle to a sorted set value. Any method that adds or removes members may change Kind and Word, and the
// caller must then write them back to the key's record. A newly created set must be stored or freed.
type Set struct {
	Heap *offheap.Heap
	Kind dict.Kind
	Word uint64
}

// Is reports whether o is a sorted set.
func Is(o value.Object) bool {
	return o.Rec.Kind() == value.KindZSetPack || o.Rec.Kind() == value.KindZSet
}

// Of is the sorted set that o holds, which must be one.
func Of(o value.Object) Set { return Set{Heap: o.Heap, Kind: o.Rec.Kind(), Word: o.Rec.Word()} }

// New returns a set without members, in the form that is right for n members of
// at most size bytes. One that stays empty must be freed.
func New(h *offheap.Heap, l *value.Limits, n, size int) Set {
	if n <= l.ZSetEntries && size <= l.ZSetValue {
		var room [listpack.EmptySize]byte
		return Set{h, value.KindZSetPack, value.PutPack(h, 0, listpack.AppendEmpty(room[:0]))}
	}
	return NewLarge(h)
}

// NewLarge returns a set without members in the large form.
func NewLarge(h *offheap.Heap) Set { return Set{h, value.KindZSet, uint64(newTable(h).Ref)} }

// Reserve makes room in a large set without members for n of them.
func (s *Set) Reserve(n int) { s.table().Dict().Reserve(s.Heap, n) }

// Free gives the set's memory back.
func (s *Set) Free() {
	value.Discard(s.Heap, s.Kind, s.Word)
	s.Word = 0
}

// Small reports whether the set is a listpack.
func (s *Set) Small() bool { return s.Kind == value.KindZSetPack }

// pack returns the whole block of a listpack, including its unused tail.
func (s *Set) pack() []byte { return value.Pack(s.Heap, s.Word) }

func (s *Set) table() table { return tableAt(s.Heap, s.Word) }

// Len is the number of members.
func (s *Set) Len() int {
	if s.Small() {
		return listpack.Len(s.pack()) / 2
	}
	return s.table().Dict().Len()
}

// Has reports whether member exists.
func (s *Set) Has(member []byte) bool {
	if s.Small() {
		return findPacked(s.pack(), member) != listpack.End
	}
	_, ok := s.table().find(member)
	return ok
}

// Score is the score of member, if it exists.
func (s *Set) Score(member []byte) (score float64, ok bool) {
	if !s.Small() {
		return s.table().score(member)
	}
	lp := s.pack()
	return scoreBehind(lp, findPacked(lp, member))
}

// scoreBehind is the score of the member at p, unless that is End.
func scoreBehind(lp []byte, p listpack.Pos) (score float64, ok bool) {
	if p == listpack.End {
		return 0, false
	}
	return packedScore(lp, listpack.Next(lp, p)), true
}

// Rank is the number of members before member, and its score, if it exists.
func (s *Set) Rank(member []byte) (rank int, score float64, ok bool) {
	if !s.Small() {
		return s.table().rank(member)
	}
	lp := s.pack()
	at := findPacked(lp, member)
	if at == listpack.End {
		return 0, 0, false
	}
	for p := listpack.First(lp); p != at; rank++ {
		p = listpack.Skip(lp, p, 2)
	}
	return rank, packedScore(lp, listpack.Next(lp, at)), true
}

// Range is a range of scores.
type Range struct {
	Min, Max         float64
	MinOpen, MaxOpen bool // the bound is exclusive
}

// below reports whether score is before the range, above whether it is behind it.
func (r *Range) below(score float64) bool {
	return score < r.Min || r.MinOpen && score == r.Min
}

func (r *Range) above(score float64) bool {
	return score > r.Max || r.MaxOpen && score == r.Max
}

// ByScore is the ranks [from, to) of the members whose scores are in r.
func (s *Set) ByScore(r *Range) (from, to int) {
	if r.Min > r.Max {
		return 0, 0
	}
	if s.Small() {
		from, to = packedByScore(s.pack(), r)
	} else {
		from, to = s.table().byScore(r)
	}
	return from, max(from, to)
}

// Bound is an end of a range of members.
type Bound struct {
	Member []byte
	Open   bool // the member itself is not in the range
	End    int8 // -1: before all members, +1: behind them
}

// LexRange is a range of members.
type LexRange struct{ Min, Max Bound }

// ByMember returns the ranks [from, to) of the members in r, assuming that all scores are equal. If they differ, a
// listpack gives the first run of members in r (the last, with reverse), and a large set gives an unspecified range.
func (s *Set) ByMember(r *LexRange, reverse bool) (from, to int) {
	if s.Small() {
		from, to = packedByMember(s.pack(), r, reverse)
	} else {
		from, to = s.table().byMember(r)
	}
	return from, max(from, to)
}
