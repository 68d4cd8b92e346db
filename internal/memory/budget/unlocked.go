package budget

import (
	"slices"

	"sigrun/internal/sys/offheap"
)

// A long read gives up its locks now and then, when its budget looks at the deadline. But sorting or copying a large
// slice is one long step. It touches only the command's own memory, so it can do without the locks altogether.

// Locks are what a command holds while it reads shared data.
type Locks interface {
	// Unlocked releases the locks, calls work, and takes them again.
	Unlocked(work func())
}

// SetLocks tells b what to release during Unlocked. l may be nil.
func (b *Budget) SetLocks(l Locks) { b.locks = l }

// Unlocked calls work without the command's locks. work may charge b, but must not read shared data.
func (b *Budget) Unlocked(work func()) {
	if b == nil || b.locks == nil {
		work()
		return
	}
	b.locks.Unlocked(work)
}

// Up to these sizes, a step takes about a tenth of a millisecond at most.
const (
	quickSort = 512 // elements
	// QuickCopy is the most bytes that are worth copying without Unlocked.
	QuickCopy = 128 << 10
)

// SortFunc sorts a slice that is private to the command. For a long slice it releases the command's locks, and gives up
// once b is spent.
func SortFunc[T any](b *Budget, s []T, compare func(x, y T) int) {
	if len(s) <= quickSort {
		slices.SortFunc(s, compare)
		return
	}
	b.Unlocked(func() {
		slices.SortFunc(s, func(x, y T) int {
			if !b.Work(1) {
				return 0
			}
			return compare(x, y)
		})
	})
}

// Reserve grows a slice that is private to the command, like slices.Grow. It releases the command's locks while copying
// a long slice. Unlike Grow, it charges nothing.
func Reserve[T any](b *Budget, s []T, n int) []T {
	if n <= cap(s)-len(s) {
		return s
	}
	return reallocate(b, s, n)
}

func reallocate[T any](b *Budget, s []T, n int) []T {
	if Product(len(s)+n, offheap.SizeOf[T]()) <= QuickCopy {
		return slices.Grow(s, n)
	}
	var grown []T
	b.Unlocked(func() { grown = slices.Grow(s, n) })
	return grown
}

// Append appends one element, after Reserve.
func Append[T any](b *Budget, s []T, element T) []T { return append(Reserve(b, s, 1), element) }
