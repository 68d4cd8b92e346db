package btree

import (
	"sigrun/internal/sys/offheap"
)

const (
	minLeaf  = maxLeaf / 4
	minInner = maxInner / 4
	// Two nodes are merged only up to these sizes, which leave room for some inserts.
	joinedLeaf  = maxLeaf * 3 / 4
	joinedInner = maxInner * 3 / 4
	// scratchLeaf holds the entries of two leaves; their blocks may have room for
	// some more than maxLeaf.
	scratchLeaf  = 2*maxLeaf + 64
	scratchInner = 2*maxInner + 16
)

// Insert adds the element whose record is ref and whose score has the given key. The element must not be in the tree
// yet.
func (t *Tree) Insert(h *offheap.Heap, key uint64, ref offheap.Ref) {
	t.insert(h, item{key, ref}, memberOf(h, ref))
}

// insert adds an item to the tree. member orders it among items with the same key.
func (t *Tree) insert(h *offheap.Heap, it item, member []byte) {
	if t.count == 0 {
		t.setRoot(t.newLeaf(h, []item{it}), 0)
		t.count = 1
		return
	}
	var p place
	t.find(h, it.key, member, &p)
	t.count++
	height := t.height()
	if !p.leaf.insert(p.i, it) {
		t.makeRoom(h, &p, it)
		return
	}
	p.add(height, 1)
	if p.i == 0 {
		p.setFirst(height, it)
	}
}

const (
	builtLeaf  = maxLeaf * 7 / 8 // entries per leaf in Build; leaves room for later inserts
	builtInner = maxInner * 7 / 8
)

// Build fills an empty tree with n elements. element returns the key and record of
// each, in sorted order.
func (t *Tree) Build(h *offheap.Heap, n int, element func(i int) (key uint64, ref offheap.Ref)) {
	if n == 0 {
		return
	}
	var room [builtLeaf]item
	level := make([]child, 0, n/builtLeaf+1)
	eachPart(n, builtLeaf, func(from, to int) {
		items := room[:0]
		for i := from; i < to; i++ {
			key, ref := element(i)
			items = append(items, item{key, ref})
		}
		level = append(level, t.leafOf(h, items))
	})
	height := 0
	for ; len(level) > 1; height++ {
		upper := level[:0]
		eachPart(len(level), builtInner, func(from, to int) {
			upper = append(upper, t.innerOf(h, level[from:to]))
		})
		level = upper
	}
	t.setRoot(level[0].ref(), height)
	t.count = uint64(n)
}

// eachPart splits [0, n) into the fewest ranges of at most size items, all about equally long, and calls part for each.
func eachPart(n, size int, part func(from, to int)) {
	parts := (n + size - 1) / size
	for i := range parts {
		part(i*n/parts, (i+1)*n/parts)
	}
}

// add adds n to the element counts along the path from the root to the node at level.
func (p *place) add(level, n int) {
	for j := range level {
		c := p.path[j].n.at(p.path[j].i)
		c.setCount(c.count() + n)
	}
}

// setFirst updates the ancestors of the node at level after its first element has changed.
func (p *place) setFirst(level int, it item) {
	for j := level - 1; j >= 0; j-- {
		p.path[j].n.at(p.path[j].i).setFirst(it)
		if p.path[j].i != 0 {
			return
		}
	}
}

// makeRoom inserts an item that does not fit into the leaf at p. It grows the leaf, repacks its keys, or splits it.
func (t *Tree) makeRoom(h *offheap.Heap, p *place, it item) {
	n, height := p.leaf.n(), t.height()
	if f := p.leaf.frame(); n < maxLeaf && f.fits(it.key) {
		r, l := t.resized(h, p.ref, p.leaf, n+1)
		l.insert(p.i, it)
		t.splice(h, p, height, []child{l.asChild(r)}, 1)
		return
	}
	if n >= maxLeaf && p.i == n && p.last(height) {
		r := t.newLeaf(h, []item{it})
		t.splice(h, p, height, []child{p.leaf.asChild(p.ref), makeChild(r, it, 1)}, 1)
		return
	}
	var room [scratchLeaf]item
	items := p.leaf.appendItems(room[:0])
	items = append(items, item{})
	copy(items[p.i+1:], items[p.i:])
	items[p.i] = it
	t.freeLeaf(h, p.ref)
	if len(items) <= maxLeaf {
		t.splice(h, p, height, []child{t.leafOf(h, items)}, 1)
		return
	}
	half := len(items) / 2
	t.splice(h, p, height, []child{t.leafOf(h, items[:half]), t.leafOf(h, items[half:])}, 1)
}

