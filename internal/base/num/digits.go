package num

import (
	"encoding/binary"
	"slices"
)

// This file converts eight decimal digits at a time, in the bytes of one word ("SIMD within a register"; see Lemire,
// "Number parsing at a gigabyte per second", 2021). The first digit is in the lowest byte.

const eightZeros = 0x3030303030303030 // the text "00000000"

// parseEight returns the value of eight digits. ok is false if text has any other byte.
func parseEight(text uint64) (v uint64, ok bool) {
	v = text - eightZeros
	ok = (v|(text+0x4646464646464646))&0x8080808080808080 == 0 // no byte is below '0' or above '9'
	v = (v*10 + v>>8) & 0x00ff00ff00ff00ff
	v = (v*100 + v>>16) & 0x0000ffff0000ffff
	return (v*10000 + v>>32) & 0xffffffff, ok
}

// spreadEight returns the eight digits of v, which is below 10^8, as the numbers 0 to 9. It halves the digits three
// times, and divides all parts with one multiplication.
func spreadEight(v uint64) uint64 {
	high := v / 10000
	v = high | (v-high*10000)<<32
	high = v * 10486 >> 20 & 0x0000007f0000007f // ÷ 100
	v = high | (v-high*100)<<16
	high = v * 103 >> 10 & 0x000f000f000f000f // ÷ 10
	return high | (v-high*10)<<8
}

// readDigits continues the number v with the digits from b[i] on. It returns the result modulo 2^64, and the index of
// the first byte that is no digit.
func readDigits(v uint64, b []byte, i int) (_ uint64, end int) {
	for ; len(b)-i >= 8; i += 8 {
		eight, ok := parseEight(binary.LittleEndian.Uint64(b[i:]))
		if !ok {
			return readSingleDigits(v, b, i)
		}
		v = v*1e8 + eight
	}
	if left := len(b) - i; left > 0 && len(b) >= 8 {
		unread := ^uint64(0) << (8 * (8 - left) & 63) // of the last eight bytes; the others count as zeros
		if last, ok := parseEight(binary.LittleEndian.Uint64(b[len(b)-8:])&unread | eightZeros&^unread); ok {
			return v*pow10[left] + last, len(b)
		}
	}
	return readSingleDigits(v, b, i)
}

// readSingleDigits is readDigits for a few digits.
func readSingleDigits(v uint64, b []byte, i int) (_ uint64, end int) {
	for ; i < len(b) && b[i]-'0' <= 9; i++ {
		v = v*10 + uint64(b[i]-'0')
	}
	return v, i
}

// appendPadded appends v, which is below 10^n, as n digits.
func appendPadded(dst []byte, v uint64, n int) []byte {
	at := len(dst)
	dst = slices.Grow(dst, n)[:at+n]
	text := dst[at:]
	for ; n > 8; n -= 8 {
		binary.LittleEndian.PutUint64(text[n-8:], spreadEight(v%1e8)|eightZeros)
		v /= 1e8
	}
	if n < 4 {
		for i := n - 1; i >= 0; i-- {
			text[i] = byte('0' + v%10)
			v /= 10
		}
		return dst
	}
	eight := spreadEight(v) | eightZeros
	binary.LittleEndian.PutUint32(text, uint32(eight>>(8*(8-n)&63))) // the first four and the last four may overlap
	binary.LittleEndian.PutUint32(text[n-4:], uint32(eight>>32))
	return dst
}
