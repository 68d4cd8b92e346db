package radix

import (
	"bytes"
	"math"
	"slices"

	"sigrun/internal/sys/offheap"
)

// MaxKey is the length of the longest key, in bytes.
const MaxKey = math.MaxInt32

// Put maps key to value.
func (t *Tree) Put(h *offheap.Heap, key []byte, value uint64) {
	if n, exact := t.find(h, key); exact && n.value != 0 {
		n.value = value
		return
	}
	if t.root == 0 {
		t.root = t.newLeaf(h, key, value)
		return
	}
	for slot := &t.root; ; {
		common := commonPrefix(nodeAt(h, *slot).label(), key)
		t.split(h, slot, common)
		n := nodeAt(h, *slot)
		n.count++
		key = key[common:]
		if len(key) == 0 {
			n.value = value
			return
		}
		child := n.child(key[0])
		if child == nil {
			t.addChild(h, slot, t.newLeaf(h, key, value))
			return
		}
		slot = child
	}
}

func (t *Tree) newLeaf(h *offheap.Heap, label []byte, value uint64) offheap.Ref {
	r, _ := t.newNode(h, node{count: 1, value: value}, 0, label, nil)
	return r
}

// replace puts r into slot, and frees the node that was there.
func (t *Tree) replace(h *offheap.Heap, slot *offheap.Ref, r offheap.Ref) {
	t.freeNode(h, *slot)
	*slot = r
}

// split ends the label of the node in slot after length bytes. If it is longer, the rest moves to a single child.
func (t *Tree) split(h *offheap.Heap, slot *offheap.Ref, length int) {
	n := nodeAt(h, *slot)
	if length == len(n.label()) {
		return
	}
	r, parent := t.newNode(h, node{count: n.count}, 1, n.label()[:length], nil)
	parent.setChild(h, 0, t.relabelled(h, n, n.label()[length:], nil))
	t.replace(h, slot, r)
}

func (t *Tree) addChild(h *offheap.Heap, slot *offheap.Ref, child offheap.Ref) {
	old := nodeAt(h, *slot)
	degree := int(old.degree)
	i, _ := slices.BinarySearch(old.firstBytes(), nodeAt(h, child).label()[0])
	r, n := t.newNode(h, *old, degree+1, old.label(), nil)
	n.copyChildren(0, old, 0, i)
	n.setChild(h, i, child)
	n.copyChildren(i+1, old, i, degree)
	t.replace(h, slot, r)
}

// Delete removes key, which must be in the tree.
func (t *Tree) Delete(h *offheap.Heap, key []byte) {
	parent, slot := t.uncount(h, key, 1)
	n := nodeAt(h, *slot)
	if n.degree == 0 {
		t.freeNode(h, t.detach(h, parent, slot))
		return
	}
	n.value = 0
	n.count--
	t.compress(h, slot)
}

// DeletePrefix removes the keys that begin with prefix, and returns their number. It calls release for their values,
// as Drop does.
func (t *Tree) DeletePrefix(h *offheap.Heap, prefix []byte, release func(value uint64) (done bool)) int {
	count := t.Count(h, prefix)
	if count == 0 {
		return 0
	}
	parent, slot := t.uncount(h, prefix, count)
	subtree := Tree{root: t.detach(h, parent, slot)}
	subtree.Drop(h, math.MaxInt, release)
	t.bytes += subtree.bytes // subtree.bytes is negative: minus the bytes freed
	return count
}

// uncount descends to the highest node whose key begins with prefix, and subtracts count from its ancestors. The node
// must exist. It returns the slots of the node and of its parent, which is nil for the root.
func (t *Tree) uncount(h *offheap.Heap, prefix []byte, count int) (parent, slot *offheap.Ref) {
	for slot = &t.root; ; {
		n := nodeAt(h, *slot)
		if len(prefix) <= len(n.label()) {
			return parent, slot
		}
		n.count -= uint64(count)
		prefix = prefix[len(n.label()):]
		parent, slot = slot, n.child(prefix[0])
	}
}

// detach takes the node in slot out of its parent, and returns it.
func (t *Tree) detach(h *offheap.Heap, parent, slot *offheap.Ref) offheap.Ref {
	child := *slot
	if parent == nil {
		t.root = 0
		return child
	}
	old := nodeAt(h, *parent)
	degree := int(old.degree)
	i := bytes.IndexByte(old.firstBytes(), nodeAt(h, child).label()[0])
	r, n := t.newNode(h, *old, degree-1, old.label(), nil)
	n.copyChildren(0, old, 0, i)
	n.copyChildren(i, old, i+1, degree)
	t.replace(h, parent, r)
	t.compress(h, parent)
	return child
}

// compress merges the node in slot with its child, if it has only one and no value.
func (t *Tree) compress(h *offheap.Heap, slot *offheap.Ref) {
	n := nodeAt(h, *slot)
	if n.value != 0 || n.degree != 1 {
		return
	}
	child := nodeAt(h, n.children()[0])
	merged := t.relabelled(h, child, n.label(), child.label())
	t.freeNode(h, n.children()[0])
	t.replace(h, slot, merged)
}

// Drop frees about n nodes of a discarded tree, and reports whether none is left. It calls release for each value, and
// again later if that has not finished. After the first call, the tree may only be dropped further.
func (t *Tree) Drop(h *offheap.Heap, n int, release func(value uint64) (done bool)) (done bool) {
	if !t.dropping && t.root != 0 {
		t.dropping = true
		nodeAt(h, t.root).count = 0
	}
	for ; n > 0 && t.root != 0; n-- {
		first := nodeAt(h, t.root)
		if first.value != 0 && !release(first.value) {
			return false
		}
		rest := offheap.Ref(first.count)
		for _, child := range first.children() {
			nodeAt(h, child).count = uint64(rest)
			rest = child
		}
		t.replace(h, &t.root, rest)
	}
	return t.root == 0
}

// CopyTo makes the empty tree to, in heap h, a copy of t. The two heaps share their space. The copy's values are what
// copyValue returns for those of t.
func (t *Tree) CopyTo(h *offheap.Heap, to *Tree, copyValue func(value uint64) uint64) {
	to.root = t.root
	for slots := []*offheap.Ref{&to.root}; len(slots) > 0 && t.root != 0; {
		slot := slots[len(slots)-1]
		slots = slots[:len(slots)-1]
		original := nodeAt(h, *slot)
		*slot = to.relabelled(h, original, original.label(), nil)
		n := nodeAt(h, *slot)
		if n.value != 0 {
			n.value = copyValue(n.value)
		}
		for i := range n.children() {
			slots = append(slots, &n.children()[i])
		}
	}
}
