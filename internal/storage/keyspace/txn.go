package keyspace

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/invariant"
	"sigrun/internal/base/rng"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/eviction/adaptive"
	"sigrun/internal/storage/keyspace/locking"
	"sigrun/internal/storage/keyspace/waitlist"
	"sigrun/internal/storage/value"
)

// Reason says why a key was deleted without a command asking for it.
type Reason uint8

// The values of Reason.
const (
	Expired Reason = iota
	Evicted
)

// Observer is notified of keys that expire or are evicted in a Txn, so that each deletion enters the feed as its own
// effect, before the command's. The key is valid only during the call.
type Observer interface {
	ExpiredOrEvicted(t *Txn, key []byte, why Reason)
	// FieldsExpired reports that parts of the value of key, such as hash fields, have expired. gone
	// says that they were the last, so the key is deleted too.
	FieldsExpired(t *Txn, key []byte, parts [][]byte, gone bool)
}

// Tracker is notified of every change to a key in the partitions that a Txn has locked.
// The key is valid only during the call.
type Tracker interface {
	// Changed reports that a key was changed or deleted. asked is false if the key expired or was evicted.
	Changed(t *Txn, k Key, asked bool)
	// Flushed reports that a database, or all, was emptied.
	Flushed(t *Txn)
}

// Stats holds the counters of a Txn. Only the Txn's owner may use them. Parts counts expired hash fields.
type Stats struct {
	Hits, Misses, Expired, Evicted, Parts uint64
}

// Txn is a transaction, through which all access to keys goes. Its owner, an event loop or a background worker, reuses
// it: Begin, Lock, some operations, TakeResult, Unlock, End. It is not safe for concurrent use.
//
// The methods of Txn lock partitions, and look up, store, move and delete keys of any type. The other operations are
// grouped into views of the Txn, which cost nothing to make:
//
//	Strings    storing and editing strings
//	Expiry     times to live, and what counts as expired
//	Cold       the values that are on disk
//	Waits      the clients that are blocked on keys
//	Database   the selected database as a whole
//	HashSlots  its keys by hash slot
//	Global     all databases
//
// Work that spans many transactions has its own types: Watcher, Evictor, Sweeper, Maintainer, Cursor, Compaction and
// ReadView.
type Txn struct {
	// Stats accumulates over all uses of this Txn.
	Stats Stats
	// Locks says which partitions t has locked, and has the less usual ways to lock them.
	Locks locking.Locks
	// Usage counts the memory that t allocates and frees.
	Usage Usage

	ks                 *Keyspace
	account            *Account // of the key that t has located last
	published          Stats    // see publishStats
	mode               Mode
	restoredAge        adaptive.Age // see Restore
	result             Result
	observer           Observer
	tracker            Tracker                                // may be nil
	audit              func(db int, key []byte, changed bool) // see Audit
	db                 int                                    // the selected database
	staged             *column                                // the selected database of a Staging, if db is stagedDB
	emptied            []emptiedTable
	resizing           resizing
	now                clock.UnixMilli // see Time
	expiresOrIsEvicted bool            // t is deleting an expired or evicted key
	access             eviction.Clock
	waits              waitlist.View
	buf                []byte // scratch
	random             *rng.Source
	journal            journal
	sampling           sampling
	cold               coldState
	decoded            decodedValues
	touched            []touchedKey // see always.go
	newest             newest

	readViews      []*ReadView // see earlierReadViews
	knowsReadViews bool
}

// WithTxn calls f with a temporary transaction that holds a worker lock and no partition. It is for the layers below
// exec, and nobody is told of keys that expire in it; services use exec.Background. The caller holds no worker lock.
func (ks *Keyspace) WithTxn(f func(t *Txn)) {
	lock := ks.NewWorkerLock()
	defer ks.DropWorkerLock(lock)
	lock.Lock()
	defer lock.Unlock()
	f(ks.NewTxn(lock, nil))
}

// StopTheWorld is like WithTxn, but f runs with all partitions locked, and so while no command runs. It is for the
// layers below package exec. A service that needs sessions or the feed uses exec.Background instead.
func (ks *Keyspace) StopTheWorld(f func(t *Txn)) {
	ks.WithTxn(func(t *Txn) {
		t.LockAll()
		defer t.Unlock()
		f(t)
	})
}

