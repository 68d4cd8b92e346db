package array

import "sigrun/internal/ds/listpack"

// Walker reads and writes many elements of an array. It remembers its place in a dense chunk, so that an index a little
// further on needs no search. Meanwhile the array must not change in any other way.
type Walker struct {
	a     Array
	chunk chunk
	// The value of index is at pos. The indexes up to end, excluded, follow it in the chunk.
	index, end uint64
	pos        listpack.Pos
}

// Walker returns a Walker without a place.
func (a Array) Walker() Walker { return Walker{a: a} }

// seek moves to the value at index, and reports whether there is one.
func (w *Walker) seek(index uint64) (found bool) {
	if w.index <= index && index < w.end {
		w.pos, w.index = listpack.Skip(w.chunk.pack, w.pos, int(index-w.index)), index
		return true
	}
	w.end = 0
	if index >= w.a.Length() {
		return false
	}
	w.chunk, found = w.a.chunks().floor(index)
	if found {
		w.pos, found = w.chunk.find(index)
	}
	if found && w.chunk.dense() {
		w.index, w.end = index, w.chunk.last()+1
	}
	return found
}

// Get returns the value at index.
func (w *Walker) Get(index uint64) (v Value, ok bool) {
	if !w.seek(index) {
		return v, false
	}
	return listpack.Get(w.chunk.pack, w.pos), true
}

// Set is like Array.Set.
func (w *Walker) Set(index uint64, v Value) {
	if !w.seek(index) {
		w.a.Set(index, v)
		return
	}
	chunks, item := w.a.chunks(), itemOf(v)
	if item.Size() == listpack.SizeAt(w.chunk.pack, w.pos) {
		chunks.preserve(w.chunk.first)
		listpack.ReplaceItem(w.chunk.pack, w.pos, item)
		return
	}
	w.end = 0 // the chunk may move
	if !chunks.overwrite(w.chunk, w.pos, v) {
		w.a.Set(index, v)
	}
}
