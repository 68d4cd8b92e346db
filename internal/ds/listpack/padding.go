package listpack

import "encoding/binary"

// MinPaddable is the size in bytes of the smallest list that has two forms.
const MinPaddable = EmptySize + 1<<14 - 1 + 2

// isPaddable reports whether the back length of an entry of that size has two forms.
func isPaddable(size int) bool { return size == 1<<14-1 || size == 1<<21-1 || size == 1<<28-1 }

// Pad returns lp in the form that Redis before 8.8 and Valkey before 9.1 read, and whether that differs from lp.
// It never changes lp, and returns bytes that are no valid list as they are.
func Pad(lp []byte) (padded []byte, changed bool) { return withPadding(lp, true) }

// Unpad is like Pad, for the form that later servers read and this package writes.
func Unpad(lp []byte) (unpadded []byte, changed bool) { return withPadding(lp, false) }

func withPadding(lp []byte, pad bool) (out []byte, changed bool) {
	if len(lp) < MinPaddable || !Valid(lp, true) {
		return lp, false
	}
	copied := 0 // out holds what comes before this offset of lp
	for off := HeaderSize; lp[off] != terminator; off = entryEnd(lp, off) {
		size := entrySize(lp, off)
		back := off + size
		if !isPaddable(size) || pad == (lp[back] == 0) {
			continue
		}
		out = append(out, lp[copied:back]...)
		if pad {
			out, copied = append(out, 0, lp[back]|0x80), back+1
		} else {
			out, copied = append(out, lp[back+1]&0x7f), back+2
		}
	}
	if copied == 0 {
		return lp, false
	}
	out = append(out, lp[copied:]...)
	binary.LittleEndian.PutUint32(out, uint32(len(out)))
	return out, true
}
