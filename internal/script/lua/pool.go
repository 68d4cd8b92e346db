package lua

import "math/bits"

// A pool hands out the same objects in one run after another. Each object is an allocation of its own, and no
// part of a slab. So an object that has left its pool keeps no other alive, and is like any other to the collector.
type pool[T any] struct {
	items []*T
	used  int // items of the present run; the others are zero
}

// get returns a zero T. bytes is its size.
func (p *pool[T]) get(r *recycler, bytes int) *T {
	if !r.active {
		return new(T)
	}
	if p.used == len(p.items) {
		if !r.admit(bytes) {
			return new(T)
		}
		p.items = append(p.items, new(T))
	}
	p.used++
	return p.items[p.used-1]
}

func (p *pool[T]) reset() {
	var zero T
	for _, item := range p.items[:p.used] {
		*item = zero
	}
	p.used = 0
}

// sizeClasses is how many sizes a slicePool has: the powers of two up to 256.
const sizeClasses = 9

// slicePool is a pool of slices.
type slicePool[T any] struct {
	inUse   uint // a bit for each class that the present run has used
	classes [sizeClasses]struct {
		items [][]T
		used  int
	}
}

// get returns n zero elements of so many bytes each. n is positive, and is the capacity too.
func (p *slicePool[T]) get(r *recycler, n, bytes int) []T {
	class := bits.Len(uint(n - 1))
	if !r.active || class >= sizeClasses {
		return make([]T, n)
	}
	c := &p.classes[class]
	if c.used == len(c.items) {
		if !r.admit(bytes << class) {
			return make([]T, n)
		}
		c.items = append(c.items, make([]T, 1<<class))
	}
	c.used++
	p.inUse |= 1 << class
	return c.items[c.used-1][:n:n]
}

func (p *slicePool[T]) reset() {
	for ; p.inUse != 0; p.inUse &= p.inUse - 1 {
		c := &p.classes[bits.TrailingZeros(p.inUse)]
		for _, item := range c.items[:c.used] {
			clear(item)
		}
		c.used = 0
	}
}
