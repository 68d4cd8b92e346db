// Package watch tells the clients of WATCH whether their keys have changed.
//
// The obvious design is a version in each record, which EXEC compares. That would cost memory for all keys, and would
// miss a key that is created and deleted again. Instead each partition has a Table of its watched keys, and a writer
// sets a flag in the Watchers of the key that it changes. EXEC locks the partitions of the watched keys together with
// those of its commands, so nothing can change between its check and its end.
//
// A key also changes at the moment it expires, although it is deleted only later. So EXEC looks for keys that have
// expired since WATCH. For the same reason, deleting a key that had expired before WATCH is no change.
package watch

import (
	"slices"
	"sync/atomic"

	"sigrun/internal/base/invariant"
	"sigrun/internal/storage/keyspace/locking"
)

// State is what a database holds under a key.
type State uint8

// The states of a key.
const (
	Absent State = iota
	Live
	Expired // past its expiry time, but not deleted yet
)

// Watcher is the state of one session's WATCH. Writers set its flags, and the rest belongs to the session. The zero
// value watches nothing.
type Watcher struct {
	changed atomic.Bool
	byKey   atomic.Bool // a watched key itself has changed, not just its database as a whole
	keys    []*entry
	tables  int                          // keys[:tables] has one entry for each table that w is in
	bytes   int                          // total length of the names of the watched keys
	count   atomic.Pointer[atomic.Int64] // see CountIn
}

// CountIn increments n. The increment is undone when a watched key changes, or by Unwatch or Uncount. w must not be
// watching any key yet.
func (w *Watcher) CountIn(n *atomic.Int64) {
	n.Add(1)
	w.count.Store(n)
}

// Uncount undoes CountIn, at most once. It needs no partition.
func (w *Watcher) Uncount() {
	if n := w.count.Swap(nil); n != nil {
		n.Add(-1)
	}
}

// Table is the watched keys of one partition, whose lock guards it. The zero value is empty.
type Table struct{ entries map[name]watches }

// watches is the entries of one key.
type watches struct {
	all  []*entry
	told int // the watchers of all[:told] know that the key has changed, so later changes skip them
}

func (ws *watches) swap(i, j int) {
	ws.all[i], ws.all[j] = ws.all[j], ws.all[i]
	ws.all[i].at, ws.all[j].at = i, j
}

func (ws *watches) remove(e *entry) {
	invariant.Assert(ws.all[e.at] == e, "a watched key has lost its place")
	if e.at < ws.told {
		ws.told--
		ws.swap(e.at, ws.told)
	}
	last := len(ws.all) - 1
	ws.swap(e.at, last)
	ws.all = slices.Delete(ws.all, last, last+1)
}

type name struct {
	db  int
	key string
}

// entry links a Watcher to one of its keys. The lock of the key's partition guards at and expired.
type entry struct {
	name
	hash    uint64
	watcher *Watcher
	table   *Table
	at      int  // index of this entry in the table's list for the key
	expired bool // the key is Expired, and the watcher has only known it as absent
}

func (e *entry) hashed() locking.Key { return locking.Key{B: []byte(e.key), Hash: e.hash} }

// Len is the number of watched keys.
func (t *Table) Len() int { return len(t.entries) }

// Add makes w watch key k of database db, unless it does already. now is the key's present state.
func (t *Table) Add(w *Watcher, db int, k locking.Key, now State) {
	id := name{db, string(k.B)}
	ws := t.entries[id]
	list := ws.all
	// An earlier entry would be in both lists. Either may be huge, so search the shorter one.
	shorter := list
	if len(w.keys) < len(list) {
		shorter = w.keys
	}
	if slices.ContainsFunc(shorter, func(e *entry) bool { return e.watcher == w && e.name == id }) {
		return
	}
	if t.entries == nil {
		t.entries = map[name]watches{}
	}
	e := &entry{name: id, hash: k.Hash, watcher: w, table: t, at: len(list), expired: now == Expired}
	t.entries[id] = watches{append(list, e), ws.told}
	w.keys = append(w.keys, e)
	w.bytes += len(k.B)
	if !slices.ContainsFunc(w.keys[:w.tables], func(e *entry) bool { return e.table == t }) {
		w.keys[len(w.keys)-1], w.keys[w.tables] = w.keys[w.tables], e
		w.tables++
	}
}

