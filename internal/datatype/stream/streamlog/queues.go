package streamlog

import (
	"iter"
	"unsafe"
)

// queues is the block with two further orders of a group's pending entries. A group gets it when it first
// releases an entry or is asked for idle ones, so other groups pay for neither.
type queues struct {
	released tree   // queue position → ID
	places   uint64 // the last queue position assigned

	// idle is an index, which no file holds: Nack.keys → ID. Once indexed is set, it has all pending entries but
	// those that Idle.All has found to be gone from the stream.
	idle    tree
	indexed bool
}

// queues is nil if g has none.
func (g Group) queues() *queues {
	if g.p.queues == 0 {
		return nil
	}
	return (*queues)(g.s.h.Ptr(g.p.queues))
}

func (g Group) needQueues() *queues {
	if g.p.queues == 0 {
		g.p.queues = g.s.arena().alloc(int(unsafe.Sizeof(queues{})))
		*g.queues() = queues{}
	}
	return g.queues()
}

// Released is a view of the queue of a group's pending entries that have been given back with XNACK.
type Released struct{ g Group }

// Released returns the queue of g.
func (g Group) Released() Released { return Released{g} }

// Len is the number of entries in the queue.
func (r Released) Len() uint64 {
	if q := r.g.queues(); q != nil {
		return q.released.count
	}
	return 0
}

// Add moves the entry with this ID to the end of the queue, and sets its number of deliveries. If the entry is
// not pending, it becomes so.
func (r Released) Add(id ID, count uint64) {
	g := r.g
	n, pending := g.FindPending(id)
	g.shieldNack(id, n.w)
	if pending {
		n.unindex()
		n.disown()
	} else {
		n.w = g.p.pending.insert(g.s.arena(), nackWords, id)
	}
	n.enqueue(count)
	n.index()
}

// All goes through the queue, which must not change meanwhile.
func (r Released) All() iter.Seq[Nack] {
	return func(yield func(Nack) bool) {
		if r.Len() == 0 {
			return
		}
		for p := r.g.queues().released.seek(r.g.s.arena(), ID{}); p.ok(); p.next() {
			n, _ := r.g.FindPending(idOf(p.words()))
			if !yield(n) {
				return
			}
		}
	}
}

// enqueue appends an entry that has no owner to the released queue, with the given delivery count.
func (n Nack) enqueue(count uint64) {
	q := n.g.needQueues()
	q.places++
	n.w[nackOwner], n.w[nackTime], n.w[nackCount] = releasedBit|q.places, 0, count
	n.id.putWords(q.released.insert(n.g.s.arena(), idWords, n.place()))
}

func (n Nack) dequeue() {
	n.shieldReleased(n.place())
	n.g.queues().released.remove(n.g.s.arena(), n.place())
}

// place is the key of a released entry in its queue.
func (n Nack) place() ID { return ID{Seq: n.w[nackOwner] &^ releasedBit} }

// Idle is a view of a group's pending entries in the order of their idle times: first the released ones, then
// the others from the earliest delivery on.
type Idle struct{ g Group }

// Idle returns a view of g's pending entries ordered by idle time.
func (g Group) Idle() Idle { return Idle{g} }

// InUse reports whether All has been called for the group since it was created or loaded.
func (d Idle) InUse() bool { return d.g.p.queues != 0 && d.g.queues().indexed }

// All goes through the pending entries that are still in the stream, each with an Iter that stands at it. The
// stream must not change meanwhile.
//
// The first call for a group takes O(n log n) for its n pending entries, and then each entry takes O(log n). An
// entry that is gone from the stream takes that only once.
func (d Idle) All() iter.Seq2[Nack, Iter] {
	return func(yield func(Nack, Iter) bool) {
		g, a, q := d.g, d.g.s.arena(), d.build()
		for p := q.idle.seek(a, ID{}); p.ok(); {
			key, id := p.id(), idOf(p.words())
			entry := g.s.Range(id, id, false)
			if !entry.Next() {
				q.idle.remove(a, key)
				p = q.idle.seek(a, key)
				continue
			}
			if n, _ := g.FindPending(id); !yield(n, entry) {
				return
			}
			p.next()
		}
	}
}

// build makes the index, unless the group has it.
func (d Idle) build() *queues {
	q := d.g.needQueues()
	if !q.indexed {
		q.indexed = true
		for p := d.g.PendingFrom(ID{}); p.Ok(); p.Next() {
			p.Nack().addKey(q)
		}
	}
	return q
}

// keys returns the range of the entry's key in the index. Entries share a range only if their stamps have wrapped
// around within one millisecond.
func (n Nack) keys() (first, last ID) {
	if n.Released() {
		return n.place(), n.place()
	}
	first = ID{Ms: uint64(max(n.Time(), 0)) + 1, Seq: n.w[nackOwner] & stampMask}
	return first, ID{Ms: first.Ms, Seq: first.Seq | refMask}
}

// index adds the entry to the idle-time index, if the group has one. Call unindex before changing the entry's owner or
// time, and index afterwards.
func (n Nack) index() {
	if n.g.p.queues != 0 {
		n.addKey(n.g.queues())
	}
}

func (n Nack) unindex() {
	if n.g.p.queues != 0 {
		n.removeKey(n.g.queues())
	}
}

func (n Nack) addKey(q *queues) {
	if !q.indexed {
		return
	}
	key, last := n.keys()
	if p := q.idle.seekBack(n.g.s.arena(), last); p.ok() && !p.id().Less(key) {
		key = p.id().Next()
	}
	n.id.putWords(q.idle.insert(n.g.s.arena(), idWords, key))
}

func (n Nack) removeKey(q *queues) {
	if key, ok := n.findKey(q); ok {
		q.idle.remove(n.g.s.arena(), key)
	}
}

func (n Nack) findKey(q *queues) (key ID, ok bool) {
	first, last := n.keys()
	for p := q.idle.seek(n.g.s.arena(), first); p.ok() && !last.Less(p.id()); p.next() {
		if idOf(p.words()) == n.id {
			return p.id(), true
		}
	}
	return key, false
}
