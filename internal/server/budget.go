package server

import (
	"runtime/debug"
	"sync"

	"sigrun/internal/config"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/budget"
	"sigrun/internal/telemetry/stats"
)

// newMemoryPool returns the memory that the budgets of commands share.
func newMemoryPool(s *core, v *evictor) *budget.Pool {
	host := s.host
	pool := &budget.Pool{Claimed: v.claims.pending, Usage: func() budget.Usage {
		return budget.Usage{
			MaxMemory: v.limit.Load(),
			Machine:   host.Machine.TotalMemory,
			Used:      host.Meter.Limited(),
			Clients:   host.Clients.Load() - host.Shared.Load(),
			Extra:     s.opt.Config.Int(config.CommandExtraMemory),
			Cache:     s.ks.Policy() != eviction.NoEviction && !v.ignored(),
		}
	}}
	if s.opt.OwnProcess {
		pool.Granted = (&collector{ks: s.ks}).makeRoom
	}
	return pool
}

// collector keeps the garbage of large commands within the room of the pool. Go paces its
// collections by what was alive at the last one, and returns free pages only slowly. The
// keyspace keeps free pages for a while too.
type collector struct {
	ks *keyspace.Keyspace

	mu       sync.Mutex
	baseline int64 // bytes that Go needed at the last collection, apart from the commands
	after    int64 // the least that it has held since
}

// minGarbage is how many bytes must have piled up before it is worth returning them.
const minGarbage = 4 << 20

// makeRoom implements budget.Pool.Granted.
func (c *collector) makeRoom(held, room int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	left := room - held - c.collect(held, room)
	c.ks.Scavenge(func(int64) bool { return c.ks.Idle() > max(left, minGarbage) })
}

// collect runs a collection if Go's garbage does not fit, and returns about how many bytes of it remain.
func (c *collector) collect(held, room int64) int64 {
	size := stats.RuntimeBytes()
	c.after = min(c.after, size)
	// What is held may lie outside the Go heap, or be about to be copied to a larger slice.
	if size-c.baseline+held <= room || size < c.after+minGarbage {
		return max(size-c.baseline-held, 0)
	}
	debug.FreeOSMemory()
	c.after = stats.RuntimeBytes()
	c.baseline = max(c.after-held/2, 0) // at most half of it is alive on the heap
	return 0
}
