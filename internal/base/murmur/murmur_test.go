package murmur

import (
	"encoding/binary"
	"testing"
)

// verification is the check value of SMHasher, the test suite of the hashes' author. It hashes the prefixes of the
// bytes 0 to 255, each with another seed, and then the concatenation of the results.
func verification(appendSum func(dst, b []byte, seed uint32) []byte) uint32 {
	var input, sums []byte
	for i := range 256 {
		sums = appendSum(sums, input, uint32(256-i))
		input = append(input, byte(i))
	}
	return binary.LittleEndian.Uint32(appendSum(nil, sums, 0))
}

func TestPublishedCheckValues(t *testing.T) {
	sum32 := func(dst, b []byte, seed uint32) []byte { return binary.LittleEndian.AppendUint32(dst, Sum32(b, seed)) }
	if got := verification(sum32); got != 0x27864c1e {
		t.Errorf("check value of Sum32 = %#x, want 0x27864c1e", got)
	}
	sum64 := func(dst, b []byte, seed uint32) []byte {
		return binary.LittleEndian.AppendUint64(dst, Sum64(b, uint64(seed)))
	}
	if got := verification(sum64); got != 0x1f0d3804 {
		t.Errorf("check value of Sum64 = %#x, want 0x1f0d3804", got)
	}
}
