package keyspace

import (
	"sync"

	"sigrun/internal/base/invariant"
	"sigrun/internal/storage/keyspace/watch"
	"sigrun/internal/storage/value"
)

// Staging is a second set of databases that is filled out of sight and then replaces the visible one in a single step.
// It shares the partitions' locks and heaps, so its memory counts as Used and nothing is copied in the end. Clients,
// snapshots, expiry and eviction never see its tables. Several Txns may fill it at once.
type Staging struct {
	ks  *Keyspace
	mu  sync.Mutex
	dbs map[int]*column // the staged tables, keyed by database number
}

// column is the tables of one database, by partition.
type column []*table

// NewStaging returns an empty Staging. End it with Discard or Global.Replace.
func (ks *Keyspace) NewStaging() *Staging { return &Staging{ks: ks, dbs: map[int]*column{}} }

// Select makes t work on database db of s, until t's own Select. Meanwhile t may only use
// single keys, and its DB is -1.
func (s *Staging) Select(t *Txn, db int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dbs[db] == nil {
		var tables column
		for range s.ks.partitions {
			tb := s.ks.newTable()
			tb.staged, tb.stagedDB = true, db
			tables = append(tables, tb)
		}
		s.dbs[db] = &tables
		s.ks.staged.Add(&tables)
	}
	t.db, t.staged = stagedSlot, *s.dbs[db]
}

// KeepInMemory prevents a value of s from being offloaded if needs returns true for it, as Indexer.Needs does for
// visible values. It covers the databases that have been selected so far.
func (s *Staging) KeepInMemory(needs func(db int, key []byte, o value.Object) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for db, tables := range s.dbs {
		inDB := func(key []byte, o value.Object) bool { return needs(db, key, o) }
		for _, tb := range *tables {
			tb.stagedIndex.Store(&inDB)
		}
	}
}

// Discard frees the keys of s in the background. No Txn may use s any more. After Replace
// it does nothing.
func (s *Staging) Discard() {
	for _, tables := range s.dbs {
		s.ks.staged.Remove(tables) // first, so that no sweep finds a table that is being freed
		for i, tb := range *tables {
			s.ks.trash.add(discarded{part: s.ks.partitions[i], tb: tb})
		}
	}
	clear(s.dbs)
}

// Replace makes the databases of s the visible ones, and frees the old keys in the
// background. Every watched or awaited key counts as changed. A running snapshot goes on with the
// old keys. No Txn may use s any more.
func (g Global) Replace(s *Staging) {
	ks := g.t.ks
	all := func(int) bool { return true }
	g.t.waits.Replaced(all)
	ks.Forecast.FlushAll()
	for _, part := range ks.partitions {
		for slot, tb := range part.tables {
			if !tb.d.Unused(part.heap) { // even a table without keys may own memory
				ks.trash.add(discarded{part: part, tb: tb})
			}
			part.tables[slot] = ks.newTable()
		}
		part.watched.Replaced(all, func(int, Key) (before, after watch.State) { return watch.Live, watch.Live })
	}
	for db, tables := range s.dbs {
		ks.staged.Remove(tables)
		slot := ks.slot(db)
		ks.settle()
		for i, tb := range *tables {
			invariant.Assert(tb.staged && tb.snapshot == nil, "a staged table has been visible")
			tb.staged = false
			tb.stagedIndex.Store(nil)
			ks.partitions[i].tables[slot] = tb
			ks.noteMoved(ks.partitions[i], slot)
		}
	}
	clear(s.dbs)
	// No snapshot has flipped the staged records, so all have the epoch bit 0. A running snapshot has its own copy of
	// the bit.
	ks.epoch.Store(0)
	ks.inverted = nil
	for db := range preallocatedDBs {
		ks.slots.generation(db).Add(1)
	}
	if g.t.tracker != nil {
		g.t.tracker.Flushed(g.t)
	}
}

// tableAt returns table number i of a locked partition, or nil if it has no more. The visible tables come first, by
// slot. Those of the Stagings follow: a replica has to compress and defragment while it loads, because its primary's
// data may fit in no other way.
func (ks *Keyspace) tableAt(part *partition, i int) *table {
	for _, visible := range [...][]*table{part.tables, part.fresh} {
		if i < len(visible) {
			return visible[i]
		}
		i -= len(visible)
	}
	if staged := ks.staged.Load(); i < len(staged) {
		return (*staged[i])[part.index]
	}
	return nil
}
