package array

import (
	"iter"

	"sigrun/internal/storage/value"
)

// A ring wraps around from its highest index to 0, and its newest element is at the cursor.

// around yields all elements once, from index start on. It wraps around at either end.
func (a Array) around(start uint64, backward bool) iter.Seq2[uint64, Value] {
	return func(yield func(uint64, Value) bool) {
		if backward {
			if a.each(start, 0, yield) && start < MaxIndex {
				a.each(MaxIndex, start+1, yield)
			}
		} else if a.each(start, MaxIndex, yield) && start > 0 {
			a.each(0, start-1, yield)
		}
	}
}

// cursor is the index of the last insert. Without one, it is the highest index. The array has elements.
func (a Array) cursor() uint64 {
	if a.Next() == 0 {
		return a.Length() - 1
	}
	return a.Next() - 1
}

// Newest yields the n newest values, found by walking back from the cursor. n is at most Count.
func (a Array) Newest(n int, newestFirst bool) iter.Seq[Value] {
	return func(yield func(Value) bool) {
		if n == 0 {
			return
		}
		start := a.cursor()
		if !newestFirst {
			start = a.stepBack(n)
		}
		left := n
		for _, v := range a.around(start, newestFirst) {
			left--
			if !yield(v) || left == 0 {
				return
			}
		}
	}
}

// stepBack returns the index of the nth element on the way back from the cursor.
func (a Array) stepBack(n int) (index uint64) {
	for index = range a.around(a.cursor(), true) {
		n--
		if n == 0 {
			break
		}
	}
	return index
}

// FitRing prepares the array for use as a ring of size elements. It changes nothing if the array has that length, or is
// shorter and has not wrapped around.
//
// Otherwise the newest run of consecutive elements moves to index 0, oldest first, and the cursor goes to its end. All
// other elements are dropped. That is what Redis does, and a replica has to agree with it.
func (a Array) FitRing(size uint64) {
	length := a.Length()
	wrapped := a.Next() != 0 && a.Next() < length
	if length == size || length < size && !wrapped {
		return
	}

	oldest, n := a.newestRun(size)
	kept := New(a.heap)
	for _, v := range a.around(oldest, false) {
		if kept.Length() == n {
			break
		}
		kept.Set(kept.Length(), v)
	}
	kept.SetNext(n)
	a.Delete(0, MaxIndex)
	kept.copyTo(a)
	value.Discard(a.heap, value.KindArray, kept.Word())
}

// newestRun follows up to limit consecutive elements back from the cursor. It returns the index of the oldest of these
// elements, and their number.
func (a Array) newestRun(limit uint64) (oldest, n uint64) {
	want := a.cursor() % a.Length()
	for index := range a.around(want, true) {
		if index != want || n == limit {
			break
		}
		oldest, n = index, n+1
		if index == 0 {
			want = a.Length()
		}
		want--
	}
	return oldest, n
}
