package array

import (
	"iter"
	"slices"
	"sync"

	"sigrun/internal/ds/listpack"
)

// Range yields the elements between two indexes, both included. It goes backwards if from is greater than to. The
// array must not change meanwhile.
func (a Array) Range(from, to uint64) iter.Seq2[uint64, Value] {
	return func(yield func(uint64, Value) bool) { a.each(from, to, yield) }
}

// each calls yield for the elements between two indexes, in the order of Range. It returns false if yield did.
func (a Array) each(from, to uint64, yield func(uint64, Value) bool) bool {
	return a.eachBatch(from, to, func(elements []Element) bool {
		for i := range elements {
			if !yield(elements[i].Index, elements[i].Value) {
				return false
			}
		}
		return true
	})
}

// Batches is like Range, but yields some elements at a time. A batch is valid until the next.
func (a Array) Batches(from, to uint64) iter.Seq[[]Element] {
	return func(yield func([]Element) bool) { a.eachBatch(from, to, yield) }
}

// eachBatch is to Batches what each is to Range.
func (a Array) eachBatch(from, to uint64, yield func([]Element) bool) (more bool) {
	room := batchRooms.Get().(*[maxElements]Element)
	more = true
	a.chunks().each(from, to, func(c chunk) bool {
		more = yield(clipped(c.appendElements(room[:0]), from, to))
		return more
	})
	batchRooms.Put(room)
	return more
}

// batchRooms holds the batches, which cannot be on the stack because an unknown function gets them.
var batchRooms = sync.Pool{New: func() any { return new([maxElements]Element) }}

// EachByKind goes through the values of Range. It passes integers to one function, several at a time where it can, and
// texts to the other.
func (a Array) EachByKind(from, to uint64, integers func([]int64), text func(Value)) {
	var numbers [maxElements]int64
	var room [maxElements]Element
	low, high := min(from, to), max(from, to)
	a.chunks().each(from, to, func(c chunk) bool {
		if all := numbers[:c.count()]; c.dense() && listpack.ReadInts(c.pack, c.firstValue(), all) {
			n := uint64(len(all))
			all = all[min(max(low, c.first)-c.first, n) : min(high-c.first, n-1)+1]
			if from > to {
				slices.Reverse(all)
			}
			integers(all)
			return true
		}
		for _, e := range clipped(c.appendElements(room[:0]), from, to) {
			if e.Value.IsInt {
				numbers[0] = e.Value.Int
				integers(numbers[:1])
			} else {
				text(e.Value)
			}
		}
		return true
	})
}

// clipped returns those of the ascending elements that lie between two indexes, in the order of Range.
func clipped(elements []Element, from, to uint64) []Element {
	for len(elements) > 0 && elements[0].Index < min(from, to) {
		elements = elements[1:]
	}
	for len(elements) > 0 && elements[len(elements)-1].Index > max(from, to) {
		elements = elements[:len(elements)-1]
	}
	if from > to {
		slices.Reverse(elements)
	}
	return elements
}

// Runs yields the used indexes from low to high, as the first and the last of some consecutive ones. It does not read
// the values of dense chunks.
func (a Array) Runs(low, high uint64) iter.Seq2[uint64, uint64] {
	return func(yield func(first, last uint64) bool) {
		emit := func(first, last uint64) bool {
			return last < low || first > high || yield(max(first, low), min(last, high))
		}
		if n := a.Length(); n == uint64(a.Count()) { // no gaps
			if n > 0 {
				emit(0, n-1)
			}
			return
		}
		for c := range a.chunks().between(low, high) {
			if c.dense() {
				if !emit(c.first, c.last()) {
					return
				}
				continue
			}
			for p := listpack.First(c.pack); p != listpack.End; p = listpack.Skip(c.pack, p, 2) {
				if offset, _ := listpack.GetInt(c.pack, p); !emit(c.first+uint64(offset), c.first+uint64(offset)) {
					return
				}
			}
		}
	}
}
