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
	for i := range g.t.ks.dbs {
		if db >= 0 && g.t.ks.Number(i) != db {
			continue
		}
		g.changedAll(i, i)
		g.t.ks.Forecast.Flush(i)
		for _, part := range g.t.ks.partitions {
			tb := part.tables[i]
			n := tb.d.Len()
			if n == 0 {
				continue
			}
			removed += n
			part.tables[i] = g.t.ks.newTable() // a snapshot or a ReadView may still use the old table
			if async {
				g.t.ks.trash.add(discarded{part: part, tb: tb})
				continue
			}
			g.t.ks.drain(part, tb, 0, math.MaxInt)
			part.heap.Trim()
		}
	}
	g.t.result.Changes += removed
	if g.t.tracker != nil {
		g.t.tracker.Flushed(g.t)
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
	a, b = g.t.ks.slot(a), g.t.ks.slot(b)
	g.t.ks.settle()
	g.changedAll(a, b)
	g.t.ks.Forecast.Flush(a) // the Forecast learns the keys again when they are used
	g.t.ks.Forecast.Flush(b)
	for _, part := range g.t.ks.partitions {
		part.tables[a], part.tables[b] = part.tables[b], part.tables[a]
		g.t.ks.noteMoved(part, a)
		g.t.ks.noteMoved(part, b)
	}
	g.t.result.Changes++
}

// changedAll notes that the databases in slots a and b are about to be swapped, or emptied if a equals b.
// Their watched keys may have changed, and their awaited keys become ready.
func (g Global) changedAll(a, b int) {
	first, second := g.t.ks.Number(a), g.t.ks.Number(b)
	g.t.ks.slots.generation(first).Add(1)
	g.t.ks.slots.generation(second).Add(1)
	affected := func(db int) bool { return db == first || db == second }
	g.t.waits.Replaced(affected)
	for _, part := range g.t.ks.partitions {
		part.watched.Replaced(affected, func(db int, k Key) (before, after watch.State) {
			inA, inB := part.state(part.tables[a], k, g.t.now), part.state(part.tables[b], k, g.t.now)
			switch {
			case a == b:
				return inA, watch.Absent
			case db == first:
				return inA, inB
			}
			return inB, inA
		})
	}
}

// Check verifies the tables of all partitions.
func (g Global) Check() error {
	for i, part := range g.t.ks.partitions {
		for db, tb := range part.tables {
			err := tb.d.Check(part.heap)
			if err == nil {
				err = cmp.Or(part.checkCounts(tb), g.t.ks.checkPopulated(part, db))
			}
			if err == nil && tb.adaptive != nil {
				err = tb.adaptive.check()
			}
			if err != nil {
				return fmt.Errorf("partition %d, database %d: %w", i, g.t.ks.Number(db), err)
			}
		}
	}
	return g.t.ks.space.Check()
}
