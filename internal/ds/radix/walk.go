package radix

import (
	"iter"

	"sigrun/internal/sys/offheap"
)

// From yields the keys that are at least start in order, with their values. A key is valid until the next one. The
// tree must not change meanwhile.
func (t *Tree) From(h *offheap.Heap, start []byte) iter.Seq2[[]byte, uint64] {
	return func(yield func([]byte, uint64) bool) {
		w := walk{heap: h, visit: func(key []byte, value *uint64) bool { return yield(key, *value) }}
		w.node(&t.root, start)
	}
}

// Defrag lets m relocate the nodes of the keys that are at least start, and calls visit for those keys in order. visit
// may change a value. Defrag stops when visit returns false, and reports whether it has reached the end.
func (t *Tree) Defrag(m *offheap.Mover, start []byte, visit func(key []byte, value *uint64) bool) (done bool) {
	w := walk{heap: m.Heap, mover: m, visit: visit}
	return w.node(&t.root, start)
}

// walk visits keys in order. Its recursion stays shallow, because a tree of depth d needs d²/2 bytes of keys.
type walk struct {
	heap  *offheap.Heap
	mover *offheap.Mover // may be nil
	visit func(key []byte, value *uint64) (more bool)
	key   []byte // key of the current node's parent
}

// node visits the keys in and below the node in slot, and reports whether the walk goes on. It leaves out those whose
// rest after w.key is less than start.
func (w *walk) node(slot *offheap.Ref, start []byte) (more bool) {
	if *slot == 0 {
		return true
	}
	if w.mover != nil {
		*slot = w.mover.Move(*slot, offheap.Values)
	}
	n := nodeAt(w.heap, *slot)
	label := n.label()
	switch common := commonPrefix(label, start); {
	case common == len(label), common == len(start):
		start = start[common:]
	case label[common] > start[common]:
		start = nil
	default:
		return true
	}

	w.key = append(w.key, label...)
	if len(start) == 0 && n.value != 0 && !w.visit(w.key, &n.value) {
		return false
	}
	for i, first := range n.firstBytes() {
		passed := len(start) > 0 && first < start[0]
		if !passed && !w.node(&n.children()[i], start) {
			return false
		}
	}
	w.key = w.key[:len(w.key)-len(label)]
	return true
}
