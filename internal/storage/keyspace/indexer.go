package keyspace

import "sigrun/internal/storage/value"

// Indexer keeps something, such as a search index, in step with the keys.
type Indexer interface {
	// Covers reports whether changes of the key matter. It is called concurrently.
	Covers(db int, key []byte) bool
	// Preserves reports whether somebody needs the present value of a key that is about to change. It is called
	// concurrently.
	Preserves(db int, key []byte) bool
	// Preserve follows if so, unless the Txn has changed the key since the last Changed. o is valid during the call.
	Preserve(db int, key []byte, o value.Object)
	// Changed is called once for all changes of a Txn, before it unlocks its shards.
	Changed(Changes)
	// Flushed reports that a database was emptied, or all for a negative one.
	Flushed(g Global, db int)
	// Swapped reports that two databases were exchanged.
	Swapped(g Global, a, b int)
}

// SetIndexer sets the Indexer, or none. It hears of the changes from now on, except for Replace.
func (g Global) SetIndexer(f Indexer) {
	g.t.FlushJournal()
	g.t.ks.indexer = f
}

// HasIndexer reports whether an Indexer is set. The caller holds a gate that is not lent, or a pass.
func (ks *Keyspace) HasIndexer() bool { return ks.indexer != nil }

// Changes are the indexed keys that a Txn has changed. A key may occur several times.
type Changes struct{ t *Txn }

// Now is the Txn's time in Unix milliseconds.
func (c Changes) Now() int64 { return c.t.now }

// Keys yields the keys with their databases.
func (c Changes) Keys(yield func(db int, k Key) bool) {
	names := c.t.journal.names
	for _, e := range c.t.journal.entries {
		if !yield(c.t.ks.Number(e.slot), Key{names[:e.size], e.hash}) {
			return
		}
		names = names[e.size:]
	}
}

// LookupRaw is Txn.LookupRaw for one of the keys.
func (c Changes) LookupRaw(db int, k Key) (value.Object, bool) {
	defer c.t.selectSlot(c.t.db)
	c.t.Select(db)
	return c.t.LookupRaw(k)
}
