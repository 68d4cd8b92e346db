package sketch

import (
	"math"
	"unsafe"

	"sigrun/internal/base/murmur"
	"sigrun/internal/base/num"
	"sigrun/internal/sys/budget"
	"sigrun/internal/sys/offheap"
)

// Bloom is a scalable Bloom filter (Almeida and others, 2007). When its last layer is full, it
// adds a larger one with a lower error rate. Array i has the bits of layer i, and the main
// list describes the layers.
type Bloom struct{ Sketch }

// BloomConfig says how a filter hashes and grows.
type BloomConfig struct {
	Options   uint32
	Expansion uint32 // the ratio of the capacities of successive layers

	Valkey     bool // the type is TypeValkeyBloom; the other fields are only for that
	RandomSeed bool
	Tightening float64 // the ratio of the error rates of successive layers
	Seed       [32]byte
}

// Options of a Bloom filter, as files have them. Only very old filters lack the first two.
const (
	ExactSize  = 1 // layers are not rounded up to a power of two
	Hash64     = 4
	NonScaling = 8
)

// Layer describes a plain Bloom filter. BF.SCANDUMP sends the fields in this order and width.
type Layer struct {
	Bytes, Bits, Items uint64
	Error, BitsPerItem float64
	Hashes             uint32
	Capacity           uint64
	Log2               uint8 // of Bits, or 0 with ExactSize
}

const (
	maxHashes   = 1100    // more than the lowest error rate needs
	maxCapacity = 1 << 46 // keeps the sum over all layers in an int64

	// RedisBloom rounds these constants, and its files depend on that.
	ln2, ln2Squared = 0.693147180559945, 0.480453013918201
)

// IsRate reports whether 0 < f < 1.
func IsRate(f float64) bool { return f > 0 && f < 1 }

// power returns x to the n by squaring, with the same rounding on all machines.
func power(x float64, n uint32) float64 {
	result := 1.0
	for ; n > 0; n, x = n>>1, x*x {
		if n&1 != 0 {
			result *= x
		}
	}
	return result
}

// Scales reports whether a full filter grows.
func (c *BloomConfig) Scales() bool { return c.Options&NonScaling == 0 }

