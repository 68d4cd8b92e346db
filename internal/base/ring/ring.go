// Package ring keeps the latest items of a sequence in a ring buffer. Adding an
// item takes the same time however many are kept.
package ring

import "slices"

// Buffer holds the latest items. It takes memory as they arrive, so a limit may
// be huge. The zero value is empty. It is not safe for concurrent use.
type Buffer[T any] struct {
	items  []T
	oldest int // index into items; 0 until the buffer wraps around
}

// Len returns the number of items.
func (b *Buffer[T]) Len() int { return len(b.items) }

// Push adds an item and drops the oldest ones beyond limit, which must be
// positive. The first call with a new limit may copy all items.
func (b *Buffer[T]) Push(item T, limit int) {
	n := len(b.items)
	if n == limit {
		b.items[b.oldest] = item
		b.oldest = (b.oldest + 1) % n
		return
	}
	if n > limit || b.oldest != 0 {
		b.unwrap(limit - 1)
	}
	b.items = append(b.items, item)
}

// Trim drops the oldest items beyond limit, which must not be negative.
func (b *Buffer[T]) Trim(limit int) {
	if len(b.items) > limit {
		b.unwrap(limit)
	}
}

// unwrap keeps up to n items, in a new slice that starts with the oldest.
func (b *Buffer[T]) unwrap(n int) {
	b.items, b.oldest = b.Latest(n), 0
	slices.Reverse(b.items)
}

// At returns the i-th newest item, for i in [0, Len). The pointer is valid until
// the buffer changes.
func (b *Buffer[T]) At(i int) *T {
	n := len(b.items)
	return &b.items[(b.oldest+n-1-i)%n]
}

// Latest returns a copy of up to n items, newest first. n must not be negative.
func (b *Buffer[T]) Latest(n int) []T {
	items := make([]T, min(n, len(b.items)))
	for i := range items {
		items[i] = *b.At(i)
	}
	return items
}

// Reset drops all items and releases their memory.
func (b *Buffer[T]) Reset() { *b = Buffer[T]{} }
