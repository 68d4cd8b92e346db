package command

import (
	"sync/atomic"

	"sigrun/internal/base/event"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/budget"
)

// meter charges one command to its budget. Its methods take the Ctx that it is a part of.
type meter struct {
	budget     budget.Budget
	replyStart int // offset in W.Buf
	charged    int // bytes of W.Buf that ChargeReply has taken

	backlogged  bool  // the command is a read for a client that has many replies unread
	backlogRoom int64 // the most bytes that W.Buf may then have
}

// Batch is what the commands of the running transaction or script have got without asking the
// pool.
type Batch struct {
	data, replies budget.Tally
}

// Begin starts a transaction, or a script that is not part of one. It does nothing if b is nil.
func (b *Batch) Begin() {
	if b != nil {
		*b = Batch{}
	}
}

const (
	// tinyReply is the size in bytes up to which a reply is never refused: an error saves too little.
	tinyReply = 256
	// smallReply is the size in bytes up to which a reply is refused only as one of very many.
	smallReply = 16 << 10
	// largeBacklog is how many bytes a client must leave unread before all its replies count.
	largeBacklog = 1 << 20
	// stepsPerArgument is the work that each argument brings along, so that no command is refused
	// only because it has many items.
	stepsPerArgument = 256
)

// budgeted gives a handler its budget. If the handler returns the budget's error, that
// replaces what it has written so far.
func budgeted(handler Handler) Handler {
	return func(c *Ctx) error {
		m := &c.meter
		*m = meter{replyStart: c.W.Mark()}
		if !c.Replayed() {
			m.open(c)
		}
		earlier := takeMemoryWait(c)
		if earlier.waiter.First() {
			m.budget.SetStanding(budget.HasWaited)
			defer earlier.waiter.Leave() // the next in line need not wait until this command is back on its loop
		}
		defer m.budget.Close()
		if !m.chargeScriptArguments(c) {
			return m.budget.Err()
		}
		err := handler(c)
		if wait := m.waitForMemory(c, earlier, err); wait != nil {
			m.cutReply(c, m.replyStart)
			return wait
		}
		if err != nil && err == m.budget.Err() {
			m.cutReply(c, m.replyStart)
		} else {
			m.cutReply(c, len(c.W.Buf)) // the handler may have taken back a part itself
		}
		m.tallyReply(c)
		return err
	}
}

func (m *meter) open(c *Ctx) {
	m.budget = c.Settings.Memory.Open(c.Settings.MaxSteps)
	m.budget.Allow(stepsPerArgument * len(c.Argv))
	if c.Nested() && c.Batch != nil {
		m.budget.CountDataIn(&c.Batch.data)
	}
	if c.Spec.Is(Write) && !c.Spec.Is(DenyOOM) {
		m.budget.SetShrinking()
	}
	if c.Spec.Is(ReadOnly) && c.mayStartAgain() {
		m.budget.SetStanding(budget.MayWait)
	}
	if c.readsForClient() && c.Caller.Unsent() > largeBacklog {
		m.backlogged, m.backlogRoom = true, c.Settings.Memory.BacklogRoom()
	}
}

// chargeScriptArguments charges the arguments of a script's write as new data, and reports whether it
// may run. A client's request is in memory already, but a script can store one value again and again.
func (m *meter) chargeScriptArguments(c *Ctx) bool {
	if c.Origin != FromScript || !c.Spec.Is(DenyOOM) {
		return true
	}
	size := 0
	for _, arg := range c.Argv {
		size += len(arg)
	}
	return m.budget.Keep(size)
}

// memoryWait is the job of a request that waits for memory. Its handler never sees it.
type memoryWait struct {
	waiter      *event.Waiter // of a read
	reservation *Reservation  // of a write
	resumed     *Wait         // Ctx.Resumed of the refused run
}

// takeMemoryWait returns the job of a request that has waited for memory, or the zero value. The handler gets the
// Ctx.Resumed that it had in the refused run.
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
		return earlier.joinLine(c, ForMemory)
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

// joinLine returns a wait at the end of the pool's line.
func (earlier memoryWait) joinLine(c *Ctx, reason *Reason) *Wait {
	earlier.waiter.Leave() // a busy script wakes a parked request before its turn
	waiter := c.Settings.Memory.Enqueue()
	return &Wait{
		Reason: reason, Until: waiter.Ready(), Waiter: waiter, Job: memoryWait{waiter: waiter, resumed: c.Resumed},
		Timeout: TimeoutError(0, "UNBLOCKED The command was waiting for other commands to release memory"),
	}
}

// Reservation is the room that a write asks a cache to make.
type Reservation struct {
	Bytes int64           // of new data
	Keys  keyspace.Hashes // of the command; they must not be evicted for it
	Own   int64           // about how many bytes their values take
	// Failed says that there is too little room, and no key left that may go. The write then makes no further claim.
	Failed atomic.Bool
}

func newReservation(c *Ctx, size int64) *Reservation {
	reservation := &Reservation{Bytes: size, Keys: keyspace.Hashes{}}
	for _, k := range c.Keys {
		if o, ok := c.Tx.LookupNoTouch(k); ok && !reservation.Keys[k.Hash] {
			reservation.Own += int64(o.Class().Outside(o))
		}
		reservation.Keys[k.Hash] = true
	}
	return reservation
}

// ForbidRestart is for a read that is about to do what it cannot repeat, such as advancing a cursor. If other
// commands hold the memory that it needs, it then fails instead of waiting.
func (c *Ctx) ForbidRestart() { c.meter.budget.SetStanding(budget.CannotWait) }

// readsForClient reports whether the command changes nothing, and its reply goes to a connection.
func (c *Ctx) readsForClient() bool {
	return c.Caller != nil && c.Origin != FromScript && !c.Spec.Is(Write)
}

// talliesReplies reports whether the command is a read of a transaction, whose replies all stay
// in memory until its end.
func (m *meter) talliesReplies(c *Ctx) bool {
	return c.Origin == FromTransaction && c.Batch != nil && c.readsForClient()
}

// tallyReply counts the finished reply, or starts again if all replies so far have been charged.
func (m *meter) tallyReply(c *Ctx) {
	switch {
	case !m.talliesReplies(c) || m.budget.Spent():
	case m.charged > 0:
		c.Batch.replies.Reset()
	default:
		c.Batch.replies.Add(max(len(c.W.Buf)-m.replyStart, 0))
	}
}

// freeReply is the size in bytes up to which the reply is not charged.
func (m *meter) freeReply(c *Ctx) int {
	if m.backlogged || m.talliesReplies(c) && c.Batch.replies.Due() {
		return tinyReply
	}
	return smallReply
}

// cutReply shortens the output to n bytes. If it was much longer, cutReply frees the memory behind them, because the
// loop knows only of what is left. That is more than was charged: the refused element is there too, and the rest of
// a huge page. So a budgeted handler must not hand a part of its reply to the loop, as Writer.View does.
func (m *meter) cutReply(c *Ctx, n int) {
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
	if size <= m.charged || size-m.replyStart <= m.freeReply(c) {
		return !m.budget.Spent()
	}
	if m.backlogged && int64(size) > m.backlogRoom {
		m.budget.Deny()
		return false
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