// last reports whether p leads to the last of the nodes at level.
func (p *place) last(level int) bool {
	for _, s := range p.path[:level] {
		if s.i != s.n.n()-1 {
			return false
		}
	}
	return true
}

func (l leaf) asChild(r offheap.Ref) child {
	return makeChild(r, item{l.key(0), l.ref(0)}, l.n())
}

func (t *Tree) leafOf(h *offheap.Heap, items []item) child {
	return makeChild(t.newLeaf(h, items), items[0], len(items))
}

func (t *Tree) innerOf(h *offheap.Heap, children []child) child {
	sum := 0
	for i := range children {
		sum += children[i].count()
	}
	return makeChild(t.newInner(h, children), children[0].first(), sum)
}

// splice replaces the node at the given level of path p with the one or two nodes in now. delta is the change in the
// subtree's element count.
func (t *Tree) splice(h *offheap.Heap, p *place, level int, now []child, delta int) {
	if level == 0 {
		if len(now) == 1 {
			t.setRoot(now[0].ref(), t.height())
			return
		}
		t.setRoot(t.newInner(h, now), t.height()+1)
		return
	}
	s := p.path[level-1]
	if len(now) == 2 {
		if !s.n.insert(s.i+1, now[1]) {
			t.splitInner(h, p, level-1, now, delta)
			return
		}
	}
	*s.n.at(s.i) = now[0]
	p.add(level-1, delta)
	if s.i == 0 {
		p.setFirst(level-1, now[0].first())
	}
}

// splitInner completes a splice when the inner node at level has no room for another child. It grows that node or
// splits it.
func (t *Tree) splitInner(h *offheap.Heap, p *place, level int, now []child, delta int) {
	s := p.path[level]
	var room [scratchInner]child
	all := append(room[:0], s.n.children()[:s.i]...)
	all = append(all, now...)
	all = append(all, s.n.children()[s.i+1:]...)
	old := t.rootRef()
	if level > 0 {
		old = p.path[level-1].n.child(p.path[level-1].i)
	}
	t.freeInner(h, old)
	if len(all) <= maxInner {
		t.splice(h, p, level, []child{t.innerOf(h, all)}, delta)
		return
	}
	at := len(all) / 2
	if s.i+2 == len(all) {
		at = len(all) - minInner
	}
	t.splice(h, p, level, []child{t.innerOf(h, all[:at]), t.innerOf(h, all[at:])}, delta)
}

// Delete removes the element whose record is ref and whose score has the given key. The element must be in the tree.
func (t *Tree) Delete(h *offheap.Heap, key uint64, ref offheap.Ref) {
	var p place
	t.findRef(h, key, ref, &p)
	t.removeAt(h, &p, 1)
}

// Move gives the element whose record is ref another key. Most moves are small and keep
// the order: those stay within the leaf.
func (t *Tree) Move(h *offheap.Heap, from, to uint64, ref offheap.Ref) {
	var p place
	t.findRef(h, from, ref, &p)
	l, i := p.leaf, p.i
	f := l.frame()
	if i > 0 && i < l.n()-1 && l.key(i-1) < to && to < l.key(i+1) && f.fits(to) {
		l.put(i, item{to, ref})
		return
	}
	t.removeAt(h, &p, 1)
	t.Insert(h, to, ref)
}

// DeleteSome removes between 1 and len(gone) elements, starting at rank. It stores their records in gone and returns
// their number.
func (t *Tree) DeleteSome(h *offheap.Heap, rank int, gone []offheap.Ref) (n int) {
	var p place
	t.findRank(h, rank, &p)
	n = min(len(gone), p.leaf.n()-p.i)
	for j := range n {
		gone[j] = p.leaf.ref(p.i + j)
	}
	t.removeAt(h, &p, n)
	return n
}

