package stats

import (
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
)

// Reclaim counts the work of defragmenting memory and of returning it to the system. It is
// safe for concurrent use. Times are those of the machine's clock.
type Reclaim struct {
	Percent            atomic.Int64 // percent of a core that the running pass may use; 0 if none runs
	Hits, Misses       atomic.Int64 // blocks that moved, and that stayed
	KeyHits, KeyMisses atomic.Int64 // keys that were moved, and keys that were not
	Scavenged          atomic.Int64 // bytes returned to the system

	began clock.Atomic[clock.Mono] // start of the running pass; 0 if none runs
	past  atomic.Int64             // the duration of earlier passes
}

// BeginPass notes that a pass of defragmentation begins.
func (r *Reclaim) BeginPass(now clock.Mono) { r.began.Store(now) }

// EndPass records the end of a defragmentation pass.
func (r *Reclaim) EndPass(now clock.Mono) {
	r.past.Add(int64(now.Sub(r.began.Swap(0))))
	r.Percent.Store(0)
}

// Current is how long the running pass has lasted; 0 if none runs.
func (r *Reclaim) Current(now clock.Mono) time.Duration {
	if began := r.began.Load(); began != 0 {
		return max(now.Sub(began), 0)
	}
	return 0
}

// Total is how long all passes have lasted.
func (r *Reclaim) Total(now clock.Mono) time.Duration {
	return time.Duration(r.past.Load()) + r.Current(now)
}

func (r *Reclaim) reset() {
	for _, n := range []*atomic.Int64{&r.Hits, &r.Misses, &r.KeyHits, &r.KeyMisses, &r.past} {
		n.Store(0)
	}
}
