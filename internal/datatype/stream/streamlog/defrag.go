package streamlog

import "sigrun/internal/sys/offheap"

// DefragCursor is how far Defrag has come; the zero value is the beginning. It holds no
// reference, so it is valid for any stream after any change.
type DefragCursor struct {
	group    int // 0: the stream's entries; n: its n-th group
	consumer int // 0: the group's pending entries; n: its n-th consumer
	from     ID  // in the tree of that part
}

// Defrag offers the blocks of s, except for its root, to m, from c on, until m is spent.
// It always advances, and reports whether it reached the end. s must not be frozen.
func (c *DefragCursor) Defrag(m *offheap.Mover, s Stream) (done bool) {
	w := defragWalk{c, m, s}
	for c.group <= s.Groups() {
		if w.part() {
			c.advance(s)
		}
		if m.Spent() {
			break
		}
	}
	return c.group > s.Groups()
}

func (c *DefragCursor) advance(s Stream) {
	if c.group > 0 && c.consumer < s.Group(c.group-1).Consumers() {
		*c = DefragCursor{group: c.group, consumer: c.consumer + 1}
	} else {
		*c = DefragCursor{group: c.group + 1}
	}
}

type defragWalk struct {
	at *DefragCursor
	m  *offheap.Mover
	s  Stream
}

// move offers the block at ref, if there is one.
func (w defragWalk) move(ref *offheap.Ref) {
	if *ref != 0 {
		*ref = w.m.Move(*ref, offheap.Values)
	}
}

// part goes on with the part that the cursor is in, and reports whether it finished it.
func (w defragWalk) part() (done bool) {
	s := w.s
	if w.at.group == 0 {
		w.move(&s.r.groups.list)
		return w.tree(&s.r.nodes)
	}
	w.move(&s.r.groups.refs(s.arena())[w.at.group-1])
	g := s.Group(w.at.group - 1)
	switch i := w.at.consumer; {
	case i == 0:
		w.move(&g.p.consumers.list)
		return w.tree(&g.p.pending)
	case i <= g.Consumers():
		w.moveConsumer(g, &g.p.consumers.refs(s.arena())[i-1])
		return w.tree(&g.Consumer(i - 1).p.pending)
	}
	return true
}

// maxMovedPending is the most pending entries of a consumer whose own block may move. Each of
// them refers to that block, and all have to follow within one slice.
const maxMovedPending = 512

func (w defragWalk) moveConsumer(g Group, ref *offheap.Ref) {
	if w.s.consumer(*ref).p.pending.count > maxMovedPending || !w.m.Wants(*ref) {
		return
	}
	*ref = w.m.Relocate(*ref, offheap.Values)
	for p := w.s.consumer(*ref).p.pending.seek(w.s.arena(), ID{}); p.ok(); p.next() {
		words, _ := g.p.pending.find(w.s.arena(), p.id())
		words[nackConsumer] = uint64(*ref)
		w.m.Budget--
	}
}

func (w defragWalk) tree(t *tree) (done bool) {
	return t.height == 0 || w.node(t, &t.top, t.height)
}

// node offers the node of t at ref and what lies below it, from the cursor's ID on.
func (w defragWalk) node(t *tree, ref *offheap.Ref, height uint64) (done bool) {
	w.move(ref)
	if height == 1 && t != &w.s.r.nodes {
		return true // pending entries have no blocks of their own
	}
	n := w.s.arena().node(*ref)
	first := n.toward(w.at.from)
	for i := first; i < n.len(); i++ {
		slot := &n.all()[i]
		switch {
		case i > first && w.m.Spent():
			w.at.from = n.ids()[i]
			return false
		case height == 1:
			w.s.blocks().moved(slot, w.m.Move(offheap.Ref(*slot), offheap.Values))
		case !w.node(t, (*offheap.Ref)(slot), height-1):
			return false
		}
	}
	return true
}
