package listpack

import "encoding/binary"

// Valid reports whether b is exactly one well-formed list. Without deep, it checks only the total length and the
// terminator, which is enough for bytes that a checksum protects. With deep, it checks every entry, so that b is safe
// for all functions of this package.
func Valid(b []byte, deep bool) bool {
	if len(b) < EmptySize || uint64(binary.LittleEndian.Uint32(b)) != uint64(len(b)) || b[len(b)-1] != terminator {
		return false
	}
	if !deep {
		return true
	}
	n, off := 0, HeaderSize
	for ; b[off] != terminator; n++ {
		if size := int(shortSizes[b[off]]); size > 0 && size < len(b)-off && int(b[off+size-1]) == size-1 {
			off += size
			continue
		}
		next, ok := validEntry(b[:len(b)-1], off)
		if !ok {
			return false
		}
		off = next
	}
	return off == len(b)-1 && (count(b) == n || count(b) == unknownCount)
}

// validEntry checks the entry at off, which must end within b, and returns the offset just past it.
func validEntry(b []byte, off int) (next int, ok bool) {
	if b[off] > headInt64 || len(b)-off < headLen(b[off]) {
		return 0, false
	}
	size := entrySize(b, off)
	if size >= len(b)-off {
		return 0, false
	}
	n := backSize(size)
	if isPaddable(size) && b[off+size] == 0 {
		n++
	}
	if n > len(b)-off-size {
		return 0, false
	}
	var back [5]byte
	putBack(back[:n], size)
	next = off + size + n
	return next, string(b[off+size:next]) == string(back[:n])
}

// headLen is how many bytes say how long an entry with head c is.
func headLen(c byte) int {
	switch {
	case c < headString12:
		return 1
	case c < headString32:
		return 2
	case c == headString32:
		return 5
	}
	return 1
}
