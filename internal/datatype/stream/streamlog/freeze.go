package streamlog

import (
	"bytes"
	"sort"
	"unsafe"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/crc64"
	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/offheap"
)

// Frozen is a snapshot of a stream that keeps changing. Freeze copies the metadata of the stream, its groups and its
// consumers. Blocks of entries and pending entries, of which there may be many, are copied only before they change.
//
// The Next methods return them in the order of an RDB file, or of commands. Finish each part before asking for the
// next.
//
// The methods take the heap of the stream's current owner. Writers find the stream's Frozen through Heap.Saving.
type Frozen struct {
	// The stream's metadata at the freeze.
	Len, Added, Nodes          uint64
	LastID, FirstID, MaxDelete ID
	// Groups are the groups at the freeze, sorted by name.
	Groups []FrozenGroup
	// Producers is the producer summary at the freeze.
	Producers Summary

	ref       offheap.Ref
	nodes     treeSnapshot
	producers treeSnapshot // a preserved entry holds its index in copies, plus 1
	copies    []Producer   // old versions of the producers changed since the freeze
}

// FrozenGroup is a consumer group as of the freeze.
type FrozenGroup struct {
	Name        []byte
	LastID      ID
	EntriesRead int64
	Pending     uint64
	Released    uint64
	Consumers   []FrozenConsumer // sorted by name

	ref      offheap.Ref // the live group's block; 0 once the group is removed
	ours     offheap.Ref // the block of a removed group, which the snapshot must free
	pending  treeSnapshot
	released treeSnapshot // a preserved entry holds a 1, followed by the ID
}

// FrozenConsumer is a consumer as of the freeze.
type FrozenConsumer struct {
	Name         []byte
	Seen, Active clock.UnixMilli
	Pending      uint64

	ref     offheap.Ref // the live consumer's block; 0 once the consumer is removed
	pending treeSnapshot
}

// Identity returns the key under which Heap.Saving looks up this stream.
func (s Stream) Identity() unsafe.Pointer { return unsafe.Pointer(s.r) }

// Freeze starts saving the stream with root ref, which must not be frozen. From then
// on, the heap's Saving must return the result. It costs O(groups and consumers).
func Freeze(h *offheap.Heap, ref offheap.Ref) *Frozen {
	s := Open(h, ref)
	r := s.r
	invariant.Assert(!r.frozen, "a stream is frozen twice")
	f := &Frozen{
		Len: r.length, Added: r.added, Nodes: r.nodes.count, LastID: r.last, FirstID: r.first, MaxDelete: r.deleted,
		ref: ref, Groups: make([]FrozenGroup, s.Groups()), Producers: s.Producers().Summary(),
	}
	if t := s.Producers().table(); t != nil {
		f.producers.begin(s.arena(), &t.byName, sumOfID)
	}
	f.nodes.begin(s.arena(), &r.nodes, s.blocks().sumOfBlock)
	for i := range f.Groups {
		f.Groups[i].begin(s.Group(i))
	}
	r.frozen = true
	return f
}

func (bs blocks) sumOfBlock(id ID, words []uint64) (sum uint64) {
	bs.withEntries(*slotIn(words), func(lp []byte) { sum = crc64.Checksum(lp) })
	return sum ^ id.Ms ^ id.Seq
}

func sumOfNack(id ID, words []uint64) uint64 {
	return id.Ms ^ id.Seq<<20 ^ words[nackTime]<<8 ^ words[nackCount]<<40
}

func sumOfID(id ID, _ []uint64) uint64 { return id.Ms ^ id.Seq<<20 }

func (f *FrozenGroup) begin(g Group) {
	*f = FrozenGroup{
		Name: bytes.Clone(g.Name()), LastID: g.p.last, EntriesRead: g.p.read, Pending: g.Pending(), ref: g.ref,
		Released: g.Released().Len(), Consumers: make([]FrozenConsumer, g.Consumers()),
	}
	if q := g.queues(); q != nil {
		f.released.begin(g.s.arena(), &q.released, sumOfID)
	}
	f.pending.begin(g.s.arena(), &g.p.pending, sumOfNack)
	var names []byte // shared buffer, because there may be thousands of consumers
	for i := range f.Consumers {
		c := g.Consumer(i)
		from := len(names)
		names = append(names, c.Name()...)
		f.Consumers[i] = FrozenConsumer{
			Name: names[from:], Seen: c.p.seen, Active: c.p.active, Pending: c.Pending(), ref: c.ref,
		}
		f.Consumers[i].pending.begin(g.s.arena(), &c.p.pending, sumOfID)
	}
}

