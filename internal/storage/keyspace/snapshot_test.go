package keyspace

import (
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/rng"
	"sigrun/internal/storage/value"
	"sigrun/internal/testkit"
)

// TestSnapshotIsForgotten checks that a finished snapshot releases its tables and buffers, while its counts stay
// available.
func TestSnapshotIsForgotten(t *testing.T) {
	f := newFixture(t)
	k := KeyOf([]byte("k"))
	f.LockAll()
	f.Strings().Set(k, []byte("v"), NoExpiry)
	c := f.Global().StartSnapshot(&rawSaver{}, &rawSaver{})
	f.Strings().Set(k, []byte("w"), NoExpiry)
	f.Unlock()
	f.workerLock.Unlock()
	err := c.Walk(func([]byte) error { return nil })
	f.workerLock.Lock()
	if err != nil || c.Saved() != 1 || c.Total() != 1 {
		t.Fatalf("saved %d of %d records with error %v, want 1 of 1 and no error", c.Saved(), c.Total(), err)
	}
	if c.tables != nil || c.frozen != nil || c.encoded.blocks != nil || c.encoded.spare != nil {
		t.Error("the finished snapshot still holds tables or buffers")
	}
	for _, part := range f.ks.partitions {
		if part.heap.Guard != nil || part.heap.Saving != nil {
			t.Error("a heap still calls the snapshot")
		}
		for _, tb := range part.tables {
			if tb.snapshot != nil {
				t.Error("a table still belongs to the snapshot")
			}
		}
	}
}

var errFull = errors.New("full")

// TestSnapshot takes snapshots while writers set, edit, delete, rename, flush and swap on several goroutines, and
// compares what was saved with a copy made at the start of each snapshot.
func TestSnapshot(t *testing.T) { snapshotsUnder(t, newFixture(t), mutate) }

// snapshotsUnder takes snapshots of f while writers mutate, and returns how many elements of large values the walker
// and the writers saved. Some snapshots are aborted halfway.
func snapshotsUnder(t *testing.T, f *fixture, mutate func(tx *Txn, r *rng.Source, n int)) (walked, handed int64) {
	const writers = 3
	rounds := testkit.Cases(4, 12)
	f.workerLock.Unlock()
	defer f.workerLock.Lock()
	var stop atomic.Bool
	var wg sync.WaitGroup
	for w := range writers {
		g := f.ks.NewWorkerLock()
		tx := f.ks.NewTxn(g, nil)
		wg.Go(func() {
			r := rng.New(uint64(w))
			for n := 0; !stop.Load(); n++ {
				g.Lock()
				mutate(tx, r, n)
				g.Unlock()
			}
		})
	}
	defer wg.Wait()
	defer stop.Store(true)
	for round := range rounds {
		time.Sleep(5 * time.Millisecond)
		apart := round%2 == 1
		walker, writer := &rawSaver{apart: apart}, &rawSaver{apart: apart}
		want, c := f.snapshot(f.slotsToSnapshot(round), walker, writer)
		got := &rawReader{t: t, apart: apart, values: newContent()}
		pieces, most := 0, 1<<30
		if round%4 >= 2 {
			most = 20
		}
		err := c.Walk(func(p []byte) error {
			pieces++
			if pieces > most {
				return errFull
			}
			got.read(p)
			return nil
		})
		if n := f.ks.handedOff.Load(); n != 0 {
			t.Fatalf("round %d: %d bytes still count as handed off", round, n)
		}
		walked += walker.elements.Load()
		handed += writer.elements.Load()
		if pieces > most {
			if !errors.Is(err, errFull) {
				t.Fatalf("round %d: Walk = %v, want %v", round, err, errFull)
			}
			continue
		}
		if err != nil || c.only == nil && c.Saved() != c.Total() || got.open != "" {
			t.Fatalf("round %d: saved %d of %d, unfinished value %q, error %v; want a complete snapshot",
				round, c.Saved(), c.Total(), got.open, err)
		}
		for db := range want {
			if !maps.Equal(want[db], got.values[db]) {
				t.Fatalf("round %d: database %d: %s", round, db, difference(want[db], got.values[db]))
			}
		}
	}
	return walked, handed
}

