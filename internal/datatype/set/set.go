// Package set implements the set type: its three encodings and their conversions, and
// copying, saving, loading and digests.
//
//	kind         word of the record             members
//	KindSetInts  block of an intset             integers, few
//	KindSetPack  block of a listpack            short, few
//	KindSet      root block ─► table of records any
//
//	root: | header of a dict.Dict, 32 bytes | bytes of the records u64 |
//
// In a table, each member is a key-only record (dict.KindKey). A member of up to 22
// bytes takes 24, plus about eight in the table.
//
// A set converts to a larger encoding when it exceeds value.Limits, and never converts
// back. OBJECT ENCODING shows the conversions, so they must happen at the same points
// as in Valkey.
//
// Invariants: (1) a stored set is never empty; (2) members are unique in every
// encoding; (3) the root's byte count is the size of the blocks of all records.
package set

import (
	"sigrun/internal/base/num"
	"sigrun/internal/datatype/set/intset"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Set is a handle to a set value. Any method that adds or removes members may change Kind and Word, and the caller must
// then write them back to the key's record. A newly created set must be stored or freed.
type Set struct {
	Heap *offheap.Heap
	Kind dict.Kind
	Word uint64
}

// Member is a member: a text or, in the small forms, an integer that stands for its
// text. A text is a view that is valid until the set's next change.
type Member = listpack.Entry

// Text is the member whose text is b.
func Text(b []byte) Member { return listpack.TextEntry(b) }

// Int is the member whose text is n in decimal.
func Int(n int64) Member { return Member{Int: n, IsInt: true} }

// Is reports whether o is a set.
func Is(o value.Object) bool {
	return o.Rec.Kind() >= value.KindSetInts && o.Rec.Kind() <= value.KindSet
}

// Of is the set that o holds, which must be one.
func Of(o value.Object) Set { return Set{Heap: o.Heap, Kind: o.Rec.Kind(), Word: o.Rec.Word()} }

// Smallest returns the initial encoding for a new set that is about to get n members, starting with m.
func Smallest(l *value.Limits, m Member, n int) dict.Kind {
	_, isInt := number(m)
	switch {
	case isInt && n <= maxInts(l):
		return value.KindSetInts
	case n <= l.SetEntries:
		return value.KindSetPack
	}
	return value.KindSet
}

// New returns an empty set with encoding k. The caller must free it if it stays empty.
func New(h *offheap.Heap, k dict.Kind) Set {
	s := Set{Heap: h, Kind: k}
	var room [8]byte
	switch k {
	case value.KindSetInts:
		s.Word = value.PutPack(h, 0, intset.AppendEmpty(room[:0]))
	case value.KindSetPack:
		s.Word = value.PutPack(h, 0, listpack.AppendEmpty(room[:0]))
	default:
		s.Word = uint64(newTable(h).Ref)
	}
	return s
}

// maxInts is the most members of an intset.
func maxInts(l *value.Limits) int { return min(l.SetInts, 1<<30) }

// number returns m as an integer, if it is one.
func number(m Member) (n int64, ok bool) {
	if m.IsInt {
		return m.Int, true
	}
	return num.ParseInt(m.Bytes())
}

// textRoom is a buffer for formatting an integer.
type textRoom [num.MaxIntLen]byte

// text is the text of m, in room if m is an integer.
func text(m Member, room *textRoom) []byte {
	if m.IsInt {
		return num.AppendInt(room[:0], m.Int)
	}
	return m.Bytes()
}

// pack returns the whole block of an intset or listpack, including its unused tail.
func (s *Set) pack() []byte { return value.Pack(s.Heap, s.Word) }

func (s *Set) table() table { return tableAt(s.Heap, s.Word) }

// Len is the number of members. It costs O(1).
func (s *Set) Len() int {
	switch s.Kind {
	case value.KindSetInts:
		return intset.Len(s.pack())
	case value.KindSetPack:
		return listpack.Len(s.pack())
	}
	return s.table().Dict().Len()
}

// Has reports whether m is a member.
func (s *Set) Has(m Member) bool {
	var room textRoom
	switch s.Kind {
	case value.KindSetInts:
		n, ok := number(m)
		if ok {
			_, ok = intset.Find(s.pack(), n)
		}
		return ok
	case value.KindSetPack:
		return findPacked(s.pack(), text(m, &room)) != listpack.End
	}
	return s.table().has(text(m, &room))
}

func findPacked(lp, b []byte) listpack.Pos { return listpack.Find(lp, listpack.First(lp), b, 0) }

// Remove takes m out and reports whether it was there. The set may be empty then.
func (s *Set) Remove(m Member) bool {
	var room textRoom
	switch s.Kind {
	case value.KindSetInts:
		n, ok := number(m)
		if !ok {
			return false
		}
		b, removed := intset.Remove(s.pack(), n)
		if removed {
			s.Word = value.PutPack(s.Heap, s.Word, b)
		}
		return removed
	case value.KindSetPack:
		lp := s.pack()
		p := findPacked(lp, text(m, &room))
		if p == listpack.End {
			return false
		}
		lp, _ = listpack.Delete(lp, p)
		s.Word = value.PutPack(s.Heap, s.Word, lp)
		return true
	}
	return s.table().remove(text(m, &room))
}

// Each calls visit for every member until it returns false. visit must not
// change the set. The members of an intset come in ascending order, those of a
// listpack in the order in which they were added, others in none.
func (s *Set) Each(visit func(m Member) bool) {
	switch s.Kind {
	case value.KindSetInts:
		b := s.pack()
		for i := range intset.Len(b) {
			if !visit(Int(intset.At(b, i))) {
				return
			}
		}
	case value.KindSetPack:
		lp := s.pack()
		for p := listpack.First(lp); p != listpack.End; {
			var m Member
			m, p = listpack.GetNext(lp, p)
			if !visit(m) {
				return
			}
		}
	default:
		s.table().each(visit)
	}
}

// Compare calls visit for every member of s until it returns false. both says whether o has the member too. visit must
// change neither set.
func (s *Set) Compare(o *Set, visit func(m Member, both bool) bool) {
	switch {
	case s.Kind == value.KindSet && o.Kind == value.KindSet:
		s.table().compare(o.table(), visit)
	case s.Kind == value.KindSetInts && o.Kind == value.KindSetInts && o.Len() < 8*s.Len():
		compareInts(s.pack(), o.pack(), visit)
	case o.worthIndexing(s.Len()):
		var room listpack.IndexRoom
		lp := o.pack()
		index, _ := listpack.NewIndex(&room, lp, 0, 0)
		s.Each(func(m Member) bool { return visit(m, index.Find(lp, m) != listpack.End) })
	default:
		s.Each(func(m Member) bool { return visit(m, o.Has(m)) })
	}
}

// compareInts calls visit for each integer of intset a, with whether intset b has it too. It makes one pass over both.
func compareInts(a, b []byte, visit func(m Member, both bool) bool) {
	var mine [64]int64
	others := ints{set: b}
	for at := 0; ; at += len(mine) {
		n := intset.Read(a, at, mine[:])
		for _, v := range mine[:n] {
			if !visit(Int(v), others.has(v)) {
				return
			}
		}
		if n < len(mine) {
			return
		}
	}
}

// ints reads an intset from its beginning on.
type ints struct {
	set  []byte
	next int // index in set of the first integer not yet read
	i, n int // read[i:n] are still to visit
	read [64]int64
}

// has reports whether the intset contains v. Successive calls must not decrease v.
func (c *ints) has(v int64) bool {
	for {
		for ; c.i < c.n; c.i++ {
			if c.read[c.i] >= v {
				return c.read[c.i] == v
			}
		}
		c.n = intset.Read(c.set, c.next, c.read[:])
		if c.n == 0 {
			return false
		}
		c.i = 0
		c.next += c.n
	}
}

// TextSize returns an upper bound on the total bytes of a table's members. It is 0 for the other encodings.
func (s *Set) TextSize() int {
	if s.Kind != value.KindSet {
		return 0
	}
	return s.table().Bytes()
}

// Free gives the set's memory back.
func (s *Set) Free() {
	value.Discard(s.Heap, s.Kind, s.Word)
	s.Word = 0
}

// AppendText appends the text of m to dst.
func AppendText(dst []byte, m Member) []byte { return listpack.AppendText(dst, m) }

// Step is what one step of a scan found.
type Step struct {
	Next uint64 // the next cursor, or 0 at the end
	set  *Set
	refs []offheap.Ref
}

// Scan runs one SSCAN step from cursor, and finds at least count members if that many remain. An intset or listpack is
// returned whole. refs is scratch space. The result is valid until the set's next change.
func (s *Set) Scan(cursor uint64, count int, refs []offheap.Ref) Step {
	if s.Kind != value.KindSet {
		return Step{set: s}
	}
	refs, next := s.table().Dict().ScanFrom(s.Heap, cursor, count, refs)
	return Step{Next: next, set: s, refs: refs}
}

// Each calls visit for what was found until it returns false.
func (p *Step) Each(visit func(m Member) bool) {
	if p.set.Kind != value.KindSet {
		p.set.Each(visit)
		return
	}
	for _, r := range p.refs {
		if !visit(Text(dict.At(p.set.Heap, r).Key())) {
			return
		}
	}
}
