package keyspace

import (
	"fmt"
	"testing"

	"sigrun/internal/base/rng"
)

// The values are of all sizes and move between partitions, because each kind of block is freed in its own way.
func TestUsedLagsByAtMostTheBudget(t *testing.T) {
	const budget = 1000
	f, random := newFixture(t), rng.New(1)
	lag := func() int64 {
		n := -f.ks.Used()
		for _, part := range f.ks.partitions {
			n += part.heap.Used()
		}
		return n
	}
	key := func() Key { return KeyOf(fmt.Append(nil, random.Uint64n(50))) }
	f.ks.SetBudget(budget)
	f.Usage.OpenBudget()
	text, lagged := make([]byte, 1<<18), false
	for range 3000 {
		a, b := key(), key()
		f.Lock([]Key{a, b})
		f.Strings().Set(a, text[:1<<random.Uint64n(19)], NoExpiry)
		f.Rename(a, b)
		f.Unlock()
		f.ks.CollectRemoteFrees()
		n := lag()
		if n != f.Usage.Unpublished() || max(n, -n) > budget {
			t.Fatalf("Used lags by %d bytes, want Unpublished = %d and at most %d", n, f.Usage.Unpublished(), budget)
		}
		lagged = lagged || n != 0
	}
	f.Usage.CloseBudget()
	f.setMany("new%d", 1, NoExpiry)
	if !lagged || lag() != 0 {
		t.Errorf("lagged with a budget: %v, want true; lag without one = %d bytes, want 0", lagged, lag())
	}
}
