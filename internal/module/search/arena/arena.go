// Package arena keeps the memory of one query for the next. A short query would otherwise spend a fifth of its time on
// allocating, and on collecting its garbage.
package arena

import (
	"sync"
	"sync/atomic"
)

// Of hands out values that all end at the same time. It has room for those of a usual query, and takes further ones
// from the Go heap. The zero value is ready, and a nil one has no room.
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

// Pool is a sync.Pool of large values that always keeps one. A plain one keeps its values with the scheduler's
// processors. A loop often changes those, and so it would lose a value in nearly every collection.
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

// Put gives v up.
func (p *Pool[T]) Put(v *T) {
	if !p.spare.CompareAndSwap(nil, v) {
		p.others.Put(v)
	}
}
