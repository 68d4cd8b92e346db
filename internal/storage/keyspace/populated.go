package keyspace

import (
	"errors"
	"iter"
	"math/bits"
	"sync"
	"sync/atomic"

	"sigrun/internal/ds/cowlist"
	"sigrun/internal/storage/eviction"
)

// There is a table for each database in each shard, and most of them are empty. Eviction and expiry must not lock
// thousands of tables to find a key, or to find that there is none. So for each kind of key that they look for, the
// keyspace keeps the set of tables that have such keys.
//
// A table enters a set with its first such key. It does not leave with its last one, or a queue that keeps running
// empty would update the shared set with every job. Instead, the Evictor or the Sweeper removes a table in which it
// finds nothing. Both happen with the table's shard locked, so a set never lacks a table that belongs in it.

// scope says which keys count for a set of tables.
type scope int

const (
	allKeys      scope = iota
	volatileKeys       // have an expiry
	expiringKeys       // have an expiry, or parts with one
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

// tableSet is a set of tables, by database and shard. Reading dbs takes no lock. The zero value is empty.
type tableSet struct {
	dbs cowlist.List[*populatedDB] // those with a table in the set

	mu     sync.Mutex // guards bySlot, and is held for each change
	bySlot map[int]*populatedDB
}

// populatedDB is one database's part of a tableSet.
type populatedDB struct {
	slot   int
	shards [MaxShards / 64]atomic.Uint64 // a bit for each
}

// shardsFrom yields the shards from first on in ascending order, and then those before first.
func (db *populatedDB) shardsFrom(first int) iter.Seq[int] {
	return func(yield func(int) bool) {
		for i, end := first, first+MaxShards; i < end; {
			rest := db.shards[i%MaxShards/64].Load() >> (i % 64)
			if rest&1 != 0 && !yield(i%MaxShards) {
				return
			}
			i += min(bits.TrailingZeros64(rest&^1), 64-i%64) // to the next bit, or the next word
		}
	}
}

// next returns the lowest shard from first on whose table for a slot is in the set, or MaxShards if there is none.
func (s *tableSet) next(slot, first int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if db := s.bySlot[slot]; db != nil {
		for i := range db.shardsFrom(first) {
			if i >= first {
				return i
			}
		}
	}
	return MaxShards
}

func (s *tableSet) add(slot, shard int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bySlot == nil {
		s.bySlot = map[int]*populatedDB{}
	}
	if s.bySlot[slot] == nil {
		s.bySlot[slot] = &populatedDB{slot: slot}
		s.dbs.Add(s.bySlot[slot])
	}
	s.bySlot[slot].shards[shard/64].Or(1 << (shard % 64))
}

func (s *tableSet) remove(slot, shard int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	db := s.bySlot[slot]
	if db == nil {
		return // another evictor was first
	}
	db.shards[shard/64].And(^(1 << (shard % 64)))
	for i := range db.shards {
		if db.shards[i].Load() != 0 {
			return
		}
	}
	delete(s.bySlot, slot)
	s.dbs.Remove(db)
}

// notePopulated adds tb, the table of sh for a slot, to the sets in which it belongs. Call it after tb has gained a key
// or an expiry.
func (ks *Keyspace) notePopulated(sh *shard, tb *table, slot int) {
	for s := range scopes {
		if !tb.noted[s] && tb.has(s) && !tb.staged {
			tb.noted[s] = true
			ks.populated[s].add(slot, sh.index)
		}
	}
}

// noteMoved is notePopulated for a table that has just been moved into a slot.
func (ks *Keyspace) noteMoved(sh *shard, slot int) {
	tb := sh.tables[slot]
	clear(tb.noted[:])
	ks.notePopulated(sh, tb, slot)
}

// forgetIfEmpty removes the selected table of sh from a set, unless it belongs there. t has locked sh.
func (t *Txn) forgetIfEmpty(sh *shard, s scope) {
	if tb := sh.selected(t); !tb.has(s) {
		tb.noted[s] = false
		t.ks.populated[s].remove(t.db, sh.index)
	}
}

// checkPopulated verifies that a table is in the sets in which it belongs. All shards are locked.
func (ks *Keyspace) checkPopulated(sh *shard, slot int) error {
	for s := range scopes {
		tb, db := sh.tables[slot], ks.populated[s].bySlot[slot]
		inSet := db != nil && db.shards[sh.index/64].Load()>>(sh.index%64)&1 != 0
		if !inSet && (tb.has(s) || tb.noted[s]) {
			return errors.New("it is missing from a set of populated tables")
		}
	}
	return nil
}
