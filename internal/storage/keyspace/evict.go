package keyspace

import (
	"cmp"
	"slices"

	"sigrun/internal/base/event"
	"sigrun/internal/base/rng"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// A full cache has to find the keys that are least worth keeping. An exact order, such as an LRU list, would cost two
// links in each record and an update on each read. So, as in Valkey, a record has only 24 bits about its use (package
// eviction). The Evictor samples a few keys of each database, keeps the best candidates of all samples in a pool, and
// evicts the best of those. It locks one partition at a time, so a candidate is only a name that it has to look up
// again.
//
// The cost of a sample is its cache misses: first a bucket, then each record. So the bucket is chosen and prefetched
// one sample ahead, and all of its records are loaded at once. A bucket usually has more records than maxmemory-samples
// asks for. The surplus counts towards the next eviction, which then may not need a sample of its own.
//
// Eviction stops while a slow command holds a partition. The obvious alternative is to skip that partition. But then
// the other partitions would pay for all that is written meanwhile. A union of 60 keys leaves about five of 32
// partitions free, and those would soon lose even their hottest keys. The caller learns of the stall, and decides
// whether writes wait for it.
//
// A cold key frees only its short record, so the Evictor looks for other keys while the cold ones take little memory
// (SparedBytes). The samples may miss a few large keys among many cold ones, which is no reason to refuse a write. So a
// failed search ends with a cold key after all, unless the memory is full of data that the policy may not evict.

// Evictor chooses and deletes the keys to evict. It is not safe for concurrent use.
type Evictor struct {
	// Share has the keys that Evict may delete. It is the Rest while it is nil.
	Share *Share
	// Stall exists if a slow command stopped the last call of Evict or AwaitCommands. It fires when that command
	// releases the partition.
	Stall event.Event
	// SparedBytes makes Evict avoid cold keys while their records together take no more memory than this.
	SparedBytes int64

	random *rng.Source
	refs   []offheap.Ref
	sizes  partitionSizes

	*selection // of Share
	selections map[*Share]*selection
	shares     *shares // Keyspace.shares, when selections was empty
}

// selection is how far an Evictor has come in choosing among the keys of one Share.
type selection struct {
	share    *Share
	pool     eviction.Pool
	nextDB   int    // under a random policy, the databases take turns
	nextHash uint64 // selects the bucket of the next sample
	// sampled is the number of keys per database sampled in advance. Each eviction uses up maxmemory-samples of them.
	sampled  int
	rotation rotation
	failedAt int64 // Share.Used when Evict last found only spared keys
}

// NewEvictor returns an Evictor for use by one goroutine at a time.
func NewEvictor() *Evictor { return &Evictor{random: rng.NewRandom()} }

// Hashes is a set of keys by their Key.Hash, in all databases.
type Hashes map[uint64]bool

// Evict deletes one key, chosen by the eviction policy. It returns the bytes freed, including those in indexes, or 0 if
// no key can be evicted or a slow command is in the way (see Stall). It spares the keys in except, which may be nil.
// The caller holds its worker lock and has no partition locked.
func (e *Evictor) Evict(t *Txn, except Hashes) int64 {
	defer t.Select(t.db)
	e.turnTo(cmp.Or(e.Share, t.ks.Rest))
	tries, used := maxTries, e.share.Used()
	if used == e.failedAt {
		tries = 1 // a server that refuses writes calls Evict for its reads too
	}
	freed := e.search(t, except, e.SparedBytes, tries)
	switch {
	case freed > 0 || e.SparedBytes == 0 || e.Stall.Exists():
		return freed
	case !e.share.Policy().Volatile() || e.hasResidentVolatileKeys(t):
		return e.search(t, except, 0, maxTries)
	}
	e.failedAt = used
	return 0
}

func (e *Evictor) turnTo(s *Share) {
	if shares := s.ks.shares.Load(); shares != e.shares { // or the Shares that are gone would stay in memory
		e.shares, e.selections, e.selection = shares, map[*Share]*selection{}, nil
	}
	if e.selection != nil && e.share == s {
		return
	}
	if e.selections[s] == nil {
		e.selections[s] = &selection{share: s}
	}
	e.selection = e.selections[s]
}

// maxTries is how many samples Evict takes before it gives up.
const maxTries = 100

// hasResidentVolatileKeys reports whether more keys have an expiry than are cold, so that one of them is in memory.
func (e *Evictor) hasResidentVolatileKeys(t *Txn) bool {
	keys := 0
	for _, db := range e.share.populated[volatileKeys].dbs() {
		for i := range db.partitionsFrom(0) {
			if part := t.ks.partitions[i]; e.lock(t, part) {
				keys += part.tableOf(db.number).d.Expires()
				t.Unlock()
			}
		}
	}
	return int64(keys) > e.share.coldKeys()
}

func (s *Share) coldKeys() int64 { return s.Total().Load(offheap.ColdValues) }

// isSpared reports whether o is cold, and all cold keys would fit into sparedBytes if they had the size of o's record.
func (s *Share) isSpared(o value.Object, sparedBytes int64) bool {
	return o.Cold() && int64(o.Rec.Size())*s.coldKeys() <= sparedBytes
}

// search evicts the first candidate that it may, from up to the given number of samples.
func (e *Evictor) search(t *Txn, except Hashes, sparedBytes int64, tries int) int64 {
	p, samples := e.share.Policy(), t.ks.settings.Samples()
	if e.Stall.Fired() {
		e.Stall = t.ks.PartitionStall()
	}
	for try := 0; try < tries && !e.Stall.Exists(); try++ {
		if try > 0 || p.Random() {
			e.sampled = 0 // no candidate of the earlier samples is left
		}
		if e.sampled < samples && !e.sample(t, p) {
			return 0
		}
		e.sampled = max(e.sampled-samples, 0)
		for c, ok := e.pool.Pop(); ok; c, ok = e.pool.Pop() {
			indexed := e.share.Total().Load(offheap.Other)
			size := int64(0)
			if !except[c.Hash] {
				size = e.take(t, p, c, sparedBytes)
			}
			if size > 0 {
				return size + max(0, indexed-e.share.Total().Load(offheap.Other))
			}
			if p.Adaptive() {
				e.readmit(t, c)
			}
			if p.Random() || e.Stall.Exists() {
				break
			}
		}
	}
	return 0
}

// AwaitCommands waits for in-flight commands by locking each partition in turn. If a slow command holds one, it returns
// false, and e.Stall fires when that command ends. The caller holds its worker lock and has no partition locked.
func (e *Evictor) AwaitCommands(t *Txn) bool {
	e.Stall = event.Event{}
	for _, part := range t.ks.partitions {
		if !e.lock(t, part) {
			return false
		}
		t.Unlock()
	}
	return true
}

// lock locks part and returns true, unless a slow command holds it or e.Stall is already set.
func (e *Evictor) lock(t *Txn, part *partition) bool {
	if !e.Stall.Exists() {
		e.Stall = t.Locks.LockPartitionUnlessStalled(part.index)
	}
	return !e.Stall.Exists()
}

// take evicts candidate c unless it is spared, or has been deleted or used since it was sampled.
func (e *Evictor) take(t *Txn, p eviction.Policy, c eviction.Candidate, sparedBytes int64) int64 {
	t.db = c.DB
	if part := t.ks.partitionOf(c.Hash); !e.lock(t, part) {
		return 0
	}
	defer t.Unlock()
	k := Key{B: c.Key, Hash: c.Hash}
	var l location
	// The settings may have changed since the sample.
	isStillOurs := t.Share() == e.share && e.share.Policy() == p
	evictable := isStillOurs && !t.Hidden(k.B) && t.find(k, &l) && (!p.Volatile() || l.object().Rec.HasExpiry())
	if !evictable || e.share.isSpared(l.object(), sparedBytes) || t.access.Score(p, l.object().Rec) < c.Score {
		return 0
	}
	if a := l.tb.adaptive; a != nil && a.IsRecent(k.Hash) {
		return 0
	}
	e.share.Room.NoteVictim(t.inSteadyUse(k, l.object()))
	before := l.part.heap.Used()
	// Count the bytes that will be freed in the background, or the caller would evict more keys to make up for them.
	later := int64(0)
	if o := l.object(); lazily(o) {
		later = int64(o.Class().Outside(o))
	}
	t.expireOrEvict(&l, k, Evicted)
	return before - l.part.heap.Used() + later
}

// sample offers some keys of each database to the pool, or just one key under a random policy. It returns false if it
// finds no key, or meets a partition that a slow command holds.
func (e *Evictor) sample(t *Txn, p eviction.Policy) bool {
	if p.Adaptive() {
		return e.rotate(t, p)
	}
	if p.Random() {
		e.pool.Clear()
	}
	dbs := e.share.populated[scopeOf(p)].dbs()
	hash, fewest := e.nextHash, 0
	e.nextHash = e.random.Uint64()
	for i := range dbs {
		if i >= preallocatedDBs && fewest > 0 { // the next sample goes on from here
			break
		}
		e.nextDB = (e.nextDB + 1) % len(dbs)
		got := e.sampleDatabase(t, p, dbs[e.nextDB], hash)
		switch {
		case e.Stall.Exists():
			return false
		case got > 0 && p.Random():
			return true
		case got > 0 && (fewest == 0 || got < fewest):
			fewest = got
		}
	}
	e.sampled += fewest
	return fewest > 0
}

// sampleDatabase samples the partition that a random hash selects, or else the next one that has evictable keys of db.
// It returns the number of keys.
func (e *Evictor) sampleDatabase(t *Txn, p eviction.Policy, db *populatedDB, hash uint64) int {
	ks := t.ks
	t.db = db.number
	first := ks.PartitionOf(hash)
	if ks.slotted {
		first = e.sizes.pick(t, e.random)
	} else {
		ks.Prefetcher().Bucket(db.number, e.nextHash)
	}
	for i := range db.partitionsFrom(first) {
		if got := e.samplePartition(t, p, ks.partitions[i], hash<<ks.partitionBits); got > 0 || e.Stall.Exists() {
			return got
		}
	}
	return 0
}

// samplePartition offers the keys of whole buckets to the pool, from position pos on, and returns how many.
func (e *Evictor) samplePartition(t *Txn, p eviction.Policy, part *partition, pos uint64) (got int) {
	if !e.lock(t, part) {
		return 0
	}
	defer t.Unlock()
	subtables, visible := &part.selected(t).d, part.subtablesOf(t.ks, t.ks.hidden, false)
	d := subtables.Pick(e.random, p.Volatile(), visible)
	if d == nil {
		t.forgetIfEmpty(part, scopeOf(p))
		return 0
	}
	t.use(part, part.selected(t).account)
	want := t.ks.settings.Samples()
	for buckets := 0; got < want && buckets < 64+d.Len(); buckets++ {
		if p.Volatile() && !d.Volatile(part.heap, pos) {
			pos = e.random.Uint64()
			continue
		}
		e.refs, pos = d.Scan(part.heap, pos, e.refs[:0])
		for _, r := range e.refs {
			dict.PrefetchRef(part.heap, r)
		}
		if p.Volatile() {
			e.refs = slices.DeleteFunc(e.refs, func(r offheap.Ref) bool { return !dict.At(part.heap, r).HasExpiry() })
		}
		if p.Random() && len(e.refs) > 0 {
			e.offer(t, p, dict.At(part.heap, e.refs[e.random.Uint64n(uint64(len(e.refs)))]))
			return 1
		}
		for _, r := range e.refs {
			e.offer(t, p, dict.At(part.heap, r))
		}
		got += len(e.refs)
		if pos == 0 && got < want { // a hash slot may have fewer keys than one sample needs
			d = subtables.Pick(e.random, p.Volatile(), visible)
		}
	}
	return got
}

// partitionSizes picks partitions in proportion to the size of their records. In a cluster, hash tags can fill the
// partitions unevenly, and the keys of a small partition must not be sampled more often than others.
type partitionSizes struct {
	ends   []uint64 // running total of the record bytes, indexed by partition
	picks  int      // how many more picks may use ends
	second int64    // the Unix time at which ends was measured
}

// pick returns a random partition. One measurement serves as many picks as there are partitions, within one second.
func (s *partitionSizes) pick(t *Txn, random *rng.Source) int {
	if s.picks == 0 || s.second != t.now.Unix() {
		s.ends, s.picks, s.second = s.ends[:0], len(t.ks.partitions), t.now.Unix()
		sum := uint64(0)
		for _, part := range t.ks.partitions {
			sum += uint64(max(part.heap.UsedFor(offheap.Records), 1))
			s.ends = append(s.ends, sum)
		}
	}
	s.picks--
	i, _ := slices.BinarySearch(s.ends, 1+random.Uint64n(s.ends[len(s.ends)-1]))
	return i
}

// offer puts r into the pool if it is a better candidate than the worst there.
func (e *Evictor) offer(t *Txn, p eviction.Policy, r dict.Rec) {
	score := t.access.Score(p, r)
	if e.pool.Wants(score) {
		e.pool.Add(eviction.Candidate{Score: score, DB: t.db, Hash: KeyOf(r.Key()).Hash, Key: r.Key()})
	}
}

// Access interprets the access bits of the record that t has found last, as of t's frozen time.
func (t *Txn) Access() *eviction.Clock { return &t.access }

// renew resets the idle time of k when it is modified under an LRM policy. A key that is still being created needs no
// reset.
func (t *Txn) renew(k Key) {
	if o, exists := t.LookupRaw(k); exists {
		t.access.SetIdle(o.Rec, 0)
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
