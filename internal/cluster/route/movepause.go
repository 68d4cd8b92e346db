package route

import (
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
)

// A query across the cluster can count its answers only if no key has moved meanwhile (see package
// fanout). So queries and MIGRATE take turns, and neither can starve the other.
const (
	pauseTime = 250 * time.Millisecond // the turn of the queries
	moveTime  = 100 * time.Millisecond // the turn of MIGRATE
)

// KeysMoving is what PauseMoves returns while MIGRATE is sending keys.
const KeysMoving = -1

type movePause struct {
	moves  atomic.Int64 // how often MIGRATE has begun
	active atomic.Bool  // it has to wait
	used   atomic.Bool  // no new pause may begin
}

// PauseMoves holds MIGRATE back for a moment, unless it has just waited. It returns KeysMoving while
// keys are on their way, and otherwise a number that stays the same until further keys move.
func (r *Router) PauseMoves() int64 {
	p := &r.movePause
	if wasUsed := p.used.Swap(true); !wasUsed {
		p.active.Store(true)
		clock.AfterFunc(clock.Real, pauseTime, r.resumeMoves)
	}

	moves := p.moves.Load() // first, or a move that begins in between would pass for finished
	if r.sendingAny.Load() != 0 {
		return KeysMoving
	}
	return moves
}

func (r *Router) resumeMoves() {
	p := &r.movePause
	p.active.Store(false)
	r.server.Changed()
	clock.AfterFunc(clock.Real, moveTime, func() { p.used.Store(false) })
}
