package keyspace

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/rng"
	"sigrun/internal/storage/eviction"
)

// cacheFixture uses a keyspace as a cache of a fixed number of keys.
type cacheFixture struct {
	*fixture
	evictor *Evictor
	free    int // keys that still fit
}

func newCache(t testing.TB, slotted bool, p eviction.Policy, keys int) *cacheFixture {
	c := &cacheFixture{fixture: openFixture(t, slotted), evictor: NewEvictor(), free: keys}
	c.ks.SetPolicy(p, 5, 10, 1)
	return c
}

// use reads the keys prefix+from to prefix+(to-1), and returns the number of misses. It stores each missing key, gives
// it an expiry in a second step, and evicts if the cache is full.
func (c *cacheFixture) use(prefix string, from, to int) (misses int) {
	for i := from; i < to; i++ {
		k := KeyOf(fmt.Append(nil, prefix, i))
		c.Lock([]Key{k})
		if _, ok := c.LookupRead(k); !ok {
			c.Strings().Set(k, []byte("v"), NoExpiry)
			c.Expiry().Set(k, c.Now()+1e9)
			c.free--
			misses++
		}
		c.Unlock()
		for ; c.free < 0; c.free++ {
			if c.evictor.Evict(c.Txn, nil) == 0 {
				c.t.Fatal("nothing was evicted")
			}
		}
	}
	return misses
}

func TestAdaptiveResistsScans(t *testing.T) {
	for _, p := range []eviction.Policy{eviction.AllKeysAdaptive, eviction.VolatileAdaptive} {
		c := newCache(t, false, p, 4000)
		c.use("hot", 0, 1000)
		c.use("hot", 0, 1000)
		c.use("scan", 0, 20_000)
		if lost := c.use("hot", 0, 1000); lost > 10 {
			t.Errorf("policy %d: a scan evicted %d hot keys, want at most 10", p, lost)
		}
	}
}

// Memory has to go where it is used, however the keys are spread over databases and partitions.
func TestAdaptiveMovesMemoryBetweenTables(t *testing.T) {
	c := newCache(t, true, eviction.AllKeysAdaptive, 4000)
	c.use("abandoned", 0, 4000)
	c.use("abandoned", 0, 4000)
	misses := 0
	for round := range 20 {
		c.Select(1)
		misses = c.use("{one shard}", 0, 2500)
		c.Select(2)
		c.use("scan", 500*round, 500*(round+1))
	}
	if misses > 25 {
		t.Errorf("%d of the keys in use are missing, want at most 25", misses)
	}
}

func TestAdaptiveEvictionIsBounded(t *testing.T) {
	const keys = 5 * maxStepsWithoutVictim
	c := newCache(t, false, eviction.AllKeysAdaptive, keys)
	c.use("k", 0, keys)
	c.use("k", 0, keys)
	c.use("one more", 0, 1)
	examined := keys
	for _, part := range c.ks.partitions {
		examined -= part.tables[0].adaptive.policy.NewKeys()
	}
	if examined > maxStepsWithoutVictim+1 {
		t.Errorf("one eviction examined %d keys, want at most %d", examined, maxStepsWithoutVictim+1)
	}
}

func TestAdaptiveSparesHiddenAndPersistentKeys(t *testing.T) {
	c := newCache(t, true, eviction.VolatileAdaptive, 2000)
	c.use("{hidden}", 0, 1000)
	c.use("{visible}", 0, 500)
	var hidden hashslot.SlotSet
	hidden.Add(hashslot.Slot([]byte("hidden")))
	c.LockAll()
	c.HashSlots().Hide(hidden)
	for i := range 200 {
		c.Expiry().Set(KeyOf(fmt.Append(nil, "{visible}", i)), NoExpiry)
	}
	c.Unlock()
	for c.evictor.Evict(c.Txn, nil) > 0 {
	}
	if lost := c.use("{hidden}", 0, 1000) + c.use("{visible}", 0, 200); lost > 0 || c.Stats.Evicted != 300 {
		t.Errorf("%d keys were evicted, %d of them wrongly; want 300 and 0", c.Stats.Evicted, lost)
	}
}