// Changed tells the watchers of a key that it changes. gone says that it is being deleted.
func (t *Table) Changed(db int, key []byte, gone bool) {
	ws := t.entries[name{db, string(key)}]
	untold := ws.all[ws.told:]
	for i := range untold {
		e := untold[i]
		if gone && e.expired {
			e.expired = false
			continue
		}
		e.watcher.changed.Store(true)
		e.watcher.byKey.Store(true)
		e.watcher.Uncount()
		ws.swap(e.at, ws.told)
		ws.told++
	}
	if len(untold) > 0 {
		t.entries[untold[0].name] = ws
	}
}

// Replaced tells the watchers that the affected databases are emptied or replaced as a whole. states says what that
// does to a key. As in Valkey, a key that the watcher has only known as absent has not changed unless it is Live
// afterwards.
func (t *Table) Replaced(affected func(db int) bool, states func(db int, k locking.Key) (before, after State)) {
	for id, ws := range t.entries {
		if !affected(id.db) {
			continue
		}
		before, after := states(id.db, ws.all[0].hashed())
		for _, e := range ws.all {
			wasAbsent := before == Absent || e.expired
			if wasAbsent && after != Live {
				e.expired = after == Expired
			} else {
				e.watcher.changed.Store(true)
			}
		}
	}
}

// Lost marks the watched keys for which isLost returns true as changed. It is for keys that another server may change
// from now on.
func (t *Table) Lost(isLost func(k locking.Key) bool) {
	for _, ws := range t.entries {
		if !isLost(ws.all[0].hashed()) {
			continue
		}
		for _, e := range ws.all {
			e.watcher.changed.Store(true)
		}
	}
}

// Keys appends one key, without its name, for each partition that w has keys in. Locking those needs next to no memory,
// which matters when a client is closed for watching too many keys.
func (w *Watcher) Keys(dst []locking.Key) []locking.Key {
	for _, e := range w.keys[:w.tables] {
		dst = append(dst, locking.Key{Hash: e.hash})
	}
	return dst
}

// Len is the number of keys that w watches.
func (w *Watcher) Len() int { return len(w.keys) }

// entryBytes is the approximate memory of a watched key besides its name: an entry, and the references to it in a map
// and two lists.
const entryBytes = 192

// Memory is about how many bytes the watches of w take.
func (w *Watcher) Memory() int { return len(w.keys)*entryBytes + w.bytes }

// Txn is a transaction that has locked the partitions of all keys of a Watcher.
type Txn interface {
	// State looks a key up without changing anything.
	State(db int, k locking.Key) State
}

// Changed reports whether a watched key has changed or expired since it was watched.
func (w *Watcher) Changed(t Txn) bool {
	hasExpired := func(e *entry) bool { return !e.expired && t.State(e.db, e.hashed()) == Expired }
	return w.changed.Load() || slices.ContainsFunc(w.keys, hasExpired)
}

// MayHaveChanged reports whether a change was seen so far. It needs no partition.
func (w *Watcher) MayHaveChanged() bool { return w.changed.Load() }

// KeyHasChanged is like MayHaveChanged, but ignores databases that were emptied or replaced as a whole.
func (w *Watcher) KeyHasChanged() bool { return w.byKey.Load() }

// Unwatch ends all watches of w. The caller has locked the partitions of all its keys.
func (w *Watcher) Unwatch() {
	for _, e := range w.keys {
		ws := e.table.entries[e.name]
		ws.remove(e)
		if len(ws.all) == 0 {
			delete(e.table.entries, e.name)
		} else {
			e.table.entries[e.name] = ws
		}
	}
	w.Uncount()
	*w = Watcher{} // no writer can reach w any more
}
