package keyspace

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/storage/value"
)

// A search index has to change together with its keys, although no command knows of it. Telling the Indexer of each
// change at once would not work: a change is noted before it is made, and one command may change a key many times. So a
// Txn lists the indexed keys in its journal, and hands the list over just before it unlocks its partitions.

// Indexer keeps something, such as a search index, in step with the keys.
type Indexer interface {
	// Covers reports whether changes of the key matter. It is called concurrently.
	Covers(db int, key []byte) bool
	// Needs reports whether o has to stay in memory while the key holds it. It must not use the content of o, which may
	// be cold. It is called concurrently.
	Needs(db int, key []byte, o value.Object) bool
	// Preserves reports whether somebody needs the present value of a key that is about to change. It is called
	// concurrently.
	Preserves(db int, key []byte) bool
	// Preserve receives the old value of a key for which Preserves returned true, unless the Txn has already changed
	// the key since the last call of Changed. o is valid only during the call.
	Preserve(db int, key []byte, o value.Object)
	// Changed is called once for all changes of a Txn, before it unlocks its partitions.
	Changed(Changes)
	// Flushed reports that a database was emptied, or all for a negative one.
	Flushed(g Global, db int)
	// Swapped reports that two databases were exchanged.
	Swapped(g Global, a, b int)
}

// SetIndexer sets the Indexer, or removes it if f is nil. f is notified of all later changes, except for
// Global.Replace.
func (g Global) SetIndexer(f Indexer) {
	g.t.FlushJournal()
	g.t.ks.indexer = f
}

// HasIndexer reports whether an Indexer is set. The caller holds either a detached lock, or a worker lock while
// AreLoopsResumed is false.
func (ks *Keyspace) HasIndexer() bool { return ks.indexer != nil }

// Changes are the indexed keys that a Txn has changed. A key may occur several times.
type Changes struct{ t *Txn }

// Now is the Txn's time.
func (c Changes) Now() clock.UnixMilli { return c.t.now }

// Keys yields the keys with their databases.
func (c Changes) Keys(yield func(db int, k Key) bool) {
	names := c.t.journal.names
	for _, e := range c.t.journal.entries {
		if !yield(e.db, Key{B: names[:e.size], Hash: e.hash}) {
			return
		}
		names = names[e.size:]
	}
}

// LookupRaw returns the current value of a changed key in database db, without side effects; see Txn.LookupRaw.
func (c Changes) LookupRaw(db int, k Key) (value.Object, bool) {
	defer c.t.Select(c.t.db)
	c.t.Select(db)
	return c.t.LookupRaw(k)
}

// journal lists the indexed keys that a Txn has changed.
type journal struct {
	entries []journalEntry
	names   []byte
	after   []func() // see Txn.AfterIndexing

	// set indexes the first setEntries entries. It is built lazily, by the method has.
	set                  map[journalKey]struct{}
	setEntries, setNames int // lengths of the prefixes of entries and names that set covers
}

// journalEntry identifies a changed key. It is kept small, because a script may change any number of keys. The key
// names are stored back to back in journal.names, in the order of the entries.
type journalEntry struct {
	hash uint64
	size int // length of the key name in bytes
	db   int
}

type journalKey struct {
	db   int
	name string
}

// endsWith reports whether k is the key of the last entry.
func (j *journal) endsWith(db int, k Key) bool {
	if len(j.entries) == 0 {
		return false
	}
	last := j.entries[len(j.entries)-1]
	return last.db == db && string(j.names[len(j.names)-last.size:]) == string(k.B)
}

func (j *journal) note(t *Txn, k Key) {
	if j.endsWith(t.db, k) {
		return
	}
	if t.db != stagedDB && t.ks.indexer.Covers(t.DB(), k.B) {
		j.names = append(j.names, k.B...)
		j.entries = append(j.entries, journalEntry{k.Hash, len(k.B), t.db})
	}
}

// has reports whether k is the key of any entry.
func (j *journal) has(db int, k Key) bool {
	if j.set == nil && len(j.entries) > 0 {
		j.set = map[journalKey]struct{}{}
	}
	for _, e := range j.entries[j.setEntries:] {
		j.set[journalKey{e.db, string(j.names[j.setNames:][:e.size])}] = struct{}{}
		j.setEntries++
		j.setNames += e.size
	}
	_, found := j.set[journalKey{db, string(k.B)}]
	return found
}

// offer shows the value of k to the Indexer, unless t has changed it already. A cold value is in no index.
func (j *journal) offer(t *Txn, k Key, l *location) {
	f := t.ks.indexer
	if t.db != stagedDB && !l.object().Cold() && f.Preserves(t.DB(), k.B) && !j.has(t.db, k) {
		f.Preserve(t.DB(), k.B, l.object())
	}
}

// FlushJournal tells the Indexer of the changes so far. Unlock does it too.
func (t *Txn) FlushJournal() {
	j := &t.journal
	if len(j.entries) == 0 {
		return
	}
	used := t.audit // suspend the audit: the Indexer's reads are not part of the command
	t.audit = nil
	t.ks.indexer.Changed(Changes{t})
	t.audit, j.entries, j.names = used, j.entries[:0], j.names[:0]
	j.set, j.setEntries, j.setNames = nil, 0, 0
	after := j.after
	j.after = nil
	if cap(j.names) > 64<<10 {
		*j = journal{}
	}
	for _, f := range after {
		f()
	}
}

// AfterIndexing calls f as soon as the Indexer knows of t's changes so far: at once, or before t
// unlocks its partitions. Queries read an index without locking a partition, so only then do they see the changes.
func (t *Txn) AfterIndexing(f func()) {
	if len(t.journal.entries) == 0 {
		f()
		return
	}
	t.journal.after = append(t.journal.after, f)
}
