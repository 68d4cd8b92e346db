// Package keyspace holds the data: databases of keys, divided into partitions. A Txn is the only way to reach them.
//
// A key's hash selects its partition, or in a cluster its hash slot does. Each partition has a lock, a heap and one
// table per database. A Txn locks the partitions of all its keys before it begins, so others see its work as one atomic
// step.
//
// Three subjects need no access to tables, and have packages of their own:
//
//	locking     the locks and their order: partitions, worker locks and detached locks
//	waitlist    the clients that are blocked on keys
//	watch       the keys of WATCH
//
// The other protocols are explained in their files:
//
//	tables.go       which databases have tables
//	change.go       who hears of a change, and when
//	snapshot.go     snapshots without fork; also walk.go, handoff.go, frozen.go and copies.go
//	expire.go       expiry; also agenda.go
//	usage.go        counting the memory in use
//	account.go      counting it for each database
//	share.go        databases with their own limit and policy
//	evict.go        eviction
//	populated.go    the tables in which eviction looks
//	keycounts.go    counting the keys of all databases
//	adaptive.go     eviction under the adaptive policies; also rotation.go
//	forecast.go     sampling keys for the predicted hit ratios
//	trash.go        freeing in the background
//	compact.go      defragmentation
//	compression.go  finding and replacing values to compress
//	tier.go         values on disk; also offload.go, cold.go and coldwalk.go
//	indexer.go      keeping search indexes in step
//	readview.go     consistent queries by tags
//	hashslots.go    the hash slots of a cluster
//	staging.go      loading beside the visible data
//
// All code in this package relies on these invariants:
//
//  1. A record is read or changed only with its partition locked.
//  2. Nobody keeps a reference to a block after unlocking its partition, unless the value is pinned or frozen.
//  3. A record that a snapshot still needs is handed to the snapshot before it is changed or deleted.
//  4. A Txn copies every key or value that it keeps, because arguments are views into a read buffer.
package keyspace

import (
	"errors"
	"fmt"
	"math/bits"
	"sync"
	"sync/atomic"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/ds/cowlist"
	"sigrun/internal/ds/dict"
	"sigrun/internal/memory"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/eviction/forecast"
	"sigrun/internal/storage/keyspace/locking"
	"sigrun/internal/storage/keyspace/waitlist"
	"sigrun/internal/storage/tier"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/offheap"
)

// Options of a Keyspace.
type Options struct {
	Databases  int         // at least 1
	Partitions int         // rounded up to a power of two; 0 means 16
	Clock      clock.Clock // nil means clock.Real
	// HashSeed, unless empty, makes scan cursors valid in all processes that have the same one.
	// New fails if a keyspace with another seed is open in this process.
	HashSeed string
	// Slotted keeps the keys of each hash slot together, for a cluster: see HashSlots.
	Slotted bool
	// Tier, unless nil, takes the values that do not fit into memory. Call ConfigureTier before the keyspace is in use.
	// The caller closes it, after the keyspace.
	Tier *tier.Store
}

// Keyspace is all databases. Its methods may be called from any goroutine.
type Keyspace struct {
	// Manager hands out worker locks, and knows which partitions slow commands hold.
	locking.Manager

	// Time is the source of the time for all transactions.
	Time *Time
	// Rest is the Share of all databases that have none of their own.
	Rest *Share

	space         *offheap.Space
	partitions    []*partition
	partitionBits uint
	databases     int
	dbGenerations [preallocatedDBs]atomic.Uint64 // see Generation
	settings      eviction.Settings              // those of the Rest
	accounts      accounts
	shares        atomic.Pointer[shares]
	snapshotting  atomic.Bool
	epoch         atomic.Uint32 // the lowest bit is the epoch bit of new records; see snapshot.go
	trash         trash
	readViews     cowlist.List[*ReadView] // the open read views
	staged        cowlist.List[*column]   // the databases of all Stagings, by ascending ID
	stagedMu      sync.Mutex              // held to add to staged
	lastStagedID  int
	indexer       Indexer     // changes with all partitions locked
	keepExpired   atomic.Bool // expired keys are hidden, not deleted (a replica, or writes are paused)

	slotted bool
	// These sets are nil at first. They are replaced, never changed, with all partitions locked.
	hidden        *hashslot.SlotSet // hash slots that this server does not serve; see HashSlots
	inverted      *hashslot.SlotSet // hash slots whose epoch bit is the opposite of the keyspace's
	hiddenVersion uint64            // how often hidden has changed

	waiters       *waitlist.Lists
	otherHeaps    int          // heaps made by NewHeap
	tableBytes    atomic.Int64 // the part of Used that the tables of far databases take
	trackingBytes atomic.Int64
	policyUsed    atomic.Int64  // see PolicyBytes
	handedOff     atomic.Int64  // see SnapshotBytes
	budget        atomic.Int64  // see SetBudget
	restTotal     offheap.Total // the sum of the Accounts in the Rest
	ownTotal      offheap.Total // the sum of all others

	frozenTexts      atomic.Int64 // how many strings a snapshot has pinned
	snapshotProgress event.Signal

	// Compression has the dictionaries of the compressed values.
	Compression Compression
	// Tier is nil without Options.Tier.
	Tier *Tier
	// Reclaim, unless nil, is called by Txn.MakeRoom to free memory. Set it before the keyspace is in use.
	Reclaim func(t *Txn, c memory.Caller, need int64) (full bool)
	// FitsPiece, unless nil, is memory.Limiter.FitsPiece. Set it like Reclaim.
	FitsPiece func(size int64) bool
	// Relieve is like Reclaim for Txn.BeginUnadmitted, where t has partitions locked. It returns memory.Usage.Strained.
	Relieve func(t *Txn) (strained bool)
	// Forecast predicts the hit ratio under other memory limits.
	Forecast forecast.Forecast

	rounds rounds
}

