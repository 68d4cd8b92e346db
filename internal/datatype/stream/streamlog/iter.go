package streamlog

import (
	"sigrun/internal/ds/listpack"
)

// Iter goes through the entries of a range of IDs.
type Iter struct {
	s      Stream
	lo, hi ID
	back   bool
	open   bool // scan is in a block
	node   cursor
	scan   scan
	pos    listpack.Pos // position of the current entry's next pair
	field  listpack.Pos // position of that pair's field name in the master entry
}

// Range goes from lo to hi, both included, or with back set from hi to lo.
func (s Stream) Range(lo, hi ID, back bool) Iter {
	it := Iter{s: s, lo: lo, hi: hi, back: back}
	if hi.Less(lo) {
		return it
	}
	if back {
		it.node = s.r.nodes.seekBack(s.arena(), hi)
		return it
	}
	it.node = s.r.nodes.seekBack(s.arena(), lo)
	if !it.node.ok() {
		it.node = s.r.nodes.seek(s.arena(), lo)
	}
	return it
}

// Next moves to the next entry and reports whether there is one.
func (it *Iter) Next() bool {
	for it.open || it.node.ok() {
		if !it.open {
			it.scan = openScan(it.s.blocks().read(slotIn(it.node.words())), it.node.id())
			it.open = true
			if it.back {
				it.scan.pos = listpack.End
			}
		}
		switch it.step() {
		case taken:
			it.rewind()
			return true
		case beyond:
			it.open, it.node.n = false, nil
		case blockEnd:
			it.open = false
			it.turn()
		}
	}
	return false
}

// turn moves to the next block in the iterator's direction. It does nothing for an iterator over a single block.
func (it *Iter) turn() {
	switch {
	case !it.node.ok():
	case it.back:
		it.node.prev()
	default:
		it.node.next()
	}
}

// Entries goes through the entries of one block, as EachNode shows it.
func Entries(key ID, lp []byte) Iter {
	return Iter{hi: MaxID, open: true, scan: openScan(lp, key)}
}

// Outcomes of step.
const (
	taken = iota
	beyond
	blockEnd
)

// step goes on within the block to an entry of the range.
func (it *Iter) step() int {
	c := &it.scan
	for {
		if it.back && !c.prev() || !it.back && !c.next() {
			return blockEnd
		}
		if !it.back {
			c.skip()
		}
		switch {
		case it.back && c.id.Less(it.lo), !it.back && it.hi.Less(c.id):
			return beyond
		case c.isDeleted(), it.back && it.hi.Less(c.id), !it.back && c.id.Less(it.lo):
			continue
		}
		return taken
	}
}

// ID is the ID of the current entry.
func (it *Iter) ID() ID { return it.scan.id }

// Pairs is the number of pairs of fields and values of the current entry.
func (it *Iter) Pairs() int { return it.scan.count }

// Pair returns the next pair of the current entry; there are Pairs of them. It
// is a view of the stream.
func (it *Iter) Pair() (field, value listpack.Entry) {
	lp := it.scan.lp
	if it.scan.flags&entrySame != 0 {
		field, it.field = listpack.GetNext(lp, it.field)
	} else {
		field, it.pos = listpack.GetNext(lp, it.pos)
	}
	value, it.pos = listpack.GetNext(lp, it.pos)
	return field, value
}

// Packed returns where the pairs of the current entry lie, for a caller that reads
// them without Pair. If the entry shares its fields with others, they begin at fields
// and its values at body. Otherwise fields is listpack.End, and fields and values
// alternate from body on.
func (it *Iter) Packed() (lp []byte, fields, body listpack.Pos) {
	if it.scan.flags&entrySame == 0 {
		return it.scan.lp, listpack.End, it.scan.body
	}
	return it.scan.lp, it.scan.fields, it.scan.body
}

// LastValidID returns the ID of the last live entry, or zero if there is none.
func (s Stream) LastValidID() ID {
	if s.r.length == 0 {
		return ID{}
	}
	it := s.Range(ID{}, MaxID, true)
	if !it.Next() {
		return ID{}
	}
	return it.ID()
}

