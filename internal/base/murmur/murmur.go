// Package murmur has the two variants of Austin Appleby's MurmurHash2 that the formats of
// HyperLogLogs and sketches prescribe. Neither resists chosen input.
package murmur

import "encoding/binary"

// Sum32 is MurmurHash2.
func Sum32(b []byte, seed uint32) uint32 {
	const m, r = 0x5bd1e995, 24
	h := seed ^ uint32(len(b))
	for ; len(b) >= 4; b = b[4:] {
		k := binary.LittleEndian.Uint32(b) * m
		k = (k ^ k>>r) * m
		h = h*m ^ k
	}
	if len(b) > 0 {
		h = (h ^ uint32(tail(b))) * m
	}
	h = (h ^ h>>13) * m
	return h ^ h>>15
}

// Sum64 is MurmurHash64A.
func Sum64(b []byte, seed uint64) uint64 {
	const m, r = 0xc6a4a7935bd1e995, 47
	h := seed ^ uint64(len(b))*m
	for ; len(b) >= 8; b = b[8:] {
		k := binary.LittleEndian.Uint64(b) * m
		k = (k ^ k>>r) * m
		h = (h ^ k) * m
	}
	if len(b) > 0 {
		h = (h ^ tail(b)) * m
	}
	h = (h ^ h>>r) * m
	return h ^ h>>r
}

// tail reads fewer than eight bytes as a little-endian number.
func tail(b []byte) (n uint64) {
	for i := len(b) - 1; i >= 0; i-- {
		n = n<<8 | uint64(b[i])
	}
	return n
}
