package keyspace

import (
	"sync/atomic"

	"sigrun/internal/ds/dict"
)

// A read of ten keys that locks all their partitions at once conflicts with almost any other such read, so many event
// loops would be barely faster than one. Plain read-write locks would not help, because a read also writes: it records
// the access, and deletes a key that has expired.
//
// So the read locks one partition at a time, and checks in the end that none of its keys has changed since it was read.
// All values were then current when the last one was read. This is optimistic concurrency control (Kung and Robinson,
// 1981). A record has no room for a version, and a missing key has no record, so keys share versions by their hashes.

// versions holds the change counters of a partition, which keys share by hash. Incrementing a counter needs the
// partition's lock; reading one does not.
type versions [128]atomic.Uint32

func (v *versions) of(k Key) *atomic.Uint32 { return &v[k.Hash>>dict.SpareBits%uint64(len(v))] }

// ReadSet is the versions of the keys that a Txn has read without keeping their partitions. The zero value is ready.
type ReadSet struct{ seen []uint32 }

// Read calls read for each key, with only that key's partition locked. It stops at a partition that a slow command
// holds, when read returns false, or once a value may be cold. It reports whether it has read all keys as they were at
// one instant. The owner of t has no partition locked, and lets no global transaction run meanwhile.
func (r *ReadSet) Read(t *Txn, keys []Key, read func(Key) bool) (atOneInstant bool) {
	r.seen = r.seen[:0]
	for _, k := range keys {
		part := t.ks.partitionOf(k.Hash)
		if t.enterPartition(part.index).Exists() || t.Cold().Needed() || !read(k) {
			t.Unlock()
			return false
		}
		r.seen = append(r.seen, part.versions.of(k).Load())
	}
	t.Unlock()
	for i, k := range keys {
		if t.ks.partitionOf(k.Hash).versions.of(k).Load() != r.seen[i] {
			return false
		}
	}
	// A worker with a later time may have deleted a key that had not expired for t, just before t read that key.
	return t.ks.Time.millis.Load() <= t.now
}
