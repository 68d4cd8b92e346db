package keyspace

import (
	"fmt"
	"slices"
	"sync"

	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// KeyCounts counts the keys of all databases without waiting for a slow command. It remembers the
// counts of each partition, and uses them while that partition is held. It is safe for concurrent use. The
// zero value is ready.
type KeyCounts struct {
	mu         sync.Mutex
	partitions []partitionCounts
	next       int   // the partition whose times to live are sampled next
	dbs        []int // the databases that may have keys, in ascending order
}

// partitionCounts is what a partition had when it was last counted.
type partitionCounts struct {
	dbs     []DBCounts // the databases that have keys, in ascending order
	spare   []DBCounts // buffer to reuse for the next count
	watched int
}

// DBCounts describes the keys of one database, without those of hidden hash slots.
type DBCounts struct {
	DB       int
	Keys     int // including those that have expired, but are not deleted yet
	Volatile int // keys with an expiry
	Timed    int // keys whose values have parts that expire
	// Arrays and PathHashes count the keys of these types, including those of hidden hash slots.
	Arrays, PathHashes int64

	ttlSum, ttlSamples int64
}

// AverageTTL estimates the mean time to live of the volatile keys, in milliseconds.
func (d DBCounts) AverageTTL() int64 { return d.ttlSum / max(d.ttlSamples, 1) }

func (d *DBCounts) add(o DBCounts) {
	d.Keys += o.Keys
	d.Volatile += o.Volatile
	d.Timed += o.Timed
	d.Arrays += o.Arrays
	d.PathHashes += o.PathHashes
	d.ttlSum += o.ttlSum
	d.ttlSamples += o.ttlSamples
}

// Totals returns the databases that have keys, in ascending order, and the number of watched keys.
func (c *KeyCounts) Totals() (dbs []DBCounts, watched int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	lists := make([][]DBCounts, len(c.partitions))
	for i, s := range c.partitions {
		watched += s.watched
		lists[i] = s.dbs
	}
	all := slices.Concat(lists...)
	slices.SortFunc(all, func(a, b DBCounts) int { return a.DB - b.DB })
	dbs = all[:0]
	for _, d := range all {
		if last := len(dbs) - 1; last >= 0 && dbs[last].DB == d.DB {
			dbs[last].add(d)
		} else {
			dbs = append(dbs, d)
		}
	}
	return slices.DeleteFunc(dbs, func(d DBCounts) bool { return d.Keys == 0 }), watched
}

// Update counts the partitions one at a time, and reports whether it has skipped any because they are stalled. t has
// locked all partitions or none.
//
// Sampling the times to live costs far more than counting. So each call does that in only one of the partitions that
// have volatile keys, and they take turns.
func (c *KeyCounts) Update(t *Txn) (skipped bool) {
	if t.ks.AreLoopsResumed() && !t.Locks.All() {
		return true // a slow global transaction is in the middle of its changes
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.partitions == nil {
		c.partitions = make([]partitionCounts, len(t.ks.partitions))
	}
	c.dbs = t.ks.populated[allKeys].sorted(c.dbs)
	near, _ := slices.BinarySearch(c.dbs, preallocatedDBs)
	first, sample := c.next, true
	for n := range c.partitions {
		i := (first + n) & (len(c.partitions) - 1) // the number of partitions is a power of two
		part, counts := t.ks.partitions[i], &c.partitions[i]
		if t.Locks.All() {
			part.count(t, c.dbs[:near], counts, sample)
		} else if stall := part.mu.LockUnlessStalled(); !stall.Exists() {
			part.count(t, c.dbs[:near], counts, sample)
			part.mu.Unlock()
		} else {
			skipped = true
		}
		if sample && slices.ContainsFunc(counts.dbs, func(d DBCounts) bool { return d.Volatile > 0 }) {
			c.next, sample = i+1, false
		}
	}
	return skipped
}

// count recounts the keys of the partition into s. Unless sample is set, it keeps the previous TTL samples. near
// are the preallocated databases that may have keys.
func (part *partition) count(t *Txn, near []int, s *partitionCounts, sample bool) {
	last, dbs := s.dbs, s.spare[:0]
	add := func(db int, tb *table) {
		if tb.d.Len() == 0 {
			return
		}
		d := DBCounts{DB: db, Keys: tb.d.Len(), Volatile: tb.d.Expires(), Timed: tb.d.Timed()}
		part.subtractHidden(t.ks, tb, &d)
		d.Arrays, d.PathHashes = tb.counts.arrays, tb.counts.pathHashes
		for len(last) > 0 && last[0].DB < db {
			last = last[1:]
		}
		switch {
		case d.Volatile == 0:
		case sample:
			part.sampleTTLs(t, tb, &d)
		case len(last) > 0 && last[0].DB == db:
			d.ttlSum, d.ttlSamples = last[0].ttlSum, last[0].ttlSamples
		}
		dbs = append(dbs, d)
	}
	for _, db := range near {
		add(db, part.tables[db])
	}
	for _, f := range part.far {
		add(f.db, f.tb)
	}
	s.dbs, s.spare, s.watched = dbs, s.dbs, part.watched.Len()
}

func (part *partition) subtractHidden(ks *Keyspace, tb *table, d *DBCounts) {
	if ks.hidden == nil {
		return
	}
	for slot := range ks.hidden.All() {
		if ks.partitionOf(uint64(slot)) == part {
			hidden := tb.d.For(uint64(slot))
			d.add(DBCounts{Keys: -hidden.Len(), Volatile: -hidden.Expires(), Timed: -hidden.Timed()})
		}
	}
}

// ttlBuckets is how many buckets of a table an estimate looks at.
const ttlBuckets = 8

// sampleTTLs adds the times to live of a random sample of tb's keys to d.
func (part *partition) sampleTTLs(t *Txn, tb *table, d *DBCounts) {
	var room [128]offheap.Ref
	refs, pos := room[:0], t.random.Uint64()
	for range ttlBuckets {
		refs, pos = tb.d.Scan(part.heap, pos, refs)
	}
	for _, r := range refs {
		if rec := dict.At(part.heap, r); rec.HasExpiry() {
			d.ttlSum += max(rec.Expiry().MillisSince(t.now), 0)
			d.ttlSamples++
		}
	}
}

// Inventory counts keys, expired ones included, and among them those that only some versions of RDB can hold.
type Inventory struct {
	Keys       int64
	Timed      int64 // keys whose values have expiring parts, such as hash fields
	Arrays     int64
	PathHashes int64
}

// Inventory counts the keys of all databases, except those of a Staging.
func (g Global) Inventory() (c Inventory) {
	for _, part := range g.t.ks.partitions {
		for _, tb := range part.visibleFrom(0) {
			c.Keys += int64(tb.d.Len())
			c.Timed += int64(tb.d.Timed())
			c.Arrays += tb.counts.arrays
			c.PathHashes += tb.counts.pathHashes
		}
	}
	return c
}

// typeCounts is the part of an Inventory that the dict of a table does not keep.
type typeCounts struct{ arrays, pathHashes int64 }

// add counts a value that enters the table with n = 1, and one that leaves it with n = -1.
func (c *typeCounts) add(kind dict.Kind, n int64) {
	switch kind {
	case value.KindArray:
		c.arrays += n
	case value.KindPathHash:
		c.pathHashes += n
	}
}

// checkCounts compares the counts of tb with its records.
func (part *partition) checkCounts(tb *table) error {
	var found typeCounts
	part.each(tb, nil, func(o value.Object) { found.add(o.Rec.Kind(), 1) })
	if found != tb.counts {
		return fmt.Errorf("it counts %+v, and holds %+v", tb.counts, found)
	}
	return nil
}