// HasConsumer reports whether the group had a consumer with this name.
func (f *FrozenGroup) HasConsumer(name []byte) bool {
	_, ok := f.findConsumer(name)
	return ok
}

func (f *FrozenGroup) findConsumer(name []byte) (i int, ok bool) {
	return sort.Find(len(f.Consumers), func(i int) int { return bytes.Compare(name, f.Consumers[i].Name) })
}

// NextNode calls visit with the key and listpack of the snapshot's next block. ok is false if there is none left.
func (f *Frozen) NextNode(h *offheap.Heap, visit func(key ID, lp []byte)) (ok bool) {
	s := Open(h, f.ref)
	key, words, noted, ok := f.nodes.next(s.arena())
	if !ok {
		return false
	}
	block := *slotIn(words)
	if invariant.Enabled {
		f.nodes.check(s.blocks().sumOfBlock(key, words))
	}
	s.blocks().withEntries(block, func(lp []byte) { visit(key, lp) })
	if noted {
		words[0] = 0
		s.blocks().free(block)
	}
	return true
}

// NextPending is the next pending entry of group g, an index; ok is false if there
// is none left.
func (f *Frozen) NextPending(h *offheap.Heap, g int) (id ID, ms int64, count uint64, ok bool) {
	p := &f.Groups[g].pending
	id, w, _, ok := p.next(Open(h, f.ref).arena())
	if !ok {
		return id, 0, 0, false
	}
	if invariant.Enabled {
		p.check(sumOfNack(id, w))
	}
	return id, int64(w[nackTime]), w[nackCount], true
}

// NextOf is the next pending entry of consumer c of group g; ok is false if there is
// none left.
func (f *Frozen) NextOf(h *offheap.Heap, g, c int) (id ID, ok bool) {
	p := &f.Groups[g].Consumers[c].pending
	if id, _, _, ok = p.next(Open(h, f.ref).arena()); ok && invariant.Enabled {
		p.check(sumOfID(id, nil))
	}
	return id, ok
}

// NextReleased is the next released entry of group g, in the order of the queue; ok is false if there is
// none left.
func (f *Frozen) NextReleased(h *offheap.Heap, g int) (id ID, ok bool) {
	_, words, noted, ok := f.Groups[g].released.next(Open(h, f.ref).arena())
	if !ok {
		return id, false
	}
	if noted {
		words = words[1:]
	}
	return idOf(words), true
}

// NextProducer is a copy of the next producer; ok is false if there is none left.
func (f *Frozen) NextProducer(h *offheap.Heap) (p Producer, ok bool) {
	a := Open(h, f.ref).arena()
	_, words, noted, ok := f.producers.next(a)
	switch {
	case !ok:
		return p, false
	case noted:
		return f.copies[words[0]-1], true
	}
	return a.copyProducer(offheap.Ref(words[0])), true
}

// FindPending returns the delivery time and count that a pending entry of group g had at the freeze. NextPending must
// not have been called for that group.
func (f *Frozen) FindPending(h *offheap.Heap, g int, id ID) (ms int64, count uint64) {
	w, ok := f.Groups[g].pending.find(Open(h, f.ref).arena(), id)
	invariant.Assert(ok, "an entry of a consumer that was not pending")
	return int64(w[nackTime]), w[nackCount]
}

// Close frees about n of the blocks preserved for the snapshot, whether or not they were read. It reports whether all
// are freed, which unfreezes the stream.
func (f *Frozen) Close(h *offheap.Heap, n int) (done bool) {
	s := Open(h, f.ref)
	nothing := func([]uint64) {}
	n = f.nodes.drop(s.arena(), n, func(words []uint64) {
		if words[0] != 0 {
			s.blocks().free(*slotIn(words))
		}
	})
	n = f.producers.drop(s.arena(), n, nothing)
	for len(f.Groups) > 0 && n > 0 {
		g := &f.Groups[len(f.Groups)-1]
		n = g.pending.drop(s.arena(), n, nothing)
		n = g.released.drop(s.arena(), n, nothing)
		for i := range g.Consumers {
			n = g.Consumers[i].pending.drop(s.arena(), n, nothing)
		}
		if g.ours != 0 && n > 0 {
			n = s.group(g.ours).freeSome(n)
			if n > 0 {
				s.arena().free(g.ours)
			}
		}
		if n > 0 {
			f.Groups = f.Groups[:len(f.Groups)-1]
			n--
		}
	}
	if n <= 0 || len(f.Groups) > 0 {
		return false
	}
	s.r.frozen = false
	return true
}
