package keyspace

import (
	"unsafe"

	"sigrun/internal/ds/dict"
	"sigrun/internal/sys/offheap"
)

// Prefetcher loads what commands will need into the processor's cache. It is used for a whole batch before that runs,
// so that the cache misses overlap each other and other work. It changes nothing.
type Prefetcher struct{ ks *Keyspace }

// Prefetcher returns the prefetcher for the keys of ks.
func (ks *Keyspace) Prefetcher() Prefetcher { return Prefetcher{ks} }

// Value starts loading the first block of k's value. If the value is a table, Directory, Element and Record should
// follow, each a little later, to reach one of its elements. Value does nothing while the partition is locked. The
// caller holds its worker lock, has no partition locked, and should have prefetched the record of k already.
func (f Prefetcher) Value(db int, k Key) TableHint {
	part := f.ks.partitionOf(k.Hash)
	if db >= directDBs || !part.mu.TryLock() {
		return TableHint{}
	}
	defer part.mu.Unlock()
	return TableHint{part.prefetchValue(db, k), part.heap}
}

// TableHint is where the table of a value was when Prefetcher.Value looked. The table may have been freed since.
type TableHint struct {
	d    *dict.Dict // nil if the value has no table
	heap *offheap.Heap
}

// Exists reports whether Prefetcher.Value has found a table.
func (t TableHint) Exists() bool { return t.d != nil }

// Directory starts loading the directory entry of the element whose dict.Hash is hash. The table must exist.
func (t TableHint) Directory(hash uint64) { t.d.PrefetchDirectory(t.heap, hash) }

// Element starts loading the bucket of the element whose dict.Hash is hash. The table must exist.
func (t TableHint) Element(hash uint64) (p Hint) {
	p.at, p.tag = t.d.Prefetch(t.heap, hash)
	return p
}

// prefetchValue starts loading the first block of k's value, and returns the value's table if it has one.
func (part *partition) prefetchValue(db int, k Key) *dict.Dict {
	o, ok := part.lookup(part.tableOf(db), k)
	if !ok || o.IsString() || o.Rec.HasStub() {
		return nil
	}
	offheap.PrefetchPair(part.heap.Ptr(o.Root()))
	return o.Table()
}

// Hint is where a key's record may be, found by Prefetcher.Bucket.
type Hint struct {
	at  unsafe.Pointer // a bucket, later its overflow bucket; nil if there is nothing to load
	tag uint8
}

// Bucket starts loading the bucket of a key in database db. Pass the result to Record a little later, and to Child
// later still, for the few records that lie in an overflow bucket. The caller holds its worker lock but has not locked
// the partition, so the result may be stale and is only good for prefetching.
func (f Prefetcher) Bucket(db int, hash uint64) Hint {
	if !f.mayRead(db) {
		return Hint{}
	}
	part := f.ks.partitionOf(hash)
	if part.marks != nil {
		offheap.Prefetch(unsafe.Pointer(recency{marks: part.marks}.mark(hash)))
	}
	b, tag := part.tableOf(db).d.For(hash).Prefetch(part.heap, hash)
	return Hint{at: b, tag: tag}
}

// mayRead reports whether a worker lock is enough to read the tables of database db. A slow global transaction that has
// resumed the loops may be replacing them.
func (f Prefetcher) mayRead(db int) bool {
	return db < directDBs && !f.ks.AreLoopsResumed()
}

// Prefetch starts loading the bucket for hash into the CPU cache, in the database of s that t has selected.
func (s *Staging) Prefetch(t *Txn, hash uint64) {
	if t.staged.db < preallocatedDBs {
		part := s.ks.partitionOf(hash)
		t.staged.tables[part.index].d.For(hash).Prefetch(part.heap, hash)
	}
}

// Record starts loading the record at a hint that Bucket found.
func (f Prefetcher) Record(p *Hint) {
	if p.at != nil {
		p.at = dict.PrefetchRecord(f.ks.space, p.at, p.tag)
	}
}

// Child starts loading the record if it lies in an overflow bucket. Call it after Record, with the same hint.
func (f Prefetcher) Child(p *Hint) {
	if p.at != nil {
		dict.PrefetchChild(f.ks.space, p.at, p.tag)
	}
}

// SlotPrefetcher prefetches the header and directory of a key's subtable, ahead of Prefetcher.Bucket. A Slotted
// keyspace has too many subtables for these to stay in the CPU cache. The zero value does nothing.
type SlotPrefetcher struct {
	ks     *Keyspace
	next   uint
	recent [4]struct { // ring of the latest subtables, whose headers are being prefetched
		d    *dict.Dict
		hash uint64
	}
}

// NewSlotPrefetcher returns a SlotPrefetcher for ks.
func NewSlotPrefetcher(ks *Keyspace) (a SlotPrefetcher) {
	if ks.slotted {
		a.ks = ks
	}
	return a
}

// Add starts loading the headers for keys of database db, and the directories for some earlier
// ones. The caller holds its worker lock.
func (a *SlotPrefetcher) Add(db int, keys []Key) {
	if a.ks != nil && a.ks.Prefetcher().mayRead(db) {
		a.add(db, keys)
	}
}

func (a *SlotPrefetcher) add(db int, keys []Key) {
	for i := range keys {
		part := a.ks.partitionOf(keys[i].Hash)
		r := &a.recent[a.next%uint(len(a.recent))]
		a.next++
		if r.d != nil {
			r.d.PrefetchDirectory(part.heap, r.hash) // any heap will do, because all share one address space
		}
		r.d, r.hash = part.tableOf(db).d.For(keys[i].Hash), keys[i].Hash
		offheap.Prefetch(unsafe.Pointer(r.d))
	}
}

// Values prefetches the values of a few keys. For a value that is a hash table, it also prefetches the element named
// piece. It takes each step for all keys before the next, and skips the partitions that are locked.
func (f Prefetcher) Values(db int, keys []Key, piece []byte) {
	hints := make([]Hint, 0, 16)
	for _, k := range keys {
		hints = append(hints, f.Bucket(db, k.Hash))
	}
	for i := range hints {
		f.Record(&hints[i])
	}
	for i := range hints {
		f.Child(&hints[i])
	}
	hash := dict.Hash(piece)
	for i, k := range keys {
		hints[i] = Hint{}
		if table := f.Value(db, k); table.Exists() {
			hints[i] = table.Element(hash)
		}
	}
	for i := range hints {
		f.Record(&hints[i])
	}
}
