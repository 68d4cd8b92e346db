package streamlog

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/offheap"
)

// The words of an entry in a group's tree of pending entries.
const (
	nackOwner = iota // the consumer, or the position in the queue of released entries
	nackTime         // time of the last delivery, in Unix milliseconds
	nackCount        // number of deliveries
	nackWords
)

// The word nackOwner has two forms:
//
//	0 | stamp, 23 bits | ref of the consumer, 40 bits; 0 while loading
//	1 | place in the queue of released entries, 63 bits
//
// The stamp is a per-group sequence number, which orders deliveries within one millisecond.
const (
	refMask     = 1<<offheap.RefBits - 1
	releasedBit = 1 << 63
	stampMask   = releasedBit - 1 - refMask
)

// Nack is a view of a pending entry: one that was delivered and not acknowledged.
type Nack struct {
	g  Group
	id ID
	w  []uint64
}

// ID is the entry's ID.
func (n Nack) ID() ID { return n.id }

// Released reports whether the entry has been given back with XNACK. It then has no consumer, and its time is 0.
func (n Nack) Released() bool { return n.w[nackOwner]&releasedBit != 0 }

// Consumer returns the entry's owner. The entry must not be released.
func (n Nack) Consumer() Consumer { return n.g.s.consumer(n.owner()) }

func (n Nack) owner() offheap.Ref { return offheap.Ref(n.w[nackOwner] & refMask) }

// setOwner changes the entry's consumer and keeps its delivery stamp.
func (n Nack) setOwner(r offheap.Ref) { n.w[nackOwner] = n.w[nackOwner]&stampMask | uint64(r) }

// Time returns the time of the entry's last delivery.
func (n Nack) Time() clock.UnixMilli { return clock.UnixMilli(n.w[nackTime]) }

// Count returns the entry's delivery count.
func (n Nack) Count() uint64 { return n.w[nackCount] }

// Set sets the entry's delivery time and count. The entry must not be released.
func (n Nack) Set(ms clock.UnixMilli, count uint64) {
	n.g.shieldNack(n.id, n.w)
	n.unindex()
	n.set(n.owner(), ms, count)
	n.index()
}

// set writes all words, with a new stamp.
func (n Nack) set(owner offheap.Ref, ms clock.UnixMilli, count uint64) {
	n.g.p.stamp++
	n.w[nackOwner] = n.g.p.stamp<<offheap.RefBits&stampMask | uint64(owner)
	n.w[nackTime], n.w[nackCount] = uint64(ms), count
}

// FindPending looks up the entry with this ID.
func (g Group) FindPending(id ID) (n Nack, ok bool) {
	w, ok := g.p.pending.find(g.s.arena(), id)
	return Nack{g, id, w}, ok
}

// AddPending gives the entry with this ID, which is not pending, to c.
func (g Group) AddPending(id ID, c Consumer, ms clock.UnixMilli, count uint64) Nack {
	g.shieldNack(id, nil)
	g.shieldOf(c, id, false)
	n := Nack{g, id, g.p.pending.insert(g.s.arena(), nackWords, id)}
	n.set(c.ref, ms, count)
	n.index()
	c.p.pending.insert(g.s.arena(), 0, id)
	return n
}

// Give hands n, the pending entry with this ID, over to c.
func (g Group) Give(id ID, n Nack, c Consumer) {
	if !n.Released() && n.owner() == c.ref {
		return
	}
	// A snapshot needs no copy of the group's entry: it reads ownership from the consumers' trees and the released
	// queue.
	n.unindex()
	n.disown()
	g.shieldOf(c, id, false)
	c.p.pending.insert(g.s.arena(), 0, id)
	n.setOwner(c.ref)
	n.index()
}

// disown takes the entry from its consumer, or out of the queue of released entries.
func (n Nack) disown() {
	if n.Released() {
		n.dequeue()
		return
	}
	c := n.Consumer()
	n.g.shieldOf(c, n.id, true)
	there := c.p.pending.remove(n.g.s.arena(), n.id)
	invariant.Assert(there, "a pending entry that its consumer doesn't have")
}

// Ack removes the pending entry with this ID, and reports whether there was one.
func (g Group) Ack(id ID) bool {
	n, ok := g.FindPending(id)
	if !ok {
		return false
	}
	g.shieldNack(id, n.w)
	n.unindex()
	n.disown()
	g.p.pending.remove(g.s.arena(), id)
	return true
}

// PendingIter iterates over pending entries by ID. Adding or removing one invalidates it.
type PendingIter struct {
	c cursor
	g Group
	// all is set when iterating over the whole group rather than one consumer.
	all bool
}

// PendingFrom returns an iterator over the group's pending entries, from id on.
func (g Group) PendingFrom(id ID) PendingIter {
	return PendingIter{c: g.p.pending.seek(g.s.arena(), id), g: g, all: true}
}

// PendingOf returns an iterator over the pending entries of c, from id on.
func (g Group) PendingOf(c Consumer, id ID) PendingIter {
	return PendingIter{c: c.p.pending.seek(g.s.arena(), id), g: g}
}

// PendingUpTo returns an iterator at the group's last pending entry that is not above id.
func (g Group) PendingUpTo(id ID) PendingIter {
	return PendingIter{c: g.p.pending.seekBack(g.s.arena(), id), g: g, all: true}
}

// Ok reports whether the iterator is at an entry.
func (p *PendingIter) Ok() bool { return p.c.ok() }

// Next moves on.
func (p *PendingIter) Next() { p.c.next() }

// ID returns the current entry's ID.
func (p *PendingIter) ID() ID { return p.c.id() }

// Nack returns the current entry's delivery state.
func (p *PendingIter) Nack() Nack {
	if p.all {
		return Nack{p.g, p.c.id(), p.c.words()}
	}
	n, ok := p.g.FindPending(p.c.id())
	invariant.Assert(ok, "an entry of a consumer that is not pending")
	return n
}
