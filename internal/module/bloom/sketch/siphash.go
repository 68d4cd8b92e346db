package sketch

import "math/bits"

// sipSlice is SipHash-1-3 (Aumasson and Bernstein, 2012) of b as Rust hashes a slice: its
// length in eight bytes comes first. The key has 16 bytes.
func sipSlice(key, b []byte) uint64 {
	k0, k1, n := le.Uint64(key), le.Uint64(key[8:]), uint64(len(b))
	s := sipState{k0 ^ 0x736f6d6570736575, k1 ^ 0x646f72616e646f6d, k0 ^ 0x6c7967656e657261, k1 ^ 0x7465646279746573}.round(n)
	for ; len(b) >= 8; b = b[8:] {
		s = s.round(le.Uint64(b))
	}
	last := [8]byte{7: byte(8 + n)}
	copy(last[:], b)
	s = s.round(le.Uint64(last[:]))
	s.v2 ^= 0xff
	s = s.round(0).round(0).round(0)
	return s.v0 ^ s.v1 ^ s.v2 ^ s.v3
}

type sipState struct{ v0, v1, v2, v3 uint64 }

// round absorbs one word.
func (s sipState) round(word uint64) sipState {
	s.v3 ^= word
	s.v0, s.v2 = s.v0+s.v1, s.v2+s.v3
	s.v1, s.v3 = bits.RotateLeft64(s.v1, 13)^s.v0, bits.RotateLeft64(s.v3, 16)^s.v2
	s.v0, s.v2 = bits.RotateLeft64(s.v0, 32)+s.v3, s.v2+s.v1
	s.v1, s.v3 = bits.RotateLeft64(s.v1, 17)^s.v2, bits.RotateLeft64(s.v3, 21)^s.v0
	s.v0, s.v2 = s.v0^word, bits.RotateLeft64(s.v2, 32)
	return s
}
