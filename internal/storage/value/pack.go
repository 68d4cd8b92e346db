package value

import "sigrun/internal/sys/offheap"

// Pack returns a view of the whole block that holds a small value, such as a listpack
// or an intset. The value's header says how much is in use. The view is valid until the
// block is freed.
func Pack(h *offheap.Heap, word uint64) []byte {
	r := offheap.Ref(word)
	return h.Space().Bytes(r, h.Size(r))
}

// PutPack stores b as a small value and returns its word. old is the value's previous
// word, or 0 for a new value. The old block is reused if its size fits, and freed
// otherwise. b may be a view of that block that was changed in place.
func PutPack(h *offheap.Heap, old uint64, b []byte) (word uint64) {
	if old == 0 {
		return newPack(h, b)
	}
	r := offheap.Ref(old)
	room := h.Size(r)
	if len(b) > room || offheap.RoundUp(len(b)) < room {
		word = newPack(h, b)
		h.Free(r, offheap.Values)
		return word
	}
	block := h.Space().Bytes(r, room)
	if len(b) > 0 && &b[0] != &block[0] {
		copy(block, b)
	}
	return old
}

func newPack(h *offheap.Heap, b []byte) uint64 {
	r := h.Alloc(len(b), offheap.Values)
	copy(h.Space().Bytes(r, len(b)), b)
	return uint64(r)
}

// GrowPack makes the block of a small value at least size bytes long, and keeps its first used bytes. It returns the
// value's possibly new word, and the used bytes as a slice with the block's capacity, for editing in place.
func GrowPack(h *offheap.Heap, word uint64, used, size int) (uint64, []byte) {
	b := Pack(h, word)
	if size > len(b) {
		r := h.Alloc(size, offheap.Values)
		copy(h.Space().Bytes(r, used), b[:used])
		h.Free(offheap.Ref(word), offheap.Values)
		word = uint64(r)
		b = Pack(h, word)
	}
	return word, b[:used]
}

// FreePack frees the block of a small value.
func FreePack(h *offheap.Heap, word uint64) { h.Free(offheap.Ref(word), offheap.Values) }
