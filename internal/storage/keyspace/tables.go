package keyspace

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"unsafe"

	"sigrun/internal/sys/offheap"
)

// There may be billions of databases, most of them never used. The first few have a table in each partition from the
// start. Any other is a far database. It has a table only in the partitions in which it has keys, and that table counts
// as data. Elsewhere, readers get the partition's table none.
//
// Work that goes through all tables of a partition names each by an ID. That is the number of its database, or the ID
// of its column if it is staged.

// preallocatedDBs is the number of the first far database.
const preallocatedDBs = 64

// directDBs is how many databases are found by their numbers, without a search, and so can be prefetched without
// a lock. That takes a word in each partition.
const directDBs = 2048

// tableOverhead is about how many bytes a table takes in partition.far, Share.populated, KeyCounts and a Snapshot.
const tableOverhead = 384

// DB is the database that t works on, or -1 in a Staging.
func (t *Txn) DB() int {
	if t.db == stagedDB {
		return -1
	}
	return t.db
}

// number is like DB, but in a Staging it is the database that the keys are meant for.
func (t *Txn) number() int {
	if t.db == stagedDB {
		return t.staged.db
	}
	return t.db
}

// stagedDB is the value of Txn.db in a Staging.
const stagedDB = math.MaxInt

// Select makes t work on database db.
func (t *Txn) Select(db int) { t.db = db }

// InUse returns the numbers of the databases that may hold keys, in ascending order.
func (ks *Keyspace) InUse() []int {
	dbs := make([]int, len(ks.partitions[0].tables))
	for i := range dbs {
		dbs[i] = i
	}
	far := ks.Rest.populated[allKeys].appendTo(nil)
	for _, s := range ks.ownShares() {
		far = s.populated[allKeys].appendTo(far)
	}
	slices.Sort(far)
	first, _ := slices.BinarySearch(far, preallocatedDBs)
	return append(dbs, far[first:]...)
}

// tableOf returns the partition's table of a database, which may be none.
func (part *partition) tableOf(db int) *table {
	if db < len(part.tables) {
		return part.tables[db]
	}
	if db < len(part.direct) {
		return cmp.Or(part.direct[db].Load(), part.none)
	}
	return cmp.Or(part.far.get(db), part.none)
}

// setFar makes tb, which may be none, the table of a far database.
func (part *partition) setFar(db int, tb *table) {
	if tb == part.none {
		part.far.delete(db)
	} else {
		part.far.set(db, tb)
	}
	if db < len(part.direct) {
		part.direct[db].Store(tb)
	}
}

// selected is the partition's table of t's database, which may be none.
func (part *partition) selected(t *Txn) *table {
	if t.db == stagedDB {
		return t.staged.tables[part.index]
	}
	return part.tableOf(t.db)
}

// addTable gives t's database a table in a partition, unless it has one, and returns that.
func (t *Txn) addTable(part *partition) *table {
	if tb := part.selected(t); tb != part.none {
		return tb
	}
	a := t.ks.OpenAccount(t.number())
	tb := t.ks.newTable(a)
	t.ks.count(tb, true)
	a.Close()
	t.use(part, a)
	if t.db == stagedDB {
		tb.column, t.staged.tables[part.index] = t.staged, tb
	} else {
		part.setFar(t.db, tb)
		part.enter(tb, t.db)
	}
	return tb
}

// count makes tb itself a part of Used, or takes it out.
func (ks *Keyspace) count(tb *table, counted bool) {
	if tb.counted == counted {
		return
	}
	tb.counted = counted
	bytes := int64(unsafe.Sizeof(*tb)) + int64(tb.d.HeaderBytes()) + tableOverhead
	if !counted {
		bytes = -bytes
	}
	tb.charge(bytes)
	ks.tableBytes.Add(bytes)
}

// charge counts n more bytes that belong to tb, but lie outside its partition's heap.
func (tb *table) charge(n int64) { tb.account.bytes.Add(offheap.Other, n) }

