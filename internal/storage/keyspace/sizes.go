package keyspace

import (
	"math/bits"
	"sync"
	"sync/atomic"

	"sigrun/internal/base/invariant"
)

// DBSIZE has to show one instant, although it locks one partition at a time. A plain sum would count a key twice or not
// at all while RENAME moves it. One shared counter would make all loops take turns for each new key.
//
// So each count begins a new round, and stands for that instant. A transaction belongs to the round in which it first
// adds or deletes a key. By then it has all its partitions, so the count waits for those of the earlier rounds. One of
// the new round leaves the sizes that it found behind, and the count uses those.

// sizes is the numbers of keys in a partition's preallocated tables. Its lock guards the fields.
type sizes struct {
	settled []atomic.Int64 // by database, without the changes of a running transaction; see SettledKeys
	before  []int64        // settled, as the first transaction of the round found it
	round   uint64
	changed uint64 // a bit for each database that the running transaction has resized
}

func newSizes(databases int) sizes {
	return sizes{settled: make([]atomic.Int64, databases), before: make([]int64, databases)}
}

// rounds orders the counts of keys.
type rounds struct {
	_       [64]byte // each new key reads current
	current atomic.Uint64
	_       [64]byte
	mu      sync.Mutex // held for one count
}

// resizing is the partitions in which a Txn has added or deleted keys.
type resizing struct {
	parts []*partition
	round uint64
}

// noteResized notes that t is adding a key to the selected database in part, or deleting one.
func (t *Txn) noteResized(part *partition) {
	if t.db >= len(part.tables) {
		return
	}
	if part.sizes.changed == 0 {
		r := &t.resizing
		if len(r.parts) == 0 {
			r.round = t.ks.rounds.current.Load()
		}
		r.parts = append(r.parts, part)
	}
	part.sizes.changed |= 1 << t.db
}

// settleSizes is called before t unlocks.
func (t *Txn) settleSizes() {
	r := &t.resizing
	for _, part := range r.parts {
		s := &part.sizes
		if s.round != r.round {
			s.round = r.round
			for db := range s.before {
				s.before[db] = s.settled[db].Load()
			}
		}
		for ; s.changed != 0; s.changed &= s.changed - 1 {
			part.settle(bits.TrailingZeros64(s.changed))
		}
	}
	r.parts = r.parts[:0]
}

func (part *partition) settle(db int) { part.sizes.settled[db].Store(int64(part.tables[db].d.Len())) }

// keepsSizes reports whether the sizes of the partitions add up to the keys of t's database.
func (t *Txn) keepsSizes() bool { return t.db < len(t.ks.partitions[0].tables) && t.ks.hidden == nil }

// CountKeys returns what Database.Len would at one instant during the call. t has no partition locked. It fails if a
// slow command holds a partition, for a far database, and while hash slots are hidden.
func (t *Txn) CountKeys() (n int, ok bool) {
	if !t.keepsSizes() {
		return 0, false
	}
	r := &t.ks.rounds
	r.mu.Lock()
	defer r.mu.Unlock()
	round := r.current.Add(1)
	for _, part := range t.ks.partitions {
		if part.mu.LockUnlessStalled().Exists() {
			return 0, false
		}
		size := part.sizes.settled[t.db].Load()
		invariant.Assert(!invariant.Enabled || size == int64(part.tables[t.db].d.Len()), "a size has not been settled")
		if part.sizes.round == round {
			size = part.sizes.before[t.db]
		}
		part.mu.Unlock()
		n += int(size)
	}
	return n, true
}

// AwaitCount waits until a running call of CountKeys has returned.
func (ks *Keyspace) AwaitCount() {
	ks.rounds.mu.Lock()
	defer ks.rounds.mu.Unlock()
}

// SettledKeys is CountKeys for a caller that holds all worker locks, so that only slow commands are running. It counts
// as if they had not begun.
func (t *Txn) SettledKeys() (n int, ok bool) {
	if !t.keepsSizes() || t.ks.AreLoopsResumed() {
		return 0, false
	}
	for _, part := range t.ks.partitions {
		n += int(part.sizes.settled[t.db].Load())
	}
	return n, true
}