// TestAdaptiveBookkeeping mixes all that can happen to a key. Check compares the policies with the records, and the
// fixture checks that their memory is returned.
func TestAdaptiveBookkeeping(t *testing.T) {
	policies := []eviction.Policy{
		eviction.AllKeysAdaptive, eviction.VolatileAdaptive, eviction.AllKeysAdaptive, eviction.VolatileAdaptive,
		eviction.AllKeysLRU, eviction.AllKeysLFU, eviction.AllKeysLRM,
	}
	for _, slotted := range []bool{false, true} {
		c, r := newCache(t, slotted, policies[0], 0), rng.New(5)
		n := func(limit int) int { return int(r.Uint64n(uint64(limit))) }
		key := func() Key { return KeyOf(fmt.Append(nil, n(600))) }
		expiry := func() clock.UnixMilli {
			return []clock.UnixMilli{NoExpiry, c.Now() + 1000, c.Now() + 1e12}[n(3)]
		}
		set := func() { c.Strings().Set(key(), []byte(strings.Repeat("v", n(99))), expiry()) }
		usual := []func(){
			set, set, set, set,
			func() { c.LookupRead(key()) },
			func() { c.Delete(key()) },
			func() { c.Expiry().Set(key(), expiry()) },
			func() { c.Rename(key(), key()) },
			func() { c.SetIdle(key(), int64(n(1<<25))) },
			func() { c.SetFrequency(key(), 9) },
			func() { c.Select(n(2)) },
		}
		// switchPolicy leaves the Txn's eviction.Clock on the old policy.
		switchPolicy := func() { c.ks.SetPolicy(policies[n(len(policies))], 5, 10, 1) }
		rare := []func(){
			switchPolicy, switchPolicy,
			func() { c.advance(time.Duration(n(2000)) * time.Hour) },
			func() { c.Global().Swap(0, 1) },
			func() { c.Global().Flush(0, false) },
		}
		for step := range 60_000 {
			c.LockAll()
			usual[n(len(usual))]()
			if step%600 == 0 {
				if err := c.Global().Check(); err != nil {
					t.Fatalf("step %d: %v", step, err)
				}
				rare[n(len(rare))]()
			}
			c.Unlock()
			if step%10 == 0 {
				c.evictor.Evict(c.Txn, nil)
			}
		}
	}
}

// withKey runs use with the key locked.
func (c *cacheFixture) withKey(name string, use func(Key)) {
	k := KeyOf([]byte(name))
	c.Lock([]Key{k})
	defer c.Unlock()
	use(k)
}

func (c *cacheFixture) acquire(k Key) { c.Strings().Set(k, []byte("owner"), c.Now()+60_000) }

func (c *cacheFixture) wantHeld(k Key) {
	if _, held := c.LookupNoTouch(k); !held {
		c.t.Errorf("%s was evicted, want it to be kept while it is among the newest keys", k.B)
	}
}

func TestAdaptiveKeepsFreshKeysWithReusedNames(t *testing.T) {
	const lock = "{a}lock"
	releases := map[string]func(c *cacheFixture, k Key){
		"delete":  func(c *cacheFixture, k Key) { c.Delete(k) },
		"expire":  func(c *cacheFixture, _ Key) { c.advance(2 * time.Minute) },
		"move":    func(c *cacheFixture, k Key) { c.Move(k, 1) },
		"persist": func(c *cacheFixture, k Key) { c.Expiry().Set(k, NoExpiry) },
	}
	for name, release := range releases {
		t.Run(name, func(t *testing.T) {
			c := newCache(t, true, eviction.VolatileAdaptive, 1000)
			for round := 0; round < 500 && !t.Failed(); round++ {
				c.withKey(lock, c.acquire)
				c.use("{a}", 10*round, 10*(round+1))
				c.withKey(lock, c.wantHeld)
				c.withKey(lock, func(k Key) { release(c, k) })
			}
		})
	}
}

// Each case stores 50 keys that clients use as locks in a full cache. They must outlast the next 400 new keys.
func TestAdaptiveKeepsTheNewestKeys(t *testing.T) {
	const keys = 2000
	eachLock := func(c *cacheFixture, use func(Key)) {
		for i := range 50 {
			c.withKey(fmt.Sprint("{a}lock", i), use)
		}
	}
	cases := map[string]func(c *cacheFixture){
		"beside short-lived keys": func(c *cacheFixture) {
			c.use("{a}", 0, keys)
			eachLock(c, c.acquire)
			for range 2 * keys {
				c.withKey("{a}brief", c.acquire)
				c.withKey("{a}brief", func(k Key) { c.Delete(k) })
			}
		},
		"among hot keys": func(c *cacheFixture) {
			c.use("{a}", 0, keys)
			eachLock(c, c.acquire)
			for range 100 {
				for i := range keys {
					c.withKey(fmt.Sprint("{a}", i), func(k Key) { c.LookupRead(k) })
				}
				c.evictor.Evict(c.Txn, nil)
			}
		},
		"after a failover": func(c *cacheFixture) {
			c.Begin(Replay)
			c.use("{a}", 0, keys)
			eachLock(c, c.acquire)
			c.End()
		},
	}
	for name, prepare := range cases {
		t.Run(name, func(t *testing.T) {
			c := newCache(t, true, eviction.AllKeysAdaptive, keys)
			prepare(c)
			c.use("{a}later", 0, 400)
			eachLock(c, c.wantHeld)
		})
	}
}

