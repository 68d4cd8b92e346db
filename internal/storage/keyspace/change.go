package keyspace

import "sigrun/internal/base/invariant"

// changed counts a change of k, and reports it to the Tracker, the Indexer, watchers and blocked clients.
func (sh *shard) changed(t *Txn, k Key) { sh.noteChange(t, k, false) }

// noteChange implements changed. gone says that k is about to be deleted.
func (sh *shard) noteChange(t *Txn, k Key, gone bool) {
	t.Dirty++
	if invariant.Enabled && t.Used != nil && !gone {
		t.Used(t.DB(), k.B, true)
	}
	if !t.access.SeesReads() && !gone {
		t.Access().renew(k)
	}
	if t.Tracker != nil {
		t.Tracker.Changed(t, k, !t.vanishes)
	}
	if t.ks.indexer != nil {
		t.journal.note(t, k)
	}
	if len(sh.watched) == 0 && len(sh.waiting) == 0 {
		return
	}
	id := watchKey{t.DB(), string(k.B)}
	for _, o := range sh.watched[id] {
		o.notify(gone)
	}
	if q := t.Waits().queueOf(ReadyKey{k, id.db}); q != nil {
		q.noteReady(t)
	}
}

// noteReady adds the key of q, which has changed, to t's ready keys.
func (q *queue) noteReady(t *Txn) {
	if q.ready != t {
		q.ready = t
		t.ready.keys = append(t.ready.keys, q.key)
	}
}

// notify tells o's watcher that the key changed, or is gone. Deleting a key that had already
// expired at WATCH is no change, because the watcher never saw it.
func (o *watched) notify(gone bool) {
	if gone && o.expired {
		o.expired = false
		return
	}
	o.w.changed.Store(true)
	o.w.byKey.Store(true)
}
