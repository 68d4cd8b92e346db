package command

import (
	"errors"
	"sync/atomic"

	"sigrun/internal/base/event"
	"sigrun/internal/memory/budget"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/bigbuf"
)

// meter charges one command's memory use to its budget. Its methods take the Ctx that contains it.
type meter struct {
	budget  budget.Budget
	charged int // bytes of W.Buf already charged by ChargeReply
}

const (
	// smallReply is the size in bytes up to which a reply is not charged.
	smallReply = 16 << 10
	// stepsPerArgument is how much each argument raises a command's work limit, so that no command is refused only
	// because it has many arguments.
	stepsPerArgument = 256
)

// budgeted wraps a handler so that it runs with a memory and work budget. If the handler returns the budget's error,
// its partial reply is discarded.
func budgeted(handler Handler) Handler {
	return func(c *Ctx) error {
		m := &c.meter
		*m, c.ReplyStart = meter{}, c.W.Mark()
		if !c.Replayed() {
			m.open(c)
		}
		earlier := takeMemoryWait(c)
		if earlier.waiter.First() {
			m.budget.SetStanding(budget.HasWaited)
			// Wake the next waiter when the handler returns, not only once this command is back on its event loop.
			defer earlier.waiter.Leave()
		}
		defer m.budget.Close()
		err := handler(c)
		if wait := m.waitForMemory(c, earlier, err); wait != nil {
			m.truncateReply(c, c.ReplyStart)
			return wait
		}
		// That holds also if only some items have failed.
		c.Outcome.Starved = m.budget.Err() == budget.ErrMemory && !m.budget.OverPart()
		if err != nil && err == m.budget.Err() {
			m.truncateReply(c, c.ReplyStart)
		} else {
			m.truncateReply(c, len(c.W.Buf)) // the handler may have truncated its own reply
		}
		if m.budget.OverPart() && errors.Is(err, budget.ErrMemory) {
			return OOM(c.Tx)
		}
		return err
	}
}

func (m *meter) open(c *Ctx) {
	c.openBudget(c.Settings.MaxSteps)
	m.budget.Allow(stepsPerArgument * len(c.Argv))
	m.budget.CountDataIn(c.Batch)
	if c.Spec.Is(ReadOnly) && c.mayStartAgain() {
		m.budget.SetStanding(budget.MayWait)
	}
}

// memoryWait is the Wait.Job of a request that waits for memory. The handler never sees it.
type memoryWait struct {
	waiter      *event.Waiter // a read's entry in the memory pool's wait queue
	reservation *Reservation  // a write's request for eviction
	resumed     *Wait         // Ctx.Resumed of the attempt that was denied memory
}

// takeMemoryWait returns the wait state of a request that has waited for memory, or the zero value. It restores
// c.Resumed to its value before that wait.
func takeMemoryWait(c *Ctx) memoryWait {
	if c.Resumed == nil {
		return memoryWait{}
	}
	job, ok := c.Resumed.Job.(memoryWait)
	if ok {
		c.Resumed = job.resumed
	}
	return job
}

// waitForMemory turns a refusal of memory into a wait, if waiting can help. Otherwise it returns nil. A read waits for
// the memory that other commands hold, and a write for a cache to evict keys.
func (m *meter) waitForMemory(c *Ctx, earlier memoryWait, err error) *Wait {
	if m.budget.ShouldWait() && err == budget.ErrMemory {
		return earlier.enqueue(c)
	}

	mayReserve := m.budget.Need() > 0 && c.Settings.EvictFirst != nil && c.mayStartAgain() && c.Tx.Changes() == 0
	reservedInVain := earlier.reservation != nil && earlier.reservation.Failed.Load()
	if !mayReserve || reservedInVain {
		return nil
	}
	reservation := newReservation(c, m.budget.Need())
	evicted := c.Settings.EvictFirst(reservation)
	if !evicted.Exists() {
		return nil
	}
	return &Wait{Reason: ForEviction, Until: evicted, Job: memoryWait{reservation: reservation, resumed: c.Resumed}}
}

// enqueue puts the request at the end of the memory pool's wait queue, and returns its Wait.
func (earlier memoryWait) enqueue(c *Ctx) *Wait {
	earlier.waiter.Leave() // may still be queued: a busy script wakes requests early
	waiter := c.Settings.Memory.Enqueue()
	job := memoryWait{waiter: waiter, resumed: c.Resumed}
	return &Wait{Reason: ForMemory, Until: waiter.Ready(), Waiter: waiter, Job: job}
}

// Reservation is a write's request to evict keys until its new data fits below maxmemory.
type Reservation struct {
	Share      *keyspace.Share // where the data will lie
	Bytes      int64           // size of the new data
	Keys       keyspace.Hashes // the command's keys, which must not be evicted for it
	ValueBytes int64           // approximate bytes used by the values of Keys
	// Failed is set if memory is still short and no evictable key is left. The write then makes no further reservation.
	Failed atomic.Bool
}

func newReservation(c *Ctx, size int64) *Reservation {
	reservation := &Reservation{Share: c.Tx.Share(), Bytes: size, Keys: keyspace.Hashes{}}
	for _, k := range c.Keys {
		if o, ok := c.Tx.LookupNoTouch(k); ok && !reservation.Keys[k.Hash] {
			reservation.ValueBytes += int64(o.Class().Outside(o))
		}
		reservation.Keys[k.Hash] = true
	}
	return reservation
}

// ForbidRestart makes a read fail, instead of waiting and restarting, if other commands hold the memory that it needs.
// Call it before a step that cannot be repeated, such as advancing a cursor.
func (c *Ctx) ForbidRestart() { c.meter.budget.SetStanding(budget.CannotWait) }

// truncateReply truncates the output to n bytes. If the output was much longer, it releases the rest of the buffer's
// capacity, because the event loop knows only the remaining length. This covers more than was charged: also the refused
// element, and the rest of a huge page. So a budgeted handler must not hand a part of its reply to the loop, as
// Writer.View does.
func (m *meter) truncateReply(c *Ctx, n int) {
	buf := c.W.Buf
	c.W.Buf = buf[:n]
	if longest := max(m.charged, len(buf)); longest-n > bigbuf.Min {
		bigbuf.Discard(buf[n:cap(buf)])
	}
}

// Budget is the memory and the work that a command with the flag Module or Budgeted may still use. For other commands,
// and for those that are replayed, it has no limits. It is valid until the handler returns.
func (c *Ctx) Budget() *budget.Budget { return &c.meter.budget }

// ChargeReply charges the budget for the reply so far and for more bytes that are about to
// follow, and reports whether the command may go on. A handler whose reply can be out of
// proportion to its request calls it for each element. The earlier replies of a transaction
// count too, because they are still in memory.
func (c *Ctx) ChargeReply(more int) bool {
	m := &c.meter
	size := len(c.W.Buf) + more
	if c.W.Overflowed {
		m.budget.Deny()
	}
	if size <= m.charged || size-c.ReplyStart <= smallReply {
		return !m.budget.Spent()
	}
	var granted bool
	if c.Origin == FromScript {
		granted = m.budget.Take(size - m.charged)
	} else {
		granted = m.budget.TakeMapped(size - m.charged) // a loop's output grows in place
	}
	if granted {
		m.charged = size
	}
	return granted
}