// difference is the first key that two databases differ in.
func difference(want, got map[string]string) string {
	for k, v := range want {
		if g, ok := got[k]; !ok || g != v {
			return fmt.Sprintf("%s is %.60q (%d bytes, %v), want %.60q (%d)", k, g, len(g), ok, v, len(v))
		}
	}
	return fmt.Sprintf("%d keys were saved, want %d", len(got), len(want))
}

// content is the canonical value of each key, by database.
type content []map[string]string

func newContent() content { return content{{}, {}, {}, {}} }

// slotsToSnapshot returns random hash slots in two of three rounds if the keyspace is slotted, and otherwise nil.
func (f *fixture) slotsToSnapshot(round int) *hashslot.SlotSet {
	if !f.ks.slotted || round%3 == 2 {
		return nil
	}
	slots, r := new(hashslot.SlotSet), rng.New(uint64(round))
	for i := range slots {
		slots[i] = byte(r.Uint64())
	}
	return slots
}

// snapshot starts a snapshot of some hash slots, or of all if slots is nil, and also returns the content that it should
// save.
func (f *fixture) snapshot(slots *hashslot.SlotSet, walker, writer Saver) (content, *Snapshot) {
	f.workerLock.Lock()
	defer f.workerLock.Unlock()
	f.LockAll()
	defer f.Unlock()
	want := newContent()
	for db := range want {
		f.Select(db)
		f.eachRaw(func(o value.Object) { want[db][string(o.Rec.Key())] = canonical(o) })
		maps.DeleteFunc(want[db], func(key, _ string) bool {
			return slots != nil && !slots.Has(hashslot.Slot([]byte(key)))
		})
	}
	if slots != nil {
		return want, f.Txn.HashSlots().StartSnapshot(*slots, walker, writer)
	}
	return want, f.Global().StartSnapshot(walker, writer)
}

// eachRaw visits all records of the database, expired or not.
func (f *fixture) eachRaw(visit func(o value.Object)) {
	for c, first := uint64(0), true; first || c != 0; first = false {
		c, _ = f.Scan(nil, c, 1, visit)
	}
}

// flushOrSwap flushes or swaps databases with probability 1/odds, and reports whether it did.
func flushOrSwap(tx *Txn, r *rng.Source, odds uint64) bool {
	if r.Uint64n(odds) != 0 {
		return false
	}
	tx.LockAll()
	defer tx.Unlock()
	if r.Uint64n(2) == 0 {
		tx.Global().Flush(int(r.Uint64n(4)), r.Uint64n(2) == 0)
	} else {
		tx.Global().Swap(int(r.Uint64n(4)), int(r.Uint64n(4)))
	}
	return true
}

func mutate(tx *Txn, r *rng.Source, n int) {
	tx.Select(int(r.Uint64n(4)))
	k := KeyOf(fmt.Appendf(nil, "key:%d", r.Uint64n(3000)))
	o := KeyOf(fmt.Appendf(nil, "key:%d", r.Uint64n(3000)))
	if flushOrSwap(tx, r, 3000) {
		return
	}
	tx.Lock([]Key{k, o})
	defer tx.Unlock()
	switch r.Uint64n(8) {
	case 0:
		tx.Delete(k)
	case 1:
		if tx.Exists(k) {
			tx.Rename(k, o)
		}
	case 2:
		size := 100
		if r.Uint64n(8) == 0 {
			size = 3 * value.MaxInline // stored outside the record, so after a rename another partition frees it
		}
		v := tx.Strings().Edit(k, int(r.Uint64n(uint64(size))))
		for i := range v {
			v[i]++
		}
	case 3:
		tx.Expiry().Set(k, tx.Now()+100_000)
	case 4:
		if v, ok := tx.LookupWrite(k); ok {
			tx.Strings().OverwriteInt(k, v, int64(n))
		}
	default:
		tx.Strings().Set(k, fmt.Appendf(nil, "%d", n), NoExpiry)
	}
}
