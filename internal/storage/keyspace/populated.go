package keyspace

import (
	"errors"
	"iter"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"

	"sigrun/internal/storage/eviction"
)

// There are many tables, and most of them are empty. Eviction must not lock
// thousands of tables to find a key, or to find that there is none. So for each kind of key that it looks for, a
// Share keeps the set of its tables that have such keys.
//
// A table enters a set when it gets its first key of the set's kind. It does not leave with its last one, or a job
// queue that keeps running empty would update the shared set with every job. Instead, the Evictor
// removes a table in which it finds nothing. Both happen with the table's partition locked, so a set never lacks a
// table that belongs in it.

// scope is the kind of key that a table must hold to belong in a tableSet.
type scope int

const (
	allKeys      scope = iota
	volatileKeys       // keys with an expiry
	scopes
)

func scopeOf(p eviction.Policy) scope {
	if p.Volatile() {
		return volatileKeys
	}
	return allKeys
}

func (tb *table) has(s scope) bool {
	if s == volatileKeys {
		return tb.d.Expires() > 0
	}
	return tb.d.Len() > 0
}

// tableSet is a set of tables, by database and partition. Reading it takes no lock. The zero value is empty.
type tableSet struct {
	// list has the databases that have a table in the set. Readers may keep it, so a removal needs a copy. To share
	// that cost, databases without tables stay until they are half of the list.
	list atomic.Pointer[[]*populatedDB]

	mu       sync.Mutex           // is held for each change, and guards what follows
	byNumber map[int]*populatedDB // the databases in list
	vacant   int                  // how many of them have no table
}

// dbs returns the databases that have a table in the set, and some that have none. The caller must not change the
// slice.
func (s *tableSet) dbs() []*populatedDB {
	if list := s.list.Load(); list != nil {
		return *list
	}
	return nil
}

// populatedDB is one database's part of a tableSet.
type populatedDB struct {
	number     int
	partitions [MaxPartitions / 64]atomic.Uint64 // bitmap of the partitions whose table is in the set
}

// partitionsFrom yields the partitions from first on in ascending order, and then those before first.
func (db *populatedDB) partitionsFrom(first int) iter.Seq[int] {
	return func(yield func(int) bool) {
		for i, end := first, first+MaxPartitions; i < end; {
			rest := db.partitions[i%MaxPartitions/64].Load() >> (i % 64)
			if rest&1 != 0 && !yield(i%MaxPartitions) {
				return
			}
			i += min(bits.TrailingZeros64(rest&^1), 64-i%64) // skip to the next set bit, or to the next word
		}
	}
}

func (db *populatedDB) isVacant() bool {
	for i := range db.partitions {
		if db.partitions[i].Load() != 0 {
			return false
		}
	}
	return true
}

// appendTo appends the numbers of the databases that have a table in the set.
func (s *tableSet) appendTo(numbers []int) []int {
	for _, db := range s.dbs() {
		if !db.isVacant() {
			numbers = append(numbers, db.number)
		}
	}
	return numbers
}

func (s *tableSet) add(number, partition int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byNumber == nil {
		s.byNumber = map[int]*populatedDB{}
	}
	db := s.byNumber[number]
	if db == nil {
		db = &populatedDB{number: number}
		s.byNumber[number] = db
		s.list.Store(new(append(s.dbs(), db))) // readers do not look beyond their length
	} else if db.isVacant() {
		s.vacant--
	}
	db.partitions[partition/64].Or(1 << (partition % 64))
}

func (s *tableSet) remove(number, partition int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	db := s.byNumber[number]
	if db == nil || db.isVacant() {
		return // another evictor has already removed the table
	}
	db.partitions[partition/64].And(^(1 << (partition % 64)))
	if db.isVacant() {
		s.vacant++
	}
	if 2*s.vacant >= len(s.byNumber) {
		s.dropVacant()
	}
}

func (s *tableSet) dropVacant() {
	list := slices.DeleteFunc(slices.Clone(s.dbs()), (*populatedDB).isVacant)
	s.byNumber, s.vacant = make(map[int]*populatedDB, len(list)), 0 // a map never shrinks
	for _, db := range list {
		s.byNumber[db.number] = db
	}
	s.list.Store(&list)
}

// notePopulated adds tb, the table of part for a database, to the sets of its Share in which it belongs. Call
// it after tb has gained a key or an expiry.
func (ks *Keyspace) notePopulated(part *partition, tb *table, number int) {
	for s := range scopes {
		if !tb.noted[s] && tb.has(s) && tb.column == nil {
			tb.noted[s] = true
			ks.ShareOf(number).populated[s].add(number, part.index)
		}
	}
}

// noteMoved updates Share.populated for a table that has just been moved into a database.
func (ks *Keyspace) noteMoved(part *partition, number int) {
	tb := part.tableOf(number)
	clear(tb.noted[:])
	ks.notePopulated(part, tb, number)
	for s := range scopes {
		if tb == part.none { // an entry that nobody removes would take memory that nobody counts
			ks.ShareOf(number).populated[s].remove(number, part.index)
		}
	}
}

// forgetIfEmpty removes the selected database's table in part from Share.populated[s], if it has no keys of that
// scope. t has locked part.
func (t *Txn) forgetIfEmpty(part *partition, s scope) {
	if tb := part.selected(t); !tb.has(s) {
		tb.noted[s] = false
		t.Share().populated[s].remove(t.db, part.index)
	}
}

// checkPopulated verifies that a table is in the sets in which it belongs. All partitions are locked.
func (ks *Keyspace) checkPopulated(part *partition, number int) error {
	for s := range scopes {
		tb, db := part.tableOf(number), ks.ShareOf(number).populated[s].byNumber[number]
		inSet := db != nil && db.partitions[part.index/64].Load()>>(part.index%64)&1 != 0
		if !inSet && (tb.has(s) || tb.noted[s]) {
			return errors.New("it is missing from a set of populated tables")
		}
	}
	return nil
}