// plan sizes a layer.
func (c *BloomConfig) plan(capacity, rate float64) (Layer, error) {
	if !IsRate(rate) || capacity < 1 {
		return Layer{}, ErrInvalid
	}
	if capacity > maxCapacity {
		return Layer{}, ErrTooLarge
	}
	l := Layer{Capacity: uint64(capacity), Error: rate, BitsPerItem: -num.Log(rate) / ln2Squared}
	l.Hashes = uint32(math.Ceil(ln2 * l.BitsPerItem))
	switch bits := max(1, float64(capacity*l.BitsPerItem)); {
	case c.Valkey:
		exact := float64(math.Ln2)
		l.Bytes = uint64(math.Ceil(capacity * num.Log(rate) / (-8 * (exact * exact))))
		l.Hashes = max(1, uint32(math.Round(float64(8*l.Bytes)/capacity*exact)))
	case c.Options&ExactSize != 0:
		l.Bytes = (uint64(bits) + 63) / 64 * 8
	default:
		l.Log2 = uint8(math.Ilogb(bits) + 1)
		rounded := uint64(1) << l.Log2
		l.Bytes = max(8, rounded/8)
		l.Capacity += uint64(min(maxCapacity, math.Floor(float64(rounded)-bits)/l.BitsPerItem))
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

// following sizes the layer after n others.
func (c *BloomConfig) following(first, last *Layer, n int) (Layer, error) {
	if !c.Scales() {
		return Layer{}, ErrFull
	}
	rate := last.Error / 2
	if c.Valkey {
		rate = c.Tightened(first.Error, n)
	}
	return c.plan(float64(last.Capacity)*float64(c.Expansion), rate)
}

// Reach is the capacity that a filter can grow to if no layer may exceed maxBytes. The error
// says what stops it.
func (c *BloomConfig) Reach(first Layer, maxBytes uint64) (capacity uint64, err error) {
	for n, l := 1, first; n <= MaxArrays && l.Bytes <= maxBytes; n++ {
		capacity += l.Capacity
		if l, err = c.following(&first, &l, n); err != nil {
			return capacity, err
		}
	}
	return capacity, ErrTooLarge
}

// NewBloom returns a filter that needs a call of AddLayer before it is used.
func NewBloom(h *offheap.Heap, c BloomConfig) Bloom {
	if c.Valkey {
		return Bloom{create(h, TypeValkeyBloom, c)}
	}
	return Bloom{create(h, TypeBloom, c)}
}

// Config is a read-only view of the configuration.
func (b Bloom) Config() *BloomConfig { return stateOf[BloomConfig](b.Sketch) }

// Layers is a read-only view of the layers, oldest first.
func (b Bloom) Layers() []Layer { return view[Layer](b.Sketch, b.header().main) }

// AddLayer appends a layer whose bits are 0. The description may be hostile.
func (b Bloom) AddLayer(l Layer, quota *Quota) error {
	if l.Log2 > 0 && l.Bits == 0 {
		l.Bits = 1 << l.Log2
	}
	if l.Bits>>l.Log2 == 0 || (l.Bits-1)/8 >= l.Bytes || l.Hashes < 1 || l.Hashes > maxHashes || !IsRate(l.Error) ||
		!l.validLoad() || b.Arrays() == MaxArrays {
		return ErrInvalid
	}
	size, err := quota.take(l.Bytes)
	if err == nil {
		b.addArray(size)
		push(b.Sketch, &b.header().main, l)
	}
	return err
}

// SetLoad completes the last layer, for formats in which these numbers follow the bits. It
// reports whether they are valid.
func (b Bloom) SetLoad(items, capacity uint64) bool {
	l := &b.Layers()[b.Arrays()-1]
	l.Items, l.Capacity = items, capacity
	return l.validLoad()
}

func (l *Layer) validLoad() bool { return l.Capacity >= 1 && max(l.Capacity, l.Items) <= maxCapacity }

// Totals adds up the items and the capacities of all layers.
func (b Bloom) Totals() (items, capacity uint64) {
	for _, l := range b.Layers() {
		items, capacity = items+l.Items, capacity+l.Capacity
	}
	return items, capacity
}

// ErrorRate is the rate that the filter was created with.
func (b Bloom) ErrorRate() float64 {
	if c := b.Config(); c.Scales() && !c.Valkey {
		return 2 * b.Layers()[0].Error
	}
	return b.Layers()[0].Error
}

// ExpectedError estimates the present chance of a false positive from the numbers of items.
func (b Bloom) ExpectedError() (chance float64) {
	for _, l := range b.Layers() {
		set := -math.Expm1(-float64(l.Hashes) * float64(l.Items) / float64(l.modulus()))
		chance += (1 - chance) * power(set, l.Hashes)
	}
	return chance
}

// probe derives all bits of an item from two hashes (Kirsch and Mitzenmacher, 2006).
type probe struct {
	a, b   uint64
	valkey bool
}

func (c *BloomConfig) probe(item []byte) probe {
	switch {
	case c.Valkey:
		return probe{sipSlice(c.Seed[:16], item), sipSlice(c.Seed[16:], item), true}
	case c.Options&Hash64 == 0:
		a := murmur.Sum32(item, 0x9747b28c)
		return probe{a: uint64(a), b: uint64(murmur.Sum32(item, a))}
	}
	a := murmur.Sum64(item, 0xc6a4a7935bd1e995)
	return probe{a: a, b: murmur.Sum64(item, a)}
}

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

func (l *Layer) modulus() uint64 {
	if l.Log2 > 0 {
		return 1 << l.Log2
	}
	return l.Bits
}

// prefetch starts to load all bits of an item, unless the layer probably is in a cache.
func (l *Layer) prefetch(bits []byte, p probe) {
	const cached = 1 << 20
	if len(bits) > cached {
		for k := range l.Hashes {
			offheap.Prefetch(unsafe.Pointer(&bits[p.hash(k)%l.modulus()/8]))
		}
	}
}

// has also returns how many bits it has looked at.
func (l *Layer) has(bits []byte, p probe) (found bool, looks int) {
	modulus, all := l.modulus(), byte(1)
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

// has returns false once work is spent.
func (b Bloom) has(p probe, work *budget.Budget) bool {
	layers := b.Layers()
	for i := len(layers) - 1; i >= 0; i-- {
		found, looks := layers[i].has(b.Array(i), p)
		if !work.Work(looks) {
			return false
		}
		if found {
			return true
		}
	}
	return false
}

// Has reports whether item may have been added. The result means nothing if work, which may be
// nil, is spent.
func (b Bloom) Has(item []byte, work *budget.Budget) bool { return b.has(b.Config().probe(item), work) }

// Add adds item unless the filter seems to have it. It fails if the filter cannot grow.
func (b Bloom) Add(item []byte, quota *Quota) (added bool, err error) {
	p, last := b.Config().probe(item), b.Arrays()-1
	b.Layers()[last].prefetch(b.Array(last), p)
	if b.has(p, quota.Budget) {
		return false, nil
	}
	if !quota.Budget.Work(int(b.Layers()[last].Hashes)) {
		return false, quota.Budget.Err()
	}
	if layers := b.Layers(); layers[last].Items >= layers[last].Capacity {
		next, err := b.Config().following(&layers[0], &layers[last], len(layers))
		if err != nil {
			return false, err
		}
		if err := b.AddLayer(next, quota); err != nil {
			return false, err
		}
		last++
	}
	l, bits, frozen := &b.Layers()[last], b.Array(last), b.header().frozen
	for k := range l.Hashes {
		at := p.hash(k) % l.modulus()
		if frozen {
			b.keep(last, int(at/8), 1)
		}
		bits[at/8] |= 1 << (at % 8)
	}
	l.Items++
	return true, nil
}
