package postings

import (
	"encoding/binary"
	"math/bits"
	"unsafe"
)

var le = binary.LittleEndian

// ValueBits is the most bits that an id, a frequency or a set of fields may have. One load then reads a value, at
// whichever bit of a byte it begins.
const ValueBits = 56

// row is a posting without its payload, as a block stores it. The usual value of a column is 0, and takes no bits.
type row struct {
	gap    uint64 // difference from the previous id; 0 in the first row
	freq   uint64 // Posting.Freq - 1
	fields uint64 // Posting.Fields ^ FirstField
	size   uint64 // payload length in bytes
}

// layout is how many bits each column of a block has.
type layout struct{ gap, freq, fields, size uint8 }

// The bit offsets of the columns within a row, and the row's total width.
func (l layout) freqOffset() uint   { return uint(l.gap) }
func (l layout) fieldsOffset() uint { return uint(l.gap + l.freq) }
func (l layout) sizeOffset() uint   { return uint(l.gap + l.freq + l.fields) }
func (l layout) rowBits() uint      { return uint(l.gap + l.freq + l.fields + l.size) }

// rowBytes is the size of n rows.
func (l layout) rowBytes(n uint8) int { return int((uint(n)*l.rowBits() + 7) / 8) }

// isValid reports whether a single 64-bit load can read any column, and also the gap together with the frequency.
func (l layout) isValid() bool {
	return max(uint(l.gap)+uint(l.freq), uint(l.fields), uint(l.size)) <= ValueBits
}

// holds reports whether r fits into the columns.
func (l layout) holds(r row) bool {
	return r.gap>>(l.gap%64)|r.freq>>(l.freq%64)|r.fields>>(l.fields%64)|r.size>>(l.size%64) == 0
}

// widened returns the narrowest layout that holds both r and the rows of l.
func (l layout) widened(r row) layout {
	widen := func(width uint8, value uint64) uint8 { return max(width, uint8(bits.Len64(value))) }
	return layout{widen(l.gap, r.gap), widen(l.freq, r.freq), widen(l.fields, r.fields), widen(l.size, r.size)}
}

// get reads the row that begins at a bit.
func (l layout) get(rows *byte, bit uint) row {
	return row{
		gap:    bitsAt(rows, bit) & maskOf(l.gap),
		freq:   bitsAt(rows, bit+l.freqOffset()) & maskOf(l.freq),
		fields: bitsAt(rows, bit+l.fieldsOffset()) & maskOf(l.fields),
		size:   bitsAt(rows, bit+l.sizeOffset()) & maskOf(l.size),
	}
}

// set writes the row that begins at a bit.
func (l layout) set(rows *byte, bit uint, r row) {
	if width := l.rowBits(); width <= ValueBits {
		all := r.gap | r.freq<<(l.freqOffset()%64) | r.fields<<(l.fieldsOffset()%64) | r.size<<(l.sizeOffset()%64)
		setBits(rows, bit, uint8(width), all)
		return
	}
	setBits(rows, bit, l.gap, r.gap)
	setBits(rows, bit+l.freqOffset(), l.freq, r.freq)
	setBits(rows, bit+l.fieldsOffset(), l.fields, r.fields)
	setBits(rows, bit+l.sizeOffset(), l.size, r.size)
}

// maskOf returns a mask of the lowest width bits. Here and elsewhere, %64 lets the compiler omit its check for
// oversized shifts.
func maskOf(width uint8) uint64 { return 1<<(width%64) - 1 }

// wordAt returns the eight bytes starting at the byte that holds the given bit. They lie within the block, because the
// 8-byte first id comes after the rows.
func wordAt(rows *byte, bit uint) []byte {
	return (*[8]byte)(unsafe.Add(unsafe.Pointer(rows), bit/8))[:]
}

// bitsAt returns at least ValueBits bits of the rows, from bit on.
func bitsAt(rows *byte, bit uint) uint64 { return le.Uint64(wordAt(rows, bit)) >> (bit % 8) }

func setBits(rows *byte, bit uint, width uint8, value uint64) {
	word := wordAt(rows, bit)
	others := le.Uint64(word) &^ (maskOf(width) << (bit % 8))
	le.PutUint64(word, others|value<<(bit%8))
}
