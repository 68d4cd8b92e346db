package sketch

import (
	"math"

	"sigrun/internal/memory/budget"
	"sigrun/internal/sys/offheap"
)

// Bloom is a scalable Bloom filter (Almeida, Baquero, Preguiça and Hutchison, "Scalable Bloom Filters", 2007).
//
// A plain Bloom filter sets a few bits for each item, and takes an item for present if all its bits are set. Its error
// rate holds only up to a capacity that is chosen in advance. A scalable filter is a stack of plain ones, its layers.
// New items go into the last layer, and when that is full, the filter adds a larger one. A lookup tries all layers, so
// their error rates add up. The sum stays bounded because the rates fall geometrically from layer to layer.
//
// Array i has the bits of layer i, and the main list describes the layers.
type Bloom struct{ Sketch }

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
	if !l.valid() || b.Arrays() == MaxArrays {
		return ErrInvalid
	}
	size, err := quota.take(l.Bytes)
	if err != nil {
		return err
	}
	b.addArray(size)
	push(b.Sketch, &b.header().main, l)
	return nil
}

// SetLoad completes the last layer, for formats in which these numbers follow the bits. It
// reports whether they are valid.
func (b Bloom) SetLoad(items, capacity uint64) bool {
	l := &b.Layers()[b.Arrays()-1]
	l.Items, l.Capacity = items, capacity
	return l.validLoad()
}

// Totals adds up the items and the capacities of all layers.
func (b Bloom) Totals() (items, capacity uint64) {
	for _, l := range b.Layers() {
		items += l.Items
		capacity += l.Capacity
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
		shareSet := -math.Expm1(-float64(l.Hashes) * float64(l.Items) / float64(l.modulus()))
		chance += (1 - chance) * power(shareSet, l.Hashes)
	}
	return chance
}

// has tries the newest layer first, which is the largest. It returns false once work is spent.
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

// Add adds item unless the filter seems to have it. It fails if the filter is full and cannot grow.
func (b Bloom) Add(item []byte, quota *Quota) (added bool, err error) {
	p := b.Config().probe(item)
	last := b.Arrays() - 1
	l := &b.Layers()[last]
	l.prefetch(b.Array(last), p)
	if b.has(p, quota.Budget) {
		return false, nil
	}
	if !quota.Budget.Work(int(l.Hashes)) {
		return false, quota.Budget.Err()
	}
	if l.Items >= l.Capacity {
		if err := b.grow(quota); err != nil {
			return false, err
		}
		last++
		l = &b.Layers()[last]
	}

	bits := b.Array(last)
	frozen := b.header().frozen // beforeChange would load it again for each bit
	for k := range l.Hashes {
		at := p.hash(k) % l.modulus()
		if frozen {
			b.copyPages(last, int(at/8), 1)
		}
		bits[at/8] |= 1 << (at % 8)
	}
	l.Items++
	return true, nil
}

// grow adds the next layer.
func (b Bloom) grow(quota *Quota) error {
	layers := b.Layers()
	l, err := b.Config().next(&layers[0], &layers[len(layers)-1], len(layers))
	if err != nil {
		return err
	}
	return b.AddLayer(l, quota)
}
