package btree

import "sigrun/internal/sys/offheap"

// A tree whose keys are distinct has no ties to break, so its refs may name blocks of any kind. The methods in this
// file use it as an ordered map from keys below MaxUint64 to blocks. Such a tree must not use Insert, Delete or Move.

// Floor returns the element with the greatest key that is at most key. The ref is 0 if there is none.
func (t *Tree) Floor(h *offheap.Heap, key uint64) (uint64, offheap.Ref) {
	var p place
	if !p.findFloor(h, t, key) {
		return 0, 0
	}
	return p.leaf.key(p.i), p.leaf.ref(p.i)
}

// findFloor sets p to the element with the greatest key that is at most key, and reports whether there is one.
func (p *place) findFloor(h *offheap.Heap, t *Tree, key uint64) bool {
	if t.count == 0 || t.find(h, key+1, nil, p) == 0 {
		return false
	}
	p.i--
	return true
}

// Ceiling returns the element with the least key that is at least key. The ref is 0 if there is none.
func (t *Tree) Ceiling(h *offheap.Heap, key uint64) (uint64, offheap.Ref) {
	rank := t.Below(h, key)
	if rank == t.Len() {
		return 0, 0
	}
	var p place
	t.findRank(h, rank, &p)
	return p.leaf.key(p.i), p.leaf.ref(p.i)
}

// Put maps key to ref. It does not free the block that key mapped to before.
func (t *Tree) Put(h *offheap.Heap, key uint64, ref offheap.Ref) {
	it := item{key, ref}
	var p place
	if !p.findFloor(h, t, key) || p.leaf.key(p.i) != key {
		t.insert(h, it, nil)
		return
	}
	p.leaf.put(p.i, it)
	if p.i == 0 {
		p.setFirst(t.height(), it)
	}
}

// Remove removes key, which must be in the tree. It does not free the key's block.
func (t *Tree) Remove(h *offheap.Heap, key uint64) {
	var p place
	p.findFloor(h, t, key)
	t.removeAt(h, &p, 1)
}
