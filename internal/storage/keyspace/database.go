package keyspace

import (
	"math"

	"sigrun/internal/base/invariant"
	"sigrun/internal/base/rng"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Database counts and iterates over the keys of a Txn's selected database. It skips hidden hash slots.
type Database struct{ t *Txn }

// Database returns t's view of the selected database, which follows Select. t has locked all partitions.
func (t *Txn) Database() Database {
	invariant.Assert(t.Locks.All(), "a whole database needs all partitions")
	return Database{t}
}

// EachFor is like Each, but skips the hash slots in which no key can match the glob pattern, which may be nil. The
// caller still has to match each key against the pattern.
func (db Database) EachFor(pattern []byte, visit func(o value.Object)) {
	if slot, ok := db.t.ks.slotOf(pattern); ok {
		HashSlots(db).ScanRange(slot, slot, 0, math.MaxInt, visit)
	} else {
		db.Each(visit)
	}
}

// Each visits every key of the database, including expired keys that are not deleted yet: see [Expiry.Hides]. For a
// value in the disk tier it passes the stub (see [value.Object]); use EachValue to get the content. visit must not
// change anything.
func (db Database) Each(visit func(o value.Object)) {
	for _, part := range db.t.ks.partitions {
		part.each(part.selected(db.t), part.subtablesOf(db.t.ks, db.t.ks.hidden, false), visit)
	}
}

// Len is the number of keys of the database, expired ones that are not deleted
// yet included.
func (db Database) Len() (n int) {
	for _, part := range db.t.ks.partitions {
		n += part.selected(db.t).d.Len()
	}
	if hidden := db.t.ks.hidden; hidden != nil {
		for slot := range hidden.All() {
			n -= HashSlots(db).Len(slot)
		}
	}
	return n
}

// Random returns a copy of a random key that has not expired; ok is false if there is none.
func (db Database) Random(r *rng.Source) (key []byte, ok bool) {
	for tries := 100; tries > 0; { // all keys may have expired, so eventually settle for an expired one
		n := db.Len()
		if n == 0 {
			return nil, false
		}
		rec := db.randomRecord(r, n)
		key = append([]byte(nil), rec.Key()...)
		if db.t.Exists(KeyOf(key)) {
			return key, true
		}
		if db.t.ks.keepExpired.Load() { // otherwise Exists has just deleted the expired key
			tries--
		}
	}
	return key, true
}

func (db Database) randomRecord(r *rng.Source, n int) dict.Rec {
	skip := int(r.Uint64n(uint64(n)))
	for _, part := range db.t.ks.partitions {
		all, visible := &part.selected(db.t).d, part.subtablesOf(db.t.ks, db.t.ks.hidden, false)
		skip -= all.Count(false, visible)
		if skip >= 0 {
			continue
		}
		d := all.Pick(r, false, visible)
		var room [64]offheap.Ref
		refs, pos := d.Scan(part.heap, r.Uint64(), room[:0])
		for len(refs) == 0 {
			refs, pos = d.Scan(part.heap, pos, refs)
		}
		return dict.At(part.heap, refs[r.Uint64n(uint64(len(refs)))])
	}
	panic("BUG: fewer keys than counted")
}

// TableStats adds up the statistics of the database's hash tables.
func (db Database) TableStats() (s dict.Stats) {
	for _, part := range db.t.ks.partitions {
		part.selected(db.t).d.AddStats(part.heap, &s)
	}
	return s
}
