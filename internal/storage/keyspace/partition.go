package keyspace

import (
	"sync/atomic"
	"unsafe"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/keylist"
	"sigrun/internal/ds/slottable"
	"sigrun/internal/ds/tagindex"
	"sigrun/internal/storage/keyspace/locking"
	"sigrun/internal/storage/keyspace/watch"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/sys/thread"
)

// MaxPartitions is the largest number of partitions.
const MaxPartitions = locking.MaxPartitions

// partition is one lock stripe of the keyspace. Its lock guards its fields.
type partition struct {
	mu      *thread.Mutex // see locking.Manager.PartitionMutex
	heap    *offheap.Heap
	tables  []*table                // of the first databases; see tables.go
	far     dbMap[table]            // of the others
	direct  []atomic.Pointer[table] // a copy of far below directDBs, with nil or none where that has no table
	none    *table                  // stands in for the tables that do not exist, and is always empty
	watched watch.Table
	frozen  map[unsafe.Pointer]*frozen // values that a snapshot saves in slices, keyed by structureOf
	index   int                        // position in Keyspace.partitions; never changes

	agenda   agenda
	listing  dbMap[table] // the visible tables that have a maintenance list; see listed.go
	census   census
	sizes    sizes
	marks    []uint8   // see recency
	versions *versions // change counters; allocated separately, because they are written often
}

// table is one database's part in a partition.
type table struct {
	d            slottable.Table
	account      *Account
	noted        [scopes]bool // the table is known to be in Share.populated
	visible      bool         // the table belongs to database db; see partition.enter
	db           int
	due          clock.UnixMilli // nothing in a visible table expires earlier; see agenda
	dueIndex     int             // position in agenda.tables
	changedIndex int             // position in census.changed, or -1
	snapshot     *Snapshot       // the running snapshot, if it includes this table
	snapshotAges bool            // its policy was adaptive then; see showAge
	snapshotDB   int             // the table's database at the start of the snapshot

	adaptive *adaptiveTable // nil unless an adaptive policy needs it

	tags   *tagindex.Index // nil until a value has tags
	listed keylist.List    // keys that need periodic maintenance; see listed.go
	counts typeCounts      // number of values of certain types, for Global.Inventory

	reported *DBCounts // what KeyCounts knows of the table; nil if nothing

	column  *column // nil unless the table belongs to a Staging
	counted bool    // the table itself is a part of Keyspace.Used, as in a far database
	emptied bool    // the table is in Txn.emptied
}

// Key is a key with its hash. Its bytes belong to the caller.
type Key = locking.Key

// WorkerLock is the lock that the owner of a Txn holds while it executes.
type WorkerLock = locking.WorkerLock

// slottedOpen counts the open keyspaces of this process that are Slotted. Other keyspaces
// ignore the bits that KeyOf changes for them.
var slottedOpen atomic.Int32

// KeyOf hashes b.
func KeyOf(b []byte) Key {
	h := dict.Hash(b)
	if slottedOpen.Load() != 0 {
		h = h>>dict.SpareBits<<dict.SpareBits | uint64(hashslot.Slot(b))
	}
	return Key{B: b, Hash: h}
}

func (ks *Keyspace) newTable(a *Account) *table {
	tb := &table{d: slottable.Undivided(uint8(ks.partitionBits)), account: a, due: notDue, changedIndex: -1}
	if ks.slotted {
		tb.d = slottable.Divided(uint8(hashslot.SlotBits - ks.partitionBits))
	}
	return tb
}

func (ks *Keyspace) partitionOf(hash uint64) *partition { return ks.partitions[ks.PartitionOf(hash)] }

// WorkerFor assigns k to one of n workers, so that no two workers share a partition.
func (ks *Keyspace) WorkerFor(k Key, n int) int { return ks.PartitionOf(k.Hash) % n }

// object returns the value of record r, which belongs to this partition.
func (part *partition) object(r offheap.Ref) value.Object {
	return value.Object{Heap: part.heap, Rec: dict.At(part.heap, r)}
}

// lookup finds k in tb, a table of this partition, even if k has expired.
func (part *partition) lookup(tb *table, k Key) (o value.Object, ok bool) {
	var pos dict.Pos
	part.use(tb.account)
	if !tb.d.For(k.Hash).Find(part.heap, k.Hash, k.B, &pos) {
		return o, false
	}
	return part.object(pos.Ref()), true
}
