package streamlog

import "sigrun/internal/sys/offheap"

// DefragCursor is how far Defrag has come; the zero value is the beginning. It holds no
// reference, so it is valid for any stream after any change.
type DefragCursor struct {
	group int // 0: the stream itself; n: its n-th group
	part  int // one of the part constants, for the stream or the group
	from  ID  // where to resume in that part's tree
}

// The parts of a stream itself.
const (
	partEntries = iota
	partProducers
)

// The parts of a group. Each consumer is a part, from partFirstConsumer on.
const (
	partPending = iota
	partReleased
	partIdle
	partFirstConsumer
)

// Defrag lets m move the blocks of s, except for its root, from c on, until m's budget is spent. It always advances,
// and reports whether it reached the end. s must not be frozen.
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
	last := partProducers
	if c.group > 0 {
		last = partFirstConsumer + s.Group(c.group-1).Consumers() - 1
	}
	if c.part < last {
		*c = DefragCursor{group: c.group, part: c.part + 1}
	} else {
		*c = DefragCursor{group: c.group + 1}
	}
}

type defragWalk struct {
	at *DefragCursor
	m  *offheap.Mover
	s  Stream
}

// move defragments the block at *ref, if any, and updates *ref.
func (w defragWalk) move(ref *offheap.Ref) {
	if *ref != 0 {
		*ref = w.m.Move(*ref, offheap.Values)
	}
}

// part goes on with the part that the cursor is in, and reports whether it finished it.
func (w defragWalk) part() (done bool) {
	r := w.s.r
	switch {
	case w.at.group > 0:
		w.move(&r.groups.refs(w.s.arena())[w.at.group-1])
		return w.groupPart(w.s.Group(w.at.group - 1))
	case w.at.part == partEntries:
		w.move(&r.groups.list)
		return w.tree(&r.nodes, defragWalk.moveEntries)
	}
	w.move(&r.producers)
	return r.producers == 0 || w.tree(&w.s.Producers().table().byName, defragWalk.moveProducer)
}

func (w defragWalk) groupPart(g Group) (done bool) {
	switch i := w.at.part - partFirstConsumer; {
	case i >= g.Consumers():
		return true
	case i >= 0:
		w.moveConsumer(g, &g.p.consumers.refs(w.s.arena())[i])
		return w.tree(&g.Consumer(i).p.pending, nil)
	case w.at.part == partPending:
		w.move(&g.p.consumers.list)
		w.move(&g.p.queues)
		return w.tree(&g.p.pending, nil)
	case g.p.queues == 0:
		return true
	case w.at.part == partReleased:
		return w.tree(&g.queues().released, nil)
	}
	return w.tree(&g.queues().idle, nil)
}

func (w defragWalk) moveEntries(word *uint64) {
	s := (*slot)(word)
	w.s.blocks().moved(s, w.m.Move(s.ref(), offheap.Values))
}

func (w defragWalk) moveBlock(slot *uint64) { w.move((*offheap.Ref)(slot)) }

// moveProducer defragments a producer and all its records, of which there are at most MaxRecords.
func (w defragWalk) moveProducer(slot *uint64) {
	w.moveBlock(slot)
	p := w.s.arena().producer(offheap.Ref(*slot))
	w.wholeTree(&p.byName, defragWalk.moveBlock)
	w.wholeTree(&p.byAge, nil)
}

// wholeTree defragments all of t, ignoring the cursor and the budget.
func (w defragWalk) wholeTree(t *tree, value valueMover) {
	w.at = new(DefragCursor)
	for !w.tree(t, value) {
	}
}

// maxMovedPending is the most pending entries that a consumer can have for its block to be moved. Each entry points to
// that block, and all must be updated in one step.
const maxMovedPending = 512

func (w defragWalk) moveConsumer(g Group, ref *offheap.Ref) {
	if w.s.consumer(*ref).p.pending.count > maxMovedPending || !w.m.Wants(*ref) {
		return
	}
	*ref = w.m.Relocate(*ref, offheap.Values)
	for p := w.s.consumer(*ref).p.pending.seek(w.s.arena(), ID{}); p.ok(); p.next() {
		n, _ := g.FindPending(p.id())
		n.setOwner(*ref)
		w.m.Budget--
	}
}

// valueMover defragments the block that an entry of a tree refers to.
type valueMover func(w defragWalk, slot *uint64)

// tree defragments the blocks of t. value is nil if its entries have no blocks of their own.
func (w defragWalk) tree(t *tree, value valueMover) (done bool) {
	return t.height == 0 || w.node(&t.top, t.height, value)
}

// node defragments the subtree at ref, from the cursor's ID on.
func (w defragWalk) node(ref *offheap.Ref, height uint64, value valueMover) (done bool) {
	w.move(ref)
	if height == 1 && value == nil {
		return true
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
			value(w, slot)
		case !w.node((*offheap.Ref)(slot), height-1, value):
			return false
		}
	}
	return true
}
