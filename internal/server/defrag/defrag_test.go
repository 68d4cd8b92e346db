package defrag

import (
	"math"
	"strconv"
	"testing"

	"sigrun/internal/config"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/telemetry/stats"
	"sigrun/internal/testkit"
)

// keysLeft is how many keys newFragmented keeps.
const keysLeft = 10_000

// newFragmented returns a Reclaimer without its goroutine, over a keyspace that has lost three of four keys.
// Defragmentation is off, and each slice ends a cycle.
func newFragmented(t *testing.T) *Reclaimer {
	ks, err := keyspace.New(keyspace.Options{Databases: 1, Partitions: 8})
	testkit.NoError(t, err)
	t.Cleanup(func() { testkit.NoError(t, ks.Close()) })
	cfg := config.New(config.Options{})
	testkit.NoError(t, cfg.Assign(config.ActiveDefrag, "no"))
	testkit.NoError(t, cfg.Assign(config.ActiveDefragCycleUS, "0"))
	r := New(ks, cfg, new(stats.Reclaim), func() int64 { return math.MaxInt64 })

	r.workerLock.Lock()
	defer r.workerLock.Unlock()
	r.tx.LockAll()
	defer r.tx.Unlock()
	key := func(n int) keyspace.Key { return keyspace.KeyOf([]byte(strconv.Itoa(n))) }
	for n := range 4 * keysLeft {
		r.tx.Strings().Set(key(n), make([]byte, 100), keyspace.NoExpiry)
	}
	for n := range 4 * keysLeft {
		if n%4 > 0 {
			r.tx.Delete(key(n))
		}
	}
	return r
}

func (r *Reclaimer) keysVisited() int64 { return r.stats.KeyHits.Load() + r.stats.KeyMisses.Load() }

func TestUrgentPassEndsWithItsReason(t *testing.T) {
	r := newFragmented(t)
	r.percent = fullSpeed // as if maxmemory had been set when the pass began
	r.defragment()
	if n := r.keysVisited(); n > keysLeft/10 {
		t.Errorf("the pass visited %d keys, want at most %d", n, keysLeft/10)
	}
}

func TestUrgentPassMakesWayForAPurge(t *testing.T) {
	r := newFragmented(t)
	r.percent = fullSpeed
	r.Purge(func() {})
	r.defragment()
	if n := r.keysVisited(); n > 0 {
		t.Errorf("the pass visited %d keys while a purge waited, want 0", n)
	}

	// Neither the settings nor the still pending purge signal may interrupt the purge.
	r.purgeNow()
	if n := r.keysVisited(); n < keysLeft {
		t.Errorf("the purge visited %d keys, want at least %d", n, keysLeft)
	}
}

func TestAssistsStopAtTheLimit(t *testing.T) {
	r := newFragmented(t)
	r.workerLock.Lock()
	defer r.workerLock.Unlock()
	limit := r.ks.Slack() / 2
	r.Defragment(r.tx, limit, math.MaxInt64)
	r.ReturnPages(limit, math.MaxInt64)
	if fragmentation := r.ks.Slack() + r.ks.Space().Idle(); fragmentation > limit || fragmentation < limit/4 {
		t.Errorf("fragmentation = %d bytes, want %d to %d", fragmentation, limit/4, limit)
	}
}

func TestAssistsGiveUpOnSlackThatStays(t *testing.T) {
	r := newFragmented(t)
	r.workerLock.Lock()
	defer r.workerLock.Unlock()
	r.Defragment(r.tx, 1, math.MaxInt64)
	before := r.keysVisited()
	r.Defragment(r.tx, 1, math.MaxInt64)
	if n := r.keysVisited() - before; n > 0 {
		t.Errorf("%d keys were visited after a pass without gain, want 0", n)
	}
}
