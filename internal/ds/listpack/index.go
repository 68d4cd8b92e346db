package listpack

import (
	"hash/maphash"
	"math/bits"
	"slices"

	"sigrun/internal/base/num"
)

// Index finds the entries of one list by their text in O(1). It serves a command that would otherwise search a list
// many times. It holds positions, so it stays valid if the list moves or grows at its end.
type Index struct {
	slots []uint32 // open addressing; at most half are in use, and their number is a power of two
}

// IndexRoom lets the Index of a list of usual length live on the stack.
type IndexRoom [512]uint32

// Contents of a slot other than a position.
const emptySlot, deletedSlot = 0, 1

var indexSeed = maphash.MakeSeed()

// WorthIndexing reports whether an Index saves time on that many searches among that many entries.
func WorthIndexing(entries, searches int) bool { return entries >= 24 && searches >= 12 }

// NewIndex indexes the first entry of lp, jumps over skip entries, indexes the next, and so on. FindOrAdd may then add
// that many more. unique reports whether all those entries have different texts. room must be zero, or nil.
func NewIndex(room *IndexRoom, lp []byte, skip, more int) (x Index, unique bool) {
	if n := 2 << bits.Len(uint(Len(lp)/(1+skip)+more)); room != nil && n <= len(room) {
		x.slots = room[:n]
	} else {
		x.slots = make([]uint32, n)
	}
	unique = true
	for p := First(lp); p != End; {
		e, next := GetNext(lp, p)
		if slot := x.slotOf(lp, e); *slot == emptySlot {
			*slot = uint32(p)
		} else {
			unique = false
		}
		p = Skip(lp, next, skip)
	}
	return x, unique
}

// IsZero reports whether x is the zero Index, which cannot be used.
func (x Index) IsZero() bool { return x.slots == nil }

// Repeats reports whether two of the entries that NewIndex would take have the same text. The number of entries must be
// a multiple of 1+skip.
func Repeats(lp []byte, skip int) bool {
	var room IndexRoom
	_, unique := NewIndex(&room, lp, skip, 0)
	return !unique
}

// canonical returns e as an integer if its text is one.
func canonical(e Entry) Entry {
	if e.IsInt {
		return e
	}
	if n, ok := num.ParseInt(e.Bytes()); ok {
		return Entry{Int: n, IsInt: true}
	}
	return e
}

// slotOf returns the slot of the entry with the text of e, or else the empty slot where it belongs.
func (x Index) slotOf(lp []byte, e Entry) *uint32 {
	var hash uint64
	e = canonical(e)
	if e.IsInt {
		hash = maphash.Comparable(indexSeed, e.Int)
	} else {
		hash = maphash.Bytes(indexSeed, e.Bytes())
	}
	m := Matcher{e.Bytes(), e.Int, e.IsInt}
	for ; ; hash++ {
		slot := &x.slots[hash&uint64(len(x.slots)-1)]
		if *slot == emptySlot {
			return slot
		}
		if *slot == deletedSlot {
			continue
		}
		held := Get(lp, Pos(*slot))
		if e.IsInt {
			held = canonical(held)
		}
		if held.IsInt == e.IsInt && m.Match(held) {
			return slot
		}
	}
}

// Find returns the position of the entry with the text of e, or End.
func (x Index) Find(lp []byte, e Entry) Pos {
	if slot := x.slotOf(lp, e); *slot != emptySlot {
		return Pos(*slot)
	}
	return End
}

// FindOrAdd is like Find. If it returns End, the caller must append e to lp before it uses x again.
func (x Index) FindOrAdd(lp []byte, e Entry) Pos {
	slot := x.slotOf(lp, e)
	if *slot != emptySlot {
		return Pos(*slot)
	}
	*slot = uint32(offset(lp, End))
	return End
}

// DeleteEach removes the entries that have one of the texts, each with the skip entries behind it. Those that NewIndex
// would take must be unique. It calls gone for each text that has removed an entry.
func DeleteEach(lp []byte, skip int, texts [][]byte, gone func(text []byte)) []byte {
	var room IndexRoom
	x, _ := NewIndex(&room, lp, skip, 0)
	positions := make([]Pos, 0, 128)
	for _, text := range texts {
		if slot := x.slotOf(lp, TextEntry(text)); *slot != emptySlot {
			positions = append(positions, Pos(*slot))
			*slot = deletedSlot
			gone(text)
		}
	}
	slices.Sort(positions)
	return DeleteAt(lp, positions, 1+skip)
}
