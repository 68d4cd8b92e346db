package keyspace

import (
	"unsafe"

	"sigrun/internal/ds/dict"
	"sigrun/internal/offheap"
)

// TouchPart starts loading what a command about a part of k's value will look at there:
// the bucket of the part in the table of a large value (a field of a hash, a member of
// a set), to be followed by TouchRecord; of another value its first block. It does
// nothing while the shard is locked. The caller holds its gate and has no shard
// entered; the record of k should be on its way already.
func (ks *Keyspace) TouchPart(db int, k Key, part []byte) (p Place) {
	_, sh := ks.shardOf(k.Hash)
	if !sh.mu.TryLock() {
		return p
	}
	defer sh.mu.Unlock()
	var pos dict.Pos
	if db >= nearDatabases || !sh.tables[db].d.For(k.Hash).Find(sh.heap, k.Hash, k.B, &pos) {
		return p
	}
	o := sh.object(pos.Ref())
	if o.Rec.Kind() <= dict.KindBlob {
		return p
	}
	if d := o.Table(); d != nil {
		p.at, p.tag = d.Touch(sh.heap, dict.Hash(part))
		return p
	}
	offheap.PrefetchPair(sh.heap.Ptr(offheap.Ref(o.Rec.Word())))
	return p
}

// Place is where a key's record may be, found by Touch.
type Place struct {
	at  unsafe.Pointer // a bucket, then its child; nil if there is nothing to load
	tag uint8
}

// Touch starts loading the bucket of a key in database db, and TouchRecord, some
// time later, the record; TouchChild, later still, that of the few records that
// need one look more. They are called for a whole batch before it is executed,
// so that the cache misses overlap each other and other work. The caller holds
// its gate but has not entered the shard: what is found may be stale and serves
// for nothing else.
func (ks *Keyspace) Touch(db int, hash uint64) Place {
	if db >= nearDatabases {
		return Place{}
	}
	_, sh := ks.shardOf(hash)
	b, tag := sh.tables[db].d.For(hash).Touch(sh.heap, hash)
	return Place{at: b, tag: tag}
}

// Touch is Keyspace.Touch for the database of s that t has selected.
func (s *Staging) Touch(t *Txn, hash uint64) {
	i, sh := s.ks.shardOf(hash)
	t.staged[i].d.For(hash).Touch(sh.heap, hash)
}

// TouchRecord starts loading the record at a place that Touch found.
func (ks *Keyspace) TouchRecord(p *Place) {
	if p.at != nil {
		p.at = dict.TouchRecord(ks.space, p.at, p.tag)
	}
}

// TouchChild starts loading the record at a place that TouchRecord has seen.
func (ks *Keyspace) TouchChild(p *Place) {
	if p.at != nil {
		dict.TouchChild(ks.space, p.at, p.tag)
	}
}

// Approach does what a Slotted keyspace needs before Touch. Its partitions are too many to stay in
// the cache, so a key's header and directory are misses too. The zero value does nothing.
type Approach struct {
	ks     *Keyspace
	next   uint
	recent [4]struct { // their headers are on the way
		d    *dict.Dict
		hash uint64
	}
}

// NewApproach returns the Approach for ks.
func NewApproach(ks *Keyspace) (a Approach) {
	if ks.slotted {
		a.ks = ks
	}
	return a
}

// Add starts loading the headers for keys of database db, and the directories for some earlier
// ones. The caller holds its gate.
func (a *Approach) Add(db int, keys []Key) {
	if a.ks != nil && db < nearDatabases {
		a.add(db, keys)
	}
}

func (a *Approach) add(db int, keys []Key) {
	for i := range keys {
		_, sh := a.ks.shardOf(keys[i].Hash)
		r := &a.recent[a.next%uint(len(a.recent))]
		if a.next++; r.d != nil {
			r.d.TouchDirectory(sh.heap, r.hash) // all heaps have the same addresses
		}
		r.d, r.hash = sh.tables[db].d.For(keys[i].Hash), keys[i].Hash
		offheap.Prefetch(unsafe.Pointer(r.d))
	}
}
