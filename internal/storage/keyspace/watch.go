package keyspace

import "sync/atomic"

// Watcher is the state of one session's WATCH. It learns whether any of its keys has changed. All
// fields except changed and byKey belong to the session.
type Watcher struct {
	changed atomic.Bool
	byKey   atomic.Bool // not only because a database was emptied or replaced
	keys    []*watched
	bytes   int                   // of their names
	known   map[watchKey]struct{} // the same keys, once they are too many for a linear search
}

type watchKey struct {
	db  int
	key string
}

// watched is one key of a Watcher. The lock of the key's shard guards its mutable fields, because
// the watcher's session may be running in another shard.
type watched struct {
	watchKey
	w       *Watcher
	hash    uint64
	at      int  // its place in the shard's list of the key
	expired bool // the key had already expired at WATCH
}

// fewWatched is the most keys for which watches uses a linear search.
const fewWatched = 8

// watches reports whether w watches id, and notes that it does from now on.
func (w *Watcher) watches(id watchKey) bool {
	if len(w.keys) < fewWatched {
		for _, o := range w.keys {
			if o.watchKey == id {
				return true
			}
		}
		return false
	}
	if w.known == nil {
		w.known = make(map[watchKey]struct{}, 2*fewWatched)
		for _, o := range w.keys {
			w.known[o.watchKey] = struct{}{}
		}
	}
	if _, ok := w.known[id]; ok {
		return true
	}
	w.known[id] = struct{}{}
	return false
}

// Watch makes w learn of changes of k in t's database; t has locked k's shard.
func (w *Watcher) Watch(t *Txn, k Key) {
	id := watchKey{t.DB(), string(k.B)}
	if w.watches(id) {
		return
	}
	sh := t.ks.shardOf(k.Hash)
	if sh.watched == nil {
		sh.watched = map[watchKey][]*watched{}
	}
	list := sh.watched[id]
	o := &watched{watchKey: id, w: w, hash: k.Hash, at: len(list), expired: t.Expiry().passed(k)}
	sh.watched[id] = append(list, o)
	w.keys = append(w.keys, o)
	w.bytes += len(k.B)
}

// Keys appends the keys that w watches, for Txn.Lock.
func (w *Watcher) Keys(dst []Key) []Key {
	for i := range w.keys {
		dst = append(dst, Key{B: []byte(w.keys[i].key), Hash: w.keys[i].hash})
	}
	return dst
}

// Len is the number of keys that w watches.
func (w *Watcher) Len() int { return len(w.keys) }

// watchedBytes is about what a watched key takes beside its name: a watched, and its
// places in two maps and two lists.
const watchedBytes = 192

// Memory is about how many bytes the watches of w take.
func (w *Watcher) Memory() int { return len(w.keys)*watchedBytes + w.bytes }

// Changed reports whether a watched key changed, or expired after it was
// watched; t has locked the shards of all of w's keys.
func (w *Watcher) Changed(t *Txn) bool {
	if w.changed.Load() {
		return true
	}
	here := t.db
	defer func() { t.db = here }()
	for _, k := range w.keys {
		t.Select(k.db)
		if !k.expired && t.Expiry().passed(Key{B: []byte(k.key), Hash: k.hash}) {
			return true
		}
	}
	return false
}

// MayHaveChanged reports whether a change was seen so far. It needs no shard.
func (w *Watcher) MayHaveChanged() bool { return w.changed.Load() }

// KeyHasChanged is like MayHaveChanged, but ignores databases that were emptied or
// replaced as a whole.
func (w *Watcher) KeyHasChanged() bool { return w.byKey.Load() }

// Unwatch ends all watches of w; t has locked the shards of all of w's keys.
func (w *Watcher) Unwatch(t *Txn) {
	for _, k := range w.keys {
		sh := t.ks.shardOf(k.hash)
		list := sh.watched[k.watchKey]
		last := len(list) - 1
		if last == 0 {
			delete(sh.watched, k.watchKey)
			continue
		}
		list[k.at] = list[last]
		list[k.at].at = k.at
		list[last] = nil
		sh.watched[k.watchKey] = list[:last]
	}
	w.keys, w.known, w.bytes = nil, nil, 0
	w.changed.Store(false)
	w.byKey.Store(false)
}
