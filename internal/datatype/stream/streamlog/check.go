package streamlog

import (
	"errors"
	"fmt"
	"unsafe"

	"sigrun/internal/storage/nodecodec"
	"sigrun/internal/sys/offheap"
)

// Check walks through all blocks and returns the first breach of the package's
// invariants.
func (s Stream) Check() error {
	c := audit{s: s, bytes: uint64(offheap.RoundUp(rootSize))}
	if err := c.entries(); err != nil {
		return err
	}
	if err := c.list(&s.r.groups); err != nil {
		return fmt.Errorf("groups: %w", err)
	}
	for i := range s.Groups() {
		if err := c.group(s.Group(i)); err != nil {
			return fmt.Errorf("group %q: %w", s.Group(i).Name(), err)
		}
	}
	if err := c.producers(); err != nil {
		return fmt.Errorf("producers: %w", err)
	}
	if c.bytes != s.r.bytes && !s.r.frozen {
		return fmt.Errorf("%d bytes counted, %d there", s.r.bytes, c.bytes)
	}
	if c.saved != s.r.compression.Saved && !s.r.frozen {
		return fmt.Errorf("compression saves %d bytes, counted as %d", c.saved, s.r.compression.Saved)
	}
	if hand := keyOf(s.r.compression.Hand); !hand.IsZero() {
		if _, ok := s.r.nodes.find(s.arena(), hand); !ok {
			return fmt.Errorf("the hand is at %v, which is no block", hand)
		}
	}
	return nil
}

// audit is a Check under way.
type audit struct {
	s     Stream
	bytes uint64 // total size of the blocks seen so far
	saved int64  // what compression saves in those blocks
}

func (c *audit) block(r offheap.Ref) { c.bytes += uint64(c.s.h.Size(r)) }

// entriesOf checks the block at s like checkNode, and counts its size.
func (c *audit) entriesOf(key ID, s slot) (last ID, entries int64, err error) {
	bs := c.s.blocks()
	c.block(s.ref())
	if s.compressed() {
		c.saved += nodecodec.Saved(c.s.h, s.ref())
	}
	bs.withEntries(s, func(lp []byte) { last, entries, err = checkNode(key, lp) })
	if err == nil && entries != bs.entries(s) {
		err = fmt.Errorf("%d entries, but the tree says %d", entries, bs.entries(s))
	}
	return last, entries, err
}

func (c *audit) entries() error {
	s := c.s
	if err := c.tree(&s.r.nodes, 1); err != nil {
		return fmt.Errorf("blocks: %w", err)
	}
	var last, first ID
	if it := s.Range(ID{}, MaxID, false); it.Next() { // before the sizes are added up, because it may expand a block
		first = it.ID()
	}
	var length uint64
	for p := s.r.nodes.seek(s.arena(), ID{}); p.ok(); p.next() {
		r := slotIn(p.words()).ref()
		if !last.Less(p.id()) {
			return fmt.Errorf("block %v begins before the end of the one before it, %v", p.id(), last)
		}
		end, n, err := c.entriesOf(p.id(), *slotIn(p.words()))
		if err != nil {
			return fmt.Errorf("block %v: %w", p.id(), err)
		}
		if n == 0 && !last.IsZero() {
			return fmt.Errorf("block %v is empty, and not the first", p.id())
		}
		last = end
		length += uint64(n)
		if s.r.tail != 0 && p.id() == s.r.tailKey && r != s.r.tail {
			return fmt.Errorf("the last block is not %v", r)
		}
	}
	if length != s.r.length || first != s.r.first || s.r.last.Less(last) {
		return fmt.Errorf("%d entries from %v to %v, counted as %d from %v to %v",
			length, first, last, s.r.length, s.r.first, s.r.last)
	}
	return nil
}

func (c *audit) group(g Group) error {
	c.block(g.ref)
	if err := c.tree(&g.p.pending, nackWords); err != nil {
		return err
	}
	if err := c.list(&g.p.consumers); err != nil {
		return err
	}
	if err := c.queues(g); err != nil {
		return err
	}
	pending := g.Released().Len()
	for i := range g.Consumers() {
		o := g.Consumer(i)
		c.block(o.ref)
		if err := c.tree(&o.p.pending, 0); err != nil {
			return err
		}
		pending += o.Pending()
		for p := o.p.pending.seek(c.s.arena(), ID{}); p.ok(); p.next() {
			n, ok := g.FindPending(p.id())
			if !ok || n.Released() || !n.Consumer().Same(o) {
				return fmt.Errorf("entry %v of consumer %q is not pending for it", p.id(), o.Name())
			}
		}
	}
	if pending != g.Pending() {
		return fmt.Errorf("%d pending entries, %d released or of consumers", g.Pending(), pending)
	}
	return nil
}

