package sketch

import (
	"math"

	"sigrun/internal/base/num"
)

// BloomConfig says how a filter hashes and grows.
type BloomConfig struct {
	Options   uint32
	Expansion uint32 // the ratio of the capacities of successive layers

	Valkey     bool // the type is TypeValkeyBloom; only it uses the fields below
	RandomSeed bool
	Tightening float64 // the ratio of the error rates of successive layers
	Seed       [32]byte
}

// Options of a Bloom filter, as files have them. Only very old filters lack the first two.
const (
	ExactSize  = 1 // layers are not rounded up to a power of two
	Hash64     = 4 // the hashes have 64 bits, not 32
	NonScaling = 8 // the filter refuses items beyond its capacity
)

const (
	maxHashes        = 1100    // more than the lowest error rate needs
	maxLayerCapacity = 1 << 46 // keeps the sum over all layers in an int64

	// RedisBloom rounds these constants, and its files depend on that.
	ln2        = 0.693147180559945
	ln2Squared = 0.480453013918201
)

// Scales reports whether a full filter grows.
func (c *BloomConfig) Scales() bool { return c.Options&NonScaling == 0 }

// plan sizes a layer. The optimum for an error rate p is -ln p / ln² 2 bits for each item, and ln 2 hash functions for
// each of those bits. Each module rounds in its own way, and its files depend on that.
func (c *BloomConfig) plan(capacity, rate float64) (Layer, error) {
	if !IsRate(rate) || capacity < 1 {
		return Layer{}, ErrInvalid
	}
	if capacity > maxLayerCapacity {
		return Layer{}, ErrTooLarge
	}

	l := Layer{Capacity: uint64(capacity), Error: rate, BitsPerItem: -num.Log(rate) / ln2Squared}
	l.Hashes = uint32(math.Ceil(ln2 * l.BitsPerItem))
	bits := max(1, float64(capacity*l.BitsPerItem))
	switch {
	case c.Valkey:
		exactLn2 := float64(math.Ln2)
		l.Bytes = uint64(math.Ceil(capacity * num.Log(rate) / (-8 * (exactLn2 * exactLn2))))
		hashes := math.Round(float64(8*l.Bytes) / capacity * exactLn2)
		l.Hashes = max(1, uint32(hashes))
	case c.Options&ExactSize != 0:
		l.Bytes = (uint64(bits) + 63) / 64 * 8 // whole words
	default:
		l.Log2 = uint8(math.Ilogb(bits) + 1)
		rounded := uint64(1) << l.Log2
		l.Bytes = max(8, rounded/8)
		spareBits := math.Floor(float64(rounded) - bits)
		l.Capacity += uint64(min(maxLayerCapacity, spareBits/l.BitsPerItem))
	}
	l.Bits = 8 * l.Bytes
	return l, nil
}

// First sizes the first layer of a filter with an error rate between 0 and 1.
func (c *BloomConfig) First(capacity uint64, rate float64) (Layer, error) {
	if c.Scales() && !c.Valkey {
		rate /= 2 // the rates of all layers add up to twice this
	}
	return c.plan(float64(capacity), rate)
}

// Tightened is the error rate of layer n in a filter of TypeValkeyBloom.
func (c *BloomConfig) Tightened(first float64, n int) float64 {
	return first * power(c.Tightening, uint32(n))
}

// next sizes the layer that follows n others.
func (c *BloomConfig) next(first, last *Layer, n int) (Layer, error) {
	if !c.Scales() {
		return Layer{}, ErrFull
	}
	rate := last.Error / 2
	if c.Valkey {
		rate = c.Tightened(first.Error, n)
	}
	return c.plan(float64(last.Capacity)*float64(c.Expansion), rate)
}

// MaxCapacity is the capacity that a filter can grow to if no layer may exceed maxBytes. The error
// says what stops it.
func (c *BloomConfig) MaxCapacity(first Layer, maxBytes uint64) (capacity uint64, err error) {
	l := first
	for n := 1; n <= MaxArrays && l.Bytes <= maxBytes; n++ {
		capacity += l.Capacity
		if l, err = c.next(&first, &l, n); err != nil {
			return capacity, err
		}
	}
	return capacity, ErrTooLarge
}
