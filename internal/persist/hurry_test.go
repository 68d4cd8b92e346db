package persist

import (
	"sync"
	"testing"

	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

func TestAwaitedJobStopsGivingWay(t *testing.T) {
	for _, await := range []func(*jobs){(*jobs).awaitIdle, func(j *jobs) { j.cancel(rewriting) }} {
		var j jobs
		var snap keyspace.Snapshot
		testkit.NoError(t, j.begin(rewriting, false))
		j.attach(&snap)
		if !snap.Pacer.MayYield() {
			t.Fatal("MayYield = false, want true while nobody waits for the job")
		}
		var waiter sync.WaitGroup
		waiter.Go(func() { await(&j) })
		testkit.Eventually(t, "the job to hurry", func() bool { return !snap.Pacer.MayYield() })
		j.end()
		waiter.Wait()
	}
}
