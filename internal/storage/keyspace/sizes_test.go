package keyspace

import (
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/testkit"
)

// Each writer owns one key, which it keeps moving to other partitions. So there is no instant with another number.
func TestCountOfKeysSeesOneInstant(t *testing.T) {
	const writers, counts = 3, 20_000
	ks, err := New(Options{Databases: 2, Partitions: 16, Clock: clock.Real})
	testkit.NoError(t, err)
	defer func() { testkit.NoError(t, ks.Close()) }()
	var started, ended sync.WaitGroup
	var stop atomic.Bool
	var moves atomic.Int64
	started.Add(writers)
	for id := range writers {
		name := func(i int) Key { return KeyOf([]byte(strconv.Itoa(id) + ":" + strconv.Itoa(i))) }
		ended.Go(func() {
			ks.WithTxn(func(tx *Txn) {
				for i := 0; !stop.Load(); i++ {
					tx.Lock([]Key{name(i - 1), name(i)})
					tx.Delete(name(i - 1))
					tx.Strings().Set(name(i), []byte("v"), NoExpiry)
					tx.Unlock()
					moves.Add(1)
					if i == 0 {
						started.Done()
						started.Wait()
					}
				}
			})
		})
	}
	defer ended.Wait()
	defer stop.Store(true)
	started.Wait()
	lock := ks.NewLoopLock()
	tx := ks.NewTxn(lock, nil)
	for done := 0; done < counts || moves.Load() < counts; {
		n, ok := tx.CountKeys()
		if ok && n != writers {
			t.Fatalf("got %d keys, want %d", n, writers)
		}
		if ok {
			done++
		}
	}
}
