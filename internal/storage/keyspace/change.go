package keyspace

import "sigrun/internal/base/invariant"

// changed notes a change of k: it counts, and whoever watches k learns of it.
func (sh *shard) changed(t *Txn, k Key) { sh.noteChange(t, k, false) }

// noteChange is changed, or with gone the same for a key that is about to be deleted.
func (sh *shard) noteChange(t *Txn, k Key, gone bool) {
	t.Dirty++
	if invariant.Enabled && t.Used != nil && !gone {
		t.Used(t.DB(), k.B, true)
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
	sh.noteReady(t, id)
}

// noteReady remembers that a key has changed that somebody may wait for.
func (sh *shard) noteReady(t *Txn, id watchKey) {
	if q := sh.waiting[id]; q != nil && q.ready != t {
		q.ready = t
		t.ready.keys = append(t.ready.keys, q.key)
	}
}

// notify tells o's watcher that the key changed, or is gone. To who has watched it
// since it expired nothing changes then: it watches a key that is not there.
func (o *watched) notify(gone bool) {
	if gone && o.expired {
		o.expired = false
		return
	}
	o.w.changed.Store(true)
	o.w.byKey.Store(true)
}
