package keyspace

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sigrun/internal/storage/eviction"
)

func TestPartitionsFrom(t *testing.T) {
	partitions := []int{0, 1, 63, 64, 100, 255}
	var set tableSet
	for _, i := range partitions {
		set.add(7, i)
	}
	for first := range MaxPartitions {
		split, _ := slices.BinarySearch(partitions, first)
		got := slices.Collect(set.dbs()[0].partitionsFrom(first))
		if !slices.Equal(got, slices.Concat(partitions[split:], partitions[:split])) {
			t.Fatalf("partitionsFrom(%d) = %v, want %v and then %v", first, got, partitions[split:], partitions[:split])
		}
	}
}

// stallOthers stalls all partitions but that of k until the test ends, so that any attempt to lock them shows.
func (f *fixture) stallOthers(k Key) {
	for _, part := range f.ks.partitions {
		if part != f.ks.partitionOf(k.Hash) {
			part.mu.Lock()
			part.mu.MarkStalled()
			f.t.Cleanup(part.mu.Unlock)
		}
	}
}

func TestEvictorLocksOnlyPartitionsWithEvictableKeys(t *testing.T) {
	f, k := newFixture(t), KeyOf([]byte("0"))
	f.ks.SetPolicy(eviction.VolatileLRU, 5, 10, 1)
	f.setMany("%d", 200, NoExpiry)
	f.setMany("volatile%d", 200, f.Now()+1000)
	e := NewEvictor()
	for e.Evict(f.Txn, nil) > 0 {
	}
	f.LockAll()
	f.Expiry().Set(k, f.Now()+1000)
	f.Global().Swap(0, 2)
	f.Unlock()
	f.stallOthers(k)
	first, second := e.Evict(f.Txn, nil), e.Evict(f.Txn, nil)
	if first == 0 || second != 0 || e.Stall.Exists() {
		t.Errorf("evicted %d and %d bytes, stalled = %v; want > 0, 0 and false", first, second, e.Stall.Exists())
	}
}

func TestEvictorSparesCandidatesThatWereUsedSince(t *testing.T) {
	f := newFixture(t)
	f.ks.SetPolicy(eviction.AllKeysLRU, 64, 10, 1)
	f.setMany("hot%d", 100, NoExpiry)
	f.advance(time.Hour)
	e := NewEvictor()
	e.Evict(f.Txn, nil) // fills the pool
	f.setMany("cold%d", 2000, NoExpiry)
	f.advance(time.Minute)
	f.setMany("hot%d", 100, NoExpiry)
	for range 20 {
		e.Evict(f.Txn, nil)
	}
	f.LockAll()
	defer f.Unlock()
	for i := range 100 {
		if !f.Exists(KeyOf(fmt.Appendf(nil, "hot%d", i))) {
			t.Errorf("hot%d was evicted", i)
		}
	}
}
