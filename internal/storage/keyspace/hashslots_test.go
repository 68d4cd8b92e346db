package keyspace

import (
	"fmt"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/rng"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/value"
)

func TestSlottedModel(t *testing.T) { testModel(t, openFixture(t, true)) }

// TestSlotSnapshots mixes snapshots of some hash slots with full snapshots. A wrong epoch bit shows in a later
// snapshot.
func TestSlotSnapshots(t *testing.T) {
	snapshotsUnder(t, openFixture(t, true), mutate)
	snapshotsUnder(t, openFixture(t, true), mutateLarge)
}

func (f *fixture) setMany(format string, n int, expiry clock.UnixMilli) {
	f.LockAll()
	defer f.Unlock()
	for i := range n {
		f.Strings().Set(KeyOf(fmt.Appendf(nil, format, i)), []byte("sixteen bytes..."), expiry)
	}
}

// TestBothKindsInOneProcess: a slotted keyspace changes KeyOf, but no other keyspace may notice.
func TestBothKindsInOneProcess(t *testing.T) {
	plain := newFixture(t)
	plain.setMany("%d", 3000, NoExpiry)
	before := plain.ks.Used()
	openFixture(t, true)
	plain.setMany("%d", 3000, NoExpiry)
	if plain.ks.Used() != before {
		t.Error("the same keys were stored again")
	}
}

func TestOneHugeSlot(t *testing.T) {
	const n = 60_000
	plain, f, slot := newFixture(t), openFixture(t, true), hashslot.Slot([]byte("t"))
	plain.setMany("{t}%013d", n, NoExpiry)
	f.setMany("{t}%013d", n, NoExpiry)
	if ratio := float64(f.ks.Used()) / float64(plain.ks.Used()); ratio > 1.1 {
		t.Errorf("one slot takes %.2f times the memory of an unslotted keyspace, want at most 1.1", ratio)
	}
	f.LockAll()
	defer f.Unlock()
	scanned, erased := 0, 0
	f.eachRaw(func(value.Object) { scanned++ })
	var e Eraser
	for _, keys := e.Erase(f.Txn, slot); len(keys) > 0; _, keys = e.Erase(f.Txn, slot) {
		erased += len(keys)
	}
	if left := f.Txn.HashSlots().Total(slot); scanned != n || erased != n || left != 0 {
		t.Errorf("scanned %d and erased %d keys, want %d each; %d are left, want 0", scanned, erased, n, left)
	}
}

// TestEvictionIsFairToSmallSlots checks that the 1 % of the keys in small hash slots are evicted in proportion to their
// number, not to the partitions or slots they occupy.
func TestEvictionIsFairToSmallSlots(t *testing.T) {
	f := openFixture(t, true)
	f.setMany("{t}%d", 20_000, NoExpiry)
	f.setMany("%d", 200, NoExpiry)
	f.ks.SetPolicy(eviction.AllKeysRandom, 5, 10, 1)
	e := Evictor{random: rng.New(1)}
	for range 1000 {
		e.Evict(f.Txn, nil)
	}
	f.LockAll()
	defer f.Unlock()
	if others := f.Database().Len() - f.Txn.HashSlots().Len(hashslot.Slot([]byte("t"))); others < 140 {
		t.Errorf("%d of the 200 keys in small slots are left, want at least 140", others)
	}
}

func TestHiddenSlots(t *testing.T) {
	f, slot := openFixture(t, true), hashslot.Slot([]byte("t"))
	expect := func(hide hashslot.SlotSet, visible, inSlot int) {
		t.Helper()
		f.LockAll()
		defer f.Unlock()
		f.Txn.HashSlots().Hide(hide)
		db, scanned, listed := f.Database(), 0, 0
		f.eachRaw(func(value.Object) { scanned++ })
		db.Each(func(value.Object) { listed++ })
		got := [...]int{db.Len(), scanned, listed, f.Txn.HashSlots().Len(slot)}
		if got != [...]int{visible, visible, visible, inSlot} {
			t.Fatalf("got %v, want %d visible keys and %d in the slot", got, visible, inSlot)
		}
		if !hide.Empty() {
			if key, ok := db.Random(f.Rand()); ok != (visible > 0) || f.Txn.Hidden(key) {
				t.Fatalf("Random = %q, %v; want ok = %v and no hidden key", key, ok, visible > 0)
			}
		}
	}
	sweep := func() { new(Sweeper).Sweep(f.Txn, func() bool { return true }) }
	var hidden hashslot.SlotSet
	hidden.Add(slot)
	f.setMany("{t}%d", 2000, f.Now()+10)
	f.setMany("brief%d", 30, f.Now()+10)
	f.setMany("%d", 20, NoExpiry)
	expect(hidden, 50, 2000)
	f.advance(time.Second)
	sweep()
	expect(hidden, 20, 2000)
	f.ks.SetPolicy(eviction.AllKeysLRU, 5, 10, 1)
	for e := NewEvictor(); e.Evict(f.Txn, nil) > 0; {
	}
	expect(hidden, 0, 2000)
	expect(hashslot.SlotSet{}, 2000, 2000)
	sweep()
	expect(hashslot.SlotSet{}, 0, 0)
}
