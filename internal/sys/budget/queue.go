package budget

import (
	"slices"
	"sync"
	"sync/atomic"
)

// Slow reads run beside each other, so their memory adds up. A read that would fit alone does not fail at once for
// that. It gives back all that it has, waits in the pool's queue, and starts again when it is the first. Meanwhile the
// other reads that can start again share only a part of the room. So small ones go on, and the first one has the rest.
// That is its last try.

// sharedPart is that part.
const sharedPart = 4

// queue is the reads that wait for memory. It is safe for concurrent use.
type queue struct {
	length    atomic.Int32
	firstHeld atomic.Int64 // the part of Pool.held that the first one has

	mu      sync.Mutex
	tickets []*Ticket // oldest first
}

// Ticket is the place of one read in the queue of a Pool.
type Ticket struct{ pool *Pool }

// Enqueue returns the last place in the queue. The caller must give it up with Leave.
func (p *Pool) Enqueue() *Ticket {
	t, q := &Ticket{p}, &p.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	q.tickets = append(q.tickets, t)
	q.length.Add(1)
	return t
}

// Ready reports whether the read may start again. Pool.Advanced tells when to ask.
func (t *Ticket) Ready() bool {
	p := t.pool
	return t.isFirst() && p.Held() <= max(p.Usage().room(false)/sharedPart, 0)
}

func (t *Ticket) isFirst() bool {
	q := &t.pool.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.tickets) > 0 && q.tickets[0] == t
}

// Leave gives up the place. Further calls do nothing.
func (t *Ticket) Leave() {
	q := &t.pool.queue
	q.mu.Lock()
	q.tickets = slices.DeleteFunc(q.tickets, func(other *Ticket) bool { return other == t })
	q.length.Store(int32(len(q.tickets)))
	q.mu.Unlock()
	t.pool.advance()
}

func (p *Pool) advance() {
	if p.queue.length.Load() > 0 && p.Advanced != nil {
		p.Advanced()
	}
}

// Standing is how a command relates to the queue of its pool.
type Standing uint8

// The standings. A new budget has the first.
const (
	CannotWait Standing = iota // it takes what there is, or fails
	MayWait                    // it can start again, and so gives way to those that wait
	HasWaited                  // its Ticket is ready
)

// SetStanding tells b how its command relates to the queue. HasWaited has to precede all charges, and is final.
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
	if b.standing == MayWait && p.queue.length.Load() > 0 {
		room = min(room, room/sharedPart+p.queue.firstHeld.Load())
	}
	if !p.reserve(n, room) {
		b.crowded = fitsAlone
		return false
	}
	b.held += n
	if b.standing == HasWaited {
		p.queue.firstHeld.Add(n)
	}
	return true
}

// release gives the pool back all that b holds.
func (b *Budget) release() {
	if b.standing == HasWaited {
		b.pool.queue.firstHeld.Add(-b.held)
	}
	b.pool.held.Add(-b.held)
	b.pool.advance()
}
