package search

import (
	"bytes"
	"errors"
	"runtime"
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
// During a slice it holds the index's read lock, and at most one shard. A writer holds its shard until it has updated
// the index. So if the query can lock a key's shard, the key is just as the index knows it, or else the writer has
// handed over its old value (oldvalues.go). The query only tries that lock, since the shard's holder may be waiting for
// the index. If that fails, it pauses and waits for the shard.
//
// A slice can end whenever the query's budgets count work, deep inside any loop. If the query cannot go on then, none
// of those loops may take another step, for their memory may be gone. So interrupt unwinds the stack with a panic,
// which View.attempt recovers.
//
// In a transaction or a script, all shards are locked, and the query never pauses.
type reader struct {
	ctx     *command.Ctx
	service *Service
	index   *Index
	content *index.Index // of index, where a load may replace it
	atomic  bool         // all shards are locked

	// The instant that the query sees.
	snapshot   index.Snapshot
	old        *valueSet // nil until it is needed
	charged    int64     // the bytes of both that the budget has paid for
	db         int
	loads      uint64            // Service.loads
	hidden     *hashslot.SlotSet // nil if no slot is
	hiddenFrom uint64            // the version of that set

	shard       uint64 // a hash in the shard that was locked last
	shardLocked bool
	keyInUse    bool // there are views of a value, so the shard has to stay locked
	keysRead    int

	sliceEnd    int64  // in monotonic nanoseconds
	slices      int    // that have ended since the attempt began
	writes      uint64 // of the index, when the slice began
	waited      int64  // nanoseconds, for busy shards
	leftLoop    bool   // EndSlice has been called, so the gate is held only together with a shard
	overdue     bool   // the last slice has ended without that call, for a key was in use
	interrupted error
}

// errMissedValue says that the query needs an old value that it has missed. Read starts it again.
var errMissedValue = errors.New("a key has changed without a copy")

// errReplaced says that the query's index or its keys are no longer the same. Rerun starts the command again.
const errReplaced = command.ReplyError("The index was dropped or reloaded during the query")

func (r *reader) init(s *Service, c *command.Ctx, ix *Index) {
	invariant.Assert(c.Tx.Locks.All() == c.Tx.Locks.Held(), "a query holds some shards, but not all")
	r.ctx, r.service, r.index = c, s, ix
	r.content = ix.Index
	r.atomic = c.Tx.Locks.All()
	r.db, r.loads = c.Tx.DB(), s.loads.Load()
	r.hidden, r.hiddenFrom = r.hiddenSlots()
}

// hiddenSlots needs the gate.
func (r *reader) hiddenSlots() (slots *hashslot.SlotSet, version uint64) {
	if !r.service.Config.Bool(config.ClusterEnabled) {
		return nil, 0
	}
	return r.ctx.Tx.HashSlots().HiddenSet()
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
	if p >= askAtOnce && !r.atomic {
		r.old = r.index.oldValues.open()
	}
	for i := 0; p == awaitWriters && !r.atomic && i < r.service.Keyspace.Shards(); i++ {
		r.lockShard(r.ctx.Tx.Locks.ShardHash(i))
	}

	for {
		if r.leftLoop {
			r.lockShard(r.shard) // without the gate, the snapshot could have half of a transaction
			if _, version := r.hiddenSlots(); version != r.hiddenFrom && !resumed {
				r.interrupt(errReplaced)
			}
		}
		r.snapshot.Open(r.content)
		if err := r.content.Health.Err(); err != nil {
			r.interrupt(err)
		}
		key, stale := r.staleKey()
		if !stale {
			break
		}
		r.snapshot.Close()
		r.reindex(key)
	}
	r.unlockShard()
	r.waited = 0
	if r.old != nil {
		r.index.oldValues.begin(r.old, &r.snapshot)
	}
}

// staleKey returns the key of a document whose fields have expired but are not deleted yet.
func (r *reader) staleKey() (key []byte, found bool) {
	for d := range r.snapshot.Stale(r.ctx.Now()).Docs {
		return bytes.Clone(d.Key()), true
	}
	return nil, false
}

// reindex indexes a key again.
func (r *reader) reindex(key []byte) {
	k, tx := keyspace.KeyOf(key), r.ctx.Tx
	r.poll()
	r.lockShard(k.Hash)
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
	r.unlockShard()
	r.snapshot.Close()
	if r.old != nil {
		r.index.oldValues.close(r.old)
		r.old = nil
	}
}

// end follows the last close. The command's budget outlives the reader, and must end no more slices.
func (r *reader) end() { r.atomic = true }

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

// Unlocked implements budget.Locks. It keeps the shard of a key that is in use.
func (r *reader) Unlocked(work func()) {
	if !r.keyInUse {
		r.unlockShard()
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

// endSlice lets others go first. The index is not locked. With a shard locked, that lets in only its writers.
func (r *reader) endSlice() {
	r.overdue = r.shardLocked
	if !r.shardLocked {
		r.leftLoop = true
		if err := r.ctx.EndSlice(); err != nil {
			r.interrupt(err)
		}
		r.yieldToWriters()
	}
	r.beginSlice(r.service.Clock.Mono())
}

// yieldToWriters stays away from the index while writers keep coming, for up to a slice. Otherwise each write of a
// pipeline would wait for a slice of its own.
func (r *reader) yieldToWriters() {
	const quiet = int64(10 * time.Microsecond)
	seen, busy := r.content.Snapshots.Writes()
	if !busy && seen == r.writes {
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
	r.verify()
	if err == index.ErrFreed {
		err = errReplaced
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

// verify interrupts the query if keys may have changed without a copy. With a shard locked, that cannot begin.
func (r *reader) verify() {
	if r.index.Dropped() || r.service.loads.Load() != r.loads {
		r.interrupt(errReplaced)
	}
	if r.old != nil && r.old.overflowed.Load() {
		r.ctx.Budget().Deny()
		r.interrupt(budget.ErrMemory)
	}
}

// lockShard locks the shard of a hash, in place of any other. If it is busy, the query waits without any lock.
func (r *reader) lockShard(hash uint64) {
	if r.atomic {
		return
	}
	r.unlockShard()
	r.shard = hash
	r.shardLocked = r.ctx.Tx.Locks.TryLockOne(hash)
	if !r.shardLocked {
		r.Unlocked(r.awaitShard)
	}
	if r.leftLoop {
		r.verify()
		r.ctx.Tx.Select(r.index.db) // SWAPDB takes the index along
	}
}

func (r *reader) awaitShard() {
	r.endSlice()
	began := r.service.Clock.Mono()
	r.ctx.Tx.Locks.LockOne(r.shard)
	r.shardLocked = true
	now := r.service.Clock.Mono()
	r.waited += now - began
	r.beginSlice(now)
}

func (r *reader) unlockShard() {
	if r.shardLocked {
		r.shardLocked = false
		r.ctx.Tx.Select(r.db)
		r.ctx.Tx.Unlock()
	}
}

// lookUp returns the value that a key had at the query's instant. It is valid while its shard stays locked.
func (r *reader) lookUp(key []byte) (o value.Object, found bool) {
	if r.overdue {
		r.Unlocked(r.endSlice)
	}
	k := keyspace.KeyOf(key)
	r.lockShard(k.Hash)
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

// doneWithKey lets the next pause unlock the shard. Until then the value stays valid, for it is often read again.
func (r *reader) doneWithKey() { r.keyInUse = false }
