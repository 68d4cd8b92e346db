package keyspace

import (
	"errors"
	"iter"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"

	"sigrun/internal/ds/cowlist"
	"sigrun/internal/storage/eviction"
)

// There are many tables, and most of them are empty. Eviction and expiry must not lock
// thousands of tables to find a key, or to find that there is none. So for each kind of key that they look for, the
// keyspace keeps the set of tables that have such keys.
//
// A table enters a set when it gets its first key of the set's kind. It does not leave with its last one, or a job
// queue that keeps running empty would update the shared set with every job. Instead, the Evictor or the Sweeper
// removes a table in which it finds nothing. Both happen with the table's partition locked, so a set never lacks a
// table that belongs in it.

// scope is the kind of key that a table must hold to belong in a tableSet.
type scope int

const (
	allKeys      scope = iota
	volatileKeys       // keys with an expiry
	expiringKeys       // keys with an expiry or with expiring parts, such as hash fields
	scopes
)

func scopeOf(p eviction.Policy) scope {
	if p.Volatile() {
		return volatileKeys
	}
	return allKeys
}

func (tb *table) has(s scope) bool {
	switch s {
	case volatileKeys:
		return tb.d.Expires() > 0
	case expiringKeys:
		return tb.d.Expires()+tb.d.Timed() > 0
	}
	return tb.d.Len() > 0
}

// tableSet is a set of tables, by database and partition. Reading dbs takes no lock. The zero value is empty.
type tableSet struct {
	dbs cowlist.List[*populatedDB] // the databases that have a table in the set

	mu       sync.Mutex // guards byNumber, and is held for each change
	byNumber map[int]*populatedDB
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

// next returns the lowest partition from first on whose table for a database is in the set, or MaxPartitions if there
// is none.
func (s *tableSet) next(number, first int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if db := s.byNumber[number]; db != nil {
		for i := range db.partitionsFrom(first) {
			if i >= first {
				return i
			}
		}
	}
	return MaxPartitions
}

// sorted returns the numbers of the databases in ascending order, in buffer if they fit.
func (s *tableSet) sorted(buffer []int) []int {
	buffer = buffer[:0]
	for _, db := range s.dbs.Load() {
		buffer = append(buffer, db.number)
	}
	slices.Sort(buffer)
	return buffer
}

func (s *tableSet) add(number, partition int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byNumber == nil {
		s.byNumber = map[int]*populatedDB{}
	}
	if s.byNumber[number] == nil {
		s.byNumber[number] = &populatedDB{number: number}
		s.dbs.Add(s.byNumber[number])
	}
	s.byNumber[number].partitions[partition/64].Or(1 << (partition % 64))
}

func (s *tableSet) remove(number, partition int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	db := s.byNumber[number]
	if db == nil {
		return // another evictor has already removed the table
	}
	db.partitions[partition/64].And(^(1 << (partition % 64)))
	for i := range db.partitions {
		if db.partitions[i].Load() != 0 {
			return
		}
	}
	delete(s.byNumber, number)
	s.dbs.Remove(db)
}

// notePopulated adds tb, the table of part for a database, to the sets in ks.populated in which it belongs. Call
// it after tb has gained a key or an expiry.
func (ks *Keyspace) notePopulated(part *partition, tb *table, number int) {
	for s := range scopes {
		if !tb.noted[s] && tb.has(s) && tb.column == nil {
			tb.noted[s] = true
			ks.populated[s].add(number, part.index)
		}
	}
}

// noteMoved updates ks.populated for a table that has just been moved into a database.
func (ks *Keyspace) noteMoved(part *partition, number int) {
	tb := part.tableOf(number)
	clear(tb.noted[:])
	ks.notePopulated(part, tb, number)
	for s := range scopes {
		if tb == part.none { // an entry that nobody removes would take memory that nobody counts
			ks.populated[s].remove(number, part.index)
		}
	}
}

// forgetIfEmpty removes the selected database's table in part from Keyspace.populated[s], if it has no keys of that
// scope. t has locked part.
func (t *Txn) forgetIfEmpty(part *partition, s scope) {
	if tb := part.selected(t); !tb.has(s) {
		tb.noted[s] = false
		t.ks.populated[s].remove(t.db, part.index)
	}
}

// checkPopulated verifies that a table is in the sets in which it belongs. All partitions are locked.
func (ks *Keyspace) checkPopulated(part *partition, number int) error {
	for s := range scopes {
		tb, db := part.tableOf(number), ks.populated[s].byNumber[number]
		inSet := db != nil && db.partitions[part.index/64].Load()>>(part.index%64)&1 != 0
		if !inSet && (tb.has(s) || tb.noted[s]) {
			return errors.New("it is missing from a set of populated tables")
		}
	}
	return nil
}
