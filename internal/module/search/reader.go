package search

import (
	"bytes"
	"errors"
	"runtime"
	"slices"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search/index"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// Slice is how long a query keeps its locks at a time.
type Slice struct {
	Time  time.Duration
	Steps int // units of work between clock checks; 0 for the budget's default
}

// DefaultSlice is long enough for most queries, and makes the cost of a pause negligible.
var DefaultSlice = Slice{Time: 100 * time.Microsecond}

// reader holds the locks of a query, and releases them between time slices.
//
// During a slice it holds the index's read lock, and at most one partition. A writer holds its partition until it has
// updated the index. So if the query can lock a key's partition, the key is just as the index knows it, or else the
// writer has handed over its old value (oldvalues.go). The query only tries that lock, since the partition's holder may
// be waiting for the index. If that fails, it pauses and waits for the partition.
//
// Commands that need all partitions run only during Ctx.EndSlice. Those can drop the index or replace its keys.
//
// A slice can end whenever the query's budgets count work, deep inside any loop. If the query cannot go on then, none
// of those loops may take another step, for their memory may be gone. So interrupt unwinds the stack with a panic,
// which View.attempt recovers.
//
// In a transaction or a script, all partitions are locked, and the query never pauses.
type reader struct {
	ctx     *command.Ctx
	service *Service
	index   *Index
	content *index.Index // index.Index at the start; a load may replace that field
	atomic  bool         // all partitions are locked
	merges  bool         // the rows come from cluster shards, so the index may be dropped

	// The point-in-time state that the query sees.
	snapshot   index.Snapshot
	old        *valueSet         // previous values of changed keys; nil until needed
	charged    int64             // bytes of snapshot and old charged to the budget
	db         int               // the database that the command had selected
	loads      uint64            // Service.loads when the query began
	hidden     *hashslot.SlotSet // hash slots to exclude from results, or nil
	hiddenFrom uint64            // the version of hidden

	awaited         uint64 // a key hash in the partition that the query waits for
	partitionLocked bool
	keyInUse        bool // a value is being read in place, so its partition must stay locked
	keysRead        int
	prepared        int // the length up to which the reply may grow with locks held

	sliceEnd    clock.Mono
	slices      int           // pauses since the attempt began
	writes      uint64        // the index's write counter when the time slice began
	waited      time.Duration // total time spent between time slices
	yielded     bool          // the query has called Ctx.EndSlice
	overdue     bool          // the last pause skipped Ctx.EndSlice, because a key was in use
	interrupted error
}

// errMissedValue reports that the query needs a value that a writer changed without copying it. Read restarts the
// query.
var errMissedValue = errors.New("a key has changed without a copy")

// errReplaced says that the query's index or its keys are no longer the same. Rerun starts the command again.
const errReplaced = command.ReplyError("The index was dropped or reloaded during the query")

func (r *reader) init(s *Service, c *command.Ctx, ix *Index) {
	invariant.Assert(c.Tx.Locks.All() == c.Tx.Locks.Held(), "a query holds some partitions, but not all")
	r.ctx, r.service, r.index = c, s, ix
	r.content = ix.Index
	r.prepared = c.W.Mark() + budget.QuickCopy
	r.atomic = c.Tx.Locks.All()
	r.db, r.loads = c.Tx.DB(), s.loads.Load()
	r.hidden, r.hiddenFrom = r.hiddenSlots()
}

func (r *reader) hiddenSlots() (slots *hashslot.SlotSet, version uint64) {
	if !r.service.Config.Bool(config.ClusterEnabled) {
		return nil, 0
	}
	return r.ctx.Tx.HashSlots().HiddenSet()
}

func (r *reader) slotsHaveChanged() bool {
	_, version := r.hiddenSlots()
	return version != r.hiddenFrom
}

// interrupt ends the attempt with an error. It does not return.
func (r *reader) interrupt(err error) {
	r.interrupted = err
	panic(err)
}

// precaution says how early a query asks writers to copy the values that they change.
type precaution int

const (
	askAtFirstPause precaution = iota // misses values changed during the first time slice
	askAtOnce                         // misses only values of writes already in progress
	awaitWriters                      // misses nothing: waits for writes in progress first
)

// open takes the snapshot. Unless the query resumes a cursor, it is interrupted if the set of hidden slots has changed
// since it began, because a cluster shard has already reported which slots it answers for.
func (r *reader) open(p precaution, resumed bool) {
	r.slices, r.keysRead = 0, 0
	if r.yielded {
		r.followIndex()
	}
	if p >= askAtOnce && !r.atomic {
		r.old = r.index.oldValues.open()
	}
	for i := 0; p == awaitWriters && !r.atomic && i < r.service.Keyspace.Partitions(); i++ {
		r.lockPartition(r.ctx.Tx.Locks.PartitionHash(i))
	}

	for {
		if r.yielded && !resumed && r.slotsHaveChanged() {
			r.interrupt(errReplaced)
		}
		r.snapshot.Open(r.content)
		if err := r.content.Health.Err(); err != nil {
			r.interrupt(err)
		}
		if !r.atomic {
			r.ctx.Tx.TakeSharedTime() // the snapshot lacks the keys that other loops have found expired by now
		}
		stale := r.snapshot.FirstStale(r.ctx.Now())
		if !stale.Exists() || r.merges {
			break
		}
		key := bytes.Clone(stale.Key())
		r.snapshot.Close()
		r.reindex(key)
	}
	r.unlockPartition()
	r.waited = 0
	if r.old != nil {
		r.index.oldValues.begin(r.old, &r.snapshot)
	}
}

// reindex indexes a key again whose fields have expired but are not deleted yet.
func (r *reader) reindex(key []byte) {
	k, tx := keyspace.KeyOf(key), r.ctx.Tx
	r.poll()
	r.lockPartition(k.Hash)
	r.index.Lock()
	defer r.index.Unlock()
	if o, ok := tx.LookupRaw(k); ok {
		w := newWriter(r.service)
		w.put(r.index, o, tx.Now())
	} else {
		r.index.Delete(key)
	}
}

// close releases everything. The reader may be opened again, and poll still ends slices.
func (r *reader) close() {
	r.keyInUse = false
	r.unlockPartition()
	r.snapshot.Close()
	if r.old != nil {
		r.index.oldValues.close(r.old, func() {
			r.yielded = true
			_ = r.ctx.EndSlice() // the old values must be freed even if the client has gone
		})
		r.old = nil
	}
}

// end is called after the last close. It selects the command's database again.
func (r *reader) end() {
	if r.yielded {
		r.ctx.Tx.Select(r.db)
	}
}

// beginSlice starts a slice at a time.
func (r *reader) beginSlice(now clock.Mono) {
	r.sliceEnd = now.Add(r.service.Slice.Time)
	r.writes, _ = r.content.Snapshots.Writes()
}

// poll ends the slice if its time is over.
func (r *reader) poll() {
	if !r.atomic && r.service.Clock.Mono() >= r.sliceEnd {
		r.Unlocked(r.endSlice)
	}
}

// Unlocked implements budget.Locks. It keeps the partition of a key that is in use.
func (r *reader) Unlocked(work func()) {
	if !r.keyInUse {
		r.unlockPartition()
	}
	if r.atomic || !r.snapshot.Locked() {
		work()
		return
	}
	if r.old == nil {
		r.old = r.index.oldValues.open()
	}
	if r.slices == 0 {
		r.index.oldValues.begin(r.old, &r.snapshot)
	}
	r.slices++
	r.snapshot.Pause()
	work()
	r.resume()
}

// endSlice ends the time slice and yields to other commands. The index is not locked. If a partition is still locked,
// the query does not yield, so only writers waiting for the index get to run.
func (r *reader) endSlice() {
	began := r.service.Clock.Mono()
	r.overdue = r.partitionLocked
	if !r.partitionLocked {
		r.yielded = true
		if err := r.ctx.EndSlice(); err != nil {
			r.interrupt(err)
		}
		r.followIndex()
		r.yieldToWriters()
	}
	r.endWait(began)
}

// endWait begins a slice after a wait that began at a time.
func (r *reader) endWait(began clock.Mono) {
	now := r.service.Clock.Mono()
	r.waited += now.Sub(began)
	r.beginSlice(now)
}

// followIndex selects the database to which SWAPDB may have moved the index. It interrupts the query if the keys may
// have changed without a copy.
func (r *reader) followIndex() {
	if r.merges {
		return
	}
	if r.index.Dropped() || r.service.loads.Load() != r.loads {
		r.interrupt(errReplaced)
	}
	r.ctx.Tx.Select(r.index.db)
}

// yieldToWriters stays away from the index while writers keep coming, for up to a slice. Otherwise each write of a
// pipeline would wait for a slice of its own.
func (r *reader) yieldToWriters() {
	const quiet = 10 * time.Microsecond
	seen, busy := r.content.Snapshots.Writes()
	if !busy && seen == r.writes {
		return
	}
	if clock.InBubble() { // fake time stands still while this spins
		return
	}
	now := clock.Real.Mono()
	end, lastSeen := now.Add(r.service.Slice.Time), now
	for ; now < end && now.Sub(lastSeen) < quiet; now = clock.Real.Mono() {
		runtime.Gosched()
		if writes, busy := r.content.Snapshots.Writes(); busy || writes != seen {
			seen, lastSeen = writes, now
		}
	}
}

// If a query has read manyKeys keys in its first fewSlices time slices, it will probably need any old value that it has
// missed. It then restarts at once, while that is still cheap.
const manyKeys, fewSlices = 64, 4

// resume locks the index again, and charges the budget for the old data that writers have retained for the query.
func (r *reader) resume() {
	err := r.snapshot.Resume()
	if r.old.overflowed.Load() {
		r.ctx.Budget().Deny()
		err = budget.ErrMemory
	}
	if err != nil {
		r.interrupt(err)
	}
	if held := r.snapshot.Held() + r.old.bytes.Load(); held > r.charged {
		if !r.ctx.Budget().TakeMapped(int(held - r.charged)) {
			r.interrupt(r.ctx.Budget().Err())
		}
		r.charged = held
	}
	if r.keysRead >= manyKeys && r.slices <= fewSlices && r.old.missedDocs.Load() {
		r.interrupt(errMissedValue)
	}
}

// lockPartition locks the partition of a hash, in place of any other. If it is busy, the query waits without any lock.
func (r *reader) lockPartition(hash uint64) {
	if r.atomic {
		return
	}
	r.unlockPartition()
	r.partitionLocked = r.ctx.Tx.Locks.TryLockOne(hash)
	if !r.partitionLocked {
		r.awaited = hash
		r.Unlocked(r.awaitPartition)
	}
}

func (r *reader) awaitPartition() {
	r.endSlice()
	began := r.service.Clock.Mono()
	r.ctx.Tx.Locks.LockOne(r.awaited)
	r.partitionLocked = true
	r.endWait(began)
}

func (r *reader) unlockPartition() {
	if r.partitionLocked {
		r.partitionLocked = false
		r.ctx.Tx.Unlock()
	}
}

// lookUp returns the value that key had at the query's snapshot. It is valid while its partition stays locked.
func (r *reader) lookUp(key []byte) (o value.Object, found bool) {
	if r.overdue {
		r.Unlocked(r.endSlice)
	}
	k := keyspace.KeyOf(key)
	r.lockPartition(k.Hash)
	r.keysRead++
	old, changed, missed := r.index.oldValues.find(r.old, key)
	switch {
	case missed:
		r.interrupt(errMissedValue)
	case changed:
		return old, true
	}
	return r.ctx.Tx.LookupRaw(k)
}

// doneWithKey lets the next pause unlock the partition. Until then the value stays valid, for it is often read again.
func (r *reader) doneWithKey() { r.keyInUse = false }

// prepareReply grows the reply buffer by more bytes plus a margin. It releases the locks meanwhile, because a long
// reply may have to be copied, and the first write to a huge page can take milliseconds.
func (r *reader) prepareReply(more int) {
	const ahead, heads = budget.QuickCopy, 4 << 10 // heads covers bytes that are written before they are charged
	w := r.ctx.W
	end := w.Mark() + more
	r.prepared = end + ahead
	r.Unlocked(func() {
		w.Buf = slices.Grow(w.Buf, more+ahead+heads)
		clear(w.Buf[end : end+ahead+heads])
	})
}
