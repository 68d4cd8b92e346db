// Package cowlist is a copy-on-write list, for a few items that are read often and changed rarely.
package cowlist

import (
	"slices"
	"sync/atomic"
)

// List is safe for concurrent use, and takes no lock. The zero value is empty.
type List[T comparable] struct{ items atomic.Pointer[[]T] }

// Load returns the items in the order in which they were added. The slice never changes.
func (l *List[T]) Load() []T { return itemsAt(l.items.Load()) }

// Add appends an item.
func (l *List[T]) Add(item T) {
	l.update(func(items []T) []T { return append(items, item) })
}

// Remove removes an item, if it is there.
func (l *List[T]) Remove(item T) {
	l.update(func(items []T) []T { return slices.DeleteFunc(items, func(other T) bool { return other == item }) })
}

func (l *List[T]) update(edit func([]T) []T) {
	for done := false; !done; {
		old := l.items.Load()
		done = l.items.CompareAndSwap(old, new(edit(slices.Clone(itemsAt(old)))))
	}
}

func itemsAt[T any](p *[]T) []T {
	if p == nil {
		return nil
	}
	return *p
}
