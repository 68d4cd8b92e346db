package exec

import (
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

func TestStopTheWorldReadsTheClockAfterWaiting(t *testing.T) {
	r := newWorkerRig(t)
	b := r.w.engine.NewBackground()

	seen := make(chan clock.UnixMilli, 1)
	go b.StopTheWorld(func(w *World) { seen <- w.Tx.Now() })
	testkit.Eventually(t, "StopTheWorld to wait for the worker lock", r.Tx.Locks.Wanted)
	r.Clock.Advance(time.Millisecond)

	r.Tx.Locks.WithoutWorkerLock(func() {
		exectest.Equal(t, "the time in the stopped world", <-seen, clock.Millis(r.Clock))
		b.Do(func(*keyspace.Txn) {}) // waits until StopTheWorld has returned
	})
}

func TestModeEndsWithTheCallback(t *testing.T) {
	r := newWorkerRig(t)
	b := r.w.engine.NewBackground()
	k := keyspace.KeyOf([]byte("k"))
	b.Do(func(tx *keyspace.Txn) {
		tx.Begin(keyspace.Import)
		tx.Lock([]keyspace.Key{k})
		defer tx.Unlock()
		tx.Strings().Set(k, []byte("v"), 1)
	})
	b.Do(func(tx *keyspace.Txn) {
		tx.Lock([]keyspace.Key{k})
		defer tx.Unlock()
		exectest.Equal(t, "the expired key exists", tx.Exists(k), false)
	})
}