// EachNode calls f for the blocks of entries in order, with the ID of the first
// entry and the listpack as an RDB file holds it, which is valid only during the call.
func (s Stream) EachNode(f func(key ID, lp []byte)) {
	for c := s.r.nodes.seek(s.arena(), ID{}); c.ok(); c.next() {
		s.blocks().withEntries(*slotIn(c.words()), func(lp []byte) { f(c.id(), lp) })
	}
}

// nodesCounted is how many blocks RadixNodes looks at, at most.
const nodesCounted = 10_000

// RadixNodes returns the node count of a path-compressed radix tree over the block keys, for XINFO's radix-tree-nodes.
// Above nodesCounted blocks it is an estimate.
func (s Stream) RadixNodes() uint64 {
	n := s.r.nodes.count
	if n == 0 {
		return 1
	}
	var f forks
	total := n // one leaf for each key
	before := -1
	seen := uint64(0)
	for c := s.r.nodes.seek(s.arena(), ID{}); c.ok(); seen++ {
		if seen == nodesCounted {
			return n + (total-n)*n/seen
		}
		key := c.id()
		c.next()
		behind := -1
		if c.ok() {
			behind = commonPrefix(key, c.id())
		}
		if idSize-max(before, behind) > 1 {
			total++ // the run of bytes before the leaf
		}
		total += f.add(behind)
		before = behind
	}
	return total
}

// forks counts the branching nodes of a radix tree and the compressed paths above them. stack holds the depths of the
// branching nodes that are still open.
type forks struct {
	stack [idSize + 1]int
	n     int
}

// add advances to a key that shares depth bytes with the previous key, or to the end if depth is -1. It returns the
// number of nodes that this completes.
func (f *forks) add(depth int) (nodes uint64) {
	for f.n > 0 && f.stack[f.n-1] > depth {
		f.n--
		nodes++
		above := depth
		if f.n > 0 {
			above = max(above, f.stack[f.n-1])
		}
		if f.stack[f.n]-above > 1 {
			nodes++
		}
	}
	if depth >= 0 && (f.n == 0 || f.stack[f.n-1] < depth) {
		f.stack[f.n] = depth
		f.n++
	}
	return nodes
}

// Top returns the ID of the last stored entry, live or deleted. New entries must have a
// higher ID.
func (s Stream) Top() ID {
	last := s.r.nodes.seekBack(s.arena(), MaxID)
	if !last.ok() {
		return ID{}
	}
	c := openScan(s.blocks().read(slotIn(last.words())), last.id())
	return c.lastID()
}

// Finder looks entries up one after the other, in the order of their IDs. It is made by
// Stream.Finder, and is valid until entries are added or removed.
type Finder struct {
	it   Iter
	some bool // the iterator is at an entry
}

// Finder returns a Finder.
func (s Stream) Finder() Finder { return Finder{it: Iter{s: s, hi: MaxID}} }

// Find looks up the entry with this ID, which is not below those that were looked up
// before. The Iter is positioned at the entry and is valid until the next call.
func (f *Finder) Find(id ID) (it *Iter, ok bool) {
	it = &f.it
	if f.some && it.lo.Less(id) {
		f.some = it.ID() == id || id.Less(it.ID()) || f.goOn(id)
	}
	if !f.some {
		*it = it.s.Range(id, MaxID, false)
		f.some = it.Next()
	}
	it.lo = id
	if !f.some || it.ID() != id {
		return it, false
	}
	it.rewind()
	return it, true
}

// goOn moves on to the first entry not below id if that is in the same block.
func (f *Finder) goOn(id ID) bool {
	it := &f.it
	if next := it.node.at + 1; next < it.node.n.len() && !id.Less(it.node.n.ids()[next]) {
		return false
	}
	it.lo = id
	return it.step() == taken
}

// rewind makes Pair begin with the first pair of the current entry.
func (it *Iter) rewind() {
	it.pos, it.field = it.scan.body, it.scan.fields
}
