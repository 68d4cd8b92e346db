package budget

import (
	"sync/atomic"

	"sigrun/internal/base/event"
	"sigrun/internal/sys/ledger"
)

// Usage is the memory of a server, in bytes.
type Usage struct {
	MaxMemory int64 // the setting; 0 for none
	Machine   int64 // what the process can have; 0 if that is not known
	Used      int64 // what counts against MaxMemory
	Clients   int64 // the part of Used in client buffers, such as unsent replies
	Extra     int64 // what the operator adds to the margin above MaxMemory
	Cache     bool  // keys are evicted to bring Used back to MaxMemory
}

// Pool is the memory that all running commands share. It is safe for concurrent use.
//
// Its size is not what is free below maxmemory, because a full cache has nothing free. Commands may
// together go beyond maxmemory by ledger.Settings.Margin. Stored data may use only three
// quarters of that margin, so that reads still work after a write has gone as far as it can.
type Pool struct {
	// Usage measures the server. It is called only for commands that need much memory.
	Usage func() Usage
	// Granted, unless nil, is called after each reservation with the bytes that commands hold and their limit. Garbage
	// that does not fit into the difference has to be collected now.
	Granted func(held, room int64)
	// Reserved, unless nil, reports whether a cache is making room for a write that waits. Other
	// writes must leave that room alone, so they get only what they would in a full cache.
	Reserved func() bool

	held      atomic.Int64
	queue     event.WaitQueue // the reads that wait for memory; see queue.go
	firstHeld atomic.Int64    // the part of held that belongs to the head of the queue
}

const (
	// backlogPart sets the share of a cache, maxmemory/backlogPart, above which unread replies may not cause more
	// evictions.
	backlogPart = 4
	// unknownMachine is the free memory, in bytes, assumed when the machine's size is unknown.
	unknownMachine = 64 << 30
)

// Open returns a budget with memory from p and up to maxSteps steps; 0 means any number.
// The caller must close it. A nil pool has no limit.
func (p *Pool) Open(maxSteps int64) Budget { return Budget{pool: p, maxSteps: min(maxSteps, huge)} }

// Spare is how many bytes of stored data a command could get now. A nil pool has any number.
func (p *Pool) Spare() int64 {
	if p == nil {
		return huge
	}
	return max(p.Usage().Spare()-p.Held(), freeBytes)
}

// Held is how many bytes the running commands have reserved.
func (p *Pool) Held() int64 { return p.held.Load() }

// BacklogRoom is how many more bytes of replies a client may get that has not read its earlier
// ones. It may be negative. A nil pool has any number.
func (p *Pool) BacklogRoom() int64 {
	if p == nil {
		return huge
	}
	u := p.Usage()
	room := u.room(false) - p.Held()
	if u.Cache && u.MaxMemory > 0 && u.Clients > u.MaxMemory/backlogPart {
		return min(room, u.MaxMemory-u.Used) // more would evict further keys
	}
	return room
}

func (p *Pool) reserve(n, room int64) bool {
	for {
		held := p.held.Load()
		if held+n > room {
			return false
		}
		if p.held.CompareAndSwap(held, held+n) {
			if p.Granted != nil {
				p.Granted(held+n, room)
			}
			return true
		}
	}
}

// Spare is by how many bytes one command may make the stored data grow. It may be negative.
func (u Usage) Spare() int64 { return u.room(true) }

// FitsAfterEviction reports whether n bytes of new data need keys to be evicted first, and then fit
// below maxmemory. kept is the part of Used that has to stay.
func (u Usage) FitsAfterEviction(n, kept int64) bool {
	if !u.Cache || kept+n > u.MaxMemory {
		return false
	}
	u.Used = max(u.Used, u.MaxMemory)
	if n <= u.Spare() {
		return false // n fits into the margin once other commands have ended
	}
	u.Used = u.MaxMemory - n
	return n <= u.Spare() // the machine may be smaller than maxmemory
}

// room is how many bytes the running commands may hold together.
func (u Usage) room(lasting bool) int64 {
	machine := u.Machine
	if machine == 0 {
		machine = u.Used + unknownMachine
	}
	// Other processes need memory too, and a machine with swap can hold more than its size.
	room := max((machine-u.Used)/2, machine/32)
	if u.MaxMemory == 0 || u.MaxMemory > huge {
		return room
	}
	margin := ledger.Settings{MaxMemory: u.MaxMemory, CommandExtra: u.Extra}.Margin()
	free, forReads := u.MaxMemory+margin-u.Used, margin/4
	if lasting {
		return min(room, free-forReads)
	}
	if u.Cache {
		// Eviction takes unsent replies out of Used again, but its pages stay resident for a while.
		// So the replies use up the margin, unless the server has as much memory free.
		free = min(free, margin-u.Clients+2*max(u.MaxMemory-u.Used, 0))
	}
	// A replica may be far above maxmemory, and still has to answer. But replies that wait for
	// slow readers must not add up.
	return min(room, max(free, forReads-u.Clients))
}

// roomToShrink returns the limit on temporary memory for a write that adds no data. If the data exceeds maxmemory, it
// acts as if maxmemory were just large enough.
func (u Usage) roomToShrink() int64 {
	if u.MaxMemory > 0 {
		u.MaxMemory = max(u.MaxMemory, u.Used-u.Clients)
	}
	return u.room(false)
}
