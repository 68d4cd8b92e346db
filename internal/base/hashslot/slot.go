// Package hashslot maps keys to the hash slots of a cluster, exactly as Valkey does, and holds sets of slots.
package hashslot

import (
	"bytes"
	"encoding/binary"
)

// Slots is the number of hash slots in a cluster, and SlotBits the width of their numbers.
const (
	SlotBits = 14
	Slots    = 1 << SlotBits
)

// Slot returns the hash slot of a key, below Slots. If the key has a hash tag, only that
// counts. The tag is the text between the first "{" and the next "}", unless it is empty.
func Slot(key []byte) int {
	if open := bytes.IndexByte(key, '{'); open >= 0 {
		if n := bytes.IndexByte(key[open+1:], '}'); n > 0 {
			key = key[open+1:][:n]
		}
	}
	return int(crc16(key) % Slots)
}

// PatternSlot returns the slot of all keys that match a glob pattern. It returns false if
// they may be in different slots.
func PatternSlot(pattern []byte) (slot int, ok bool) {
	wild := bytes.IndexAny(pattern, `*?[\`)
	if wild < 0 {
		return Slot(pattern), true
	}
	_, rest, _ := bytes.Cut(pattern[:wild], []byte("{"))
	return Slot(pattern), bytes.IndexByte(rest, '}') > 0
}

// crc16Tables[k][b] is the CRC of byte b followed by k zero bytes.
var crc16Tables = func() (t [8][256]uint16) {
	for b := range t[0] {
		x := uint16(b ^ b>>4)
		t[0][b] = x<<12 ^ x<<5 ^ x
	}
	for k := 1; k < len(t); k++ {
		for b, prev := range t[k-1] {
			t[k][b] = prev<<8 ^ t[0][prev>>8]
		}
	}
	return t
}()

// crc16 is CRC-16/XMODEM, with the polynomial x^16 + x^12 + x^5 + 1. It takes eight bytes at
// a time. Leading zeros do not change this CRC, so they fill up the first word.
func crc16(p []byte) uint16 {
	var w uint64
	if len(p) < 8 {
		for _, b := range p {
			w = w<<8 | uint64(b)
		}
		p = nil
	} else {
		zeros := uint(-len(p) & 7)
		w, p = binary.BigEndian.Uint64(p)>>(8*zeros), p[8-zeros:]
	}
	for t := &crc16Tables; ; {
		sum := t[7][w>>56] ^ t[6][byte(w>>48)] ^ t[5][byte(w>>40)] ^ t[4][byte(w>>32)] ^
			t[3][byte(w>>24)] ^ t[2][byte(w>>16)] ^ t[1][byte(w>>8)] ^ t[0][byte(w)]
		if len(p) < 8 {
			return sum
		}
		w, p = binary.BigEndian.Uint64(p)^uint64(sum)<<48, p[8:]
	}
}
