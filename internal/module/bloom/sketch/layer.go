package sketch

import (
	"unsafe"

	"sigrun/internal/base/murmur"
	"sigrun/internal/sys/offheap"
)

// Layer describes a plain Bloom filter. BF.SCANDUMP sends the fields in this order and width.
type Layer struct {
	Bytes, Bits, Items uint64
	Error, BitsPerItem float64 // the error rate at its capacity, and the bits that this needs
	Hashes             uint32  // the bits that an item sets
	Capacity           uint64  // items
	Log2               uint8   // log2 of Bits, or 0 with ExactSize
}

// valid reports whether l is safe to use.
func (l *Layer) valid() bool {
	bitsFit := l.Bits>>l.Log2 != 0 && (l.Bits-1)/8 < l.Bytes
	return bitsFit && l.Hashes >= 1 && l.Hashes <= maxHashes && IsRate(l.Error) && l.validLoad()
}

func (l *Layer) validLoad() bool {
	return l.Capacity >= 1 && max(l.Capacity, l.Items) <= maxLayerCapacity
}

// modulus is the number of bits in use.
func (l *Layer) modulus() uint64 {
	if l.Log2 > 0 {
		return 1 << l.Log2
	}
	return l.Bits
}

// probe derives all bits of an item from two hashes, as a + k×b. That is as good as independent hash functions (Kirsch
// and Mitzenmacher, "Less Hashing, Same Performance: Building a Better Bloom Filter", ESA 2006).
type probe struct {
	a, b   uint64
	valkey bool
}

// The seeds of RedisBloom's first hash.
const (
	seed32 = 0x9747b28c
	seed64 = 0xc6a4a7935bd1e995
)

func (c *BloomConfig) probe(item []byte) probe {
	switch {
	case c.Valkey:
		return probe{a: sipSlice(c.Seed[:16], item), b: sipSlice(c.Seed[16:], item), valkey: true}
	case c.Options&Hash64 == 0:
		a := murmur.Sum32(item, seed32)
		return probe{a: uint64(a), b: uint64(murmur.Sum32(item, a))}
	}
	a := murmur.Sum64(item, seed64)
	return probe{a: a, b: murmur.Sum64(item, a)}
}

// hash is the item's hash number k. valkey-bloom uses a and b themselves as the first two, and reduces the others by a
// prime.
func (p probe) hash(k uint32) uint64 {
	const largestPrime = 1<<64 - 59
	h := p.a + uint64(k)*p.b
	switch {
	case !p.valkey || k == 0:
		return h
	case k == 1:
		return p.b
	}
	return h % largestPrime
}

// prefetch starts to load all bits of an item, unless the layer probably is in a cache.
func (l *Layer) prefetch(bits []byte, p probe) {
	const cached = 1 << 20 // bytes
	if len(bits) > cached {
		for k := range l.Hashes {
			at := p.hash(k) % l.modulus()
			offheap.Prefetch(unsafe.Pointer(&bits[at/8]))
		}
	}
}

// has reports whether all bits of an item are set, and how many it has looked at.
func (l *Layer) has(bits []byte, p probe) (found bool, looks int) {
	modulus := l.modulus()
	all := byte(1)
	for k := range l.Hashes {
		at := p.hash(k) % modulus
		all &= bits[at/8] >> (at % 8)
		// A branch on each bit would be unpredictable. Four loads at a time also overlap their misses.
		if k%4 == 3 && all == 0 {
			return false, int(k) + 1
		}
	}
	return all != 0, int(l.Hashes)
}
