package defrag

import (
	"sync"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/keyspace"
)

// When large values replace small ones in a full cache, eviction frees blocks that the new values cannot use. The data
// stays at maxmemory, while the process grows to twice that. Compression has the same effect, because it moves values
// to smaller size classes.
//
// Counting fragmentation against maxmemory would not help, since evicting scattered keys only creates more of it. Nor
// can the Reclaimer's goroutine keep up, even at full speed: it moves several bytes to free one, and all loops write.
//
// So once fragmentation exceeds its limit, the writers assist, as goroutines assist Go's garbage collector. They do so
// whatever the defragmentation settings say. Idle pages and slack may each keep half of the limit: pages that are about
// to be reused would cost a fault each, and nearly full slabs are expensive to empty.

// assists is the pass of defragmentation that the writers share. It is separate from the goroutine's pass, which may
// wait for a slow command.
type assists struct {
	// mu is locked after a worker lock and before any partition. Its holder never waits for a worker lock, or for a
	// partition that a slow command holds.
	mu       sync.Mutex
	pass     keyspace.Compaction
	stubborn int64 // bytes of slack that the last pass failed to remove
}

// ReturnPages returns idle pages to the OS while fragmentation exceeds limit bytes. It stops at the deadline. It needs
// no worker lock.
func (r *Reclaimer) ReturnPages(limit int64, deadline clock.Mono) {
	excess := r.ks.Space().Idle() - max(limit-r.ks.Slack(), limit/2)
	r.stats.Scavenged.Add(r.ks.Space().Scavenge(func(returned int64) bool {
		return returned < excess && clock.Real.Mono() < deadline
	}))
}

// Defragment compacts partly used slabs while fragmentation exceeds limit bytes. It stops at the deadline. The owner of
// tx holds its worker lock and has no partition locked.
func (r *Reclaimer) Defragment(tx *keyspace.Txn, limit int64, deadline clock.Mono) {
	for more := true; more && clock.Real.Mono() < deadline; {
		more = r.assist(tx, limit)
	}
}

// assist does one slice of the shared pass, and reports whether that was both needed and possible.
func (r *Reclaimer) assist(tx *keyspace.Txn, limit int64) bool {
	a := &r.assists
	a.mu.Lock()
	defer a.mu.Unlock()
	slack := r.ks.Slack()
	a.stubborn = min(a.stubborn, slack)
	// After a pass that gained little, the next one waits for limit/4 bytes of new slack.
	tolerated := max(limit-r.ks.Space().Idle(), limit/2, a.stubborn+limit/4)
	if slack <= tolerated {
		return false
	}
	before := a.pass
	done, stalled := a.pass.TryStep(tx, sliceBlocks)
	r.count(&before, &a.pass)
	if done {
		a.stubborn = 0
		if a.pass.Mover.Gained <= slack/fruitfulPart {
			a.stubborn = r.ks.Slack()
		}
		a.pass = keyspace.Compaction{}
	}
	return !stalled
}
