// Package expansion decides when a compressed value becomes plain again: before it is changed in place, and when it is
// read often enough for the memory that is left.
package expansion

import (
	"sync/atomic"

	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/value"
)

// Policy is that of one keyspace. The zero value lets no read expand a value. It is safe for concurrent use, but the
// caller has locked the partition of any value that it passes. hash is that of the value's key.
type Policy struct {
	// Count is how many values it has expanded.
	Count atomic.Int64

	// Bytes by which the data may still grow for values that are read often, and for hot ones.
	often, hot atomic.Int64
	// reserve is how many more of those bytes may go to values that are then protected.
	reserve atomic.Int64
	// protected has the low halves of the hashes of some keys that were expanded for their use. Other bits of a hash
	// choose its place.
	protected [protectedKeys]atomic.Uint32
}

// protectedKeys bounds the number of values that stay plain however short memory is.
const protectedKeys = 4096

// The reads in one second from which a value counts as read often, and as hot.
const (
	OftenReads = 4
	HotReads   = 32
)

// A read counts once more for each bytesPerRead of the value, because it decodes them all, however few it wants.
const bytesPerRead = 32 << 10

// Allow says by how many bytes reads may make the data grow until the next call: for values that are read often, and
// beyond that for hot ones.
func (p *Policy) Allow(often, hot int64) {
	p.often.Store(often)
	p.hot.Store(hot)
}

// Renew ends the protection of all values. Those that reads and edits expand from now on get it until they have grown
// by reserve bytes together.
func (p *Policy) Renew(reserve int64) {
	for i := range p.protected {
		p.protected[i].Store(0)
	}
	p.reserve.Store(reserve)
}

// Reserve is what is left of the argument of Renew.
func (p *Policy) Reserve() int64 { return p.reserve.Load() }

// NoteRead counts a read of the compressed value o at a time in Unix milliseconds, and expands it if it deserves the
// memory. That cannot be left to the background: a script may read a value a million times before anybody else gets its
// partition.
func (p *Policy) NoteRead(hash uint64, o value.Object, now int64) {
	weight := min(1+o.Frame().Length/bytesPerRead, HotReads/2)
	reads := o.CountReads(weight, now/1000)
	if reads == weight {
		return // a single read says nothing, as of a backup tool that reads all keys
	}
	allowed := reads >= OftenReads && spend(&p.often, o) || reads >= HotReads && spend(&p.hot, o)
	if !allowed {
		return
	}
	p.expandForUse(hash, o)
}

// expandForUse expands o, and protects it if the reserve allows. Without that bound, a client that touches one value
// after the other would fill the memory with values that nobody may compress.
func (p *Policy) expandForUse(hash uint64, o value.Object) {
	if spend(&p.reserve, o) {
		p.protect(hash)
	}
	p.Expand(o)
}

// spend takes from an allowance what expanding o adds, and reports whether there was enough.
func spend(allowance *atomic.Int64, o value.Object) bool {
	f := o.Frame()
	growth := int64(f.Length - len(f.Body))
	if allowance.Load() < growth {
		return false
	}
	allowance.Add(-growth)
	return true
}

// BeforeEdit prepares any value for a change in place, after which it may compress better.
func (p *Policy) BeforeEdit(hash uint64, o value.Object) {
	if o.Compressed() {
		p.expandForUse(hash, o)
	}
	o.Rec.SetResidency(dict.Plain) // it may have been Incompressible
}

// Expand makes the compressed value o plain.
func (p *Policy) Expand(o value.Object) {
	o.Expand()
	p.Count.Add(1)
}

// ExpandIfRoom is Expand within the allowance for values that are read often. It reports whether that sufficed.
func (p *Policy) ExpandIfRoom(o value.Object) bool {
	room := spend(&p.often, o)
	if room {
		p.Expand(o)
	}
	return room
}

func (p *Policy) protect(hash uint64) { p.place(hash).Store(uint32(hash)) }

// Protected reports whether a key's value should stay plain until it is idle, even if memory is short.
func (p *Policy) Protected(hash uint64) bool { return p.place(hash).Load() == uint32(hash) }

func (p *Policy) place(hash uint64) *atomic.Uint32 { return &p.protected[hash>>32%protectedKeys] }
