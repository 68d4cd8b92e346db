package keyspace

import (
	"iter"
	"slices"
	"sync"
	"sync/atomic"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/keyspace/locking"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/sys/thread"
)

// A snapshot must show the keyspace at one instant, but writing it takes seconds or minutes, and commands cannot wait
// that long.
//
// Valkey forks, and the kernel then copies each page that the parent changes. Go cannot run in a forked child, which
// has none of the runtime's other threads. A fork also stops the server while the page tables are copied, and a change
// of a few bytes costs a whole page.
//
// So the keyspace copies on write by itself, one record at a time. Each record carries an epoch bit:
//
//  1. StartSnapshot flips the keyspace's own bit with all partitions locked. It touches no record. From then on, a
//     record whose bit differs is older than the snapshot and not saved yet. New records get the new bit.
//  2. One goroutine, the walker, scans the tables in short slices (walk.go). It saves each record that has the old bit,
//     and gives it the new one.
//  3. A writer that is about to change or delete a record with the old bit flips the bit too, and hands a copy to the
//     walker (handoff.go). The bit changes only under the partition's lock, so each record is saved exactly once.
//  4. Copying a large value would hold its partition too long. Whoever reaches such a value first freezes it instead,
//     and the walker saves it in slices (frozen.go).
//
// The epoch bit costs no memory and travels with its record, so tables may grow, shrink, be swapped or be discarded
// meanwhile. A version for each bucket would have to follow every split, and a writer would save whole buckets. The
// price is that all bits agree again only when the walk ends. So there is one snapshot at a time, and even an aborted
// snapshot has to finish its walk.

// Saver turns records into bytes. Except for Parts, Text and Finish, its methods run with a partition
// locked and must be quick. They may be called concurrently for different partitions.
type Saver interface {
	// Select appends the marker that assigns the following records to database db.
	Select(dst []byte, db int) []byte
	// Record appends a record of database db. The walker's Saver also gets copies of records, without any lock.
	Record(dst []byte, db int, o value.Object) []byte
	// Contiguous reports whether a value's bytes must not be interrupted by other
	// records.
	Contiguous() bool
	// Ends returns the bytes before and after the elements or parts of a value that is saved in
	// slices, and the RDB type to pass to Elements. n is the number of elements; it is negative for
	// a value.Saving or a string.
	Ends(db int, o value.Object, n int) (head, tail []byte, typ byte)
	// Elements appends some elements of the value of key. refs are their records in heap h, e describes how to encode
	// them, and typ is the RDB type that Ends returned.
	Elements(dst, key []byte, e *value.Elements, h *offheap.Heap, refs []offheap.Ref, typ byte) []byte
	// Take copies about n bytes of the parts of s, the value of key, and reports whether those were
	// the last. Parts then appends them, and needs no lock. It may also pass dst and a long element on to put.
	Take(s value.Saving, key []byte, h *offheap.Heap, n int) (done bool)
	Parts(dst []byte, s value.Saving, key []byte, put func([]byte)) []byte
	// Text encodes s, the long string of key, which goes between the record's Ends. Each call
	// of next returns a piece that is valid until the next call.
	Text(key, s []byte) (next func() (p []byte, more bool))
	// Finish does the work that Record and Elements have deferred until the partition is unlocked. p is
	// all that they have appended to an empty slice. The result goes to put, in any number of
	// pieces. Only the walker's Saver gets this call.
	Finish(p []byte, put func([]byte))
}

// Snapshot is a point-in-time snapshot of the keyspace, which is read while commands go on changing it.
type Snapshot struct {
	// Pacer makes Walk yield to the event loops. A caller that waits for the walk calls its UseShortTimeSlices.
	Pacer thread.Pacer

	ks         *Keyspace
	bit        uint8
	inverted   *hashslot.SlotSet // hash slots whose epoch bit is the opposite of bit; may be nil
	only       *hashslot.SlotSet // the hash slots to save; nil for all
	walker     Saver
	writers    Saver
	tables     [][]tablePosition // for each of dbs, its tables at the start
	refs       []offheap.Ref     // records to visit next; used only by the walker
	ends       []bucketEnd       // bucket boundaries in refs; used only by the walker
	chosen     []offheap.Ref     // elements of a frozen value to save next; used only by the walker
	aborted    atomic.Bool
	saved      atomic.Int64 // records saved so far
	dbs        []int        // the databases that may have had keys at the start, in ascending order
	sizes      [][2]int     // for each of dbs: number of keys, and of keys with an expiry
	total      int64
	workerLock *WorkerLock   // the walker's worker lock
	locks      locking.Locks // the partitions that the walker has locked

	encoded    handoff // records as the writers' Saver has appended them; each block begins with a Select
	compressed handoff // for each record, its database as a uvarint and then value.Object.AppendCompressed
	// cold queues the stubs of cold values, each after its database as a uvarint. Their handles are retained. See
	// coldwalk.go.
	cold       handoff
	coldQueued atomic.Int64 // the bytes that the records in cold take, including their reading

	pass, passes int   // the walker's current pass over the keys, and the total; see coldwalk.go
	withoutCold  bool  // see LeaveOutCold
	err          error // why the walker aborted the snapshot; used only by the walker

	mu     sync.Mutex
	frozen []*frozen // values to be saved a little at a time
}

