package keyspace

import (
	"fmt"
	"testing"
	"time"

	"sigrun/internal/storage/keyspace/locking"
)

func TestKeyCountsRemembersAHeldPartition(t *testing.T) {
	slow := newFixture(t)
	workerLock := slow.workerLock.Sibling()
	quick := slow.ks.NewTxn(workerLock, nil)
	busy, free := KeyOf([]byte("busy")), KeyOf(nil)
	for slow.ks.partitionOf(free.Hash) == slow.ks.partitionOf(busy.Hash) {
		free = KeyOf(append(free.B, 'x'))
	}
	var keyCounts KeyCounts
	expectKeys := func(want int) {
		t.Helper()
		keyCounts.Update(quick)
		dbs, _ := keyCounts.Totals()
		if len(dbs) != 1 || dbs[0].Keys != want {
			t.Fatalf("counted %+v, want %d keys", dbs, want)
		}
	}
	slow.Lock([]Key{busy})
	slow.Strings().Set(busy, []byte("v"), NoExpiry)
	slow.Unlock()
	expectKeys(1)

	slow.Lock([]Key{busy})
	slow.Delete(busy)
	slow.Locks.Detach(locking.Working)
	workerLock.Lock()
	quick.Lock([]Key{free})
	quick.Strings().Set(free, []byte("v"), NoExpiry)
	quick.Unlock()
	expectKeys(2)

	workerLock.Unlock()
	slow.Locks.Reattach()
	slow.Unlock()
	expectKeys(1)
}

func TestAverageTTL(t *testing.T) {
	f := newFixture(t)
	f.LockAll()
	defer f.Unlock()
	var keyCounts KeyCounts
	for _, ttl := range []int64{5000, 9000, 1 << 62, 0} {
		for i := range 2000 {
			expiry := NoExpiry
			if ttl > 0 {
				expiry = f.now.AddMillis(ttl)
			}
			f.Strings().Set(KeyOf(fmt.Append(nil, i)), []byte("v"), expiry)
		}
		for _, want := range []int64{ttl, max(ttl-1000, 0)} {
			keyCounts.Update(f.Txn)
			if dbs, _ := keyCounts.Totals(); dbs[0].AverageTTL() != want {
				t.Errorf("the mean time to live is %d, want %d", dbs[0].AverageTTL(), want)
			}
			f.advance(time.Second)
		}
	}
}
