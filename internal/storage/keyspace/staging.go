package keyspace

import (
	"sync"

	"sigrun/internal/storage/keyspace/watch"
)

// Staging is a second set of databases that is filled out of sight and then replaces the
// visible one in a single step. It shares the shards' locks and heaps, so its memory
// counts as Used and nothing is copied in the end. Clients, cuts, expiry and eviction never
// see its tables. Several Txns may fill it at once.
type Staging struct {
	ks  *Keyspace
	mu  sync.Mutex
	dbs map[int][]*table // by database number, then by shard
}

// NewStaging returns an empty Staging. End it with Discard or Global.Replace.
func (ks *Keyspace) NewStaging() *Staging { return &Staging{ks: ks, dbs: map[int][]*table{}} }

// Select makes t work on database db of s, until t's own Select. Meanwhile t may only use
// single keys, and its DB is -1.
func (s *Staging) Select(t *Txn, db int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dbs[db] == nil {
		for range s.ks.shards {
			tb := s.ks.newTable()
			tb.staged = true
			s.dbs[db] = append(s.dbs[db], tb)
		}
		s.ks.Compression.staged.add(s.dbs[db])
	}
	t.db, t.staged = stagedSlot, s.dbs[db]
}

// Discard frees the keys of s in the background. No Txn may use s any more. After Replace
// it does nothing.
func (s *Staging) Discard() {
	for _, column := range s.dbs {
		s.ks.Compression.staged.remove(column)
		for i, tb := range column {
			s.ks.trash.add(discarded{sh: s.ks.shards[i], tb: tb})
		}
	}
	clear(s.dbs)
}

// Replace makes the databases of s the visible ones, and frees the old keys in the
// background. Every watched or awaited key counts as changed. A running cut goes on with the
// old keys. No Txn may use s any more.
func (g Global) Replace(s *Staging) {
	ks := g.t.ks
	all := func(int) bool { return true }
	g.t.waits.Replaced(all)
	for _, sh := range ks.shards {
		for slot, tb := range sh.tables {
			if !tb.d.Unused(sh.heap) { // even without keys it may own memory
				ks.trash.add(discarded{sh: sh, tb: tb})
			}
			sh.tables[slot] = ks.newTable()
		}
		sh.watched.Replaced(all, func(int, Key) (before, after watch.State) { return watch.Live, watch.Live })
	}
	for db, column := range s.dbs {
		ks.Compression.staged.remove(column)
		slot := ks.slot(db)
		ks.settle()
		for i, tb := range column {
			tb.staged = false
			ks.shards[i].tables[slot] = tb
		}
	}
	clear(s.dbs)
	ks.epoch.Store(0) // the bit of all staged records, however many cuts they have missed
	ks.inverted = nil
	for db := range nearDatabases {
		ks.slots.generation(db).Add(1)
	}
	if g.t.Tracker != nil {
		g.t.Tracker.Flushed(g.t)
	}
}
