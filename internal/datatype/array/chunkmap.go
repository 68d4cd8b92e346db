package array

import (
	"iter"
	"slices"

	"sigrun/internal/ds/btree"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/sys/offheap"
)

// chunkMap finds, changes, splits and joins the chunks of an array. It leaves count and length to the Array.
type chunkMap struct{ a Array }

func (a Array) chunks() chunkMap { return chunkMap{a} }

func (m chunkMap) open(first uint64, block offheap.Ref) (c chunk, ok bool) {
	if block == 0 {
		return c, false
	}
	space := m.a.heap.Space()
	size := listpack.Bytes(space.Bytes(block, listpack.EmptySize))
	return chunk{first, block, space.Bytes(block, size)}, true
}

// floor returns the last chunk that begins at or before index.
func (m chunkMap) floor(index uint64) (chunk, bool) { return m.open(m.a.tree().Floor(m.a.heap, index)) }

// ceiling returns the first chunk that begins at or after index.
func (m chunkMap) ceiling(index uint64) (chunk, bool) {
	return m.open(m.a.tree().Ceiling(m.a.heap, index))
}

// nearest returns the last chunk that begins at or before index, or else the first chunk.
func (m chunkMap) nearest(index uint64) (chunk, bool) {
	if c, ok := m.floor(index); ok {
		return c, true
	}
	return m.ceiling(index)
}

func (m chunkMap) before(c chunk) (chunk, bool) {
	if c.first == 0 {
		return chunk{}, false
	}
	return m.floor(c.first - 1)
}

func (m chunkMap) after(c chunk) (chunk, bool) { return m.ceiling(c.first + 1) }

// end is the highest index plus 1, or 0 without chunks.
func (m chunkMap) end() uint64 {
	if c, ok := m.floor(MaxIndex); ok {
		return c.last() + 1
	}
	return 0
}

// between yields the chunks that may have elements of Array.Range, in its direction.
func (m chunkMap) between(from, to uint64) iter.Seq[chunk] {
	return func(yield func(chunk) bool) { m.each(from, to, yield) }
}

func (m chunkMap) each(from, to uint64, yield func(chunk) bool) {
	if m.a.Count() == 0 {
		return
	}
	rank := m.a.tree().Below(m.a.heap, min(from, MaxIndex)+1) - 1
	if from <= to {
		rank = max(rank, 0)
	}
	var at btree.Cursor
	var passed [1]offheap.Ref
	for at.Seek(m.a.heap, m.a.tree(), rank); !at.Ended(); {
		c, _ := m.open(at.Peek())
		switch {
		case from <= to && c.first <= to && yield(c):
			at.Forward(m.a.heap, passed[:])
		case from > to && yield(c) && c.first > to:
			at.Backward(m.a.heap, passed[:])
		default:
			return
		}
	}
}

// set stores e, and reports whether its index was unused.
func (m chunkMap) set(e Element) (added bool) {
	c, ok := m.nearest(e.Index)
	if !ok {
		m.store([]Element{e})
		return true
	}
	if e.Index < c.first {
		return m.repack(c, e)
	}
	p, found := c.find(e.Index)
	if found && m.overwrite(c, p, e.Value) || !found && m.insert(c, p, e) {
		return !found
	}
	if isFull := c.dense() && e.Index == c.last()+1; isFull { // or e would have been appended
		m.store([]Element{e})
		return true
	}
	return m.repack(c, e)
}

// overwrite replaces the value at p, and reports whether c had room for that.
func (m chunkMap) overwrite(c chunk, p listpack.Pos, v Value) bool {
	item := itemOf(v)
	size := len(c.pack) - listpack.SizeAt(c.pack, p) + item.Size()
	if size > maxBytes {
		return false
	}
	m.edit(c, size, func(pack []byte) { listpack.ReplaceItem(pack, p, item) })
	return true
}

// insert adds e before p, and reports whether c had room for it in its present form.
func (m chunkMap) insert(c chunk, p listpack.Pos, e Element) bool {
	item, offset := itemOf(e.Value), listpack.ItemOfInt(int64(e.Index-c.first))
	size, entries := len(c.pack)+item.Size(), listpack.Len(c.pack)+1
	dense := c.dense()
	if !dense {
		size += offset.Size()
		entries++
	}
	leavesGap := dense && e.Index != c.last()+1
	if leavesGap || size > maxBytes || entries > maxEntries {
		return false
	}
	if p == listpack.End {
		p = listpack.Pos(len(c.pack) - 1) // insert before the terminator
	}
	m.edit(c, size, func(pack []byte) {
		pack = listpack.Insert(pack, p, item)
		if !dense {
			listpack.Insert(pack, p, offset)
		}
	})
	return true
}

// edit lets change work on the listpack of c, which has size bytes afterwards.
func (m chunkMap) edit(c chunk, size int, change func(pack []byte)) {
	m.preserve(c.first)
	room, needed := m.a.heap.Size(c.block), offheap.RoundUp(size)
	if needed != room && m.mayHaveSlack(c) {
		needed = maxBytes
	}
	if needed > room {
		c = m.move(c, needed)
	}
	change(m.a.heap.Space().Bytes(c.block, max(room, needed))[:len(c.pack)])
	if needed < room {
		c, _ = m.open(c.first, c.block)
		m.move(c, needed)
	}
}

// minBytesForSlack is the size of an array's chunks from which the unused part of one block adds at most 3%.
const minBytesForSlack = 32 * maxBytes