func (c *audit) queues(g Group) error {
	q, a := g.queues(), c.s.arena()
	if q == nil {
		return nil
	}
	c.block(g.p.queues)
	if err := errors.Join(c.tree(&q.released, idWords), c.tree(&q.idle, idWords)); err != nil {
		return err
	}
	for p := q.released.seek(a, ID{}); p.ok(); p.next() {
		n, ok := g.FindPending(idOf(p.words()))
		if !ok || !n.Released() || n.place() != p.id() || n.Time() != 0 {
			return fmt.Errorf("entry %v is not released at %v", n.id, p.id())
		}
	}
	indexed := uint64(0)
	for p := g.PendingFrom(ID{}); p.Ok() && q.indexed; p.Next() {
		if _, ok := p.Nack().findKey(q); ok {
			indexed++
		}
	}
	if indexed != q.idle.count {
		return fmt.Errorf("%d entries are ordered by idle time, %d in their places", q.idle.count, indexed)
	}
	return nil
}

func (c *audit) producers() error {
	t := c.s.Producers().table()
	if t == nil {
		return nil
	}
	c.block(c.s.r.producers)
	if err := c.tree(&t.byName, 1); err != nil {
		return err
	}
	records := uint64(0)
	for p := t.byName.seek(c.s.arena(), ID{}); p.ok(); p.next() {
		r := offheap.Ref(p.words()[0])
		c.block(r)
		if err := c.records(c.s.arena().producer(r)); err != nil {
			return fmt.Errorf("%q: %w", c.s.arena().nameOf(r), err)
		}
		records += c.s.arena().producer(r).byAge.count
	}
	if records != t.records {
		return fmt.Errorf("%d records, counted as %d", records, t.records)
	}
	return nil
}

func (c *audit) records(p *producer) error {
	a := c.s.arena()
	if err := errors.Join(c.tree(&p.byName, 1), c.tree(&p.byAge, 0)); err != nil {
		return err
	}
	if n := p.byAge.count; n == 0 || n > uint64(c.s.r.records) || n != p.byName.count {
		return fmt.Errorf("%d records by age, %d by name", n, p.byName.count)
	}
	for at := p.byName.seek(a, ID{}); at.ok(); at.next() {
		r := offheap.Ref(at.words()[0])
		c.block(r)
		_, found := p.byName.findNamed(a, a.nameOf(r))
		if _, aged := p.byAge.find(a, swapped(at.id())); found != r || !aged {
			return fmt.Errorf("record %q is not in its places", a.nameOf(r))
		}
	}
	return nil
}

func (c *audit) list(l *names) error {
	if l.room > 0 {
		c.block(l.list)
	}
	refs := l.refs(c.s.arena())
	for i := 1; i < len(refs); i++ {
		if a, b := c.s.arena().nameOf(refs[i-1]), c.s.arena().nameOf(refs[i]); string(a) >= string(b) {
			return fmt.Errorf("name %q before %q", a, b)
		}
	}
	return nil
}

func (c *audit) tree(t *tree, width int) error {
	if t.height == 0 {
		if t.count != 0 {
			return fmt.Errorf("%d entries in no node", t.count)
		}
		return nil
	}
	n, err := c.node(t.top, t.height, width, ID{}, MaxID)
	if err == nil && n != t.count {
		err = fmt.Errorf("%d entries, counted as %d", n, t.count)
	}
	return err
}

// node checks the node r and those below it, whose IDs must lie from lo to hi.
func (c *audit) node(r offheap.Ref, height uint64, width int, lo, hi ID) (count uint64, err error) {
	n := c.s.arena().node(r)
	c.block(r)
	w := width
	if height > 1 {
		w = 1
	}
	if n.n == 0 || n.n > n.room || int(n.width) != w || c.s.h.Size(r) < treeHead+int(n.room)*(idSize+w*wordSize) {
		return 0, fmt.Errorf("a node with %+v in %d bytes", *n, c.s.h.Size(r))
	}
	for i, id := range n.ids()[:n.n] {
		end := hi
		if i+1 < n.len() {
			end = n.ids()[i+1].Prev()
		}
		if id.Less(lo) || end.Less(id) {
			return 0, fmt.Errorf("id %v outside %v to %v", id, lo, end)
		}
		if height == 1 {
			count++
			continue
		}
		below, err := c.node(n.child(i), height-1, width, id, end)
		if err != nil {
			return 0, err
		}
		count += below
	}
	return count, nil
}

// The blocks are laid out for 64-bit words.
var _ [0]struct{} = [unsafe.Sizeof(treeNode{}) - treeHead]struct{}{}
