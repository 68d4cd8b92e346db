package streamlog

import (
	"unsafe"

	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/offheap"
)

// tree is an ordered map from ID to a few words, a B+tree whose nodes are blocks:
//
//	+-------+----------+-----------+-----+------------+-------------------+
//	| n u16 | room u16 | words u16 | ... | room × ID  | room × words × u64 |
//	+-------+----------+-----------+-----+------------+-------------------+
//
// Inner nodes have one word, the ref of a child, and an ID that is not above any
// ID of that child. A tree of one leaf has room for what it holds and a little
// more; all other nodes have room for fanout entries.
//
// Invariants: (1) IDs of a node increase; (2) no node is empty; (3) all leaves
// are at the same depth. A node that falls to a quarter of its room is joined
// with a neighbour if both then fill half a node at most.
//
// A tree is part of the block of its owner.
type tree struct {
	top    offheap.Ref
	count  uint64
	height uint64 // 0: empty
}

const (
	treeBlock = 2 << 10 // bytes of a full node
	treeHead  = 8
	idSize    = 16
	wordSize  = 8
	maxHeight = 12 // 51^12 entries
)

// fanout is the number of entries of a node with this many words each.
func fanout(words int) int { return (treeBlock - treeHead) / (idSize + words*wordSize) }

// treeNode is the head of a node's block.
type treeNode struct {
	n, room, width uint16
	_              uint16
}

func (a arena) node(r offheap.Ref) *treeNode { return (*treeNode)(a.h.Ptr(r)) }

func (a arena) newNode(width, room int) (*treeNode, offheap.Ref) {
	r := a.alloc(treeHead + room*(idSize+width*wordSize))
	n := a.node(r)
	*n = treeNode{room: uint16(room), width: uint16(width)}
	return n, r
}

func (n *treeNode) len() int { return int(n.n) }

// ids returns the node's ID slots, including the unused ones.
func (n *treeNode) ids() []ID {
	return unsafe.Slice((*ID)(unsafe.Add(unsafe.Pointer(n), treeHead)), n.room)
}

// all returns the node's value words, including those of unused slots.
func (n *treeNode) all() []uint64 {
	p := unsafe.Add(unsafe.Pointer(n), treeHead+int(n.room)*idSize)
	return unsafe.Slice((*uint64)(p), int(n.room)*int(n.width))
}

// words is a view of the words of entry i.
func (n *treeNode) words(i int) []uint64 {
	w := int(n.width)
	return n.all()[i*w : i*w+w]
}

func (n *treeNode) child(i int) offheap.Ref { return offheap.Ref(n.all()[i]) }

