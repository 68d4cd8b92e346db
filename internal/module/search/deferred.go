package search

import (
	"math"
	"sync/atomic"

	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/keyspace"
)

// deferred tracks keys that are not indexed, because their documents did not fit into memory. The background worker
// indexes them once memory is available. The index's lock guards it.
type deferred struct {
	index *Index
	// keys maps each key to the memory limit from which another attempt is worth its time. That is 0 unless the
	// document is large.
	keys map[string]int64
	// overflowed says that more keys are missing than could be remembered. A backfill finds them after the others.
	overflowed bool

	// These fields need no lock.
	example atomic.Pointer[string] // a key that was deferred; nil while none is missing
	needed  atomic.Int64           // the memory limit for which indexOne waits, or 0
}

// deferredBytes is about how many resident bytes it takes to remember a key.
func deferredBytes(key string) int64 { return Resident(len(key) + 32) }

func (d *deferred) add(key string, needed int64, m Memory) {
	s := d.index.service
	d.index.gaps.Add(1)
	d.example.Store(&key)
	if _, known := d.keys[key]; known {
		d.keys[key] = needed
		return
	}
	bytes := deferredBytes(key)
	if s.deferredBytes.Load()+bytes > m.share() {
		d.overflowed = true
		return
	}
	if d.keys == nil {
		d.keys = map[string]int64{}
	}
	d.keys[key] = needed
	s.deferredBytes.Add(bytes)
	d.index.Charge(bytes)
}

func (d *deferred) remove(key []byte) {
	if _, known := d.keys[string(key)]; !known {
		return
	}
	d.forget(string(key))
	d.needed.Store(0) // this may be the key that did not fit
	if len(d.keys) == 0 && !d.overflowed {
		d.clear()
	}
}

func (d *deferred) forget(key string) {
	delete(d.keys, key)
	s, bytes := d.index.service, deferredBytes(key)
	s.deferredBytes.Add(-bytes)
	d.index.Charge(-bytes)
}

// clear forgets all keys, and reports whether any were missing.
func (d *deferred) clear() (missing bool) {
	missing = d.any()
	for key := range d.keys {
		d.forget(key)
	}
	d.keys, d.overflowed = nil, false // a map does not shrink
	d.example.Store(nil)
	d.needed.Store(0)
	if missing {
		d.index.service.backfillStopped.Fire()
	}
	return missing
}

// any reports whether the index lacks a document. It needs no lock.
func (d *deferred) any() bool { return d.example.Load() != nil }

// halted reports whether the keys wait for more memory than there is. It needs no lock.
func (d *deferred) halted() bool {
	needed := d.needed.Load()
	return needed > 0 && d.index.memory().deferredLimit().Kept < needed
}

// halt records what keeps the index incomplete, and lets the queries that wait for it fail.
func (d *deferred) halt(why *shortage) {
	d.example.Store(&why.key)
	d.needed.Store(why.needed)
	d.index.service.backfillStopped.Fire()
}

// pick returns a key that may fit into limit. If there is none, it halts, or leaves the rest to a backfill. The index
// is not locked.
func (d *deferred) pick(limit int64) (key []byte, ok bool) {
	ix := d.index
	ix.Lock()
	defer ix.Unlock()
	if !d.any() {
		return nil, false
	}
	least := shortage{*d.example.Load(), math.MaxInt64}
	for key, needed := range d.keys {
		if needed == 0 || needed <= limit {
			return []byte(key), true
		}
		if needed < least.needed {
			least = shortage{key, needed}
		}
	}

	// A backfill would add the older keys that SKIPINITIALSCAN has left out, and FT.DROPINDEX DD would delete them.
	if len(d.keys) == 0 && !ix.Schema().Has(schema.SkipScan) {
		ix.backfill.scan.Store(&scan{hasShare: true})
		d.clear()
	} else {
		d.halt(&least)
	}
	return nil, false
}

// indexOne indexes one of the keys, and reports whether it could. t has selected the index's database, and has locked
// all partitions or none.
func (d *deferred) indexOne(t *keyspace.Txn) bool {
	if !d.any() {
		return false
	}
	ix := d.index
	m := ix.memory()
	limit := m.deferredLimit()
	key, ok := d.pick(limit.Kept)
	if !ok {
		return false
	}
	k := keyspace.KeyOf(key)
	if !t.Locks.All() {
		t.Locks.LockOne(k.Hash)
		defer t.Unlock()
	}
	ix.Lock()
	defer ix.Unlock()

	_, isDeferred := d.keys[string(key)] // a write may have come first
	o, stored := t.LookupRaw(k)
	if !isDeferred || !stored {
		d.remove(key)
		return true
	}
	_, done := ix.tryPut(o, t.Now(), limit, m)
	if !done {
		d.halt(newShortage(key, limit))
	}
	return done
}
