package keyspace

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
)

// preallocatedDBs is how many databases have tables from the start.
//
// There may be billions of databases, most of them never used. So tables are indexed by database slot, which has
// nothing to do with hash slots. Below preallocatedDBs, a database's slot equals its number. Any other database takes
// the next free slot when it is first selected.
//
// A partition creates its table for a new slot on first use, and keeps it in partition.fresh, because partition.tables
// is read without the partition's lock. The next global transaction gives all partitions their tables for all slots.
const preallocatedDBs = 64

// stagedSlot is the slot of a Txn that works on a Staging.
const stagedSlot = math.MaxInt

// slots maps the databases from preallocatedDBs on to their slots, and back.
// It also notes when a slot gets new tables.
type slots struct {
	mu      sync.RWMutex
	of      map[int]int  // maps a database number to its slot
	numbers []int        // database numbers, indexed by slot - preallocatedDBs
	count   atomic.Int32 // number of slots, including the preallocated ones

	generations [preallocatedDBs]atomic.Uint64 // see Generation
}

// slot returns the slot of database db, and assigns one if it has none.
func (ks *Keyspace) slot(db int) int {
	if db < preallocatedDBs {
		return db
	}
	s := &ks.slots
	s.mu.RLock()
	i, ok := s.of[db]
	s.mu.RUnlock()
	if ok {
		return i
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if i, ok := s.of[db]; ok {
		return i
	}
	i = preallocatedDBs + len(s.numbers)
	s.of[db] = i
	s.numbers = append(s.numbers, db)
	s.count.Add(1)
	return i
}

// Number returns the number of the database in the given slot. Savers receive slots,
// not numbers.
func (ks *Keyspace) Number(slot int) int {
	if slot < preallocatedDBs {
		return slot
	}
	if slot == stagedSlot {
		return -1
	}
	s := &ks.slots
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.numbers[slot-preallocatedDBs]
}

// InUse returns the numbers of the databases that may hold keys, in ascending order.
func (ks *Keyspace) InUse() []int {
	dbs := make([]int, ks.slots.count.Load())
	for i := range dbs {
		dbs[i] = ks.Number(i)
	}
	slices.Sort(dbs)
	return dbs
}

// freshTable returns the table for a database slot beyond part.tables, and creates it if necessary.
func (part *partition) freshTable(ks *Keyspace, slot int) *table {
	i := slot - len(part.tables)
	for len(part.fresh) <= i {
		part.fresh = append(part.fresh, ks.newTable())
	}
	return part.fresh[i]
}

// settle gives all partitions their tables for all slots; all partitions are locked.
func (ks *Keyspace) settle() {
	n := int(ks.slots.count.Load())
	if n == ks.dbs {
		return
	}
	for _, part := range ks.partitions {
		part.freshTable(ks, n-1) // also creates the tables before it
		part.tables = append(part.tables, part.fresh...)
		part.fresh = nil
	}
	ks.dbs = n
}

// DB is the database that t works on.
func (t *Txn) DB() int { return t.ks.Number(t.db) }

// Select makes t work on database db.
func (t *Txn) Select(db int) {
	if db >= preallocatedDBs {
		t.selectFar(db)
		return
	}
	t.db = db
}

func (t *Txn) selectSlot(slot int) { t.db = slot }

func (t *Txn) selectFar(db int) {
	t.db = t.ks.slot(db)
	if t.Locks.All() {
		t.ks.settle()
	}
}

// settleSlots briefly locks all partitions, if needed, so that each gets a table for every database slot. Jobs that
// visit one partition at a time call it first. If a slow command is in the way, it leaves the work to a later call. The
// caller holds its worker lock and has no partition locked.
func (t *Txn) settleSlots() {
	if int(t.ks.slots.count.Load()) != t.ks.dbs {
		t.Locks.LockAllUnlessStalled() // locking all partitions runs Keyspace.settle
		t.Unlock()
	}
}

// Generation lets work that spans many transactions detect that its database has been flushed, swapped or replaced,
// which ends the generation. Databases whose numbers are equal modulo preallocatedDBs share their generations.
//
// Generations are comparable, and need no lock. The zero value never ends.
type Generation struct {
	current *atomic.Uint64
	number  uint64
}

// Watch makes g the present generation of the database that t has selected.
func (g *Generation) Watch(t *Txn) {
	g.current = t.ks.slots.generation(t.DB())
	g.number = g.current.Load()
}

// Ended reports whether the database, or one that shares its generations, has been flushed, swapped or replaced since
// Watch.
func (g *Generation) Ended() bool { return g.current != nil && g.current.Load() != g.number }

// generation returns the counter of a database's generations.
func (s *slots) generation(db int) *atomic.Uint64 { return &s.generations[db%preallocatedDBs] }
