package sketch

import "math/bits"

// sipSlice is SipHash-1-3 of b (Aumasson and Bernstein, "SipHash: a fast short-input PRF", 2012). It hashes b as Rust
// hashes a slice, because valkey-bloom does: the length comes first, in eight bytes. The key has 16 bytes.
func sipSlice(key, b []byte) uint64 {
	k0, k1 := le.Uint64(key), le.Uint64(key[8:])
	s := sipState{
		v0: k0 ^ 0x736f6d6570736575,
		v1: k1 ^ 0x646f72616e646f6d,
		v2: k0 ^ 0x6c7967656e657261,
		v3: k1 ^ 0x7465646279746573,
	}
	n := uint64(len(b))
	s = s.round(n)
	for ; len(b) >= 8; b = b[8:] {
		s = s.round(le.Uint64(b))
	}
	last := [8]byte{7: byte(8 + n)} // the last word ends with the length of all input
	copy(last[:], b)
	s = s.round(le.Uint64(last[:]))

	s.v2 ^= 0xff
	s = s.round(0).round(0).round(0)
	return s.v0 ^ s.v1 ^ s.v2 ^ s.v3
}

type sipState struct{ v0, v1, v2, v3 uint64 }

// round absorbs one word with one SipRound.
func (s sipState) round(word uint64) sipState {
	s.v3 ^= word

	s.v0 += s.v1
	s.v1 = bits.RotateLeft64(s.v1, 13) ^ s.v0
	s.v0 = bits.RotateLeft64(s.v0, 32)
	s.v2 += s.v3
	s.v3 = bits.RotateLeft64(s.v3, 16) ^ s.v2

	s.v0 += s.v3
	s.v3 = bits.RotateLeft64(s.v3, 21) ^ s.v0
	s.v2 += s.v1
	s.v1 = bits.RotateLeft64(s.v1, 17) ^ s.v2
	s.v2 = bits.RotateLeft64(s.v2, 32)

	s.v0 ^= word
	return s
}
