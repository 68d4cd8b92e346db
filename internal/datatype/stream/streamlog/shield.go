package streamlog

import (
	"bytes"
	"sort"
	"unsafe"

	"sigrun/internal/sys/offheap"
)

// These hooks keep what a snapshot still needs. Each is called before its change.

// snapshot returns the stream's snapshot, or nil if it is not frozen.
func (r *root) snapshot(h *offheap.Heap) *Frozen {
	if !r.frozen {
		return nil
	}
	return h.Saving(unsafe.Pointer(r)).(*Frozen)
}

// shieldNode copies the block at s for a running snapshot, before its entries change.
func (bs blocks) shieldNode(key ID, s slot) {
	f := bs.r.snapshot(bs.mem.h)
	if f == nil || !f.nodes.needs(bs.mem, key) {
		return
	}
	f.nodes.note(bs.mem, 1, key, uint64(bs.copyBlock(bs, s)))
}

// noteNewNode tells a running snapshot to skip the block that is about to be added at key.
func (bs blocks) noteNewNode(key ID) {
	if f := bs.r.snapshot(bs.mem.h); f != nil && f.nodes.needs(bs.mem, key) {
		f.nodes.note(bs.mem, 1, key)
	}
}

// takeNode is called before the block at s is removed. It reports whether a running snapshot has taken ownership of
// the block.
func (bs blocks) takeNode(key ID, s slot) bool {
	f := bs.r.snapshot(bs.mem.h)
	if f == nil || !f.nodes.needs(bs.mem, key) {
		return false
	}
	f.nodes.note(bs.mem, 1, key, uint64(s))
	return true
}

// frozen returns the snapshot of g, or nil if the stream is not frozen or g was created later.
func (g Group) frozen() *FrozenGroup {
	f := g.s.r.snapshot(g.s.h)
	if f == nil {
		return nil
	}
	name := g.s.arena().nameOf(g.ref)
	i := sort.Search(len(f.Groups), func(i int) bool { return bytes.Compare(f.Groups[i].Name, name) >= 0 })
	if i == len(f.Groups) || f.Groups[i].ref != g.ref {
		return nil
	}
	return &f.Groups[i]
}

func (f *FrozenGroup) consumer(c Consumer) *FrozenConsumer {
	i, ok := f.findConsumer(c.Name())
	if !ok || f.Consumers[i].ref != c.ref {
		return nil
	}
	return &f.Consumers[i]
}

// shieldNack preserves a pending entry for a running snapshot, before it changes or is removed. words is nil if the
// entry is about to be added.
func (g Group) shieldNack(id ID, words []uint64) {
	if f := g.frozen(); f != nil && f.pending.needs(g.s.arena(), id) {
		f.pending.note(g.s.arena(), nackWords, id, words...)
	}
}

// shieldOf records for a running snapshot whether c has the pending entry id, before c gains or loses it.
func (g Group) shieldOf(c Consumer, id ID, has bool) {
	f := g.frozen()
	if f == nil {
		return
	}
	o := f.consumer(c)
	switch {
	case o == nil || !o.pending.needs(g.s.arena(), id):
	case has:
		o.pending.note(g.s.arena(), 1, id, 1)
	default:
		o.pending.note(g.s.arena(), 1, id)
	}
}

// shieldReleased preserves n for a running snapshot, before it leaves the released queue. Joining the queue needs no
// such call, because new positions lie beyond the snapshot's end.
func (n Nack) shieldReleased(place ID) {
	a := n.g.s.arena()
	if f := n.g.frozen(); f != nil && f.released.needs(a, place) {
		f.released.note(a, 1+idWords, place, 1, n.id.Ms, n.id.Seq)
	}
}

// shield copies producer r for a running snapshot, before it changes or is removed. r is 0 for a producer that is being
// added.
func (p Producers) shield(key ID, r offheap.Ref) {
	f, a := p.s.r.snapshot(p.s.h), p.s.arena()
	switch {
	case f == nil || !f.producers.needs(a, key):
	case r == 0:
		f.producers.note(a, 1, key)
	default:
		f.copies = append(f.copies, a.copyProducer(r))
		f.producers.note(a, 1, key, uint64(len(f.copies)))
	}
}

// forget drops a running snapshot's references to c, which has no pending entries and is about to be freed.
func (g Group) forget(c Consumer) {
	if f := g.frozen(); f != nil {
		if o := f.consumer(c); o != nil {
			o.ref, o.pending.live = 0, nil
		}
	}
}

// take is called before g is removed. It reports whether a running snapshot has taken ownership of g.
func (g Group) take() bool {
	f := g.frozen()
	if f == nil {
		return false
	}
	f.ours, f.ref = f.ref, 0
	return true
}
