package keyspace

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/eviction/forecast"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// A Txn reports to Keyspace.Forecast what clients do to the sampled keys. Evictions and expiries are left out, because
// each of the forecast's simulated caches makes its own. A change is announced before the new value is in place
// (change.go), so the Txn only records the key then, and reports the value just before it unlocks.

// sampling is a Txn's state for the Forecast.
type sampling struct {
	written []sampledKey
	// These fields hold the arguments of the current call to the Forecast, to avoid allocations.
	access forecast.Access
	value  sampledValue
}

type sampledKey struct {
	hash uint64
	db   int
}

// sampledValue implements forecast.Value.
type sampledValue struct{ o value.Object }

func (v *sampledValue) Expiry() clock.UnixMilli { return expiryOf(v.o.Rec) }

func (v *sampledValue) Size() int {
	return offheap.RoundUp(v.o.Rec.Size()) + v.o.PlainSize()
}

// sampleRead reports a lookup of a key in the sample.
func (t *Txn) sampleRead(k Key, touch bool) {
	if a := t.sampledAccess(sampledKey{k.Hash, t.db}); a != nil {
		t.ks.Forecast.Read(a, touch)
	}
}

// sampleChange notes that a key in the sample is being changed, or deleted if gone is set.
func (t *Txn) sampleChange(k Key, gone bool) {
	switch {
	case t.expiresOrIsEvicted || t.db == stagedDB:
	case gone:
		t.ks.Forecast.Delete(forecast.IDOf(k.Hash, t.db))
	case len(t.sampling.written) < maxWritten:
		t.sampling.written = append(t.sampling.written, sampledKey{k.Hash, t.db})
	}
}

// maxWritten bounds the list of changed keys during a long script or transaction. The Forecast learns of further keys
// when they are read.
const maxWritten = 1024

// sampleWrites reports the sampled keys that t has written to the Forecast. Their partitions are still locked.
func (t *Txn) sampleWrites() {
	for _, k := range t.sampling.written {
		if a := t.sampledAccess(k); a != nil && a.Value != nil {
			t.ks.Forecast.Write(a)
		}
	}
	t.sampling.written = t.sampling.written[:0]
}

// sampledAccess describes a key as it is now. It returns nil for a key that the policy may not evict.
func (t *Txn) sampledAccess(k sampledKey) *forecast.Access {
	s, part := &t.sampling, t.ks.partitionOf(k.hash)
	t.Locks.AssertHolder(part.index)
	defer t.Select(t.db)
	t.db = k.db
	s.access = forecast.Access{ID: forecast.IDOf(k.hash, k.db), Now: t.now, Clock: &t.access}
	var room [4]offheap.Ref
	for _, r := range part.selected(t).d.For(k.hash).Candidates(part.heap, k.hash, room[:0]) {
		o := part.object(r)
		if !hasHash(o.Rec, k.hash) || t.Expiry().Hides(o) {
			continue
		}
		if t.ks.Rest.Policy().Volatile() && !o.Rec.HasExpiry() {
			return nil
		}
		s.value.o, s.access.Value = o, &s.value
	}
	return &s.access
}

// hasHash reports whether the key of rec has the given hash. It ignores the spare bits, which change when a Slotted
// keyspace is opened in the same process: see KeyOf.
func hasHash(rec dict.Rec, hash uint64) bool { return (dict.Hash(rec.Key())^hash)>>dict.SpareBits == 0 }
