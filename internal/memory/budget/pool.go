package budget

import (
	"sync/atomic"

	"sigrun/internal/base/event"
	"sigrun/internal/memory"
)

// Pool shares the room of the process among the running commands. It is safe for concurrent use.
//
// A command reserves memory before it allocates it. The room shows that memory only once it has been written, so until
// then the reservation keeps other commands from counting on the same bytes.
type Pool struct {
	Limiter *memory.Limiter
	// Usage measures the server. It is called only for commands that need much memory.
	Usage func() memory.Usage

	held      atomic.Int64
	queue     event.WaitQueue // the commands that wait for memory; see queue.go
	firstHeld atomic.Int64    // the part of held that belongs to the head of the queue
}

// Part is what the running commands have reserved while they may add to data that has a limit of its own.
type Part struct {
	// Usage measures that data.
	Usage func() memory.Usage

	held atomic.Int64
}

// StoreIn makes the limit of p apply to the data that b keeps, in place of the server's. Call it before any charge.
func (b *Budget) StoreIn(p *Part) { b.part = p }

// Open returns a budget with memory from p and up to maxSteps steps; 0 means any number.
// The caller must close it. A nil pool has no limit.
func (p *Pool) Open(maxSteps int64) Budget { return Budget{pool: p, maxSteps: min(maxSteps, huge)} }

// Spare is how many bytes of stored data a command could get now. A nil pool has any number.
func (p *Pool) Spare() int64 {
	if p == nil {
		return huge
	}
	usage := p.Usage()
	return max(usage.Spare()-p.Held(), FreeBytes)
}

// Fits reports whether n more bytes stay within the container's limit, even if all commands use what they have
// reserved. The reservation of own is left out, because it has been used or covers the n bytes. p and own may be nil.
func (p *Pool) Fits(n int, own *Budget) bool {
	if p == nil {
		return true
	}
	others := p.Held()
	if own != nil {
		others -= own.held
	}
	return p.Limiter.Fits(clamp(n) + others)
}

// Held is how many bytes the running commands have reserved.
func (p *Pool) Held() int64 { return p.held.Load() }

// OverPart reports whether it was the limit of StoreIn that has refused memory, and not the server's.
func (b *Budget) OverPart() bool { return b.overPart }

// reserveData is reserve for bytes that add to the stored data.
func (b *Budget) reserveData(n int64) bool {
	if b.part == nil {
		usage := b.pool.Usage()
		return b.reserve(n, usage.DataRoom())
	}
	usage := b.part.Usage()
	if !addWithin(&b.part.held, n, usage.DataRoom()) {
		b.overPart = true
		return false
	}
	defer b.part.held.Add(-n) // from then on, hold has counted them
	return b.reserve(n, huge)
}

// addWithin adds n to sum, unless that would exceed limit.
func addWithin(sum *atomic.Int64, n, limit int64) bool {
	for {
		held := sum.Load()
		if held+n > limit {
			return false
		}
		if sum.CompareAndSwap(held, held+n) {
			return true
		}
	}
}
