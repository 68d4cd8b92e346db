package keyspace

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/storage/keyspace/waitlist"
	"sigrun/internal/storage/keyspace/watch"
)

// Many parts of the server must be notified when a key changes. If each command handler had to do that, one of hundreds
// would forget. So the operations of a Txn notify them, in two steps, both with the key's partition locked.
//
// beforeChange serves the readers of an earlier state of the data: a snapshot, a ReadView or a paused search. It shows
// them the old value while it still exists, even if the command then changes nothing. Only a snapshot can need a
// string, so in-place edits of strings call partition.preserve directly.
//
// changed notifies the subscribers that only need the key: the Tracker, the Indexer, watchers and blocked clients. It
// may run before the new value is in place, so subscribers that read the value are only queued here, and run before the
// Txn unlocks. It must be called after beforeChange, which does not offer the Indexer a key that is already in the
// journal.

// beforeChange shows the record at l, which is about to change, to the readers that need its present value.
func (l *location) beforeChange(t *Txn, k Key) {
	if l.tb.tags != nil && l.object().HasTags() {
		announce(t.earlierReadViews(), l.part, l.tb, l.object())
	}
	if t.ks.indexer != nil {
		t.journal.offer(t, k, l)
	}
	if l.tb.snapshot != nil {
		l.tb.snapshot.take(l.part, l.tb, l.object())
	}
	if len(t.cold.copies) > 0 {
		l.recallIfCopied(t, k)
	}
}

// changed counts a change of k, and reports it to the Tracker, the Indexer, watchers and blocked clients.
func (part *partition) changed(t *Txn, k Key) { part.noteChange(t, k, false) }

// noteChange implements changed. gone says that k is about to be deleted.
func (part *partition) noteChange(t *Txn, k Key, gone bool) {
	t.result.Changes++
	part.versions.of(k).Add(1)
	if invariant.Enabled && t.audit != nil && !gone {
		t.audit(t.DB(), k.B, true)
	}
	if !t.access.SeesReads() && !gone {
		t.renew(k)
	}
	if t.policy().Adaptive() && !gone {
		part.selected(t).noteRecent(t, k)
	}
	if t.Tiered() && !gone {
		t.noteWrite(part, k)
	}
	if t.ks.Compression.Always && !gone {
		t.noteTouched(k)
	}
	if t.ks.Forecast.Samples(k.Hash) {
		t.sampleChange(k, gone)
	}
	if t.tracker != nil {
		t.tracker.Changed(t, k, !t.expiresOrIsEvicted)
	}
	if t.ks.indexer != nil {
		t.journal.note(t, k)
	}
	if part.watched.Len() > 0 {
		part.watched.Changed(t.DB(), k.B, gone)
	}
	if t.ks.BlockingKeys() > 0 { // a waiter for k was counted under this partition's lock, so none is missed
		t.waits.Changed(ReadyKey{Key: k, DB: t.DB()})
	}
}

// Watcher is the state of one session's WATCH.
type Watcher = watch.Watcher

// Watch makes w learn of changes of k in t's database.
func (t *Txn) Watch(w *Watcher, k Key) {
	part, tb := t.locate(k)
	part.watched.Add(w, t.DB(), k, part.state(tb, k, t.now))
}

// State implements watch.Txn.
func (t *Txn) State(db int, k Key) watch.State {
	defer t.Select(t.db)
	t.Select(db)
	part, tb := t.locate(k)
	return part.state(tb, k, t.now)
}

func (part *partition) state(tb *table, k Key, now clock.UnixMilli) watch.State {
	switch o, ok := part.lookup(tb, k); {
	case !ok:
		return watch.Absent
	case o.Rec.HasExpiry() && o.Rec.Expiry() < now:
		return watch.Expired
	}
	return watch.Live
}

// Waiter is a client that is blocked on keys.
type Waiter = waitlist.Waiter

// ReadyKey is a key that has waiters and has changed.
type ReadyKey = waitlist.ReadyKey

// Waits returns t's view of the blocked clients.
func (t *Txn) Waits() *waitlist.View { return &t.waits }

// BlockingKeys returns the number of keys that have waiters. Any goroutine may call it.
func (ks *Keyspace) BlockingKeys() int64 { return ks.waiters.Keys() }

// BlockingKeysOnNoKey returns the number of keys with a waiter that also wakes when the key is deleted.
func (ks *Keyspace) BlockingKeysOnNoKey() int64 { return ks.waiters.KeysWithGone() }

func (t *Txn) className(k Key) (name string, exists bool) {
	var l location
	if !t.find(k, &l) {
		return "", false
	}
	return l.object().Class().Name, true
}
