package keyspace

import (
	"sigrun/internal/base/event"
	"sigrun/internal/base/rng"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/sys/offheap"
)

// A full cache has to find the keys that are least worth keeping. An exact order, such as an LRU list, would cost two
// links in each record and an update on each read. So, as in Valkey, a record has only 24 bits about its use (package
// eviction). The Evictor samples a few keys of each database, keeps the best candidates of all samples in a pool, and
// evicts the best of those. It locks one shard at a time, so a candidate is only a name that it has to look up again.
//
// Eviction stops while a slow command holds a shard. The obvious alternative is to skip that shard. But then the other
// shards would pay for all that is written meanwhile. A union of 60 keys leaves about five of 32 shards free, and those
// would soon lose even their hottest keys. The caller learns of the stall, and decides whether writes wait for it.

// Evictor chooses and deletes the keys to evict. It is not safe for concurrent use.
type Evictor struct {
	// Stall is the slow command that has stopped the last call of Evict, if any.
	Stall event.Event

	pool   eviction.Pool
	random *rng.Source
	refs   []offheap.Ref
	nextDB int
	quiet  []uint8 // by database: how many more samples skip it
}

// quietSamples is how many samples skip a database that had no evictable key. Most databases have
// none, and checking one costs as much as an eviction.
const quietSamples = 64

// NewEvictor returns an evictor for one owner.
func NewEvictor() *Evictor { return &Evictor{random: rng.NewRandom()} }

// Hashes is a set of keys by their Key.Hash, in all databases.
type Hashes map[uint64]bool

// Evict deletes one key as the policy says. It returns the bytes freed, including those in indexes,
// or 0 if no key may be evicted or Stall exists. It spares the keys in except, which may be nil. The
// owner of t holds its gate and has no shard locked.
func (e *Evictor) Evict(t *Txn, except Hashes) int64 {
	p := t.ks.Policy()
	defer t.selectSlot(t.db)
	if e.Stall.Fired() {
		e.Stall = t.ks.Gates.ShardStall()
	}
	for tries := 0; tries < 100 && !e.Stall.Exists(); tries++ {
		if !e.sample(t, p) {
			clear(e.quiet) // a skipped database may have keys by now
			if !e.sample(t, p) {
				return 0
			}
		}
		for c, ok := e.pool.Pop(); ok; c, ok = e.pool.Pop() {
			indexed := t.ks.otherUsed.Load()
			size := int64(0)
			if !except[c.Hash] {
				size = e.take(t, p, c)
			}
			if size > 0 {
				return size + max(0, indexed-t.ks.otherUsed.Load())
			}
			if p.Random() || e.Stall.Exists() {
				break
			}
		}
	}
	return 0
}

// lock locks sh and reports true, unless this or an earlier shard was stalled.
func (e *Evictor) lock(t *Txn, sh *shard) bool {
	if !e.Stall.Exists() {
		e.Stall = t.Locks.LockShardUnlessStalled(sh.index)
	}
	return !e.Stall.Exists()
}

// take evicts candidate c if it is still there.
func (e *Evictor) take(t *Txn, p eviction.Policy, c eviction.Candidate) int64 {
	t.db = c.DB
	if sh := t.ks.shardOf(c.Hash); !e.lock(t, sh) {
		return 0
	}
	defer t.Unlock()
	k := Key{B: c.Key, Hash: c.Hash}
	var l location
	evictable := !t.Hidden(k.B) && t.find(k, &l) && (!p.Volatile() || l.object().Rec.HasExpiry())
	if !evictable { // it has changed since it was sampled
		return 0
	}
	before := l.sh.heap.Used()
	later := int64(0) // what the trash will free counts now, or the caller would evict further keys for it
	if o := l.object(); lazily(o) {
		later = int64(o.Class().Outside(o))
	}
	t.vanish(&l, k, Evicted)
	return before - l.sh.heap.Used() + later
}

