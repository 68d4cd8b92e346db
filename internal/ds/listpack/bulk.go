package listpack

import "encoding/binary"

// This file has bulk operations, and operations on the front of a list that move its header instead of its entries.

// PrependBack prepends an entry to the list at buf[off:] by growing the list towards the start of buf, where there must
// be room. It returns the list's new offset.
func PrependBack(buf []byte, off int, it Item) int {
	size := it.Size()
	to := off - size
	copy(buf[to:to+HeaderSize], buf[off:off+HeaderSize])
	it.put(buf[to+HeaderSize:])
	lp := buf[to:]
	binary.LittleEndian.PutUint32(lp, uint32(Bytes(lp)+size))
	addCount(lp, 1)
	return to
}

// DropFirst removes up to n entries from the front and returns the rest, which starts
// later in the same memory.
func DropFirst(lp []byte, n int) []byte {
	off, gone := HeaderSize, 0
	for ; gone < n && lp[off] != terminator; gone++ {
		off = entryEnd(lp, off)
	}
	shift := off - HeaderSize
	rest := lp[shift:Bytes(lp)]
	copy(rest[:HeaderSize], lp[:HeaderSize])
	binary.LittleEndian.PutUint32(rest, uint32(len(rest)))
	addCount(rest, -gone)
	return rest
}

// DeleteEqual removes the entries from p on that m matches, at most limit of
// them, in one pass, and returns how many it removed.
func DeleteEqual(lp []byte, p Pos, m *Matcher, limit int) (out []byte, n int) {
	total := Bytes(lp)
	if p == End {
		return lp[:total], 0
	}
	from, to := int(p), int(p) // lp[from:off] is to be kept and moves to lp[to:]
	off := from
	for lp[off] != terminator && n < limit {
		e, size := get(lp, off)
		next := endOf(lp, off, size)
		if m.Match(e) {
			to += copy(lp[to:], lp[from:off])
			from = next
			n++
		}
		off = next
	}
	to += copy(lp[to:], lp[from:total])
	binary.LittleEndian.PutUint32(lp, uint32(to))
	addCount(lp, -n)
	return lp[:to], n
}

// DeleteEqualFrom removes what m matches, at most limit entries, from the first
// entry on or, if back is set, from the last one on.
func DeleteEqualFrom(lp []byte, m *Matcher, limit int, back bool) (n int) {
	p := First(lp)
	if back {
		p = lastMatches(lp, m, limit)
	}
	_, n = DeleteEqual(lp, p, m, limit)
	return n
}

// lastMatches returns the position of the limit-th match of m, counted from the end. If there are fewer matches, it
// returns the first, or End.
func lastMatches(lp []byte, m *Matcher, limit int) (first Pos) {
	first = End
	for p := Last(lp); p != End && limit > 0; p = Prev(lp, p) {
		if m.Match(Get(lp, p)) {
			first = p
			limit--
		}
	}
	return first
}

// Split appends to dst a new list with the entries of lp from p on. n is their number, or negative if unknown.
func Split(dst, lp []byte, p Pos, n int) []byte {
	start := len(dst)
	dst = AppendEmpty(dst)
	total := Bytes(lp)
	if p == End {
		return dst
	}
	dst = append(dst[:start+HeaderSize], lp[p:total]...)
	out := dst[start:]
	binary.LittleEndian.PutUint32(out, uint32(len(out)))
	binary.LittleEndian.PutUint16(out[4:], unknownCount)
	if n < 0 {
		n = Len(out)
	}
	binary.LittleEndian.PutUint16(out[4:], uint16(min(n, unknownCount)))
	return dst
}

// DeleteAt removes n entries at each of the positions, in one pass. The positions must ascend, and the entries must
// exist and not overlap.
func DeleteAt(lp []byte, positions []Pos, n int) []byte {
	from, to := HeaderSize, HeaderSize // what is kept from lp[from:] moves to lp[to:]
	for _, p := range positions {
		end := offset(lp, Skip(lp, p, n))
		to += copy(lp[to:], lp[from:p])
		from = end
	}
	to += copy(lp[to:], lp[from:Bytes(lp)])
	binary.LittleEndian.PutUint32(lp, uint32(to))
	addCount(lp, -n*len(positions))
	return lp[:to]
}

// AppendPositions appends the position of the first entry, jumps over skip entries, appends the next, and so on.
func AppendPositions(dst []Pos, lp []byte, skip int) []Pos {
	for p := First(lp); p != End; p = Skip(lp, p, 1+skip) {
		dst = append(dst, p)
	}
	return dst
}

// PushAll has the effect of inserting one text after the other at the front, or at the end. size is the sum of their
// Sizes. They must not point into lp.
func PushAll(lp []byte, texts [][]byte, size int, front bool) []byte {
	off := offset(lp, End)
	if front {
		off = HeaderSize
	}
	lp = splice(lp, off, 0, size)
	for i := range texts {
		if front {
			i = len(texts) - 1 - i
		}
		it := ItemOf(texts[i])
		it.put(lp[off:])
		off += it.Size()
	}
	addCount(lp, len(texts))
	return lp
}
