// Package expansion decides when a compressed value becomes plain again: before it is changed in place, and when it is
// read often enough for the memory that is left.
package expansion

import (
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/value"
)

// Policy decides when to decompress the values of one keyspace. The zero value lets no read expand a value. It is safe
// for concurrent use, but the caller must have locked the partition of any value that it passes. The hash parameters
// are the hash of the value's key.
type Policy struct {
	// Count is the number of values decompressed so far.
	Count atomic.Int64

	// often and hot are the remaining budgets, in bytes, for decompressing values that reach OftenReads and HotReads.
	often, hot atomic.Int64
	// evicts says that a hot value may also draw on reserve when no memory is free.
	evicts atomic.Bool
	// reserve is the remaining budget, in bytes of growth, for protecting expanded values from being compressed again.
	reserve atomic.Int64
	// protected holds the low 32 bits of the hashes of keys whose values must stay uncompressed. The high bits choose
	// the slot.
	protected [protectedKeys]atomic.Uint32
}

// protectedKeys bounds the number of values that stay plain however short memory is.
const protectedKeys = 4096

// The reads per second at which a value counts as often read, and as hot.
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

// AllowEvictions says whether hot values may go on expanding, within the reserve, when the budgets of Allow are used
// up. A cache then evicts other keys for them.
func (p *Policy) AllowEvictions(allowed bool) { p.evicts.Store(allowed) }

// Renew lets all protected values be compressed again. Values that reads and edits expand from now on are protected,
// until their total growth reaches reserve bytes.
func (p *Policy) Renew(reserve int64) {
	for i := range p.protected {
		p.protected[i].Store(0)
	}
	p.reserve.Store(reserve)
}

// Reserve returns how many bytes are left of the budget that Renew set for protecting expanded values.
func (p *Policy) Reserve() int64 { return p.reserve.Load() }

// NoteRead counts a read of the compressed value o at a time, and expands it if it deserves the
// memory. That cannot be left to the background: a script may read a value a million times before anybody else gets its
// partition.
func (p *Policy) NoteRead(hash uint64, o value.Object, now clock.UnixMilli) {
	if p.admit(o.Frame(), o.Reads(), now.Unix()) {
		p.expandForUse(hash, o)
	}
}

// AdmitNode implements nodecodec.Policy. A node is never protected, but draws on the same reserve. That bounds how much
// a full server expands only to compress it again.
func (p *Policy) AdmitNode(f codec.Frame, reads *codec.ReadCount) bool {
	if !p.admit(f, reads, int64(clock.Real.Mono())/int64(time.Second)) {
		return false
	}
	spend(&p.reserve, f)
	p.Count.Add(1)
	return true
}

// admit counts a read of f in the given second, and reports whether f deserves to be expanded. If so, it has charged
// the growth to a budget, or else the caller must charge it to the reserve.
func (p *Policy) admit(f codec.Frame, count *codec.ReadCount, second int64) bool {
	weight := min(1+f.Length/bytesPerRead, HotReads/2)
	reads := count.Add(weight, second)
	if reads == weight {
		return false // a single read may just be a backup tool that reads all keys
	}
	if reads < HotReads {
		return reads >= OftenReads && spend(&p.often, f)
	}
	return p.TakeFree(f) || p.evicts.Load() && p.reserve.Load() >= growth(f)
}

// TakeFree reports whether free memory allows expanding f, and charges the growth to a budget if so. It implements
// nodecodec.Policy.
func (p *Policy) TakeFree(f codec.Frame) bool { return spend(&p.often, f) || spend(&p.hot, f) }

// growth returns by how many bytes decompressing f would grow it.
func growth(f codec.Frame) int64 { return int64(max(f.Length-len(f.Body), 1)) }

// expandForUse decompresses o, and protects it from being compressed again if p.reserve allows. Without that limit, a
// client that touches one value after another would fill the memory with protected values.
func (p *Policy) expandForUse(hash uint64, o value.Object) {
	if spend(&p.reserve, o.Frame()) {
		p.protect(hash)
	}
	p.Expand(o)
}

// spend deducts the growth of f from allowance, and reports whether there was enough.
func spend(allowance *atomic.Int64, f codec.Frame) bool {
	if allowance.Load() < growth(f) {
		return false
	}
	allowance.Add(-growth(f))
	return true
}

// BeforeEdit prepares a value for a change in place. It decompresses the value if needed, and clears its incompressible
// flag.
func (p *Policy) BeforeEdit(hash uint64, o value.Object) {
	if o.Compressed() {
		p.expandForUse(hash, o)
	}
	o.Rec.SetResidency(dict.Plain) // the record may have been marked Incompressible
}

// MayStayPlain reports whether the compressed value o may stay plain after a command has removed a part of it: if there
// is free memory, or if the value is hot. The command counts as a read.
func (p *Policy) MayStayPlain(o value.Object, now clock.UnixMilli) bool {
	return p.TakeFree(o.Frame()) || p.admit(o.Frame(), o.Reads(), now.Unix())
}

// Expand makes the compressed value o plain.
func (p *Policy) Expand(o value.Object) {
	o.Expand()
	p.Count.Add(1)
}

// TakeIfAmple is like TakeFree, but only spends the budget for often-read values, which exists while memory is ample.
func (p *Policy) TakeIfAmple(f codec.Frame) bool { return spend(&p.often, f) }

// TryProtect protects a key whose value has that many plain bytes, if the reserve allows. It reports whether it did.
func (p *Policy) TryProtect(hash uint64, bytes int) bool {
	protected := spend(&p.reserve, codec.Frame{Length: bytes})
	if protected {
		p.protect(hash)
	}
	return protected
}

func (p *Policy) protect(hash uint64) { p.place(hash).Store(uint32(hash)) }

// Protected reports whether a key's value should stay plain until it is idle, even if memory is short.
func (p *Policy) Protected(hash uint64) bool { return p.place(hash).Load() == uint32(hash) }

func (p *Policy) place(hash uint64) *atomic.Uint32 { return &p.protected[hash>>32%protectedKeys] }