// NewTxn returns a Txn for the owner of workerLock. The observer may be nil.
func (ks *Keyspace) NewTxn(workerLock *WorkerLock, observer Observer) *Txn {
	t := &Txn{ks: ks, Locks: workerLock.NewLocks(), observer: observer, random: rng.NewRandom()}
	t.Usage.t, t.account = t, ks.accounts.none
	t.cold.tier = ks.Tier
	t.waits = ks.waiters.NewView(&t.Locks, t.className)
	t.SetNow(ks.Time.Read().Milli())
	return t
}

// Track subscribes tracker to t's changes, in place of any earlier one. nil turns tracking off.
func (t *Txn) Track(tracker Tracker) { t.tracker = tracker }

// Audit is for tests. In invariant builds, t calls f for each access to a key from now on.
func (t *Txn) Audit(f func(db int, key []byte, changed bool)) { t.audit = f }

// Keyspace is what t works on.
func (t *Txn) Keyspace() *Keyspace { return t.ks }

// Rand returns t's source of randomness.
func (t *Txn) Rand() *rng.Source { return t.random }

// Lock locks the partitions of all keys. The owner holds its worker lock.
func (t *Txn) Lock(keys []Key) { t.Locks.Lock(keys) }

// LockAll locks every partition. The owner holds its worker lock. Other Txns may run before LockAll returns,
// so anything read earlier in the batch may be out of date.
func (t *Txn) LockAll() { t.Locks.LockAll() }

// Relock adds the partitions of more keys. To keep the order of locking, it unlocks t first. Other commands may run
// meanwhile, so t's time may move on.
func (t *Txn) Relock(more []Key) {
	t.Locks.Relock(t.Unlock, more, true)
	t.TakeSharedTime()
}

// RelockUnlessStalled is like Relock, but does not wait for a slow command. It then returns an event that fires when
// the stall ends, and t holds no partition.
func (t *Txn) RelockUnlessStalled(more []Key) event.Event {
	stall := t.Locks.Relock(t.Unlock, more, false)
	t.TakeSharedTime()
	return stall
}

// Unlock unlocks the partitions that t has locked.
func (t *Txn) Unlock() {
	if len(t.journal.entries) > 0 {
		t.FlushJournal() // the Indexer reads the changed keys, so it needs their partitions
	}
	if len(t.sampling.written) > 0 {
		t.sampleWrites()
	}
	if t.decoded.any {
		t.endDecoded()
	}
	if t.Tiered() {
		t.cold.freeCopies()
	}
	if len(t.touched) > 0 {
		t.applyAlways()
	}
	if len(t.emptied) > 0 {
		t.dropEmptied()
	}
	if len(t.resizing.parts) > 0 {
		t.settleSizes()
	}
	if t.knowsReadViews {
		t.readViews, t.knowsReadViews = nil, false
	}
	if t.Usage.batch.Limit == 0 {
		t.publishStats()
	}
	t.Usage.releaseHeaps()
	t.Locks.Release()
}

// location is where a record is.
type location struct {
	part *partition
	tb   *table
	d    *dict.Dict // the subtable of tb that the key belongs in
	pos  dict.Pos
}

func (l *location) object() value.Object { return l.part.object(l.pos.Ref()) }

// seek looks k up in l.tb, and reports whether it has a record, even an expired one.
func (l *location) seek(k Key) bool {
	l.d = l.tb.d.For(k.Hash)
	return l.d.Find(l.part.heap, k.Hash, k.B, &l.pos)
}

// locate returns the partition and table of a key.
func (t *Txn) locate(k Key) (*partition, *table) {
	part := t.ks.partitionOf(k.Hash)
	if invariant.Enabled {
		t.Locks.AssertHolder(part.index)
		if t.audit != nil {
			t.audit(t.DB(), k.B, false)
		}
	}
	if t.db < len(part.tables) {
		tb := part.tables[t.db]
		t.use(part, tb.account)
		return part, tb
	}
	return part, t.locateFar(part)
}

func (t *Txn) locateFar(part *partition) *table {
	tb := part.selected(t)
	if tb == part.none {
		t.use(part, t.ks.accounts.find(t.number())) // for the miss
	} else {
		t.use(part, tb.account)
	}
	return tb
}

// find looks k up. It always fills in the partition and table of l, and the position if k exists. An
// expired key counts as absent, and find deletes it unless this server keeps expired keys.
func (t *Txn) find(k Key, l *location) bool {
	part, tb := t.locate(k)
	l.part, l.tb, l.d = part, tb, tb.d.For(k.Hash)
	if !l.d.Find(part.heap, k.Hash, k.B, &l.pos) {
		return false
	}
	if rec := dict.At(part.heap, l.pos.Ref()); rec.HasExpiry() && rec.Expiry() < t.now {
		if t.in(Import) || t.ks.keepExpired.Load() {
			return t.in(Import) || t.in(Replay)
		}
		t.expireOrEvict(l, k, Expired)
		return false
	}
	return true
}

