package command

import (
	"sigrun/internal/memory/budget"
	"sigrun/internal/sys/offheap"
)

// Some core commands, such as SORT and ZUNION, need scratch memory in proportion to their values. Valkey runs one
// command at a time, so it needs that memory once. Here slow commands run beside each other, and their memory adds up.
//
// Module commands charge a budget as they go, and fail when it is spent. A core command must not fail where Valkey
// succeeds, but it knows in advance how much memory it needs. So it reserves that amount from the same pool in one
// step. Such commands run concurrently while they fit into the room, and otherwise one at a time. They fail only if
// their memory would break the container's limit, where Valkey would be killed. A replay is never refused.

// WithScratch reserves size bytes of scratch memory while it calls work, and returns the error of work. If the command
// has to wait for the memory, work is not called, and the error is a Wait that restarts the request. So the handler
// must have changed and written nothing, and must return the result at once. The command must not have the flag
// Budgeted.
//
// The memory should not be on the Go heap, where it would outlast the command as garbage. See bigbuf.Array.
func (c *Ctx) WithScratch(size int, work func() error) error {
	if size <= budget.FreeBytes {
		return work()
	}
	return c.withCounted(size, work)
}

// WithScratchHeap calls work with a heap for a temporary value of at most about size bytes. It reserves the memory,
// and may return a Wait, like WithScratch. work must free the value.
func (c *Ctx) WithScratchHeap(size int, work func(h *offheap.Heap)) error {
	partition := c.Tx.Heap(c.Keys[0])
	if size <= budget.FreeBytes {
		work(partition)
		return nil
	}
	return c.withCounted(size, func() error {
		// In the heap of a partition, the value would count against maxmemory.
		private := offheap.NewPrivateHeap(partition.Space())
		defer private.Trim()
		work(private)
		return nil
	})
}

// KeepScratch transfers the reservation of WithScratch to the caller, for work that outlives the handler. The caller
// must close the result. The work must not depend on any other request, because requests may be waiting for its memory.
func (c *Ctx) KeepScratch() budget.Budget {
	kept := c.meter.budget
	c.meter.budget = budget.Budget{}
	return kept
}

// repeatsLookups reports whether the handler was restarted after a wait for scratch memory, and is repeating its key
// lookups. The first attempt has already counted and reported those hits and misses.
func (c *Ctx) repeatsLookups() bool { return c.Resumed != nil && c.Resumed.Waiter != nil }

func (c *Ctx) withCounted(size int, work func() error) error {
	if c.repeatsLookups() {
		c.Tx.Stats.Hits, c.Tx.Stats.Misses = c.resumedAt.Hits, c.resumedAt.Misses
	}
	m := &c.meter
	if !c.Replayed() {
		m.budget = c.Settings.Memory.Open(0)
	}
	earlier := takeMemoryWait(c)
	if earlier.waiter.First() {
		m.budget.SetStanding(budget.HasWaited)
		defer earlier.waiter.Leave()
	} else if c.mayStartAgain() {
		m.budget.SetStanding(budget.MayWait)
	}
	defer m.budget.Close()
	granted := m.budget.Require(size)
	switch {
	case !granted && m.budget.ShouldWait():
		return earlier.enqueue(c)
	case !granted:
		return budget.ErrMemory
	}
	c.ForbidRestart()
	return work()
}
