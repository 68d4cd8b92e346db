package listpack

import "encoding/binary"

// This file reads and writes several entries at a time, for lists that are a row
// of records.

// shortSizes maps the first byte of an entry to the entry's length, or to 0 if that byte alone does not determine it.
var shortSizes = func() (t [256]uint8) {
	for c := range t {
		switch c := byte(c); {
		case c < headString6:
			t[c] = 2
		case c < headInt13:
			t[c] = 2 + c&0x3f
		case c < headString12:
			t[c] = 3
		case c > headString32 && c <= headInt64:
			t[c] = byte(longIntSize(c)) + 1
		}
	}
	return t
}()

// Skip returns the position n entries after p. That many entries must exist, and p must
// not be End unless n is 0.
func Skip(lp []byte, p Pos, n int) Pos {
	if n == 0 {
		return p
	}
	off := int(p)
	for ; n > 0; n-- {
		if size := int(shortSizes[lp[off]]); size > 0 {
			off += size
		} else {
			off = entryEnd(lp, off)
		}
	}
	return at(lp, off)
}

// GetInt returns the integer at p, or 0 for a string, and the position of the next entry.
func GetInt(lp []byte, p Pos) (n int64, next Pos) {
	if c := lp[p]; c < headString6 {
		return int64(c), at(lp, int(p)+2)
	}
	return getLongInt(lp, p)
}

func getLongInt(lp []byte, p Pos) (n int64, next Pos) {
	e, next := GetNext(lp, p)
	return e.Int, next
}

// ReadInts fills dst with the entries from p on, which must exist. It reports whether all are integers.
func ReadInts(lp []byte, p Pos, dst []int64) bool {
	rest := lp[p:]
	for i := range dst {
		switch c := rest[0]; { // constant steps let the processor run ahead
		case c < headString6:
			dst[i], rest = int64(c), rest[2:]
		case c&^0x1f == headInt13:
			dst[i], rest = (int64(c)<<8|int64(rest[1]))<<51>>51, rest[3:]
		case c == headInt16:
			dst[i], rest = int64(int16(binary.LittleEndian.Uint16(rest[1:]))), rest[4:]
		case c > headInt16:
			dst[i], rest = longInt(c, rest[1:]), rest[shortSizes[c]:]
		default:
			return false
		}
	}
	return true
}

// Writer appends entries to a list whose capacity must suffice. The list is invalid until Close.
type Writer struct {
	lp  []byte
	off int // offset at which the next entry is written
	n   int // entries written
}

// Write begins to append to lp.
func Write(lp []byte) Writer { return Writer{lp: lp[:cap(lp)], off: Bytes(lp) - 1} }

// Int appends an integer.
func (w *Writer) Int(n int64) {
	w.n++
	if uint64(n) < 1<<7 {
		w.lp[w.off], w.lp[w.off+1] = byte(n), 1
		w.off += 2
		return
	}
	size := intSize(n) + 1
	putInt(w.lp[w.off:w.off+size], n)
	w.off += size
}

// Text appends a string, or the integer whose text it is.
func (w *Writer) Text(b []byte) {
	w.n++
	it := ItemOf(b)
	it.put(w.lp[w.off:])
	w.off += it.Size()
}

// Close writes the terminator, updates the header, and returns the list.
func (w *Writer) Close() []byte {
	w.lp[w.off] = terminator
	lp := w.lp[:w.off+1]
	binary.LittleEndian.PutUint32(lp, uint32(len(lp)))
	addCount(lp, w.n)
	return lp
}

// Bound is a number of bytes that suffices for a string of n bytes as an entry.
func Bound(n int) int { return n + 10 }

// IntBound is a number of bytes that suffices for an integer as an entry.
const IntBound = 10
