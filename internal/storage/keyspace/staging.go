package keyspace

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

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

// column is the tables of one staged database.
type column struct {
	id     int      // above the numbers of all databases; see tables.go
	tables []*table // by partition, whose lock guards it in a far database
	db     int
	needs  atomic.Pointer[func(key []byte, o value.Object) bool] // see Staging.KeepInMemory
}

// NewStaging returns an empty Staging. End it with Discard or Global.Replace.
func (ks *Keyspace) NewStaging() *Staging { return &Staging{ks: ks, dbs: map[int]*column{}} }

// Select makes t work on database db of s, until t's own Select. Meanwhile t may only use
// single keys, and its DB is -1.
func (s *Staging) Select(t *Txn, db int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dbs[db] == nil {
		s.dbs[db] = s.ks.addColumn(db)
	}
	t.db, t.staged = stagedDB, s.dbs[db]
}

func (ks *Keyspace) addColumn(db int) *column {
	c := &column{tables: make([]*table, len(ks.partitions)), db: db}
	for i, part := range ks.partitions {
		c.tables[i] = part.none
		if db < preallocatedDBs {
			c.tables[i] = ks.newTable(ks.accounts.find(db))
			c.tables[i].column = c
		}
	}
	ks.stagedMu.Lock()
	defer ks.stagedMu.Unlock()
	ks.lastStagedID++
	c.id = ks.lastStagedID
	ks.staged.Add(c)
	return c
}

// withdraw takes the tables of s out of the sight of sweeps.
func (s *Staging) withdraw() {
	own := map[*column]bool{}
	for _, c := range s.dbs {
		own[c] = true
	}
	s.ks.staged.RemoveFunc(func(c *column) bool { return own[c] })
}

// KeepInMemory prevents a value of s from being offloaded if needs returns true for it, as Indexer.Needs does for
// visible values. It covers the databases that have been selected so far.
func (s *Staging) KeepInMemory(needs func(db int, key []byte, o value.Object) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for db, c := range s.dbs {
		c.needs.Store(new(func(key []byte, o value.Object) bool { return needs(db, key, o) }))
	}
}

// Discard frees the keys of s in the background. No Txn may use s any more. After Replace
// it does nothing.
func (s *Staging) Discard() {
	s.withdraw() // first, so that no sweep finds a table that is being freed
	for _, c := range s.dbs {
		for i, part := range s.ks.partitions {
			if tb := c.tables[i]; tb != part.none {
				s.ks.trash.add(discarded{part: part, tb: tb})
			}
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
	g.t.dropEmptied()
	for _, part := range ks.partitions {
		for _, tb := range part.appendVisible(nil) {
			ks.place(part, tb.db, part.none)
			if !tb.d.Unused(part.heap) { // even a table without keys may own memory
				ks.trash.add(discarded{part: part, tb: tb})
			}
		}
		part.watched.Replaced(all, func(int, Key) (before, after watch.State) { return watch.Live, watch.Live })
	}
	s.withdraw()
	for _, db := range slices.Sorted(maps.Keys(s.dbs)) {
		for i, tb := range s.dbs[db].tables {
			invariant.Assert(tb.snapshot == nil, "a staged table has been visible")
			tb.column = nil
			ks.place(ks.partitions[i], db, tb)
		}
	}
	clear(s.dbs)
	// No snapshot has flipped the staged records, so all have the epoch bit 0. A running snapshot has its own copy of
	// the bit.
	ks.epoch.Store(0)
	ks.inverted = nil
	ks.endGenerations()
	if g.t.tracker != nil {
		g.t.tracker.Flushed(g.t)
	}
}
