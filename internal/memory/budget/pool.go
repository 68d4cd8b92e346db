package budget

import (
	"sync/atomic"

	"sigrun/internal/base/event"
	"sigrun/internal/memory"
)

// Usage is the memory of a server, in bytes.
type Usage struct {
	MaxMemory int64 // the limit on data, at which maxmemory-policy applies; 0 for none
	Machine   int64 // see memory.Limiter.Size
	Used      int64 // the data
	Room      int64 // see memory.Limiter.Available
	Overdraft int64 // how far above MaxMemory a command that is already running may take the data
	Cache     bool  // keys are evicted to bring Used back to MaxMemory
	Ignored   bool  // the server is a replica that does not enforce MaxMemory
}

// Spare is by how many bytes one command may make the stored data grow. It may be negative.
func (u Usage) Spare() int64 { return min(u.Room, u.dataRoom()) }

func (u Usage) dataRoom() int64 {
	if u.MaxMemory == 0 || u.MaxMemory > huge {
		return huge
	}
	return u.MaxMemory + u.Overdraft - u.Used
}

// FitsAfterEviction reports whether n bytes of new data need keys to be evicted first, and then fit
// below maxmemory. kept is the part of Used that has to stay.
func (u Usage) FitsAfterEviction(n, kept int64) bool {
	if !u.Cache || kept+n > u.MaxMemory {
		return false
	}
	u.Room -= max(u.MaxMemory-u.Used, 0) // other writes may fill the cache meanwhile
	u.Used = max(u.Used, u.MaxMemory)
	evicted := u.Used + n - u.MaxMemory
	return u.Spare() < n && n <= u.Room+evicted
}

// Pool shares the room of the process among the running commands. It is safe for concurrent use.
//
// A command reserves memory before it allocates it. The room shows that memory only once it has been written, so until
// then the reservation keeps other commands from counting on the same bytes.
type Pool struct {
	Limiter *memory.Limiter
	// Usage measures the server. It is called only for commands that need much memory.
	Usage func() Usage
	// Reserved, unless nil, reports whether a cache is making room for a write that waits. Other
	// writes must leave that room alone, so they get only what they would in a full cache.
	Reserved func() bool

	held      atomic.Int64
	queue     event.WaitQueue // the commands that wait for memory; see queue.go
	firstHeld atomic.Int64    // the part of held that belongs to the head of the queue
}

// Open returns a budget with memory from p and up to maxSteps steps; 0 means any number.
// The caller must close it. A nil pool has no limit.
func (p *Pool) Open(maxSteps int64) Budget { return Budget{pool: p, maxSteps: min(maxSteps, huge)} }

// Spare is how many bytes of stored data a command could get now. A nil pool has any number.
func (p *Pool) Spare() int64 {
	if p == nil {
		return huge
	}
	return max(p.Usage().Spare()-p.Held(), FreeBytes)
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

// dataRoom returns how many bytes the running commands may together add to the stored data.
func (p *Pool) dataRoom() int64 {
	usage := p.Usage()
	if p.Reserved != nil && p.Reserved() {
		usage.Used = max(usage.Used, usage.MaxMemory)
	}
	return usage.dataRoom()
}

// reserve adds n to the bytes that commands hold, unless the sum would exceed limit.
func (p *Pool) reserve(n, limit int64) bool {
	for {
		held := p.held.Load()
		if held+n > limit {
			return false
		}
		if p.held.CompareAndSwap(held, held+n) {
			return true
		}
	}
}