// from is the first entry whose ID is not below id.
func (n *treeNode) from(id ID) int {
	ids := n.ids()[:n.n]
	lo, hi := 0, len(ids)
	if hi > 0 && ids[hi-1].Less(id) { // fast path: most operations are at the end
		return hi
	}
	for lo < hi {
		if mid := int(uint(lo+hi) / 2); ids[mid].Less(id) {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return lo
}

// toward is the child of an inner node that id belongs to.
func (n *treeNode) toward(id ID) int {
	i := n.from(id)
	if i == n.len() || i > 0 && n.ids()[i] != id {
		i--
	}
	return i
}

// open inserts id before entry i and returns its words.
func (n *treeNode) open(i int, id ID) []uint64 {
	ids, all, w := n.ids(), n.all(), int(n.width)
	copy(ids[i+1:], ids[i:n.n])
	copy(all[(i+1)*w:], all[i*w:int(n.n)*w])
	ids[i] = id
	n.n++
	return all[i*w : i*w+w]
}

// close removes entry i.
func (n *treeNode) close(i int) {
	ids, all, w := n.ids(), n.all(), int(n.width)
	copy(ids[i:], ids[i+1:n.n])
	copy(all[i*w:], all[(i+1)*w:int(n.n)*w])
	n.n--
}

// take moves the entries of o, from index i on, to the end of n.
func (n *treeNode) take(o *treeNode, i int) {
	w := int(n.width)
	copy(n.ids()[n.n:], o.ids()[i:o.n])
	copy(n.all()[int(n.n)*w:], o.all()[i*w:int(o.n)*w])
	n.n += o.n - uint16(i)
	o.n = uint16(i)
}

// path is the way from the top to an entry.
type path [maxHeight]struct {
	ref offheap.Ref
	at  int
}

// descend fills p with the way to the first entry not below id, which may be
// behind the last one of its leaf, and returns the leaf and its depth.
func (t *tree) descend(a arena, id ID, p *path) (leaf *treeNode, d int) {
	r := t.top
	for ; ; d++ {
		n := a.node(r)
		p[d].ref = r
		if d == int(t.height)-1 {
			p[d].at = n.from(id)
			return n, d
		}
		p[d].at = n.toward(id)
		r = n.child(p[d].at)
	}
}

// find is the words of id, nil if it is not there.
func (t *tree) find(a arena, id ID) (words []uint64, ok bool) {
	if t.height == 0 {
		return nil, false
	}
	r := t.top
	for d := t.height; d > 1; d-- {
		n := a.node(r)
		r = n.child(n.toward(id))
	}
	n := a.node(r)
	i := n.from(id)
	if i == n.len() || n.ids()[i] != id {
		return nil, false
	}
	return n.words(i), true
}

// insert adds id, which must be new, and returns its words for the caller to fill. width is the number of words per
// entry, and must always be the same for a tree.
func (t *tree) insert(a arena, width int, id ID) []uint64 {
	if t.height == 0 {
		_, t.top = a.newNode(width, 1)
		t.height = 1
	}
	var p path
	leaf, d := t.descend(a, id, &p)
	if d == 0 && leaf.n == leaf.room && leaf.len() < fanout(width) {
		t.widen(a, leaf)
		p[0].ref = t.top
	}
	for i := range d { // IDs of inner nodes stay below those of their children
		if ids := a.node(p[i].ref).ids(); id.Less(ids[0]) {
			ids[0] = id
		}
	}
	t.count++
	return t.place(a, &p, d, p[d].at, id)
}

// widen doubles the capacity of the tree's only leaf, up to a full node.
func (t *tree) widen(a arena, leaf *treeNode) {
	n, r := a.newNode(int(leaf.width), min(2*leaf.len(), fanout(int(leaf.width))))
	n.take(leaf, 0)
	a.free(t.top)
	t.top = r
}

// place inserts id before entry i of the node at depth d of p, and splits the node if it is full.
func (t *tree) place(a arena, p *path, d, i int, id ID) []uint64 {
	n := a.node(p[d].ref)
	if n.n < n.room {
		return n.open(i, id)
	}
	cut := n.len() / 2
	if i == n.len() && t.atEdge(a, p, d) {
		cut = i
	}
	right, r := a.newNode(int(n.width), fanout(int(n.width)))
	right.take(n, cut)
	first := id
	if right.n > 0 {
		first = right.ids()[0]
	}
	if d > 0 {
		t.place(a, p, d-1, p[d-1].at+1, first)[0] = uint64(r)
	} else {
		low := n.ids()[0]
		if id.Less(low) {
			low = id
		}
		t.raise(a, low, first, r)
	}
	if i > cut || right.n == 0 {
		return right.open(i-cut, id)
	}
	return n.open(i, id)
}

// atEdge reports whether the node at depth d of p is the rightmost of its level.
func (t *tree) atEdge(a arena, p *path, d int) bool {
	for i := range d {
		if p[i].at != a.node(p[i].ref).len()-1 {
			return false
		}
	}
	return true
}

// raise adds a new root above the old root and its new sibling.
func (t *tree) raise(a arena, left, right ID, neighbour offheap.Ref) {
	top, r := a.newNode(1, fanout(1))
	top.open(0, left)[0] = uint64(t.top)
	top.open(1, right)[0] = uint64(neighbour)
	t.top = r
	t.height++
	invariant.Assert(t.height < maxHeight, "a tree higher than there are entries")
}

// remove takes id out and reports whether it was there.
func (t *tree) remove(a arena, id ID) bool {
	if t.height == 0 {
		return false
	}
	var p path
	leaf, d := t.descend(a, id, &p)
	i := p[d].at
	if i == leaf.len() || leaf.ids()[i] != id {
		return false
	}
	leaf.close(i)
	t.count--
	t.rebalance(a, &p, d)
	return true
}

// rebalance rebalances the tree after the node at depth d of p has lost an entry.
func (t *tree) rebalance(a arena, p *path, d int) {
	n := a.node(p[d].ref)
	switch {
	case d == 0:
		t.lower(a)
		return
	case n.n > n.room/4:
		return
	}
	parent, at := a.node(p[d-1].ref), p[d-1].at
	if n.n > 0 {
		at = max(at, 1)
		if at == parent.len() {
			return // no neighbour
		}
		left, right := a.node(parent.child(at-1)), a.node(parent.child(at))
		if left.n+right.n > left.room/2 {
			return
		}
		left.take(right, 0)
	}
	a.free(parent.child(at))
	parent.close(at)
	t.rebalance(a, p, d-1)
}

// lower removes root nodes that are empty or have a single child.
func (t *tree) lower(a arena) {
	for t.height > 1 && a.node(t.top).n == 1 {
		child := a.node(t.top).child(0)
		a.free(t.top)
		t.top = child
		t.height--
	}
	if t.height > 0 && a.node(t.top).n == 0 {
		a.free(t.top)
		t.top, t.height = 0, 0
	}
}

// dropLeaf removes all entries of the last leaf, having called f with the words
// of each. The tree is not empty.
func (t *tree) dropLeaf(a arena, f func(words []uint64)) {
	var p path
	leaf, d := t.descend(a, MaxID, &p)
	for i := range leaf.len() {
		f(leaf.words(i))
	}
	t.count -= uint64(leaf.n)
	leaf.n = 0
	t.rebalance(a, &p, d)
}

// dropSome removes up to n leaves, and returns what is left of n. The tree is empty if that is above 0.
func (t *tree) dropSome(a arena, n int) (rest int) {
	for ; t.count > 0 && n > 0; n-- {
		t.dropLeaf(a, func([]uint64) {})
	}
	return n
}

// cursor is a position in a tree. Any change to the tree invalidates it.
type cursor struct {
	t  *tree
	a  arena
	n  *treeNode // nil: at no entry
	at int
}

func (c *cursor) ok() bool        { return c.n != nil }
func (c *cursor) id() ID          { return c.n.ids()[c.at] }
func (c *cursor) words() []uint64 { return c.n.words(c.at) }

// seek is the first entry not below id.
func (t *tree) seek(a arena, id ID) cursor {
	c := cursor{t: t, a: a}
	if t.height == 0 {
		return c
	}
	var p path
	leaf, d := t.descend(a, id, &p)
	if p[d].at < leaf.len() {
		c.n, c.at = leaf, p[d].at
		return c
	}
	for i := d - 1; i >= 0; i-- {
		if n := a.node(p[i].ref); p[i].at+1 < n.len() {
			c.n = t.down(a, n.child(p[i].at+1), i+1, func(*treeNode) int { return 0 })
			return c
		}
	}
	return c
}

// seekBack is the last entry not above id.
func (t *tree) seekBack(a arena, id ID) cursor {
	c := cursor{t: t, a: a}
	if t.height == 0 {
		return c
	}
	var p path
	leaf, d := t.descend(a, id, &p)
	at := p[d].at
	if at == leaf.len() || leaf.ids()[at] != id {
		at--
	}
	if at >= 0 {
		c.n, c.at = leaf, at
		return c
	}
	last := func(n *treeNode) int { return n.len() - 1 }
	for i := d - 1; i >= 0; i-- {
		n := a.node(p[i].ref)
		if p[i].at > 0 {
			c.n = t.down(a, n.child(p[i].at-1), i+1, last)
			c.at = last(c.n)
			return c
		}
	}
	return c
}

// down is the leaf that choose leads to from node r at depth d.
func (t *tree) down(a arena, r offheap.Ref, d int, choose func(*treeNode) int) *treeNode {
	n := a.node(r)
	for ; d < int(t.height)-1; d++ {
		n = a.node(n.child(choose(n)))
	}
	return n
}

func (c *cursor) next() {
	c.at++
	if c.at == c.n.len() {
		last := c.n.ids()[c.at-1]
		if last == MaxID {
			c.n = nil
			return
		}
		*c = c.t.seek(c.a, last.Next())
	}
}

func (c *cursor) prev() {
	c.at--
	if c.at < 0 {
		first := c.n.ids()[0]
		if first.IsZero() {
			c.n = nil
			return
		}
		*c = c.t.seekBack(c.a, first.Prev())
	}
}