// mayHaveSlack reports whether c is the last chunk of a large array. Such a chunk gets a block of maxBytes, or nearly
// every append would have to move it.
func (m chunkMap) mayHaveSlack(c chunk) bool {
	return m.a.get(bytesField) >= minBytesForSlack && c.last()+1 == m.a.Length()
}

// trim gives c the smallest block that holds it.
func (m chunkMap) trim(c chunk) {
	if needed := offheap.RoundUp(len(c.pack)); needed < m.a.heap.Size(c.block) {
		m.move(c, needed)
	}
}

// move moves c to a new block of size bytes, and returns the new view.
func (m chunkMap) move(c chunk, size int) chunk {
	block := m.putBlock(c.first, size)
	pack := m.a.heap.Space().Bytes(block, len(c.pack))
	copy(pack, c.pack)
	m.free(c)
	return chunk{c.first, block, pack}
}

func (m chunkMap) free(c chunk) {
	m.a.add(bytesField, -m.a.heap.Size(c.block))
	m.a.heap.Free(c.block, offheap.Values)
}

// repack stores e by re-encoding c or adding a chunk, and reports whether its index was unused. It handles elements
// that change the form of c, its first index, or the number of chunks.
func (m chunkMap) repack(c chunk, e Element) (added bool) {
	var room [maxElements + 1]Element
	elements := c.appendElements(room[:0])
	i := slices.IndexFunc(elements, func(old Element) bool { return old.Index >= e.Index })
	switch {
	case i >= 0 && elements[i].Index == e.Index:
		elements[i] = e
		m.replace(elements, c)
		return false
	case i >= 0:
		m.replace(slices.Insert(elements, i, e), c)
		return true
	}

	// Splitting in half would leave the chunks of a growing array half empty.
	ascending := e.Index == c.last()+1 || e.Index >= m.a.Length()
	elements = append(elements, e)
	if _, fits := measure(elements); ascending && !fits {
		m.store([]Element{e})
	} else {
		m.replace(elements, c)
	}
	return true
}

// cut removes the elements of c from low to high, and returns their number.
func (m chunkMap) cut(c chunk, low, high uint64) (n int) {
	if low > c.first && (!c.dense() || high >= c.last()) {
		return m.cutInPlace(c, low, high)
	}
	var room [maxElements]Element
	rest := room[:0]
	if c.first < low || c.last() > high {
		rest = slices.DeleteFunc(c.appendElements(rest), func(e Element) bool {
			return low <= e.Index && e.Index <= high
		})
	}
	n = c.count() - len(rest)
	if n > 0 {
		m.replace(rest, c)
	}
	return n
}

// cutInPlace is cut for a chunk that keeps its first element and its form.
func (m chunkMap) cutInPlace(c chunk, low, high uint64) (n int) {
	from, to := c.startOf(low), listpack.End
	if high < c.last() {
		to = c.startOf(high + 1)
	}
	size, entries := len(c.pack), 0
	for p := from; p != to; p = listpack.Next(c.pack, p) {
		size -= listpack.SizeAt(c.pack, p)
		entries++
	}
	if entries == 0 {
		return 0
	}
	n = entries
	if !c.dense() {
		n /= 2
	}
	m.edit(c, size, func(pack []byte) { listpack.DeleteRange(pack, from, entries) })
	return n
}

// joinAround merges the chunk nearest to index with a neighbour, if the chunk is at most a quarter full and the
// neighbour at most half full.
func (m chunkMap) joinAround(index uint64) {
	c, ok := m.nearest(index)
	if !ok || c.fills(4) {
		return
	}
	if next, ok := m.after(c); ok && !next.fills(2) {
		m.join(c, next)
	} else if previous, ok := m.before(c); ok && !previous.fills(2) {
		m.join(previous, c)
	}
}

func (m chunkMap) join(left, right chunk) {
	var room [maxElements]Element
	both := right.appendElements(left.appendElements(room[:0]))
	if _, fits := measure(both); fits {
		m.replace(both, left, right)
	}
}

// replace replaces the old chunks with new chunks that hold elements. The elements may point into the old chunks.
func (m chunkMap) replace(elements []Element, old ...chunk) {
	for _, c := range old {
		m.preserve(c.first)
		m.a.tree().Remove(m.a.heap, c.first)
	}
	m.store(elements)
	for _, c := range old {
		m.free(c)
	}
}

// store adds as many new chunks as the elements need. They are in order, and no chunk covers their range.
func (m chunkMap) store(elements []Element) {
	if len(elements) == 0 {
		return
	}
	size, fits := measure(elements)
	if fits {
		encode(m.allocate(elements[0].Index, size), elements)
		return
	}
	half := len(elements) / 2
	m.store(elements[:half])
	m.store(elements[half:])
}

// allocate adds a chunk of size bytes, and returns them for the caller to fill.
func (m chunkMap) allocate(first uint64, size int) []byte {
	if previous, ok := m.floor(first); ok { // it may have been the last chunk
		m.trim(previous)
	}
	m.preserve(first)
	return m.a.heap.Space().Bytes(m.putBlock(first, size), size)
}

// putBlock maps first to a new block of size bytes.
func (m chunkMap) putBlock(first uint64, size int) offheap.Ref {
	block := m.a.heap.Alloc(size, offheap.Values)
	m.a.tree().Put(m.a.heap, first, block)
	m.a.add(bytesField, offheap.RoundUp(size))
	return block
}
