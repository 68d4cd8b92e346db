package keyspace

import (
	"slices"
	"sync"

	"sigrun/internal/base/rng"
	"sigrun/internal/ds/dict"
	"sigrun/internal/sys/offheap"
)

// Census counts the keys of all databases without waiting for a slow command. It remembers the
// counts of each shard, and uses them while that shard is held. It is safe for concurrent use. The
// zero value is ready.
type Census struct {
	mu     sync.Mutex
	shards []shardCensus
}

// shardCensus is what a shard had when it was last counted.
type shardCensus struct {
	dbs     []DatabaseCount // those with keys
	watched int
}

// DatabaseCount describes the keys of one database, without those of hidden hash slots.
type DatabaseCount struct {
	DB       int
	Keys     int // including those that have expired, but are not deleted yet
	Volatile int // keys with an expiry
	Timed    int // keys whose values have parts that expire

	ttlSum, ttlSamples int64
}

// AverageTTL estimates the mean time to live of the volatile keys, in milliseconds.
func (d DatabaseCount) AverageTTL() int64 { return d.ttlSum / max(d.ttlSamples, 1) }

func (d *DatabaseCount) add(o DatabaseCount) {
	d.Keys += o.Keys
	d.Volatile += o.Volatile
	d.Timed += o.Timed
	d.ttlSum += o.ttlSum
	d.ttlSamples += o.ttlSamples
}

// Update counts the shards that are free, or all if t has locked all. The owner of t holds its gate
// or observes. Without sample, it keeps the last estimates of the times to live.
func (c *Census) Update(t *Txn, sample bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.shards == nil {
		c.shards = make([]shardCensus, len(t.ks.shards))
	}
	if t.ks.Gates.lent.Load() && !t.Locks.all {
		return // the data is half changed
	}
	for i, sh := range t.ks.shards {
		switch {
		case t.Locks.all:
			c.shards[i].count(t, sh, sample)
		case sh.mu.TryLock():
			c.shards[i].count(t, sh, sample)
			sh.mu.Unlock()
		}
	}
}

func (s *shardCensus) count(t *Txn, sh *shard, sample bool) {
	var room [4]DatabaseCount
	dbs := room[:0]
	for slot := range len(sh.tables) + len(sh.fresh) {
		tb := sh.tableAt(slot)
		if tb.d.Len() == 0 {
			continue
		}
		d := DatabaseCount{DB: t.ks.Number(slot), Keys: tb.d.Len(), Volatile: tb.d.Expires(), Timed: tb.d.Timed()}
		d.subtractHidden(t.ks, sh, tb)
		if sample {
			d.sampleTTLs(sh, tb, t.random, t.now)
		} else if i := slices.IndexFunc(s.dbs, d.sameDB); i >= 0 {
			d.ttlSum, d.ttlSamples = s.dbs[i].ttlSum, s.dbs[i].ttlSamples
		}
		dbs = append(dbs, d)
	}
	s.dbs, s.watched = append(s.dbs[:0], dbs...), len(sh.watched)
}

func (sh *shard) tableAt(slot int) *table {
	if slot < len(sh.tables) {
		return sh.tables[slot]
	}
	return sh.fresh[slot-len(sh.tables)]
}

func (d *DatabaseCount) sameDB(o DatabaseCount) bool { return o.DB == d.DB }

func (d *DatabaseCount) subtractHidden(ks *Keyspace, sh *shard, tb *table) {
	if ks.hidden == nil {
		return
	}
	for slot := range ks.hidden.All() {
		if _, home := ks.shardOf(uint64(slot)); home == sh {
			part := tb.d.For(uint64(slot))
			d.add(DatabaseCount{Keys: -part.Len(), Volatile: -part.Expires(), Timed: -part.Timed()})
		}
	}
}

// ttlBuckets is how many buckets of a table an estimate looks at.
const ttlBuckets = 8

func (d *DatabaseCount) sampleTTLs(sh *shard, tb *table, random *rng.Source, now int64) {
	if d.Volatile == 0 {
		return
	}
	var room [64]offheap.Ref
	pos := random.Uint64()
	for range ttlBuckets {
		var refs []offheap.Ref
		refs, pos = tb.d.Scan(sh.heap, pos, room[:0])
		for _, ref := range refs {
			if rec := dict.At(sh.heap, ref); rec.HasExpiry() {
				d.ttlSum += max(rec.Expiry()-now, 0)
				d.ttlSamples++
			}
		}
	}
}

// Totals returns the databases that have keys, in ascending order, and the number of watched keys.
func (c *Census) Totals() (dbs []DatabaseCount, watched int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	byDB := func(d DatabaseCount, db int) int { return d.DB - db }
	for _, s := range c.shards {
		watched += s.watched
		for _, d := range s.dbs {
			i, found := slices.BinarySearchFunc(dbs, d.DB, byDB)
			if !found {
				dbs = slices.Insert(dbs, i, DatabaseCount{DB: d.DB})
			}
			dbs[i].add(d)
		}
	}
	return slices.DeleteFunc(dbs, func(d DatabaseCount) bool { return d.Keys == 0 }), watched
}
