package keyspace

import (
	"iter"
	"sync"
	"sync/atomic"

	"sigrun/internal/storage/eviction"
	"sigrun/internal/sys/offheap"
)

// The heap of a partition holds the data of all databases. To tell what each of them takes, every table has the Account
// of its database, and whoever turns to a table has the heap charge that Account (partition.use). A lookup does so, and
// so command handlers need not know of it.
//
// An Account stays with its data: SWAPDB exchanges two, and the garbage of a flush counts until it is freed.

// Account is what the data of one database takes, and how its keys have been used. It is safe for concurrent use.
type Account struct {
	bytes  offheap.Account
	share  atomic.Pointer[Share]
	policy eviction.Settings

	hits, misses, expired, evicted atomic.Uint64

	ks *Keyspace
	mu sync.Mutex // keeps Add from meeting a change of share, which all partitions exclude for everything else
}

// Share returns the Share in which a counts.
func (a *Account) Share() *Share { return a.share.Load() }

// Add charges n bytes that lie outside the partitions' heaps, such as in an index. n may be negative.
func (a *Account) Add(n int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.bytes.Add(offheap.Other, n)
}

// accountOf returns the Account that h charges now, or nil for a private heap.
func accountOf(h *offheap.Heap) *Account {
	if h.Account == nil {
		return nil
	}
	return h.Account.Owner.(*Account)
}

// use has the heap of a locked partition charge a.
func (part *partition) use(a *Account) {
	if part.heap.Account != &a.bytes { // a store would take the cache line from other readers
		part.heap.Account = &a.bytes
	}
}

// use turns t and a partition that it has locked to the keys of a.
func (t *Txn) use(part *partition, a *Account) {
	part.use(a)
	if t.account != a {
		t.follow(a)
	}
}

func (t *Txn) follow(a *Account) {
	t.publishStats()
	t.account = a
	t.access.Follow(&a.policy)
}

// policy is the eviction policy of the key that t has located last.
func (t *Txn) policy() eviction.Policy { return t.account.policy.Policy() }

// publishStats credits the Account of t with what Txn.Stats has gained. A command that starts again takes hits back, so
// a difference may wrap around.
func (t *Txn) publishStats() {
	now, before, a := &t.Stats, &t.published, t.account
	if *now == *before {
		return
	}
	add := func(sum *atomic.Uint64, n uint64) {
		if n != 0 {
			sum.Add(n)
		}
	}
	add(&a.hits, now.Hits-before.Hits)
	add(&a.misses, now.Misses-before.Misses)
	add(&a.expired, now.Expired-before.Expired)
	add(&a.evicted, now.Evicted-before.Evicted)
	*before = *now
}

// ResetStats sets Txn.Stats to zero.
func (t *Txn) ResetStats() { t.Stats, t.published = Stats{}, Stats{} }

// accounts has the Account of each preallocated database, and of each far one that needs it.
type accounts struct {
	near [preallocatedDBs]atomic.Pointer[Account]
	far  sync.Map // by number
	none *Account // stands in for those that do not exist; it owns nothing

	mu      sync.Mutex // held to add, move or remove an Account, and guards what follows
	inFar   int
	emptied int // how often something has ceased to keep an Account since the last search for unused ones
}

// keptAccounts is how many far databases keep their statistics while they are empty.
const keptAccounts = 1024

func (ks *Keyspace) initAccounts() {
	ks.settings.SetDefaults()
	ks.Rest = ks.newShare(-1)
	ks.shares.Store(&shares{all: []*Share{ks.Rest}, own: map[int]*Share{}})
	ks.accounts.none = ks.newAccount(-1)
	for db := range preallocatedDBs {
		ks.accounts.near[db].Store(ks.newAccount(db))
	}
}

func (ks *Keyspace) newAccount(db int) *Account {
	a := &Account{ks: ks}
	a.bytes.Owner = a
	ks.ShareOf(db).take(a)
	return a
}

// find returns the Account of a database, or none.
func (all *accounts) find(db int) *Account {
	if db < preallocatedDBs {
		return all.near[db].Load()
	}
	if a, found := all.far.Load(db); found {
		return a.(*Account)
	}
	return all.none
}

// set makes a the Account of a database. The caller holds mu.
func (all *accounts) set(db int, a *Account) {
	if db < preallocatedDBs {
		all.near[db].Store(a)
	} else if _, replaced := all.far.Swap(db, a); !replaced {
		all.inFar++
	}
}

