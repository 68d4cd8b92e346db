package keyspace

import (
	"fmt"
	"slices"
	"sync"

	"sigrun/internal/base/clock"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// KeyCounts counts the keys of all databases without waiting for a slow command. It remembers the counts, and an update
// visits only the tables that have changed. The keyspace notes those once, so it can have only one KeyCounts. It is
// safe for concurrent use. The zero value is ready.
type KeyCounts struct {
	mu         sync.Mutex
	partitions []partitionCounts
	dbs        dbMap[DBCounts] // the sums of table.reported, unless they are zero
	sum        DBCounts        // over dbs
	now        clock.UnixMilli // of the last update
}

// partitionCounts is what a partition had when it was last counted.
type partitionCounts struct {
	watched       int
	hiddenVersion uint64
}

// census is what KeyCounts has yet to learn of a partition, whose lock guards it.
type census struct {
	changed []*table    // visible tables that may differ from table.reported
	gone    []*DBCounts // what tables had reported before they left their database
}

// note notes that the counts or the expiries of tb change before its partition is unlocked.
func (c *census) note(tb *table) {
	if tb.changedIndex < 0 && tb.visible {
		tb.changedIndex = len(c.changed)
		c.changed = append(c.changed, tb)
	}
}

// drop notes that tb has left its database.
func (c *census) drop(tb *table) {
	if i, last := tb.changedIndex, len(c.changed)-1; i >= 0 {
		c.changed[i] = c.changed[last]
		c.changed[i].changedIndex = i
		c.changed, tb.changedIndex = slices.Delete(c.changed, last, last+1), -1
	}
	if tb.reported != nil {
		c.gone, tb.reported = append(c.gone, tb.reported), nil
	}
}

// DBCounts describes the keys of one database, without those of hidden hash slots.
type DBCounts struct {
	DB       int
	Keys     int // including those that have expired, but are not deleted yet
	Volatile int // keys with an expiry
	Timed    int // keys whose values have parts that expire
	// Arrays and PathHashes count the keys of these types, including those of hidden hash slots.
	Arrays, PathHashes int64

	// The expiry times of a sample of keys add up to timeHigh<<32 + timeLow, because two far ones would overflow one
	// word. In a result of Totals they count from the last update.
	timeHigh, timeLow, samples int64
}

// AverageTTL estimates the mean time to live of the volatile keys, in milliseconds.
func (d DBCounts) AverageTTL() int64 {
	n := max(d.samples, 1)
	high, remainder := d.timeHigh/n, d.timeHigh%n // a long division, one word at a time
	low := (remainder<<32 + d.timeLow) / n
	return max(high<<32+low, 0)
}

// add adds o to d if sign is 1, and subtracts it if sign is -1.
func (d *DBCounts) add(o *DBCounts, sign int) {
	d.Keys += sign * o.Keys
	d.Volatile += sign * o.Volatile
	d.Timed += sign * o.Timed
	d.Arrays += int64(sign) * o.Arrays
	d.PathHashes += int64(sign) * o.PathHashes
	d.timeHigh += int64(sign) * o.timeHigh
	d.timeLow += int64(sign) * o.timeLow
	d.samples += int64(sign) * o.samples
}

// Totals returns the databases that have keys, in ascending order, and the number of watched keys.
func (c *KeyCounts) Totals() (dbs []DBCounts, watched int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.partitions {
		watched += s.watched
	}
	dbs = make([]DBCounts, 0, c.dbs.len())
	for _, d := range c.dbs.from(0) {
		if d.Keys > 0 {
			dbs = append(dbs, *d)
			dbs[len(dbs)-1].timeLow -= d.samples * int64(c.now)
		}
	}
	return dbs, watched
}

// Sum returns the number of keys in all databases, and of those with an expiry. Unlike Totals, it takes constant time.
func (c *KeyCounts) Sum() (keys, volatile int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return int64(c.sum.Keys), int64(c.sum.Volatile)
}

// Update counts the partitions one at a time, and reports whether it has skipped any because they are stalled. t has
// locked all partitions or none.
func (c *KeyCounts) Update(t *Txn) (skipped bool) {
	if t.ks.AreLoopsResumed() && !t.Locks.All() {
		return true // a slow global transaction is in the middle of its changes
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.partitions == nil {
		c.partitions = make([]partitionCounts, len(t.ks.partitions))
	}
	c.now = t.now
	for _, part := range t.ks.partitions {
		if t.Locks.All() {
			c.recount(t, part)
		} else if stall := part.mu.LockUnlessStalled(); !stall.Exists() {
			c.recount(t, part)
			part.mu.Unlock()
		} else {
			skipped = true
		}
	}
	return skipped
}

// recount takes in the census of a locked partition.
func (c *KeyCounts) recount(t *Txn, part *partition) {
	last, census := &c.partitions[part.index], &part.census
	if last.hiddenVersion != t.ks.hiddenVersion {
		for _, tb := range part.visibleFrom(0) {
			census.note(tb)
		}
	}
	*last = partitionCounts{part.watched.Len(), t.ks.hiddenVersion}
	if len(census.changed)+len(census.gone) == 0 {
		return // writing would take the cache line from the loops
	}
	for _, d := range census.gone {
		c.add(d, -1)
	}
	for _, tb := range census.changed {
		d := part.count(t, tb)
		c.add(&d, 1)
		if tb.reported == nil {
			tb.reported = new(DBCounts)
		} else {
			c.add(tb.reported, -1)
		}
		*tb.reported, tb.changedIndex = d, -1
	}
	clear(census.changed)
	census.changed, census.gone = trimmed(census.changed)[:0], nil
}

// add is DBCounts.add for the sums of d's database, and of all.
func (c *KeyCounts) add(d *DBCounts, sign int) {
	sum := c.dbs.get(d.DB)
	if sum == nil {
		sum = &DBCounts{DB: d.DB}
		c.dbs.set(d.DB, sum)
	}
	sum.add(d, sign)
	c.sum.add(d, sign)
	if *sum == (DBCounts{DB: d.DB}) {
		c.dbs.delete(d.DB)
	}
}

// count counts the keys of tb, a visible table of the locked partition.
func (part *partition) count(t *Txn, tb *table) DBCounts {
	d := DBCounts{DB: tb.db, Keys: tb.d.Len(), Volatile: tb.d.Expires(), Timed: tb.d.Timed()}
	part.subtractHidden(t.ks, tb, &d)
	d.Arrays, d.PathHashes = tb.counts.arrays, tb.counts.pathHashes
	if d.Volatile > 0 {
		part.sampleExpiries(t, tb, &d)
	}
	return d
}

func (part *partition) subtractHidden(ks *Keyspace, tb *table, d *DBCounts) {
	if ks.hidden == nil {
		return
	}
	for slot := range ks.hidden.All() {
		if ks.partitionOf(uint64(slot)) == part {
			hidden := tb.d.For(uint64(slot))
			d.add(&DBCounts{Keys: hidden.Len(), Volatile: hidden.Expires(), Timed: hidden.Timed()}, -1)
		}
	}
}

// ttlBuckets is the most buckets of a table that an estimate looks at.
const ttlBuckets = 8

// sampleExpiries adds to d the expiry times in a random bucket of tb that has some, if it finds one.
func (part *partition) sampleExpiries(t *Txn, tb *table, d *DBCounts) {
	var room [64]offheap.Ref
	pos := t.random.Uint64()
	for n := 0; n < ttlBuckets && d.samples == 0; n++ {
		var refs []offheap.Ref
		refs, pos = tb.d.Scan(part.heap, pos, room[:0])
		part.visitAll(refs, func(o value.Object) {
			if o.Rec.HasExpiry() {
				at := int64(max(o.Rec.Expiry(), t.now))
				d.timeHigh += at >> 32
				d.timeLow += int64(uint32(at))
				d.samples++
			}
		})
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
