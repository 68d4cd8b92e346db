package route

import (
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
)

// Queries across shards and MIGRATE take turns, so that neither can starve the other.
const lullTime, moveTime = 250 * time.Millisecond, 100 * time.Millisecond

type lull struct {
	moves   atomic.Int64 // how often MIGRATE has begun
	holding atomic.Bool  // it has to wait
	taken   atomic.Bool  // no new lull may begin
}

// Lull holds MIGRATE back for a moment, unless it has just waited. It returns -1 while keys are
// on their way, and otherwise a number that stays the same until further keys move.
func (r *Router) Lull() int64 {
	if l := &r.lull; !l.taken.Swap(true) {
		l.holding.Store(true)
		clock.AfterFunc(clock.Real, lullTime, func() {
			l.holding.Store(false)
			r.engine.WakePostponed()
			clock.AfterFunc(clock.Real, moveTime, func() { l.taken.Store(false) })
		})
	}
	if moves := r.lull.moves.Load(); r.sendingAny.Load() == 0 {
		return moves
	}
	return -1
}
