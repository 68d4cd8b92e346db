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
	"sigrun/internal/module/search/index"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/budget"
)

// Slice is how long a query keeps its locks at a time.
type Slice struct {
	Time  time.Duration
	Steps int // of work between two looks at the clock; 0 for a budget's usual number
}

// DefaultSlice is long enough for most queries, and makes the cost of a pause negligible.
var DefaultSlice = Slice{Time: 100 * time.Microsecond}

// reader holds the locks of a query, and gives them up between slices.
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
	content *index.Index // of index, where a load may replace it
	atomic  bool         // all partitions are locked
	merges  bool         // the query has its rows from elsewhere, so the index may go

	// The instant that the query sees.
	snapshot   index.Snapshot
	old        *valueSet         // nil until it is needed
	charged    int64             // the bytes of both that the budget has paid for
	db         int               // of the command
	loads      uint64            // Service.loads
	hidden     *hashslot.SlotSet // nil if no slot is
	hiddenFrom uint64            // the version of that set

	awaited         uint64 // a hash in the partition for which it waits
	partitionLocked bool
	keyInUse        bool // there are views of a value, so the partition has to stay locked
	keysRead        int
	prepared        int // the length up to which the reply may grow with locks held

	sliceEnd    int64  // in monotonic nanoseconds
	slices      int    // that have ended since the attempt began
	writes      uint64 // of the index, when the slice began
	waited      int64  // nanoseconds, between slices
	yielded     bool   // it has called Ctx.EndSlice
	overdue     bool   // the last slice has ended without Ctx.EndSlice, for a key was in use
	interrupted error
}

// errMissedValue says that the query needs an old value that it has missed. Read starts it again.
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

// How far a query goes to miss no old value.
type precaution int

const (
	askAtFirstPause precaution = iota // it misses those of the writers that have come during its first slice
	askAtOnce                         // only of those that were under way before
	awaitWriters                      // none, for it lets these finish first
)

// open takes the snapshot. A cursor that goes on keeps its hidden slots. Any other query must have those with which it
// began, because a cluster shard has already said which slots it answers for.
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
			_ = r.ctx.EndSlice() // they have to be freed even if the client has gone
		})
		r.old = nil
	}
}

// end follows the last close. It selects the command's database again.
func (r *reader) end() {
	if r.yielded {
		r.ctx.Tx.Select(r.db)
	}
}

// beginSlice starts a slice at a time in monotonic nanoseconds.
func (r *reader) beginSlice(now int64) {
	r.sliceEnd = now + int64(r.service.Slice.Time)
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

// endSlice lets others go first. The index is not locked. With a partition locked, that lets in only its writers.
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

// endWait begins a slice after a wait that began at a time in monotonic nanoseconds.
func (r *reader) endWait(began int64) {
	now := r.service.Clock.Mono()
	r.waited += now - began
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
	const quiet = int64(10 * time.Microsecond)
	seen, busy := r.content.Snapshots.Writes()
	if !busy && seen == r.writes {
		return
	}
	if clock.InBubble() { // fake time stands still while this spins
		return
	}
	now := clock.Real.Mono()
	end, lastSeen := now+int64(r.service.Slice.Time), now
	for ; now < end && now-lastSeen < quiet; now = clock.Real.Mono() {
		runtime.Gosched()
		if writes, busy := r.content.Snapshots.Writes(); busy || writes != seen {
			seen, lastSeen = writes, now
		}
	}
}

// A query that has read manyKeys in its first fewSlices is likely to need any value that it has missed. It starts again
// at once, while that costs little.
const manyKeys, fewSlices = 64, 4

// resume locks the index again, and pays for what writers have kept for the query meanwhile.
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

// lookUp returns the value that a key had at the query's instant. It is valid while its partition stays locked.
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

// prepareReply makes room for more bytes and for those that follow. It does that without locks, for a long reply may
// have to move, and the first write to a huge page can take milliseconds.
func (r *reader) prepareReply(more int) {
	const ahead, heads = budget.QuickCopy, 4 << 10 // the second is for what is written before it is charged
	w := r.ctx.W
	end := w.Mark() + more
	r.prepared = end + ahead
	r.Unlocked(func() {
		w.Buf = slices.Grow(w.Buf, more+ahead+heads)
		clear(w.Buf[end : end+ahead+heads])
	})
}
