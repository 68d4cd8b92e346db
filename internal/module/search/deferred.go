package search

import (
	"sync/atomic"

	"sigrun/internal/storage/keyspace"
)

// deferred tracks keys that were written but not indexed, because the server was out of memory. The background worker
// indexes them once memory is available. The index's lock guards it.
type deferred struct {
	index *Index
	keys  map[string]struct{}
	// overflowed says that more keys are missing than could be remembered. Only a backfill or a load
	// finds them. A write must not start one: the index may be meant to lack older keys.
	overflowed bool
	// example names a key that was deferred. It is nil while none is missing, and needs no lock.
	example atomic.Pointer[string]
}

// deferredBytes is about how many resident bytes it takes to remember a key.
func deferredBytes(key string) int64 { return Resident(len(key) + 32) }

func (d *deferred) add(key string, m Memory) {
	s := d.index.service
	d.example.Store(&key)
	if _, known := d.keys[key]; known {
		return
	}
	bytes := deferredBytes(key)
	if s.deferredBytes.Load()+bytes > m.share() {
		d.overflowed = true
		return
	}
	if d.keys == nil {
		d.keys = map[string]struct{}{}
	}
	d.keys[key] = struct{}{}
	s.deferredBytes.Add(bytes)
	s.Account(bytes)
}

func (d *deferred) remove(key []byte) {
	if _, known := d.keys[string(key)]; !known {
		return
	}
	delete(d.keys, string(key))
	s := d.index.service
	bytes := deferredBytes(string(key))
	s.deferredBytes.Add(-bytes)
	s.Account(-bytes)
	if len(d.keys) > 0 {
		return
	}
	d.keys = nil // a map does not shrink
	if !d.overflowed {
		d.example.Store(nil)
	}
}

// clear forgets all keys, and reports whether any were missing.
func (d *deferred) clear() (missing bool) {
	for key := range d.keys {
		d.remove([]byte(key))
		missing = true
	}
	d.overflowed = false
	return d.example.Swap(nil) != nil || missing
}

// any reports whether the index lacks a document. It needs no lock.
func (d *deferred) any() bool { return d.example.Load() != nil }

// pick returns one of the keys. The index is not locked.
func (d *deferred) pick() (key []byte, ok bool) {
	if !d.any() {
		return nil, false
	}
	d.index.RLock()
	defer d.index.RUnlock()
	for key := range d.keys {
		return []byte(key), true
	}
	return nil, false
}

// indexOne indexes one of the keys, and reports whether it could. t has locked no partition, and has selected the
// index's database.
func (d *deferred) indexOne(t *keyspace.Txn) bool {
	key, ok := d.pick()
	if !ok {
		return false
	}
	ix, k := d.index, keyspace.KeyOf(key)
	t.Locks.LockOne(k.Hash)
	defer t.Unlock()
	ix.Lock()
	defer ix.Unlock()

	if o, stored := t.LookupRaw(k); stored {
		m := ix.service.Memory()
		if _, done := ix.tryPut(o, t.Now(), m.deferredLimit(), m); !done {
			return false
		}
	}
	d.remove(key)
	return true
}
