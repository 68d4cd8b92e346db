package budget

import (
	"sigrun/internal/base/event"
	"sigrun/internal/memory"
)

// Slow reads run side by side, so their scratch memory adds up. A read that would fit alone must not fail because of
// the others. If it simply tried again later, several such reads could keep taking memory from each other.
//
// So the read releases all its memory, and joins the pool's wait queue. While the queue is not empty, the other
// restartable reads share only a part of the pool. Small reads therefore continue, and the rest becomes free for the
// head of the queue. That read then restarts, and either finishes or fails for good.

// Enqueue joins the queue of reads that wait for memory. The caller must call Leave on the result.
func (p *Pool) Enqueue() *event.Waiter {
	return p.queue.Join(func() bool {
		return p.Held() <= max(p.Limiter.Spare()/memory.SharedDivisor, 0)
	})
}

// Standing says whether a command can wait in the pool's queue for memory, or has done so.
type Standing uint8

// The values of Standing. A new budget has CannotWait.
const (
	CannotWait Standing = iota // the command gets memory at once or fails
	MayWait                    // the command can restart, so it yields to waiters
	HasWaited                  // the command is at the head of the queue
)

// SetStanding sets whether b's command can wait for memory, or has waited. HasWaited must be set before any charge, and
// is final.
func (b *Budget) SetStanding(s Standing) {
	if b.standing != HasWaited {
		b.standing = s
	}
}

// ShouldWait reports whether a command that MayWait was refused memory only because of other commands.
func (b *Budget) ShouldWait() bool { return b.crowded && b.standing == MayWait }

// reserve takes n bytes from the pool if they fit into the room, and all commands together then hold no more than
// limit.
func (b *Budget) reserve(n, limit int64) bool {
	p := b.pool
	others := p.Held() - b.held
	// The room has already shrunk by what b has allocated. That is at least the live part of its reservation.
	allocated := b.held / memory.GarbageFactor
	room := p.Limiter.Available(p.Held()+n-allocated) + allocated
	fitsAlone := b.held+n <= min(limit, room+others)
	if b.standing == MayWait && !p.queue.Empty() {
		room = min(room, room/memory.SharedDivisor+p.firstHeld.Load())
	}
	if !addWithin(&p.held, n, min(limit, room)) {
		b.crowded = fitsAlone
		return false
	}
	b.hold(n)
	return true
}

// hold notes that n more bytes of the pool belong to b.
func (b *Budget) hold(n int64) {
	b.held += n
	if b.part != nil {
		b.part.held.Add(n)
	}
	if b.standing == HasWaited {
		b.pool.firstHeld.Add(n)
	}
}

// release gives the pool back all that b holds.
func (b *Budget) release() {
	if b.standing == HasWaited {
		b.pool.firstHeld.Add(-b.held)
	}
	if b.part != nil {
		b.part.held.Add(-b.held)
	}
	b.pool.held.Add(-b.held)
	b.pool.queue.Advance()
}