// Snapshotting reports whether a snapshot is in progress.
func (ks *Keyspace) Snapshotting() bool { return ks.snapshotting.Load() }

// Total returns the number of records at the start of the snapshot.
func (c *Snapshot) Total() int64 { return c.total }

// Saved is the number of records saved so far.
func (c *Snapshot) Saved() int64 { return c.saved.Load() }

// Databases yields the databases that may have had keys at the start of the snapshot.
func (c *Snapshot) Databases() iter.Seq[int] { return slices.Values(c.dbs) }

// Len returns the number of records in database db at the start of the snapshot, and how many of them had an expiry.
func (c *Snapshot) Len(db int) (n, expires int) {
	if i, found := slices.BinarySearch(c.dbs, db); found {
		return c.sizes[i][0], c.sizes[i][1]
	}
	return 0, 0
}

// Abort makes the rest of the walk save nothing.
func (c *Snapshot) Abort() {
	c.aborted.Store(true)
	c.Pacer.UseShortTimeSlices() // the next snapshot or a shutdown is waiting for the walk to end
}

// needs reports whether r is unsaved. The caller has locked its partition.
func (c *Snapshot) needs(r dict.Rec) bool {
	bit := c.bit
	if c.inverted != nil && c.inverted.Has(hashslot.Slot(r.Key())) {
		bit ^= 1
	}
	return r.Epoch() != bit
}

// claim marks r as saved, and reports whether it was unsaved. The caller has locked its partition.
func (c *Snapshot) claim(r dict.Rec) bool {
	unsaved := c.needs(r)
	if unsaved {
		r.SetEpoch(r.Epoch() ^ 1)
	}
	return unsaved
}

// fail aborts the walk with an error. Only the walker calls it.
func (c *Snapshot) fail(err error) {
	c.err = err
	c.Abort()
}

// take hands o to the walker, unless the snapshot has it already.
func (c *Snapshot) take(part *partition, tb *table, o value.Object) {
	unsaved := c.claim(o.Rec) // even after Abort, so that all bits agree in the end
	if !unsaved || c.aborted.Load() {
		return
	}
	defer o.Rec.SetAccess(c.showAge(tb, o))
	if frozen := c.freeze(part, tb.snapshotDB, o); !frozen {
		c.handOff(tb.snapshotDB, o)
	}
}

// StartSnapshot makes a snapshot. There must be no other one. The caller
// must Walk it. The walk saves records with walker; transactions that change or delete
// records save them with writers.
func (g Global) StartSnapshot(walker, writers Saver) *Snapshot {
	g.t.ks.epoch.Add(1)
	return g.startSnapshot(nil, walker, writers)
}

// startSnapshot makes a snapshot of the hash slots whose epoch bit the caller has flipped; nil means all.
func (g Global) startSnapshot(only *hashslot.SlotSet, walker, writers Saver) *Snapshot {
	invariant.Assert(!g.t.ks.Snapshotting(), "one snapshot at a time")
	ks := g.t.ks
	c := &Snapshot{ks: ks, walker: walker, writers: writers, passes: ks.Tier.passes()}
	c.bit, c.inverted, c.only = uint8(ks.epoch.Load()&1), ks.inverted, only
	c.dbs = ks.InUse()
	for _, db := range c.dbs {
		var column []tablePosition
		var size [2]int
		for i, part := range ks.partitions {
			tb := part.tableOf(db)
			if tb == part.none {
				continue
			}
			column = append(column, tablePosition{partition: i, tb: tb})
			// The table remembers its database, because SWAPDB may move it before it is saved.
			tb.snapshot, tb.snapshotDB, tb.snapshotAges = c, db, tb.account.policy.Policy().Adaptive()
			size[0] += tb.d.Len()
			size[1] += tb.d.Expires()
		}
		c.total += int64(size[0])
		c.tables = append(c.tables, column)
		c.sizes = append(c.sizes, size)
	}
	for _, part := range ks.partitions {
		part.heap.Guard, part.heap.Saving = c.guard(part), part.saving
	}
	c.workerLock = g.t.Locks.NewWorkerLock()
	c.locks = c.workerLock.NewLocks()
	ks.snapshotting.Store(true)
	return c
}

// preserve saves o, a record of tb that is about to change, if a snapshot still needs it.
func (part *partition) preserve(tb *table, o value.Object) {
	if tb.snapshot != nil {
		tb.snapshot.take(part, tb, o)
	}
}
