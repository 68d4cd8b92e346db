package keyspace

import (
	"cmp"
	"fmt"
	"math"

	"sigrun/internal/base/invariant"
	"sigrun/internal/storage/keyspace/watch"
)

// Global has the operations that need all partitions locked.
type Global struct{ t *Txn }

// Global returns t's view of all databases. It is valid until t unlocks.
func (t *Txn) Global() Global {
	invariant.Assert(t.Locks.All(), "a global operation needs all partitions")
	return Global{t}
}

// Flush empties database db, or all for a negative db, and returns how many
// keys there were. If async, the memory is freed later, a little at a time, by
// a worker of the keyspace.
func (g Global) Flush(db int, async bool) (removed int) {
	if f := g.t.ks.indexer; f != nil {
		f.Flushed(g, db)
	}
	g.t.dropEmptied()
	ks := g.t.ks
	if db < 0 {
		ks.Forecast.FlushAll()
	} else {
		ks.Forecast.Flush(db)
	}
	g.changedAll(db, db)
	tables := make([]*table, 0, preallocatedDBs)
	for _, part := range ks.partitions {
		if db < 0 {
			tables = part.appendVisible(tables[:0])
		} else {
			tables = append(tables[:0], part.tableOf(db))
		}
		removed += ks.flush(part, tables, async)
	}
	g.t.result.Changes += removed
	if g.t.tracker != nil {
		g.t.tracker.Flushed(g.t)
	}
	return removed
}

// flush empties visible tables of part, and returns how many keys they had.
func (ks *Keyspace) flush(part *partition, tables []*table, async bool) (removed int) {
	for _, tb := range tables {
		if tb.d.Len() == 0 {
			continue
		}
		removed += tb.d.Len()
		ks.place(part, tb.db, part.none) // a snapshot or a ReadView may still use the old table
		if async {
			ks.trash.add(discarded{part: part, tb: tb})
		} else {
			ks.drain(part, tb, 0, math.MaxInt)
		}
	}
	if removed > 0 && !async {
		part.heap.Trim()
	}
	return removed
}

// Swap exchanges databases a and b.
func (g Global) Swap(a, b int) {
	if a == b {
		return
	}
	if f := g.t.ks.indexer; f != nil {
		g.t.FlushJournal() // before the swap invalidates the journal's database numbers
		f.Swapped(g, a, b)
	}
	g.t.dropEmptied() // while the tables are where it looks for them
	g.changedAll(a, b)
	g.t.ks.Forecast.Flush(a) // the Forecast learns the keys again when they are used
	g.t.ks.Forecast.Flush(b)
	g.t.publishStats()
	g.t.ks.swapAccounts(a, b)
	regrouped := g.t.ks.ShareOf(a) != g.t.ks.ShareOf(b)
	for _, part := range g.t.ks.partitions {
		inA, inB := part.tableOf(a), part.tableOf(b)
		g.t.ks.place(part, a, inB)
		g.t.ks.place(part, b, inA)
		if regrouped {
			g.t.ks.restartAdaptive(part, inA)
			g.t.ks.restartAdaptive(part, inB)
		}
	}
	g.t.result.Changes++
}

// changedAll notes that databases a and b are about to be swapped, or emptied if a equals b. A negative number stands
// for all databases. Their watched keys may have changed, and their awaited keys become ready.
func (g Global) changedAll(a, b int) {
	if a < 0 {
		g.t.ks.endGenerations()
	} else {
		g.t.ks.generationOf(a).Add(1)
		g.t.ks.generationOf(b).Add(1)
	}
	affected := func(db int) bool { return a < 0 || db == a || db == b }
	g.t.waits.Replaced(affected)
	for _, part := range g.t.ks.partitions {
		part.watched.Replaced(affected, func(db int, k Key) (before, after watch.State) {
			before = part.state(part.tableOf(db), k, g.t.now)
			if a == b {
				return before, watch.Absent
			}
			return before, part.state(part.tableOf(a+b-db), k, g.t.now)
		})
	}
}

// Check verifies the tables of all partitions.
func (g Global) Check() error {
	for i, part := range g.t.ks.partitions {
		if !part.none.d.Unused(part.heap) {
			return fmt.Errorf("partition %d: the table that stands in for missing ones has been used", i)
		}
		for db, tb := range part.visibleFrom(0) {
			err := tb.d.Check(part.heap)
			if err == nil {
				err = cmp.Or(part.checkCounts(tb), part.checkAgenda(tb), g.t.ks.checkPopulated(part, db))
			}
			if err == nil && tb.adaptive != nil {
				err = tb.adaptive.check()
			}
			if err != nil {
				return fmt.Errorf("partition %d, database %d: %w", i, db, err)
			}
		}
	}
	return g.t.ks.space.Check()
}
