package lzf

import (
	"encoding/binary"
	"math"
	"math/bits"
)

const (
	tableBits = 16
	tableSize = 1 << tableBits
	shortRun  = 16 // literals
)

// Compressor holds the table of recent positions that finds repeats. The zero
// value is ready. It is 256 KB, free of pointers, and for one goroutine at a
// time: keep one per writer, not one per string.
//
// A slot holds base + position of the last place with its hash. Instead of
// clearing the table for each string, base moves past everything stored so far
// and older slots read as empty. Position 0 reads as empty too: the reference
// compressor never refers back to it.
type Compressor struct {
	base  uint32
	table [tableSize]uint32
}

// Append appends the compressed form of src to dst and reports whether it fits
// in maxLen bytes; if not, dst comes back unchanged in length. src and dst must
// not overlap.
func (c *Compressor) Append(dst, src []byte, maxLen int) ([]byte, bool) {
	if len(src) == 0 || maxLen <= 0 || len(src) > math.MaxInt32 {
		return dst, false
	}
	c.reserve(len(src))
	base := c.base
	c.base += uint32(len(src))
	out, limit := dst, len(dst)+maxLen
	for from := 0; ; { // src[from:] is not written yet
		room := limit - len(out)
		pos, ref := c.nextRepeat(src, base, from, from+min(room, len(src)))
		literals := literalsSize(pos - from)
		if ref == 0 {
			// The reference compressor wants room for a control byte and three more, whatever is left to write.
			if literals+controlByteFor(pos-from)+3 > room {
				return dst, false
			}
			return appendLiterals(out, src[from:]), true
		}
		if literals+4 >= room {
			return dst, false
		}
		if at := len(out); literals <= 1+shortRun && cap(out)-at > shortRun && len(src)-from >= shortRun {
			// A copy of fixed size needs no call. What follows overwrites the excess.
			room := (*[1 + shortRun]byte)(out[at : at+1+shortRun])
			room[0] = byte(pos - from - 1)
			*(*[shortRun]byte)(room[1:]) = [shortRun]byte(src[from:])
			out = out[:at+literals]
		} else {
			out = appendLiterals(out, src[from:pos])
		}
		n := matchLen(src, ref, pos)
		out = appendRepeat(out, pos-ref, n)
		from = pos + n
		if from < len(src)-2 { // of the positions inside the repeat only the last two are remembered
			four := binary.BigEndian.Uint32(src[from-2 : from+2])
			c.table[hashOf(four>>8)] = base + uint32(from-2)
			c.table[hashOf(four&0xffffff)] = base + uint32(from-1)
		}
	}
}

// reserve makes every slot of the table read as empty for n positions to come.
func (c *Compressor) reserve(n int) {
	if uint64(c.base)+uint64(n) > math.MaxUint32 {
		clear(c.table[:])
		c.base = 0
	}
}

// nextRepeat returns the first position from pos on whose three bytes were seen before, and where. It remembers the
// positions that it passes. ref is 0 if it has reached end, or the last two bytes of src, which can start no repeat.
func (c *Compressor) nextRepeat(src []byte, base uint32, pos, end int) (at, ref int) {
	end = min(end, len(src)-2)
	if pos >= end {
		return pos, 0
	}
	three := uint32(src[pos])<<8 | uint32(src[pos+1])
	for ; pos < end; pos++ {
		three = three<<8&0xffffff | uint32(src[pos+2])
		slot := &c.table[hashOf(three)]
		ref := int(int64(*slot) - int64(base))
		*slot = base + uint32(pos)
		if ref > 0 && pos-ref <= maxDistance && binary.BigEndian.Uint32(src[ref:])>>8 == three {
			return pos, ref
		}
	}
	return pos, 0
}

// hashOf is the reference compressor's hash of three bytes, of which the first is the highest.
func hashOf(three uint32) uint16 { return uint16(three>>8 - three*5) }

// matchLen returns the length of the match between pos and ref, whose first three bytes are known to be equal. Like the
// reference compressor, it excludes the last two bytes of the input, except that a resulting limit of 17 or 18 bytes is
// raised to 19.
func matchLen(src []byte, ref, pos int) int {
	limit := min(len(src)-pos-2, maxRepeat)
	if limit == 17 || limit == 18 {
		limit = 19
	}
	n := minRepeat
	for n+8 <= limit {
		a := binary.LittleEndian.Uint64(src[ref+n:])
		b := binary.LittleEndian.Uint64(src[pos+n:])
		if a != b {
			return n + bits.TrailingZeros64(a^b)/8
		}
		n += 8
	}
	for n < limit && src[ref+n] == src[pos+n] {
		n++
	}
	return n
}

// literalsSize is how many bytes appendLiterals appends for n literals.
func literalsSize(n int) int { return n + int(uint(n+maxLiteral-1)/maxLiteral) }

// controlByteFor is 1 if a literal after n others would need a new control byte.
func controlByteFor(n int) int { return literalsSize(n+1) - literalsSize(n) - 1 }

func appendLiterals(out, literals []byte) []byte {
	for len(literals) > 0 {
		n := min(len(literals), maxLiteral)
		out = append(append(out, byte(n-1)), literals[:n]...)
		literals = literals[n:]
	}
	return out
}

// appendRepeat appends the instruction that copies n bytes from distance back.
func appendRepeat(out []byte, distance, n int) []byte {
	d, l := distance-1, n-2
	if l < 7 {
		return append(out, byte(d>>8)|byte(l<<5), byte(d))
	}
	return append(out, byte(d>>8)|7<<5, byte(l-7), byte(d))
}
