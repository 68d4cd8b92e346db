package keyspace

import (
	"testing"

	"sigrun/internal/storage/eviction"
)

// TestEachShareHoldsOnlyItsDatabases has a database on both sides of each number at which the lookup changes.
func TestEachShareHoldsOnlyItsDatabases(t *testing.T) {
	ks, tx := newBillions(t)
	own, others := []int{1, preallocatedDBs, directDBs - 2, directDBs + 1}, []int{0, 65, directDBs - 1, directDBs}
	policies := map[int]eviction.Policy{}
	for _, db := range own {
		policies[db] = eviction.AllKeysLRU
	}
	tx.LockAll()
	defer tx.Unlock()
	ks.SetShares(policies, func(*Share) {})

	const size = 100 << 10
	for _, db := range append(others, own...) {
		tx.Select(db)
		want := ks.Rest
		if _, has := policies[db]; has {
			want = tx.Share()
		}
		before := want.Used()
		tx.Strings().Set(KeyOf([]byte("k")), make([]byte, size), tx.now+1e6)
		tx.Usage.Publish()
		if _, has := policies[db]; has && want.DB != db || want.Used()-before < size {
			t.Errorf("database %d adds %d bytes to the share of %d, want %d", db, want.Used()-before, want.DB, size)
		}
	}
	ks.SetShares(nil, nil)
	if rest, all := ks.Rest.Used(), ks.Used(); ks.Split() || rest != all {
		t.Errorf("without limits the rest has %d bytes, want all %d", rest, all)
	}
}

func TestAccountsOfEmptyDatabasesAreBounded(t *testing.T) {
	ks, tx := newBillions(t)
	k := KeyOf([]byte("k"))
	for db := range 5 * keptAccounts {
		tx.LockAll()
		tx.Select(db)
		tx.Strings().Set(k, k.B, tx.now+1e6)
		tx.Delete(k)
		tx.Unlock()
		tx.Usage.Publish()
	}
	if n := ks.accounts.inFar; n > 2*keptAccounts {
		t.Errorf("%d empty databases have an account, want at most %d", n, 2*keptAccounts)
	}
}
