package value

import (
	"cmp"
	"container/heap"

	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/offheap"
)

// This file saves a large value that is a sorted map of parts, while commands go on changing it. The saver visits the
// keys in order. Before a writer changes a part that has not been saved yet, it copies the part for the saver. So the
// extra memory is at most the original size of the changed parts, plus a key for each new part.

// Sorted is a view of a value whose parts have keys of type K.
type Sorted[K cmp.Ordered] interface {
	// After returns the least key above k, if there is one.
	After(k K) (next K, ok bool)
	// CopyPart copies the part at k to the Go heap. It returns nil if there is none.
	CopyPart(k K) Part
	// Thaw unfreezes the value, so that it no longer calls Preserve before changes.
	Thaw()
}

// Part is a piece of a [Sorted] value.
type Part interface {
	// Size estimates the size of the part in bytes.
	Size() int
	// WriteRDB writes the part to the module value in w.
	WriteRDB(w *rdb.ModuleWriter)
	// AppendCommands appends the commands that add the part to the value of key.
	AppendCommands(dst, key []byte) []byte
	// Release ends the use of a result of CopyPart.
	Release()
}

// FrozenSorted implements [Saving] for a [Sorted] value. The value sets the exported fields when it is frozen. Writers
// get the FrozenSorted from offheap.Heap.Saving.
type FrozenSorted[K cmp.Ordered] struct {
	// Open returns the view of the value in the heap that holds it now.
	Open func(h *offheap.Heap) Sorted[K]
	// Next and Last are the keys of the first and the last part that remain to be saved.
	Next, Last K
	// Head is what precedes the parts in the module value.
	Head []byte
	// AppendTail, unless nil, appends the commands that follow those of the parts.
	AppendTail func(dst, key []byte) []byte

	old     map[K]Part // original parts at the changed keys; nil for a key added since the freeze
	oldKeys minHeap[K] // keys of the non-nil parts in old
	taken   []Part
	done    bool
}

// Preserve must be called before the part of v at k is added, changed or removed.
func (f *FrozenSorted[K]) Preserve(v Sorted[K], k K) {
	if _, changed := f.old[k]; changed || k < f.Next || k > f.Last {
		return
	}
	if f.old == nil {
		f.old = map[K]Part{}
	}
	f.old[k] = v.CopyPart(k)
	if f.old[k] != nil {
		heap.Push(&f.oldKeys, k)
	}
}

// State implements Saving.
func (f *FrozenSorted[K]) State() any { return f }

// Gone implements Saving.
func (f *FrozenSorted[K]) Gone() bool { return false }

// keyCost is how many bytes TakeRDB charges for visiting a key. It bounds the work per call when parts are new or tiny.
const keyCost = 128

// TakeRDB implements Saving.
func (f *FrozenSorted[K]) TakeRDB(h *offheap.Heap, n int) (done bool) {
	v := f.Open(h)
	clear(f.taken)
	f.taken = f.taken[:0]
	for ; n > 0 && !f.done; n -= keyCost {
		part, changed := f.old[f.Next]
		if !changed {
			part = v.CopyPart(f.Next)
		}
		if part != nil {
			f.taken = append(f.taken, part)
			n -= part.Size()
		}
		f.advance(v)
	}
	return f.done
}

// advance goes to the next key that v has now or had at the freeze.
func (f *FrozenSorted[K]) advance(v Sorted[K]) {
	if f.Next == f.Last {
		f.done = true
		v.Thaw()
		return
	}
	if f.old[f.Next] != nil {
		heap.Pop(&f.oldKeys)
	}
	delete(f.old, f.Next)

	next := f.Last
	if k, ok := v.After(f.Next); ok {
		next = min(next, k)
	}
	if len(f.oldKeys) > 0 {
		next = min(next, f.oldKeys[0])
	}
	f.Next = next
}

// AppendRDB implements Saving.
func (f *FrozenSorted[K]) AppendRDB(dst []byte, p *rdb.Compressor) []byte {
	w := rdb.ModuleWriter{Buf: append(dst, f.Head...), Compressor: p}
	f.Head = nil
	for _, part := range f.taken {
		part.WriteRDB(&w)
		part.Release()
	}
	if f.done {
		return w.End()
	}
	return w.Buf
}

// TakeCommands implements Saving.
func (f *FrozenSorted[K]) TakeCommands(_ []byte, h *offheap.Heap, n int) (done bool) {
	return f.TakeRDB(h, n)
}

// AppendCommands implements Saving.
func (f *FrozenSorted[K]) AppendCommands(dst, key []byte) []byte {
	for _, part := range f.taken {
		dst = part.AppendCommands(dst, key)
		part.Release()
	}
	if f.done && f.AppendTail != nil {
		return f.AppendTail(dst, key)
	}
	return dst
}

// Skip implements Saving. The value holds no snapshot marks to clear, so Skip finishes at once.
func (f *FrozenSorted[K]) Skip(h *offheap.Heap, _ int) (done bool) {
	f.Open(h).Thaw()
	return true
}

// minHeap has its least element first.
type minHeap[K cmp.Ordered] []K

// Len implements heap.Interface.
func (h minHeap[K]) Len() int { return len(h) }

// Less implements heap.Interface.
func (h minHeap[K]) Less(i, j int) bool { return h[i] < h[j] }

// Swap implements heap.Interface.
func (h minHeap[K]) Swap(i, j int) { h[i], h[j] = h[j], h[i] }

// Push implements heap.Interface.
func (h *minHeap[K]) Push(k any) { *h = append(*h, k.(K)) }

// Pop implements heap.Interface.
func (h *minHeap[K]) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
