package streamlog

import (
	"unsafe"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/offheap"
)

// group is the block of a group of consumers.
type group struct {
	label
	last      ID
	read      int64
	pending   tree // ID → nackWords words of delivery state
	consumers names
	stamp     uint64      // sequence number of the last delivery
	queues    offheap.Ref // 0 until the group needs a queues block
}

// consumer is the block of a consumer.
type consumer struct {
	label
	seen    clock.UnixMilli
	active  clock.UnixMilli
	pending tree // a set of IDs, without values
}

// Group is a view of a group.
type Group struct {
	s   Stream
	p   *group
	ref offheap.Ref
}

// Consumer is a view of a consumer.
type Consumer struct {
	s   Stream
	p   *consumer
	ref offheap.Ref
}

// Groups is the number of groups.
func (s Stream) Groups() int { return int(s.r.groups.n) }

// Group is the i-th group by name.
func (s Stream) Group(i int) Group { return s.group(s.r.groups.refs(s.arena())[i]) }

func (s Stream) group(r offheap.Ref) Group { return Group{s, (*group)(s.h.Ptr(r)), r} }

func (s Stream) consumer(r offheap.Ref) Consumer { return Consumer{s, (*consumer)(s.h.Ptr(r)), r} }

// FindGroup looks a group up by name.
func (s Stream) FindGroup(name []byte) (g Group, ok bool) {
	i, ok := s.r.groups.find(s.arena(), name)
	if !ok {
		return g, false
	}
	return s.Group(i), true
}

// AddGroup creates a group that has read up to last. read is the number of entries
// read, or Unknown. If the group exists, ok is false and nothing changes.
func (s Stream) AddGroup(name []byte, last ID, read int64) (g Group, ok bool) {
	i, there := s.r.groups.find(s.arena(), name)
	if there {
		return g, false
	}
	return insertGroup(s, i, name, last, read), true
}

func insertGroup(s Stream, i int, name []byte, last ID, read int64) Group {
	r := s.arena().newNamed(int(unsafe.Sizeof(group{})), name)
	g := s.group(r)
	*g.p = group{label: g.p.label, last: last, read: read}
	s.r.groups.insert(s.arena(), i, r)
	return g
}

// RemoveGroup removes a group with all its consumers and reports whether it was
// there.
func (s Stream) RemoveGroup(name []byte) bool {
	i, ok := s.r.groups.find(s.arena(), name)
	switch {
	case !ok:
	case s.Group(i).take():
		s.r.groups.remove(s.arena(), i)
	default:
		s.Group(i).freeSome(1 << 62)
		s.dropGroup(i)
	}
	return ok
}

// dropGroup removes a group that freeSome has emptied.
func (s Stream) dropGroup(i int) {
	r := s.r.groups.refs(s.arena())[i]
	s.r.groups.remove(s.arena(), i)
	s.arena().free(r)
}

// freeSome frees up to about n blocks of g and returns the unused part of n. A positive result means that only g's own
// block is left.
func (g Group) freeSome(n int) int {
	a := g.s.arena()
	n = g.p.pending.dropSome(a, n)
	if q := g.queues(); q != nil {
		n = q.idle.dropSome(a, q.released.dropSome(a, n))
	}
	if n <= 0 {
		return 0
	}
	if g.p.queues != 0 {
		a.free(g.p.queues)
		g.p.queues = 0
	}
	for i := int(g.p.consumers.n) - 1; i >= 0; i-- {
		c := g.Consumer(i)
		n = c.p.pending.dropSome(a, n) - 1
		if n <= 0 {
			return 0
		}
		g.p.consumers.remove(a, i)
		a.free(c.ref)
	}
	return max(n-1, 0)
}

// copyTo makes a copy of g in stream c, which has none of that name.
func (g Group) copyTo(c Stream) {
	to, _ := c.AddGroup(g.Name(), g.p.last, g.p.read)
	moved := map[offheap.Ref]Consumer{}
	for i := range g.Consumers() {
		from := g.Consumer(i)
		n, _ := to.AddConsumer(from.Name(), from.p.seen)
		n.p.active = from.p.active
		moved[from.ref] = n
	}
	for p := g.PendingFrom(ID{}); p.Ok(); p.Next() {
		if n := p.Nack(); !n.Released() {
			to.p.stamp = n.w[nackOwner]>>offheap.RefBits - 1 // AddPending then reproduces n's stamp
			to.AddPending(n.id, moved[n.owner()], n.Time(), n.Count())
		}
	}
	to.p.stamp = g.p.stamp
	for n := range g.Released().All() {
		to.Released().Add(n.id, n.Count())
	}
}

