package postings

import "sigrun/internal/sys/offheap"

// Iterator reads a posting list forwards. It must not be used after a change of the list.
type Iterator struct {
	ID uint64 // of the current posting: 0 before the first, End behind the last

	data       []byte // the current block
	last       uint64 // its last id
	start, end int    // of the current payload in data
	list       *List
	heap       *offheap.Heap
}

// Iterator returns an iterator before the first posting.
func (l *List) Iterator(h *offheap.Heap) Iterator { return Iterator{list: l, heap: h} }

// Rewind moves back before the first posting.
func (it *Iterator) Rewind() { it.ID, it.last = 0, 0 }

// Seek moves on to the first posting from id on, and returns its id. It skips whole blocks by the directory.
func (it *Iterator) Seek(id uint64) uint64 {
	if id > it.last {
		it.ID, it.start, it.end = 0, 0, 0
		it.data, it.last = it.list.Block(it.heap, id)
		if len(it.data) == 0 {
			it.ID, it.last = End, End
		}
	}
	it.seekInBlock(id)
	return it.ID
}

// Payload is a view of the current posting's payload.
func (it *Iterator) Payload() []byte { return it.data[it.start:it.end] }

// nextInBlock moves to the next posting of the current block, and reports whether there is one.
func (it *Iterator) nextInBlock() bool {
	if it.end >= len(it.data) {
		return false
	}
	it.seekInBlock(it.ID + 1)
	return true
}

// seekInBlock is Seek for a target that the current block reaches.
func (it *Iterator) seekInBlock(target uint64) {
	data, id, start, end := it.data, it.ID, it.start, it.end // local copies stay in registers
	for id < target {
		var header uint64
		header, start = uvarint(data, end)
		size := header & longPayload
		if size == longPayload {
			size, start = uvarint(data, start)
		}
		id += header >> sizeBits
		end = start + int(size)
	}
	it.ID, it.start, it.end = id, start, end
}

// uvarint is binary.Uvarint at b[i:] without the checks for damage. It returns where the number ends.
func uvarint(b []byte, i int) (v uint64, end int) {
	v = uint64(b[i] & 0x7f)
	for shift := uint(7); b[i] >= 0x80; shift += 7 {
		i++
		v |= uint64(b[i]&0x7f) << (shift % 64) // the remainder spares a check for wide shifts
	}
	return v, i + 1
}