// sample looks at some keys of each database and reports whether there were any. It fails at a stall.
func (e *Evictor) sample(t *Txn, p eviction.Policy) (any bool) {
	if p.Random() {
		e.pool.Clear()
	}
	ks := t.ks
	if len(e.quiet) < ks.dbs {
		e.quiet = make([]uint8, ks.dbs)
	}
	want := ks.policy.Samples()
	if p.Random() {
		want = 1
	}
	for range ks.dbs {
		t.db = e.nextDB
		e.nextDB = (e.nextDB + 1) % ks.dbs
		if e.quiet[t.db] > 0 {
			e.quiet[t.db]--
			continue
		}
		start := e.pickShard(ks)
		got := 0
		for i := 0; i < len(ks.shards) && got == 0; i++ {
			got = e.sampleShard(t, p, (start+i)%len(ks.shards), want)
		}
		if e.Stall.Exists() {
			return false
		}
		if got == 0 {
			e.quiet[t.db] = quietSamples
		}
		any = any || got > 0
		if any && p.Random() {
			break
		}
	}
	return any
}

// pickShard returns a random shard. Hash tags can fill shards unevenly, and then the keys of a
// small one must not be sampled more often than others.
func (e *Evictor) pickShard(ks *Keyspace) int {
	if !ks.slotted {
		return int(e.random.Uint64n(uint64(len(ks.shards))))
	}
	n := int64(e.random.Uint64n(uint64(max(ks.UsedFor(offheap.Records), 1))))
	for i, sh := range ks.shards {
		n -= sh.heap.UsedFor(offheap.Records)
		if n < 0 {
			return i
		}
	}
	return 0
}

// sampleShard offers some keys of one shard to the pool and returns how many.
func (e *Evictor) sampleShard(t *Txn, p eviction.Policy, shard, want int) (got int) {
	sh := t.ks.shards[shard]
	if !e.lock(t, sh) {
		return 0
	}
	defer t.Unlock()
	d := sh.tables[t.db].d.Pick(e.random, p.Volatile(), sh.partitionsOf(t.ks, t.ks.hidden, false))
	if d == nil {
		return 0
	}
	pos := e.random.Uint64()
	for buckets := 0; got < want && buckets < 64+d.Len(); buckets++ {
		if p.Volatile() && !d.Volatile(sh.heap, pos) {
			pos = e.random.Uint64()
			continue
		}
		e.refs, pos = d.Scan(sh.heap, pos, e.refs[:0])
		e.shuffle() // or the last records of a bucket would rarely be sampled
		for _, r := range e.refs {
			rec := dict.At(sh.heap, r)
			if got == want {
				break
			}
			if p.Volatile() && !rec.HasExpiry() {
				continue
			}
			got++
			e.offer(t, p, rec)
		}
	}
	return got
}

func (e *Evictor) shuffle() {
	for i := len(e.refs) - 1; i > 0; i-- {
		j := int(e.random.Uint64n(uint64(i + 1)))
		e.refs[i], e.refs[j] = e.refs[j], e.refs[i]
	}
}

// offer puts r into the pool if it is a better candidate than the worst there.
func (e *Evictor) offer(t *Txn, p eviction.Policy, r dict.Rec) {
	score := t.access.Score(p, r)
	if e.pool.Wants(score) {
		e.pool.Add(eviction.Candidate{Score: score, DB: t.db, Hash: KeyOf(r.Key()).Hash, Key: r.Key()})
	}
}

// SetPolicy changes how keys are chosen for eviction; see eviction.Settings.Set.
func (ks *Keyspace) SetPolicy(p eviction.Policy, samples, logFactor, decay int) {
	ks.policy.Set(p, samples, logFactor, decay)
}

// Policy is the current policy.
func (ks *Keyspace) Policy() eviction.Policy { return ks.policy.Policy() }

// Access interprets the access bits of records, as of t's frozen time.
func (t *Txn) Access() *eviction.Clock { return &t.access }

// renew notes a change of k, under an LRM policy. A key that is being created is new anyway.
func (t *Txn) renew(k Key) {
	if o, exists := t.LookupRaw(k); exists {
		o.Rec.SetAccess(t.access.Fresh())
	}
}

// SetIdle sets the last access of k to that many seconds ago. It does nothing under an LFU policy.
func (t *Txn) SetIdle(k Key, seconds int64) {
	var l location
	if t.find(k, &l) {
		t.access.SetIdle(l.object().Rec, seconds)
	}
}

// SetFrequency sets the counter of k. It does nothing unless the policy is LFU.
func (t *Txn) SetFrequency(k Key, counter uint8) {
	var l location
	if t.find(k, &l) {
		t.access.SetFrequency(l.object().Rec, counter)
	}
}