func TestAdaptiveKeepsLocksInADatabaseOfTheirOwn(t *testing.T) {
	c := newCache(t, true, eviction.AllKeysAdaptive, 4000)
	for round := range 3000 {
		c.Select(0)
		c.use("k", 5*round, 5*(round+1))
		c.Select(1)
		c.withKey(fmt.Sprint("{a}", round), c.acquire)
		if round > 0 {
			c.withKey(fmt.Sprint("{a}", round-1), c.wantHeld)
			c.withKey(fmt.Sprint("{a}", round-1), func(k Key) { c.Delete(k) })
		}
	}
}

// The evictor unlocks the partition between choosing a victim and deleting it.
func TestAdaptiveSparesAVictimThatWasStoredAgain(t *testing.T) {
	c := newCache(t, false, eviction.AllKeysAdaptive, 1)
	c.withKey("lock", c.acquire)
	c.evictor.turnTo(c.ks.Rest)
	c.evictor.rotate(c.Txn, eviction.AllKeysAdaptive)
	victim, _ := c.evictor.pool.Pop()
	c.withKey("lock", func(k Key) { c.Delete(k) })
	c.withKey("lock", c.acquire)
	c.evictor.take(c.Txn, eviction.AllKeysAdaptive, victim, 0)
	c.withKey("lock", c.wantHeld)
}

// Each case repeatedly renews 40 keys that clients use as locks, while 8 % of the cache turns over after each renewal.
func TestAdaptiveKeepsTheLastWrittenTenth(t *testing.T) {
	const keys, locks, turnover = 4000, 40, 320
	extend := func(c *cacheFixture, k Key) { c.Expiry().Set(k, c.Now()+90_000) }
	amend := func(c *cacheFixture, k Key) {
		if m, ok := c.Mutate(k); ok {
			m.Amended(1)
		}
	}
	cases := map[string]struct {
		db         int
		prefix     string // prefix of the keys that are not locks
		renew      func(*cacheFixture, Key)
		shortLived int // keys that come and go meanwhile
		converting bool
	}{
		"in their own database":   {db: 1},
		"in their own partition":  {prefix: "{b}"},
		"beside short-lived keys": {db: 1, shortLived: keys / 2},
		"extended":                {renew: extend},
		"amended":                 {renew: amend},
		"overwritten":             {db: 1, renew: (*cacheFixture).acquire},
		"after a switch":          {db: 1, renew: extend, converting: true},
	}
	for name, tc := range cases {
		for _, p := range []eviction.Policy{eviction.AllKeysAdaptive, eviction.VolatileAdaptive} {
			t.Run(fmt.Sprint(name, "/", p), func(t *testing.T) {
				c := newCache(t, true, p, keys)
				eachLock := func(use func(*cacheFixture, Key)) {
					c.Select(tc.db)
					defer c.Select(0)
					for i := range locks {
						c.withKey(fmt.Sprint("{a}lock", i), func(k Key) { use(c, k) })
					}
				}
				c.use(tc.prefix, -keys, 0)
				eachLock((*cacheFixture).acquire)
				for round := 0; round < 20 && !t.Failed(); round++ {
					if tc.converting {
						c.ks.SetPolicy(eviction.AllKeysLRU, 5, 10, 1)
						c.ks.SetPolicy(p, 5, 10, 1)
					}
					if tc.renew != nil {
						eachLock(tc.renew)
					} else {
						eachLock((*cacheFixture).release)
						eachLock((*cacheFixture).acquire)
					}
					for i := range tc.shortLived {
						c.withKey(fmt.Sprint("brief", i), c.acquire)
						c.withKey(fmt.Sprint("brief", i), c.release)
					}
					c.use(tc.prefix, round*turnover, (round+1)*turnover)
					eachLock((*cacheFixture).wantHeld)
				}
			})
		}
	}
}

func (c *cacheFixture) release(k Key) { c.Delete(k) }

func TestAdaptiveEvictsRecentKeysIfItMust(t *testing.T) {
	for _, keys := range []int{1, 2, 3, 1000} {
		c := newCache(t, true, eviction.AllKeysAdaptive, keys+1)
		c.withKey("{a}spared", c.acquire)
		c.use("{a}", 0, keys)
		for evicted := range keys {
			if c.evictor.Evict(c.Txn, Hashes{KeyOf([]byte("{a}spared")).Hash: true}) == 0 {
				t.Fatalf("%d keys were evicted, want %d", evicted, keys)
			}
		}
	}
}

func TestVolatileAdaptiveFreesItsMemoryWithTheLastTTL(t *testing.T) {
	const keys = 2000
	c := newCache(t, true, eviction.VolatileAdaptive, keys)
	c.withKey("{a}persistent", func(k Key) { c.Strings().Set(k, []byte("v"), NoExpiry) })
	before := c.ks.PolicyBytes()
	c.use("{a}", 0, keys)
	for i := range keys {
		c.withKey(fmt.Sprint("{a}", i), c.release)
	}
	if after := c.ks.PolicyBytes(); after > before {
		t.Errorf("the policy takes %d bytes, want at most %d", after, before)
	}
}
