package postings

import "sigrun/internal/sys/offheap"

// sweepBlocks is how many blocks one Sweep packs together.
const sweepBlocks = 8

// Sweep removes the documents that are not alive from a few blocks, beginning with the one that reaches id. It returns
// the id at which to go on, or End after the last block, and how many postings it has seen.
func (l *List) Sweep(h *offheap.Heap, id uint64, alive func(id uint64) bool) (next uint64, seen int) {
	if l.count == 0 {
		return End, 0
	}
	from := l.find(h, id, 0)
	to := min(from+sweepBlocks, l.blocks())
	next = End
	if to < l.blocks() {
		next = l.at(h, to-1).last + 1
	}
	if postings, all := l.allAlive(h, from, to, alive); all {
		return next, postings
	}

	var kept packer
	for i := from; i < to; i++ {
		b := l.at(h, i)
		for p := range b.scan(b.bytes(h)) {
			if alive(p.ID) {
				kept.add(h, p)
			}
		}
		seen += int(b.rows)
	}
	kept.flush(h)
	for i := from; i < to; i++ {
		h.Free(l.at(h, i).ref(), offheap.Values)
	}
	l.count -= uint32(seen) - kept.list.count
	l.splice(h, from, to, &kept.list)
	return next, seen
}

// allAlive reports whether the blocks in [from, to) have nothing to remove. If so, it counts their postings.
func (l *List) allAlive(h *offheap.Heap, from, to int, alive func(id uint64) bool) (postings int, all bool) {
	for i := from; i < to; i++ {
		b := l.at(h, i)
		for p := range b.scan(b.bytes(h)) {
			if !alive(p.ID) {
				return 0, false
			}
		}
		postings += int(b.rows)
	}
	return postings, true
}

// splice replaces the blocks in [from, to) by those of with, which it consumes.
func (l *List) splice(h *offheap.Heap, from, to int, with *List) {
	// With their tails sealed, both lists are plain arrays of blocks.
	l.seal(h)
	if with.count > 0 {
		with.seal(h)
		defer h.Free(with.dir, offheap.Values)
	}

	before := int(l.sealed)
	after := before - (to - from) + int(with.sealed)
	for int(l.sealed) < after {
		l.seal(h) // this only makes the directory longer
	}
	dir := l.directory(h)
	copy(dir[from+int(with.sealed):], dir[to:before])
	copy(dir[from:], with.directory(h))

	// The last block becomes the tail again.
	l.sealed = 0
	if after > 0 {
		l.sealed = uint32(after - 1)
		l.tail = dir[after-1]
	}
	if l.sealed == 0 {
		h.Free(l.dir, offheap.Values)
		l.dir = 0
	}
}