// deleteKeptExpired deletes the expired record of k, if KeepExpired has kept one. Call it after find has reported k
// absent, for example before inserting a new record.
func (t *Txn) deleteKeptExpired(l *location, k Key) {
	if t.ks.keepExpired.Load() && !t.in(Replay) && l.d.Find(l.part.heap, k.Hash, k.B, &l.pos) {
		t.expireOrEvict(l, k, Expired)
	}
}

// expireOrEvict deletes the record at l because it has expired or is being evicted, and notifies the Observer.
func (t *Txn) expireOrEvict(l *location, k Key, why Reason) {
	t.expiresOrIsEvicted = true
	l.beforeChange(t, k)
	t.Uncounted(func() { l.remove(t, k) }) // or a read that finds an expired key would count as a write
	if why == Expired {
		t.Stats.Expired++
	} else {
		t.Stats.Evicted++
	}
	if t.observer != nil {
		t.observer.ExpiredOrEvicted(t, k.B, why)
	}
	t.expiresOrIsEvicted = false
}

// Changing reports whether the running command has changed data, or t is in the
// middle of deleting a key that has expired. If not, its command can still be abandoned.
func (t *Txn) Changing() bool { return t.result.Changes > 0 || t.expiresOrIsEvicted }

// LookupRead looks k up as a reading command does: it counts a hit or a miss and
// notes the access.
func (t *Txn) LookupRead(k Key) (o value.Object, ok bool) {
	if t.ks.Forecast.Samples(k.Hash) {
		t.sampleRead(k, !t.in(NoTouch))
	}
	var l location
	if !t.find(k, &l) {
		t.Stats.Misses++
		return o, false
	}
	t.Stats.Hits++
	o = l.object()
	if o.Compressed() {
		t.result.Decoded += int64(o.Frame().Length)
		t.ks.Compression.Expansion.NoteRead(&t.account.Share().Room, k.Hash, o, t.now)
	}
	if t.in(NoTouch) {
		return l.readable(t), true
	}
	t.access.Touch(o.Rec, eviction.Read)
	if t.Tiered() {
		o = l.readTiered(t, k)
	}
	return o, true
}

// ForceTouch notes a read of k even in the mode NoTouch, counts a hit or a miss, and reports whether k exists.
func (t *Txn) ForceTouch(k Key) (exists bool) {
	mode := t.mode
	t.mode &^= NoTouch
	_, exists = t.LookupRead(k)
	t.mode = mode
	return exists
}

// LookupNoTouch looks k up without noting the access; it counts a hit or a miss.
func (t *Txn) LookupNoTouch(k Key) (o value.Object, ok bool) {
	if t.ks.Forecast.Samples(k.Hash) {
		t.sampleRead(k, false)
	}
	var l location
	if !t.find(k, &l) {
		t.Stats.Misses++
		return o, false
	}
	t.Stats.Hits++
	return l.readable(t), true
}

// LookupRaw looks k up without noting the access and without counting. It also finds an expired key
// that is not deleted yet. It reads no cold value, but returns the copy that Cold.Prepare has made.
func (t *Txn) LookupRaw(k Key) (o value.Object, ok bool) {
	part, tb := t.locate(k)
	o, ok = part.lookup(tb, k)
	if ok && len(t.cold.copies) > 0 && o.Cold() {
		if c, copied := t.cold.copies[o.Handle().ID]; copied {
			o = c.object()
		}
	}
	return o, ok
}

// LookupWrite looks k up as a writing command does: it notes the access and counts
// nothing.
func (t *Txn) LookupWrite(k Key) (o value.Object, ok bool) {
	var l location
	if !t.find(k, &l) {
		return o, false
	}
	o = l.object()
	if !t.in(NoTouch) {
		t.access.Touch(o.Rec, eviction.Write)
	}
	if o.Cold() {
		o = l.readable(t)
	}
	return o, true
}

// Touch records a write access to k, and reports whether k exists. Unlike LookupWrite, it does not need a cold value to
// be loaded.
func (t *Txn) Touch(k Key) (exists bool) {
	var l location
	exists = t.find(k, &l)
	if exists && !t.in(NoTouch) {
		t.access.Touch(l.object().Rec, eviction.Write)
	}
	return exists
}

// Exists reports whether k exists. It changes nothing, except that it may delete k if it has expired.
func (t *Txn) Exists(k Key) bool {
	var l location
	return t.find(k, &l)
}
