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
	old, ref := a.all(h), a.ref
	a.len += len(items) - (j - i)
	if a.len == 0 {
		*a = array[T]{}
	} else if a.len > a.cap || a.len < a.cap/4 {
		size, room := int(unsafe.Sizeof(old[0])), a.len
		if a.len > a.cap {
			room = max(a.len, a.cap+min(a.cap, 32+a.cap/8))
		}
		a.ref = h.Alloc(room*size, offheap.Values)
		a.cap = h.Size(a.ref) / size
		copy(a.all(h), old[:i])
	}
	copy(a.all(h)[i+len(items):], old[j:])
	copy(a.all(h)[i:], items)
	if ref != a.ref && ref != 0 {
		h.Free(ref, offheap.Values)
	}
}

func (a *array[T]) set(h *offheap.Heap, items []T) { a.replace(h, 0, a.len, items...) }