// each yields the Accounts with their databases, the far ones in no order.
func (all *accounts) each() iter.Seq2[int, *Account] {
	return func(yield func(int, *Account) bool) {
		for db := range all.near {
			if !yield(db, all.near[db].Load()) {
				return
			}
		}
		all.far.Range(func(db, a any) bool { return yield(db.(int), a.(*Account)) })
	}
}

// needAccount returns the Account of a database, and makes one if necessary. The caller holds accounts.mu.
func (ks *Keyspace) needAccount(db int) *Account {
	a := ks.accounts.find(db)
	if a == ks.accounts.none {
		a = ks.newAccount(db)
		ks.accounts.set(db, a)
	}
	return a
}

// OpenAccount returns the Account of a database for something that belongs to it, such as an index. The caller must
// Close it.
func (ks *Keyspace) OpenAccount(db int) *Account {
	ks.accounts.mu.Lock()
	defer ks.accounts.mu.Unlock()
	a := ks.needAccount(db)
	a.Add(1) // only an Account without any bytes is removed
	return a
}

// Close ends one OpenAccount. What the caller has charged may be taken back later.
func (a *Account) Close() {
	a.Add(-1)
	a.ks.removeUnusedAccounts()
}

// removeUnusedAccounts is called when an Account may have become unused. It searches so seldom that a call takes
// constant time on average.
func (ks *Keyspace) removeUnusedAccounts() {
	all := &ks.accounts
	all.mu.Lock()
	defer all.mu.Unlock()
	all.emptied++
	if all.inFar <= keptAccounts || all.emptied < all.inFar/2 {
		return
	}
	all.emptied = 0
	for db, a := range all.each() {
		isEmpty := a.bytes.Load(offheap.Other) == 0 && a.bytes.Load(offheap.Blocks) == 0
		if db >= preallocatedDBs && isEmpty && a.Share() == ks.Rest {
			all.far.Delete(db)
			all.inFar--
		}
	}
}

// DBUsage is what one database takes, and how it has been used since ResetUsage.
type DBUsage struct {
	DB        int
	Bytes     int64 // in memory, with its tables and indexes
	ColdBytes int64 // in the tier
	Share     *Share

	Hits, Misses, Expired, Evicted uint64
}

// UsageOf returns the figures of a database. They lack what running ticks have not published yet.
func (ks *Keyspace) UsageOf(db int) DBUsage { return ks.accounts.find(db).usage(db) }

func (a *Account) usage(db int) DBUsage {
	return DBUsage{
		DB: db, Bytes: a.bytes.InMemory(), ColdBytes: a.bytes.Load(offheap.Cold), Share: a.Share(),
		Hits: a.hits.Load(), Misses: a.misses.Load(), Expired: a.expired.Load(), Evicted: a.evicted.Load(),
	}
}

// Usages yields UsageOf each database that takes memory, has been used or has its own Share, in no order.
func (ks *Keyspace) Usages() iter.Seq[DBUsage] {
	return func(yield func(DBUsage) bool) {
		for db, a := range ks.accounts.each() {
			if u := a.usage(db); u != (DBUsage{DB: db, Share: ks.Rest}) && !yield(u) {
				return
			}
		}
	}
}

// ResetUsage sets the counts of all databases to zero.
func (ks *Keyspace) ResetUsage() {
	for _, a := range ks.accounts.each() {
		for _, n := range a.counts() {
			n.Store(0)
		}
	}
}

func (a *Account) counts() [4]*atomic.Uint64 {
	return [...]*atomic.Uint64{&a.hits, &a.misses, &a.expired, &a.evicted}
}

// swapAccounts lets the Accounts of two databases follow their tables. The counts and the Shares stay with the numbers.
// All partitions are locked.
func (ks *Keyspace) swapAccounts(x, y int) {
	ks.accounts.mu.Lock()
	defer ks.accounts.mu.Unlock()
	a, b := ks.needAccount(x), ks.needAccount(y)
	ks.accounts.set(x, b)
	ks.accounts.set(y, a)
	for i, n := range a.counts() {
		n.Store(b.counts()[i].Swap(n.Load()))
	}
	ks.ShareOf(x).take(b)
	ks.ShareOf(y).take(a)
}
