package budget

import "sigrun/internal/base/event"

// Slow reads run side by side, so their scratch memory adds up. A read that would fit alone must not fail because of
// the others. If it simply tried again later, several such reads could keep taking memory from each other.
//
// So the read gives back all that it has, and joins the pool's line. While anybody is in the line, the other reads that
// can start again share only a part of the room. Small reads therefore go on, and the rest of the room becomes free for
// the first in the line. That read then starts again, and either finishes or fails for good.

// sharedPart says that the other reads share a quarter of the room.
const sharedPart = 4

// Enqueue returns the last place in the line of reads. The caller must give it up with Leave.
func (p *Pool) Enqueue() *event.Waiter {
	return p.line.Join(func() bool { return p.Held() <= max(p.Usage().room(false)/sharedPart, 0) })
}

// Standing is how a command relates to the line of its pool.
type Standing uint8

// The standings. A new budget has the first.
const (
	CannotWait Standing = iota // it takes what there is, or fails
	MayWait                    // it can start again, and so gives way to those that wait
	HasWaited                  // it has its turn
)

// SetStanding tells b how its command relates to the line. HasWaited has to precede all charges, and is final.
func (b *Budget) SetStanding(s Standing) {
	if b.standing != HasWaited {
		b.standing = s
	}
}

// ShouldWait reports whether a command that MayWait was refused memory only because of other commands.
func (b *Budget) ShouldWait() bool { return b.crowded && b.standing == MayWait }

// reserve takes n bytes from the pool if all commands together then hold no more than room.
func (b *Budget) reserve(n, room int64) bool {
	p, fitsAlone := b.pool, b.held+n <= room
	if b.standing == MayWait && !p.line.Empty() {
		room = min(room, room/sharedPart+p.firstHeld.Load())
	}
	if !p.reserve(n, room) {
		b.crowded = fitsAlone
		return false
	}
	b.held += n
	if b.standing == HasWaited {
		p.firstHeld.Add(n)
	}
	return true
}

// release gives the pool back all that b holds.
func (b *Budget) release() {
	if b.standing == HasWaited {
		b.pool.firstHeld.Add(-b.held)
	}
	b.pool.held.Add(-b.held)
	b.pool.line.Advance()
}
