package stats

import (
	"sync"
	"sync/atomic"
	"time"
)

// TierState says whether the tier on disk can take more values, or why not.
type TierState uint32

// The states of a tier.
const (
	TierOK             TierState = iota
	TierFull                     // the tier has reached tier-max-size
	TierKeysFillMemory           // data that cannot move to disk takes most of maxmemory
	TierFailing                  // the disk is full, or fails writes
)

// String returns the name in INFO.
func (s TierState) String() string {
	return [...]string{"ok", "full", "keys-fill-memory", "failing"}[s]
}

// Tier is what the server measures about its tier, beyond the counts of the keyspace. It is safe for concurrent use.
type Tier struct {
	state atomic.Uint32

	mu sync.Mutex
	// recent has the read latencies since the last Rotate, and earlier those of the period before. Older ones say
	// nothing about the disk now.
	recent, earlier Histogram
}

// State is the last argument of SetState.
func (t *Tier) State() TierState { return TierState(t.state.Load()) }

// SetState notes the present state.
func (t *Tier) SetState(s TierState) { t.state.Store(uint32(s)) }

// ReadTook notes the time of a read.
func (t *Tier) ReadTook(elapsed time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.recent.Record(uint64(elapsed), 1)
}

// Rotate starts a new period of read latencies, keeping only the period that just ended.
func (t *Tier) Rotate() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.recent, t.earlier = Histogram{}, t.recent
}

// ReadTime returns a percentile, from 0 to 100, of the times of the latest reads in nanoseconds. It is 0 without any.
func (t *Tier) ReadTime(percentile float64) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	var both Histogram
	both.Add(&t.recent)
	both.Add(&t.earlier)
	if both.Total() == 0 {
		return 0
	}
	return int64(both.Percentile(percentile))
}
