package command

import (
	"sigrun/internal/sys/budget"
	"sigrun/internal/sys/offheap"
)

// Some core commands, such as SORT and ZUNION, need scratch memory in proportion to their values. Valkey runs one
// command at a time, so it needs that memory once. Here slow commands run beside each other, and their memory adds up.
//
// The commands of modules charge a budget as they go, and fail when it is spent. A core command must not fail where
// Valkey succeeds, but it can tell what it needs before it starts. So it takes that amount from the same pool in one
// step. Such commands run side by side while they fit below maxmemory, and take turns in a full cache. One that has
// waited gets its memory in any case. So does any part of a transaction, a script or a replay.

// smallScratch is the size in bytes up to which scratch memory is not counted.
const smallScratch = 512 << 10

// WithScratch counts size bytes of scratch memory while it calls work, and returns the error of work. If the command
// has to wait for the memory, work is not called and the error is a Wait to start again. So the handler must have
// changed and written nothing, and must return the result at once. Its row must not have the flag Budgeted.
//
// The memory should not be on the Go heap, where it would outlast the command as garbage. See bigbuf.Array.
func (c *Ctx) WithScratch(size int, work func() error) error {
	if size <= smallScratch {
		return work()
	}
	return c.withCounted(size, work)
}

// WithScratchHeap is WithScratch for a temporary value of about size bytes that may grow to maxSize. work builds the
// value in the heap that it gets, calls CountScratch if the value can exceed size, and frees the value.
func (c *Ctx) WithScratchHeap(size, maxSize int, work func(h *offheap.Heap)) error {
	partition := c.Tx.Heap(c.Keys[0])
	if maxSize <= smallScratch {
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

// KeepScratch hands the memory that WithScratch has counted to work that outlasts the handler. The caller must close
// the result. That work must end without the help of any other request, because requests may be waiting for it.
func (c *Ctx) KeepScratch() budget.Budget {
	kept := c.meter.budget
	c.meter.budget = budget.Budget{}
	return kept
}

// CountScratch raises the counted memory to what the heap of WithScratchHeap holds now.
func (c *Ctx) CountScratch(h *offheap.Heap) { c.meter.budget.Require(int(h.Used())) }

// repeatsLookups reports whether the handler is on its way back to the point at which it had to wait for scratch
// memory. Its first run has counted and reported the hits and misses up to there.
func (c *Ctx) repeatsLookups() bool { return c.Resumed != nil && c.Resumed.Reason == ForScratch }

func (c *Ctx) withCounted(size int, work func() error) error {
	if c.repeatsLookups() {
		c.Tx.Stats.Hits, c.Tx.Stats.Misses = c.resumedAt.Hits, c.resumedAt.Misses
	}
	m := &c.meter
	m.budget = c.Settings.Memory.Open(0)
	earlier := takeMemoryWait(c)
	if earlier.waiter.First() {
		m.budget.SetStanding(budget.HasWaited)
		defer earlier.waiter.Leave()
	} else if c.mayStartAgain() {
		m.budget.SetStanding(budget.MayWait)
	}
	defer m.budget.Close()
	if granted := m.budget.Require(size); !granted {
		return earlier.joinLine(c, ForScratch)
	}
	c.ForbidRestart()
	return work()
}
