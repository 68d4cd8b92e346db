package btree

import "sigrun/internal/sys/offheap"

// Defrag lets m relocate the tree's nodes, starting at the given rank, until m's budget is spent. It replaces each
// record with the result of move, which must be the record or a copy. It handles at least one element, and returns the
// rank to resume from, or 0 at the end.
func (t *Tree) Defrag(m *offheap.Mover, rank int, move func(offheap.Ref) offheap.Ref) (next int) {
	if rank >= t.Len() {
		return 0
	}
	w := defragWalk{m: m, move: move, rank: rank}
	root, _ := w.node(t.rootRef(), t.height(), rank)
	t.setRoot(root, t.height())
	return w.rank % t.Len()
}

type defragWalk struct {
	m    *offheap.Mover
	move func(offheap.Ref) offheap.Ref
	rank int // rank of the next element to visit
}

// node defragments the subtree at r, except for its first skip elements. It returns the new locations of the node and
// of its first element, for the parent to store.
func (w *defragWalk) node(r offheap.Ref, height, skip int) (offheap.Ref, item) {
	r = w.m.Move(r, offheap.Values)
	if height == 0 {
		return r, w.leaf(leafAt(w.m.Heap, r), skip)
	}
	children := innerAt(w.m.Heap, r).children()
	for i, c := range children {
		if skip >= c.count() {
			skip -= c.count()
			continue
		}
		to, first := w.node(c.ref(), height-1, skip)
		children[i], skip = makeChild(to, first, c.count()), 0
		if w.m.Spent() {
			break
		}
	}
	return r, children[0].first()
}

func (w *defragWalk) leaf(l leaf, skip int) (first item) {
	for i := skip; i < l.n() && (i == skip || !w.m.Spent()); i++ {
		if to := w.move(l.ref(i)); to != l.ref(i) {
			l.put(i, item{l.key(i), to})
		}
		w.rank++
	}
	return item{l.key(0), l.ref(0)}
}
