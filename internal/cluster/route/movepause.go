package route

import (
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
)

// The answers to a cluster-wide query are valid only if no key has moved meanwhile (see package fanout). So queries and
// MIGRATE alternate, and neither can starve the other.
const (
	pauseTime = 250 * time.Millisecond // how long a query pauses MIGRATE
	moveTime  = 100 * time.Millisecond // minimum time between pauses, in which MIGRATE can run
)

// KeysMoving is what PauseMoves returns while MIGRATE is sending keys.
const KeysMoving = -1

type movePause struct {
	moves  atomic.Int64 // number of MIGRATE commands started
	active atomic.Bool  // new MIGRATE commands must wait
	// cooldown is set from the start of a pause until moveTime after its end. No new pause can begin meanwhile, so
	// back-to-back queries cannot starve MIGRATE.
	cooldown atomic.Bool
}

// PauseMoves blocks new MIGRATE commands for pauseTime, unless a pause is under way or has just ended. It returns
// KeysMoving while keys are in transit, and otherwise a counter that changes only when more keys move.
func (r *Router) PauseMoves() int64 {
	p := &r.movePause
	if wasUsed := p.cooldown.Swap(true); !wasUsed {
		p.active.Store(true)
		clock.AfterFunc(clock.Real, pauseTime, r.resumeMoves)
	}

	moves := p.moves.Load() // load before sendingAny, or a move that begins in between would appear finished
	if r.sendingAny.Load() != 0 {
		return KeysMoving
	}
	return moves
}

func (r *Router) resumeMoves() {
	p := &r.movePause
	p.active.Store(false)
	r.server.Changed()
	clock.AfterFunc(clock.Real, moveTime, func() { p.cooldown.Store(false) })
}
