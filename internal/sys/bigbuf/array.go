package bigbuf

import (
	"unsafe"

	"sigrun/internal/sys/offheap"
)

// Array returns n elements with undefined contents, which the caller must pass to FreeArray. T must hold no pointers.
// An array below Min bytes lies on the Go heap. spare is nil or an earlier array, which Array reuses or frees.
func Array[T any](spare []T, n int) []T {
	if n <= cap(spare) {
		return spare[:n]
	}
	FreeArray(spare)
	size := offheap.SizeOf[T]()
	if n*size < Min {
		return make([]T, n)
	}
	b := Alloc(capacity(n * size)) // so that FreeArray knows the capacity, even on the Go heap
	return unsafe.Slice((*T)(unsafe.Pointer(unsafe.SliceData(b))), n)
}

// FreeArray frees a result of Array, whatever its length has become. It returns an empty spare for the next call.
func FreeArray[T any](array []T) (spare []T) {
	bytes := cap(array) * offheap.SizeOf[T]()
	if bytes < Min {
		return array[:0]
	}
	Free(unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(array))), capacity(bytes)))
	return nil
}
