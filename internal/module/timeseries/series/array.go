package series

import (
	"unsafe"

	"sigrun/internal/sys/offheap"
)

// array is a slice outside the Go heap. T holds no pointers. The zero value is empty.
type array[T any] struct {
	ref      offheap.Ref
	len, cap int
}

func (a *array[T]) all(h *offheap.Heap) []T {
	if a.ref == 0 {
		return nil
	}
	return unsafe.Slice((*T)(h.Ptr(a.ref)), a.len)
}

// replace puts items in the place of the elements [i, j). They must not be views of a.
func (a *array[T]) replace(h *offheap.Heap, i, j int, items ...T) {
	old, oldRef := a.all(h), a.ref
	a.len += len(items) - (j - i)
	if a.len == 0 {
		*a = array[T]{}
	} else if a.len > a.cap || a.len < a.cap/4 {
		a.allocate(h)
		copy(a.all(h), old[:i])
	}

	copy(a.all(h)[i+len(items):], old[j:])
	copy(a.all(h)[i:], items)
	if oldRef != a.ref && oldRef != 0 {
		h.Free(oldRef, offheap.Values)
	}
}

// allocate gives a a new block for its length, and leaves the old one to the caller. A short array grows by doubling,
// and a long one by about an eighth.
func (a *array[T]) allocate(h *offheap.Heap) {
	room := a.len
	if a.len > a.cap {
		room = max(a.len, a.cap+min(a.cap, 32+a.cap/8))
	}
	var element T
	size := int(unsafe.Sizeof(element))
	a.ref = h.AllocArray(room * size)
	a.cap = h.Size(a.ref) / size
}

func (a *array[T]) set(h *offheap.Heap, items []T) { a.replace(h, 0, a.len, items...) }
