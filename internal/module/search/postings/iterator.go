package postings

import (
	"iter"

	"sigrun/internal/sys/offheap"
)

// Iterator reads a posting list forwards. The list may grow and be swept meanwhile, provided that the heap keeps freed
// blocks intact. The iterator then finds all postings that were there at its start and still are, and perhaps others.
type Iterator struct {
	ID uint64 // current document id: 0 before the first posting, End after the last

	data   []byte // the current block
	last   uint64 // the last id in the current block
	layout layout
	at     uint // the first bit of the current row

	// Payloads are located on demand. located is the bit offset of a row, and payloadEnd is where that row's payload
	// ends.
	located    uint
	payloadEnd int

	list *List
	heap *offheap.Heap
	hint int // probably the number of the next block
}

// Iterator returns an iterator positioned before the first posting, and prefetches the memory that it reads first.
func (l *List) Iterator(h *offheap.Heap) Iterator {
	if l.sealed > 0 {
		offheap.Prefetch(h.Ptr(l.dir))
	} else {
		l.tail.prefetch(h)
	}
	return Iterator{list: l, heap: h}
}

// Rewind moves back before the first posting.
func (it *Iterator) Rewind() { it.ID, it.last, it.hint = 0, 0, 0 }

// Seek moves on to the first posting from id on, and returns its id. It skips whole blocks by the directory.
func (it *Iterator) Seek(id uint64) uint64 {
	if id > it.ID {
		it.advance(id)
	}
	return it.ID
}

func (it *Iterator) advance(target uint64) {
	if target > it.last && !it.enterBlockOf(target) {
		return
	}
	rows, rowBits, gapMask := &it.data[0], it.layout.rowBits(), maskOf(it.layout.gap)
	id, at := it.ID, it.at // local copies stay in registers
	for id < target {
		at += rowBits
		id += bitsAt(rows, at) & gapMask
	}
	it.ID, it.at = id, at
}

// enterBlockOf moves to the first block that reaches id, and reports whether there is one.
func (it *Iterator) enterBlockOf(id uint64) bool {
	l := it.list
	if id > l.tail.last {
		it.ID, it.last = End, End
		return false
	}
	i := l.find(it.heap, id, it.hint)
	b := l.at(it.heap, i)
	it.enter(b, b.bytes(it.heap))
	it.hint = i + 1
	if it.hint < l.blocks() {
		l.at(it.heap, it.hint).prefetch(it.heap)
	}
	return true
}

// enter moves to the first posting of b, whose bytes are data.
func (it *Iterator) enter(b *block, data []byte) {
	it.data, it.last, it.layout = data, b.last, b.layout
	it.at, it.located = 0, 0
	it.payloadEnd = len(data) - firstIDBytes
	it.ID = firstID(data)
}

// column reads the bits of the current row that begin at offset.
func (it *Iterator) column(offset uint, width uint8) uint64 {
	return bitsAt(&it.data[0], it.at+offset) & maskOf(width)
}

// Freq returns the term frequency of the current posting.
func (it *Iterator) Freq() uint64 { return it.column(it.layout.freqOffset(), it.layout.freq) + 1 }

// Fields returns the field mask of the current posting.
func (it *Iterator) Fields() uint64 {
	return it.column(it.layout.fieldsOffset(), it.layout.fields) ^ FirstField
}

// Payload is a view of the current posting's payload.
func (it *Iterator) Payload() []byte {
	rows, rowBits := &it.data[0], it.layout.rowBits()
	sizeOffset, sizeMask := it.layout.sizeOffset(), maskOf(it.layout.size)
	end := it.payloadEnd
	for at := it.located; at < it.at; at += rowBits {
		end -= int(bitsAt(rows, at+sizeOffset) & sizeMask)
	}
	it.located, it.payloadEnd = it.at, end
	size := int(bitsAt(rows, it.at+sizeOffset) & sizeMask)
	return it.data[end-size : end]
}

// scan yields the postings of b, whose bytes are data.
func (b *block) scan(data []byte) iter.Seq[Posting] {
	return func(yield func(Posting) bool) {
		l, id, end := b.layout, firstID(data), len(data)-firstIDBytes
		for i := range uint(b.rows) {
			r := l.get(&data[0], i*l.rowBits())
			id += r.gap
			start := end - int(r.size)
			if !yield(Posting{id, r.freq + 1, r.fields ^ FirstField, data[start:end]}) {
				return
			}
			end = start
		}
	}
}