// New returns an empty keyspace.
func New(o Options) (*Keyspace, error) {
	if o.Databases < 1 {
		return nil, errors.New("keyspace: no databases")
	}
	if o.Clock == nil {
		o.Clock = clock.Real
	}
	if o.Partitions == 0 {
		o.Partitions = 16
	}
	space, err := offheap.NewSpace(offheap.Options{})
	if err != nil {
		return nil, fmt.Errorf("keyspace: %w", err)
	}
	if err := dict.HoldSeed(o.HashSeed); err != nil {
		return nil, errors.Join(err, space.Close())
	}
	ks := &Keyspace{space: space, databases: o.Databases, lastStagedID: o.Databases + preallocatedDBs}
	ks.Time = &Time{source: o.Clock}
	ks.partitionBits = uint(bits.Len(uint(min(o.Partitions, MaxPartitions) - 1)))
	ks.slotted = o.Slotted
	ks.initAccounts()
	partitionShift := 64 - ks.partitionBits
	if ks.slotted {
		slottedOpen.Add(1)
		partitionShift = 0 // the hash slot is in the low bits
	}
	ks.Manager.Init(1<<ks.partitionBits, partitionShift)
	for i := range 1 << ks.partitionBits {
		part := &partition{index: i, heap: offheap.NewHeap(space, uint16(i)), none: ks.newTable(ks.accounts.none)}
		part.tables = make([]*table, min(o.Databases, preallocatedDBs))
		part.direct = make([]atomic.Pointer[table], min(o.Databases, directDBs))
		part.sizes = newSizes(len(part.tables))
		part.heap.ShareSlabs()
		part.use(ks.accounts.none)
		part.mu = ks.PartitionMutex(i)
		part.versions = new(versions)
		part.agenda.next.Store(notDue)
		for db := range part.tables {
			part.tables[db] = ks.newTable(ks.accounts.find(db))
			part.enter(part.tables[db], db)
		}
		ks.partitions = append(ks.partitions, part)
	}
	ks.waiters = waitlist.New(&ks.Manager, len(ks.partitions))
	space.Compressed = &ks.Compression.CompressedValues
	space.CompressedNodes = &ks.Compression.nodes
	ks.Compression.nodes.Codec = &ks.Compression.Codec
	ks.Compression.nodes.Policy = nodePolicy{ks}
	if o.Tier != nil {
		ks.Tier = &Tier{store: o.Tier, values: value.ColdValues{Store: o.Tier}}
		space.Cold = &ks.Tier.values
	}
	ks.SetBudget(maxBudget)
	ks.trash.init(ks)
	return ks, nil
}

// Close gives all memory back to the system. No Txn may be open.
func (ks *Keyspace) Close() error {
	ks.trash.close()
	if ks.Tier != nil {
		bigbuf.FreeArray(ks.Tier.marks)
	}
	dict.ReleaseSeed()
	if ks.slotted {
		slottedOpen.Add(-1)
	}
	return ks.space.Close()
}

// Databases is the number of databases.
func (ks *Keyspace) Databases() int { return ks.databases }

// Space is the memory that all values lie in.
func (ks *Keyspace) Space() *offheap.Space { return ks.space }

// Partitions is the number of partitions.
func (ks *Keyspace) Partitions() int { return len(ks.partitions) }

// KeepExpired makes Txns hide expired keys instead of deleting them, as a
// replica does.
func (ks *Keyspace) KeepExpired(on bool) { ks.keepExpired.Store(on) }

// Used is the number of bytes that data takes, overhead of tables and blocks
// included. It lacks the changes that Txns have not published yet: see usage.go.
func (ks *Keyspace) Used() int64 { return ks.restTotal.InMemory() + ks.ownTotal.InMemory() }

// NewHeap returns an extra heap for auxiliary structures. Call it before the keyspace
// is in use.
func (ks *Keyspace) NewHeap() *offheap.Heap {
	ks.otherHeaps++
	return offheap.NewHeap(ks.space, uint16(MaxPartitions+ks.otherHeaps))
}

// AddTrackingBytes counts n more bytes for the table of CLIENT TRACKING, which is no data and no part of Used.
func (ks *Keyspace) AddTrackingBytes(n int64) { ks.trackingBytes.Add(n) }

// TrackingBytes returns the sum of the calls of AddTrackingBytes.
func (ks *Keyspace) TrackingBytes() int64 { return ks.trackingBytes.Load() }

// UsedFor returns the bytes allocated for purpose p, summed over the heaps of all partitions.
func (ks *Keyspace) UsedFor(p offheap.Purpose) (n int64) {
	for _, part := range ks.partitions {
		n += part.heap.UsedFor(p)
	}
	return n
}

// LazyFreed is how many values were freed in the background since the start.
func (ks *Keyspace) LazyFreed() int64 { return ks.trash.values.Load() }

// Slack is the number of free bytes in slabs that are in use.
func (ks *Keyspace) Slack() int64 {
	offHeap := ks.Used() + ks.TrackingBytes() - ks.PolicyBytes() - ks.tableBytes.Load()
	return max(ks.space.InUse()-ks.space.Ownerless()-offHeap, 0)
}