// Name is a view of g's name.
func (g Group) Name() []byte { return g.s.arena().nameOf(g.ref) }

// LastID is the ID of the last entry delivered to the group.
func (g Group) LastID() ID { return g.p.last }

// SetLastID sets the group's last delivered ID.
func (g Group) SetLastID(id ID) { g.p.last = id }

// EntriesRead is the number of entries that the group has read, or Unknown.
func (g Group) EntriesRead() int64 { return g.p.read }

// SetEntriesRead sets the group's entries-read counter.
func (g Group) SetEntriesRead(n int64) { g.p.read = n }

// Consumers is the number of consumers.
func (g Group) Consumers() int { return int(g.p.consumers.n) }

// Consumer is the i-th consumer by name.
func (g Group) Consumer(i int) Consumer { return g.s.consumer(g.p.consumers.refs(g.s.arena())[i]) }

// FindConsumer looks a consumer up by name.
func (g Group) FindConsumer(name []byte) (c Consumer, ok bool) {
	i, ok := g.p.consumers.find(g.s.arena(), name)
	if !ok {
		return c, false
	}
	return g.Consumer(i), true
}

// AddConsumer creates a consumer that was seen at now and has
// never been active. If it exists, AddConsumer returns it with ok false.
func (g Group) AddConsumer(name []byte, now clock.UnixMilli) (c Consumer, ok bool) {
	i, there := g.p.consumers.find(g.s.arena(), name)
	if there {
		return g.Consumer(i), false
	}
	return insertConsumer(g, i, name, now), true
}

func insertConsumer(g Group, i int, name []byte, now clock.UnixMilli) Consumer {
	r := g.s.arena().newNamed(int(unsafe.Sizeof(consumer{})), name)
	c := g.s.consumer(r)
	*c.p = consumer{label: c.p.label, seen: now, active: Never}
	g.p.consumers.insert(g.s.arena(), i, r)
	return c
}

// RemoveConsumer removes a consumer and with it its pending entries, whose number
// it returns.
func (g Group) RemoveConsumer(name []byte) (pending uint64, ok bool) {
	i, ok := g.p.consumers.find(g.s.arena(), name)
	if !ok {
		return 0, false
	}
	c := g.Consumer(i)
	pending = c.p.pending.count
	for c.p.pending.count > 0 {
		var ids [treeBlock / idSize]ID
		n := 0
		for p := c.p.pending.seek(g.s.arena(), ID{}); p.ok() && n < len(ids); p.next() {
			ids[n] = p.id()
			n++
		}
		for _, id := range ids[:n] {
			g.Ack(id)
		}
	}
	g.forget(c)
	g.p.consumers.remove(g.s.arena(), i)
	g.s.arena().free(c.ref)
	return pending, true
}

// Never is the timestamp of an event that has not happened.
const Never = -1

// Name is a view of c's name.
func (c Consumer) Name() []byte { return c.s.arena().nameOf(c.ref) }

// Same reports whether c and o are the same consumer.
func (c Consumer) Same(o Consumer) bool { return c.ref == o.ref }

// Seen is when c last tried to read.
func (c Consumer) Seen() clock.UnixMilli { return c.p.seen }

// SetSeen sets when c last tried to read.
func (c Consumer) SetSeen(ms clock.UnixMilli) { c.p.seen = ms }

// Active is when c last received an entry, or Never.
func (c Consumer) Active() clock.UnixMilli { return c.p.active }

// SetActive sets when c last received an entry.
func (c Consumer) SetActive(ms clock.UnixMilli) { c.p.active = ms }

// Pending is the number of entries that c has got and not acknowledged.
func (c Consumer) Pending() uint64 { return c.p.pending.count }

// Pending is the number of entries that were delivered and not acknowledged.
func (g Group) Pending() uint64 { return g.p.pending.count }
