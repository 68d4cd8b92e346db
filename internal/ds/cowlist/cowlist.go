// Package cowlist is a copy-on-write list, for a few items that are read often and changed rarely.
package cowlist

import (
	"slices"
	"sync"
	"sync/atomic"
)

// List is safe for concurrent use, and Load takes no lock. The zero value is empty.
type List[T comparable] struct {
	mu    sync.Mutex // held for each change
	items atomic.Pointer[[]T]
}

// Load returns the items in the order in which they were added. The slice never changes.
func (l *List[T]) Load() []T { return slices.Clip(itemsAt(l.items.Load())) }

// Add appends an item. That rarely needs a copy, because readers do not look beyond their items.
func (l *List[T]) Add(item T) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.items.Store(new(append(itemsAt(l.items.Load()), item)))
}

// Remove removes an item, if it is there.
func (l *List[T]) Remove(item T) { l.RemoveFunc(func(other T) bool { return other == item }) }

// RemoveFunc removes the items that match.
func (l *List[T]) RemoveFunc(matches func(T) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	items := l.Load()
	if last := len(items) - 1; last >= 0 && slices.IndexFunc(items, matches) == last {
		l.items.Store(new(items[:last:last]))
		return
	}
	l.items.Store(new(slices.DeleteFunc(slices.Clone(items), matches)))
}

func itemsAt[T any](p *[]T) []T {
	if p == nil {
		return nil
	}
	return *p
}
