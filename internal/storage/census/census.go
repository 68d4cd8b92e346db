// Package census keeps the counts of keys that INFO shows, shard by shard, and adds them up. keyspace.Census decides
// which shards can be counted.
package census

import (
	"slices"
	"sync"

	"sigrun/internal/base/rng"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/partition"
	"sigrun/internal/sys/offheap"
)

// Database describes the keys of one database, without those of hidden hash slots.
type Database struct {
	DB       int
	Keys     int // including those that have expired, but are not deleted yet
	Volatile int // keys with an expiry
	Timed    int // keys whose values have parts that expire

	ttlSum, ttlSamples int64
}

// AverageTTL estimates the mean time to live of the volatile keys, in milliseconds.
func (d Database) AverageTTL() int64 { return d.ttlSum / max(d.ttlSamples, 1) }

func (d *Database) add(o Database) {
	d.Keys += o.Keys
	d.Volatile += o.Volatile
	d.Timed += o.Timed
	d.ttlSum += o.ttlSum
	d.ttlSamples += o.ttlSamples
}

// Subtract leaves out the keys of a hidden hash slot.
func (d *Database) Subtract(slot *dict.Dict) {
	d.add(Database{Keys: -slot.Len(), Volatile: -slot.Expires(), Timed: -slot.Timed()})
}

// ttlBuckets is how many buckets of a table an estimate looks at.
const ttlBuckets = 8

// SampleTTLs estimates the times to live from some keys of the table that d counts. now is in Unix milliseconds.
func (d *Database) SampleTTLs(table *partition.Table, heap *offheap.Heap, random *rng.Source, now int64) {
	if d.Volatile == 0 {
		return
	}
	var room [64]offheap.Ref
	pos := random.Uint64()
	for range ttlBuckets {
		var refs []offheap.Ref
		refs, pos = table.Scan(heap, pos, room[:0])
		for _, ref := range refs {
			if rec := dict.At(heap, ref); rec.HasExpiry() {
				d.ttlSum += max(rec.Expiry()-now, 0)
				d.ttlSamples++
			}
		}
	}
}

// KeepTTLs takes the estimate of the times to live from the last count of the same shard.
func (d *Database) KeepTTLs(last *Shard) {
	if i := slices.IndexFunc(last.Databases, func(o Database) bool { return o.DB == d.DB }); i >= 0 {
		d.ttlSum, d.ttlSamples = last.Databases[i].ttlSum, last.Databases[i].ttlSamples
	}
}

// Shard is what a shard had when it was last counted.
type Shard struct {
	Databases []Database // those with keys
	Watched   int        // keys
}

// Counts has the last count of each shard. It is safe for concurrent use. The zero value is ready.
type Counts struct {
	mu     sync.Mutex
	shards []Shard
}

// Recount calls count for each of n shards. count may update s, which is valid only during the call.
func (c *Counts) Recount(n int, count func(i int, s *Shard)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.shards == nil {
		c.shards = make([]Shard, n)
	}
	for i := range c.shards {
		count(i, &c.shards[i])
	}
}

// Totals returns the databases that have keys, in ascending order, and the number of watched keys.
func (c *Counts) Totals() (dbs []Database, watched int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	byDB := func(d Database, db int) int { return d.DB - db }
	for _, s := range c.shards {
		watched += s.Watched
		for _, d := range s.Databases {
			i, found := slices.BinarySearchFunc(dbs, d.DB, byDB)
			if !found {
				dbs = slices.Insert(dbs, i, Database{DB: d.DB})
			}
			dbs[i].add(d)
		}
	}
	return slices.DeleteFunc(dbs, func(d Database) bool { return d.Keys == 0 }), watched
}