// removeAt removes k entries from p's leaf, starting at p.
func (t *Tree) removeAt(h *offheap.Heap, p *place, k int) {
	height := t.height()
	p.leaf.remove(p.i, k)
	p.add(height, -k)
	t.count -= uint64(k)
	n := p.leaf.n()
	switch {
	case n == 0:
		t.freeLeaf(h, p.ref)
		t.drop(h, p, height)
		return
	case p.i == 0:
		p.setFirst(height, item{p.leaf.key(0), p.leaf.ref(0)})
	}
	switch {
	case n < minLeaf && height > 0:
		t.rebalanceLeaf(h, p)
	case n < p.leaf.room()*3/4:
		if leafSize(capacityFor(n, maxLeaf), p.leaf.stride()) <= p.leaf.blockSize()*7/8 {
			r, l := t.resized(h, p.ref, p.leaf, n)
			t.splice(h, p, height, []child{l.asChild(r)}, 0)
		}
	}
}

// drop removes the node at level from its parent. The node has already been freed.
func (t *Tree) drop(h *offheap.Heap, p *place, level int) {
	if level == 0 {
		*t = Tree{}
		return
	}
	s := p.path[level-1]
	s.n.remove(s.i)
	t.rebalance(h, p, level-1)
}

// rebalance repairs the inner node at level after it has lost a child. It updates the first element in the ancestors,
// and rebalances if too few children are left.
func (t *Tree) rebalance(h *offheap.Heap, p *place, level int) {
	n := p.path[level].n
	p.setFirst(level, n.at(0).first())
	switch {
	case level > 0 && n.n() < minInner:
		t.rebalanceInner(h, p, level)
	case level == 0 && n.n() == 1:
		r := n.child(0)
		t.freeInner(h, t.rootRef())
		t.setRoot(r, t.height()-1)
	}
}

// pair is the node at level and a neighbour, in order: children i and i+1 of
// parent.
func (p *place) pair(level int) (parent inner, i int) {
	s := p.path[level-1]
	return s.n, max(s.i-1, 0)
}

// rebalanceLeaf merges p's leaf with a sibling, or redistributes their entries evenly if there are too many.
func (t *Tree) rebalanceLeaf(h *offheap.Heap, p *place) {
	height := t.height()
	parent, i := p.pair(height)
	a, b := parent.child(i), parent.child(i+1)
	var room [scratchLeaf]item
	items := leafAt(h, a).appendItems(room[:0])
	items = leafAt(h, b).appendItems(items)
	t.freeLeaf(h, a)
	t.freeLeaf(h, b)
	if len(items) <= joinedLeaf {
		*parent.at(i) = t.leafOf(h, items)
		parent.remove(i + 1)
		t.rebalance(h, p, height-1)
		return
	}
	half := len(items) / 2
	*parent.at(i) = t.leafOf(h, items[:half])
	*parent.at(i + 1) = t.leafOf(h, items[half:])
}

// rebalanceInner merges the inner node at level with a sibling, or redistributes their children evenly if there are too
// many.
func (t *Tree) rebalanceInner(h *offheap.Heap, p *place, level int) {
	parent, i := p.pair(level)
	a, b := parent.child(i), parent.child(i+1)
	var room [scratchInner]child
	all := append(room[:0], innerAt(h, a).children()...)
	all = append(all, innerAt(h, b).children()...)
	t.freeInner(h, a)
	t.freeInner(h, b)
	if len(all) <= joinedInner {
		*parent.at(i) = t.innerOf(h, all)
		parent.remove(i + 1)
		t.rebalance(h, p, level-1)
		return
	}
	half := len(all) / 2
	*parent.at(i) = t.innerOf(h, all[:half])
	*parent.at(i + 1) = t.innerOf(h, all[half:])
}

// Drop frees about n blocks of a discarded tree, and reports whether none is left.
// After the first call, the tree may only be dropped further.
func (t *Tree) Drop(h *offheap.Heap, n int) (done bool) {
	for ; n > 0 && t.root != 0; n-- {
		var path [maxHeight]offheap.Ref
		r, height := t.rootRef(), t.height()
		for level := range height {
			path[level] = r
			in := innerAt(h, r)
			r = in.child(in.n() - 1)
		}
		t.freeLeaf(h, r)
		level := height - 1
		for ; level >= 0; level-- {
			in := innerAt(h, path[level])
			in.setN(in.n() - 1)
			if in.n() > 0 {
				break
			}
			t.freeInner(h, path[level])
		}
		if level < 0 {
			*t = Tree{}
		}
	}
	return t.root == 0
}
