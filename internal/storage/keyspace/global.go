package keyspace

import (
	"fmt"
	"math"

	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/dict"
)

// Global has the operations that need all shards locked.
type Global struct{ t *Txn }

// Global returns t's view of all databases. It is valid until t unlocks.
func (t *Txn) Global() Global {
	invariant.Assert(t.Locks.All(), "a global operation needs all shards")
	return Global{t}
}

// Flush empties database db, or all for a negative db, and returns how many
// keys there were. If async, the memory is freed later, a little at a time, by
// a worker of the keyspace.
func (g Global) Flush(db int, async bool) (removed int) {
	if f := g.t.ks.indexer; f != nil {
		f.Flushed(g, db)
	}
	for i := range g.t.ks.dbs {
		if db >= 0 && g.t.ks.Number(i) != db {
			continue
		}
		g.changedAll(i, i)
		for _, sh := range g.t.ks.shards {
			tb := sh.tables[i]
			n := tb.d.Len()
			if n == 0 {
				continue
			}
			removed += n
			sh.tables[i] = g.t.ks.newTable()
			if async {
				g.t.ks.trash.add(discarded{sh: sh, tb: tb})
				continue
			}
			g.t.ks.drain(sh, tb, 0, math.MaxInt)
			sh.heap.Trim()
		}
	}
	g.t.Dirty += removed
	if g.t.Tracker != nil {
		g.t.Tracker.Flushed(g.t)
	}
	return removed
}

// Swap exchanges databases a and b.
func (g Global) Swap(a, b int) {
	if a == b {
		return
	}
	if f := g.t.ks.indexer; f != nil {
		g.t.Journal().Flush()
		f.Swapped(g, a, b)
	}
	a, b = g.t.ks.slot(a), g.t.ks.slot(b)
	g.t.ks.settle()
	g.changedAll(a, b)
	for _, sh := range g.t.ks.shards {
		sh.tables[a], sh.tables[b] = sh.tables[b], sh.tables[a]
	}
	g.t.Dirty++
}

// changedAll notes that the databases in slots a and b were swapped, or emptied if a equals b.
// Their watched keys may have changed, and their awaited keys become ready.
func (g Global) changedAll(a, b int) {
	first, second := g.t.ks.Number(a), g.t.ks.Number(b)
	g.t.ks.slots.generation(first).Add(1)
	g.t.ks.slots.generation(second).Add(1)
	for _, sh := range g.t.ks.shards {
		for _, queues := range sh.waiting {
			for _, q := range queues {
				if q.key.DB == first || q.key.DB == second {
					q.noteReady(g.t)
				}
			}
		}
		for id, list := range sh.watched {
			if id.db != first && id.db != second {
				continue
			}
			was, is := a, b
			if id.db != first {
				was, is = b, a
			}
			k := KeyOf([]byte(id.key))
			before, _ := sh.holds(was, k, g.t.now)
			after, dead := false, false
			if a != b {
				after, dead = sh.holds(is, k, g.t.now)
			}
			for _, o := range list {
				o.replaced(before, after, dead)
			}
		}
	}
}

// holds reports whether k is in the table of a slot, and whether it is past its expiry.
func (sh *shard) holds(slot int, k Key, now int64) (ok, dead bool) {
	var p dict.Pos
	if !sh.tables[slot].d.For(k.Hash).Find(sh.heap, k.Hash, k.B, &p) {
		return false, false
	}
	rec := dict.At(sh.heap, p.Ref())
	return true, rec.HasExpiry() && rec.Expiry() < now
}

// replaced tells o's watcher that its database was emptied or swapped. before and after say whether
// the key existed, and dead that it is now past its expiry. A key that was absent or expired on
// both sides has not changed.
func (o *watched) replaced(before, after, dead bool) {
	switch {
	case !before && !after:
	case o.expired && !after:
		o.expired = false
	case o.expired && dead:
	case !before && dead:
		o.expired = true
	default:
		o.w.changed.Store(true)
	}
}

// Check verifies the tables of all shards.
func (g Global) Check() error {
	for i, sh := range g.t.ks.shards {
		for db, tb := range sh.tables {
			err := tb.d.Check(sh.heap)
			if err == nil {
				err = sh.checkCounts(tb)
			}
			if err != nil {
				return fmt.Errorf("shard %d, database %d: %w", i, g.t.ks.Number(db), err)
			}
		}
	}
	return g.t.ks.space.Check()
}