// place makes tb, which may be none, the table of a database in part. The caller takes care of the old one. Only a
// far database may change while not all partitions are locked.
func (ks *Keyspace) place(part *partition, db int, tb *table) {
	old, isFar := part.tableOf(db), db >= len(part.tables)
	if old == tb && tb == part.none {
		return
	}
	if old.db == db { // or else a swap has just placed it elsewhere
		part.leave(old)
	}
	part.leave(tb)
	switch {
	case !isFar && tb == part.none:
		tb = ks.newTable(ks.accounts.find(db))
	case isFar && tb != part.none && tb.d.Len() == 0:
		ks.drain(part, tb, 0, math.MaxInt)
		tb = part.none
	}
	if isFar {
		part.setFar(db, tb)
	} else {
		part.tables[db] = tb
		part.settle(db)
	}
	if tb != part.none {
		ks.count(tb, isFar)
		part.enter(tb, db)
	}
	ks.noteMoved(part, db)
}

// enter makes tb, which has become the table of a database, known to the partition's periodic work.
func (part *partition) enter(tb *table, db int) {
	tb.visible, tb.db = true, db
	if tb.expires() {
		part.agenda.set(tb, 0) // the Sweeper finds the real time
	}
	if len(tb.listed.Keys()) > 0 {
		part.listing.set(db, tb)
	}
	if tb.d.Len() > 0 {
		part.census.note(tb)
	}
}

// leave undoes enter, if tb is visible.
func (part *partition) leave(tb *table) {
	if !tb.visible {
		return
	}
	tb.visible = false
	part.agenda.set(tb, notDue)
	part.listing.delete(tb.db)
	part.census.drop(tb)
}

// emptiedTable is a far database's table that has lost its last key.
type emptiedTable struct {
	part *partition
	db   int
}

// noteEmptied has t drop the table at l when it unlocks, unless that has keys again.
func (l *location) noteEmptied(t *Txn) {
	if l.tb.column == nil && !l.tb.emptied {
		l.tb.emptied = true
		t.emptied = append(t.emptied, emptiedTable{l.part, t.db})
	}
}

func (t *Txn) dropEmptied() {
	for _, e := range t.emptied {
		if tb := e.part.tableOf(e.db); tb.d.Len() == 0 {
			t.ks.place(e.part, e.db, tb)
		} else {
			tb.emptied = false
		}
	}
	t.emptied = nil
}

// visibleFrom yields the tables of the databases from db on, in ascending order. They must stay meanwhile.
func (part *partition) visibleFrom(db int) iter.Seq2[int, *table] {
	return func(yield func(int, *table) bool) {
		for i := db; i < len(part.tables); i++ {
			if !yield(i, part.tables[i]) {
				return
			}
		}
		part.far.from(db)(yield)
	}
}

// appendVisible appends the tables of all databases, for a caller that is about to replace some of them.
func (part *partition) appendVisible(tables []*table) []*table {
	for _, tb := range part.visibleFrom(0) {
		tables = append(tables, tb)
	}
	return tables
}

// tablesFrom yields the tables of a locked partition by ascending ID, from id on. Those of the Stagings come last: a
// replica has to compress and defragment while it loads, because its primary's data may fit in no other way.
func (ks *Keyspace) tablesFrom(part *partition, id int) iter.Seq2[int, *table] {
	return func(yield func(int, *table) bool) {
		for db, tb := range part.visibleFrom(id) {
			if !yield(db, tb) {
				return
			}
		}
		staged := ks.staged.Load()
		first, _ := slices.BinarySearchFunc(staged, id, func(c *column, id int) int { return cmp.Compare(c.id, id) })
		for _, c := range staged[first:] {
			if tb := c.tables[part.index]; tb != part.none && !yield(c.id, tb) {
				return
			}
		}
	}
}

// nextTable returns the first result of tablesFrom, or a nil table. Unless s is nil, it has to be a table of s.
func (ks *Keyspace) nextTable(part *partition, s *Share, id int) (int, *table) {
	if s != nil {
		for id, tb := range s.tablesFrom(part, id) {
			return id, tb
		}
		return id, nil
	}
	for id, tb := range ks.tablesFrom(part, id) {
		return id, tb
	}
	return id, nil
}

// tableAt returns the table of a locked partition that has an ID, or nil.
func (ks *Keyspace) tableAt(part *partition, id int) *table {
	if id < len(part.tables) {
		return part.tables[id]
	}
	if next, tb := ks.nextTable(part, nil, id); next == id {
		return tb
	}
	return nil
}
