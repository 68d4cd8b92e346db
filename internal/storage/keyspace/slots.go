package keyspace

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
)

// nearDatabases is how many databases have tables from the start.
//
// There may be billions of databases, most of them never used. So a table is found by its
// database's slot, which has nothing to do with hash slots. For the first nearDatabases it is their number. Any other
// database takes the next free slot when it is first selected.
//
// A partition makes its table for a new slot on first use, and keeps it in shard.fresh, because others
// read shard.tables without locking the partition. The next global transaction gives all partitions their
// tables for all slots.
const nearDatabases = 64

// stagedSlot is the slot of a Txn that works on a Staging.
const stagedSlot = math.MaxInt

// slots maps the databases from nearDatabases on to their slots, and back.
// It also notes when a slot gets new tables.
type slots struct {
	mu      sync.RWMutex
	of      map[int]int  // by number
	numbers []int        // by slot, without the near ones
	count   atomic.Int32 // of slots, with the near ones

	generations [nearDatabases]atomic.Uint64 // see Generation
}

// slot returns the slot of database db, and assigns one if it has none.
func (ks *Keyspace) slot(db int) int {
	if db < nearDatabases {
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
	if s.of == nil {
		s.of = map[int]int{}
	}
	i = nearDatabases + len(s.numbers)
	s.of[db] = i
	s.numbers = append(s.numbers, db)
	s.count.Add(1)
	return i
}

// Number returns the number of the database in the given slot. Savers receive slots,
// not numbers.
func (ks *Keyspace) Number(slot int) int {
	if slot < nearDatabases {
		return slot
	}
	if slot == stagedSlot {
		return -1
	}
	s := &ks.slots
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.numbers[slot-nearDatabases]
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

// freshTable is the partition's table for a slot for which not all partitions have one yet.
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
		part.tables = append(part.tables, part.fresh...)
		for len(part.tables) < n {
			part.tables = append(part.tables, ks.newTable())
		}
		part.fresh = nil
	}
	ks.dbs = n
}

// DB is the database that t works on.
func (t *Txn) DB() int { return t.ks.Number(t.db) }

// Select makes t work on database db.
func (t *Txn) Select(db int) {
	if db >= nearDatabases {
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

// settleSlots is settle for work that visits databases one partition at a time. During a slow command
// it leaves that to a later call. The owner of t holds its worker lock and has no partition locked.
func (t *Txn) settleSlots() {
	if int(t.ks.slots.count.Load()) != t.ks.dbs {
		t.Locks.LockAllUnlessStalled() // calls settle
		t.Unlock()
	}
}

// Generation is the life of a database until it is flushed, swapped or replaced as a whole. It tells work that spans
// many transactions that its keys are gone. Databases with high numbers share their generations with others.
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

// Ended reports whether the database has gone on to another generation.
func (g *Generation) Ended() bool { return g.current != nil && g.current.Load() != g.number }

// generation returns the counter of a database's generations.
func (s *slots) generation(db int) *atomic.Uint64 { return &s.generations[db%nearDatabases] }
