// Package arena keeps the memory of one query for the next. A short query would otherwise spend a fifth of its time on
// allocating, and on collecting its garbage.
package arena

import (
	"sync"
	"sync/atomic"
)

// Of allocates values that are all freed together. It has capacity for a typical query, and falls back to the Go heap.
// The zero value is ready to use. A nil *Of always uses the heap.
type Of[T any] struct {
	items [32]T
	used  int
}

// New returns a zero T, which is valid until Reset.
func (a *Of[T]) New() *T {
	if a == nil || a.used == len(a.items) {
		return new(T)
	}
	a.used++
	return &a.items[a.used-1]
}

// Reset takes back all values.
func (a *Of[T]) Reset() {
	clear(a.items[:a.used])
	a.used = 0
}

// Pool is a sync.Pool of large values that always retains one value. A plain sync.Pool caches values per scheduler P.
// An event loop often changes its P, and so would lose a value in nearly every garbage collection.
type Pool[T any] struct {
	spare  atomic.Pointer[T]
	others sync.Pool
}

// Get returns a value that Put has left, or a zero one.
func (p *Pool[T]) Get() *T {
	if v, ok := p.others.Get().(*T); ok {
		return v
	}
	if v := p.spare.Swap(nil); v != nil {
		return v
	}
	return new(T)
}

// Put returns v to the pool.
func (p *Pool[T]) Put(v *T) {
	if !p.spare.CompareAndSwap(nil, v) {
		p.others.Put(v)
	}
}
