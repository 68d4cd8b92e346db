package search

import (
	"sync/atomic"

	"sigrun/internal/module/search/index"
	"sigrun/internal/storage/keyspace"
)

// deferred has the keys whose ordinary documents an index lacks, because their writes found no room.
// The janitor indexes them when there is some. The index's lock guards it.
type deferred struct {
	keys map[string]struct{}
	// overflowed says that more keys are missing than could be remembered. Only a scan or a load
	// finds them. A write must not start one: the index may be meant to lack older keys.
	overflowed bool
	// example names a key that was deferred. It is nil while none is missing, and needs no lock.
	example atomic.Pointer[string]
}

// deferredBytes is about how many resident bytes it takes to remember a key.
func deferredBytes(key string) int64 { return Resident(len(key) + 32) }

func (d *deferred) add(s *Service, key string, m Memory) {
	d.example.Store(&key)
	if _, known := d.keys[key]; known {
		return
	}
	bytes := deferredBytes(key)
	if s.deferredBytes.Load()+bytes > m.capacity()/deferredPart+minDeferred {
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

func (d *deferred) remove(s *Service, key []byte) {
	if _, known := d.keys[string(key)]; !known {
		return
	}
	delete(d.keys, string(key))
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
func (d *deferred) clear(s *Service) (missing bool) {
	for key := range d.keys {
		d.remove(s, []byte(key))
		missing = true
	}
	d.overflowed = false
	return d.example.Swap(nil) != nil || missing
}

// anyDeferred returns one of the deferred keys of ix, which is not locked.
func anyDeferred(ix *Index) (key []byte, ok bool) {
	if ix.deferred.example.Load() == nil {
		return nil, false
	}
	ix.RLock()
	defer ix.RUnlock()
	for key := range ix.deferred.keys {
		return []byte(key), true
	}
	return nil, false
}

// strandedBeside is the resident bytes that the other indexes hold without using them.
func strandedBeside(s *Service, ix *Index) (bytes int64) {
	for _, other := range s.indexes {
		if other != ix {
			bytes += index.Uncounted(other.Index)
		}
	}
	return bytes
}

// indexDeferred indexes one deferred key, and reports whether it could. t has entered no shard, and
// has selected the database of ix.
func indexDeferred(s *Service, t *keyspace.Txn, ix *Index) bool {
	key, ok := anyDeferred(ix)
	if !ok {
		return false
	}
	k := keyspace.KeyOf(key)
	t.Locks.LockOne(k.Hash)
	defer t.Unlock()
	ix.Lock()
	defer ix.Unlock()
	if o, stored := t.LookupRaw(k); stored {
		m := s.Memory()
		if _, done := place(ix, o, t.Now(), m.deferredRoom(strandedBeside(s, ix)), m); !done {
			return false
		}
	}
	ix.deferred.remove(s, key)
	return true
}
