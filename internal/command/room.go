package command

import (
	"sigrun/internal/memory"
	"sigrun/internal/memory/budget"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// A command that lacks memory answers OOM and changes nothing. Its handler has two calls for that, Reserve and
// ReplyFirst. The rest of this file is for the executor.

// Reserve returns an OOM error if size more bytes would break the container's limit, or that of the database.
// Otherwise it keeps other commands from counting on them until the handler returns. Call it before allocating an
// amount that does not follow from the length of the request, as in COPY.
func (c *Ctx) Reserve(size int) error {
	b := &c.meter.budget
	if size > budget.FreeBytes && !c.Replayed() {
		if c.Spec.Is(DenyOOM) {
			if err := CheckShare(c, size, (*memory.Usage).Takes); err != nil {
				return err
			}
		}
		if b.Closed() {
			*b = c.Settings.Memory.Open(0)
		}
		b.Hold(size) // before the check, so that two commands cannot both pass it
	}
	return CheckRoom(c, size)
}

const errUserBulk = ReplyError("ERR string exceeds maximum allowed size (user-max-bulk-len)")

// ReserveEdit is Reserve for making the string o, if it exists, n bytes long and changing it in place. A string that
// somebody has pinned has to be copied for that, unless it is only the replication backlog. It refuses to
// grow a string beyond the limit of the client's user.
func (c *Ctx) ReserveEdit(o value.Object, exists bool, n int) error {
	if c.Caller != nil && n > c.Caller.MaxBulk() && (!exists || n > o.StringLen()) {
		return errUserBulk
	}
	err := c.Reserve(keyspace.EditCost(o, exists, n))
	if err != nil && exists && keyspace.IsPinned(o) && c.Settings.Unpin != nil {
		c.Settings.Unpin(o.StringLen())
		err = c.Reserve(keyspace.EditCost(o, exists, n))
	}
	return err
}

// ReplyFirst calls write, and reports whether the reply has fitted into memory. If not, the handler returns without a
// change, and its client gets OOM. A write that answers with stored data has to use it, because nothing else in a
// write's reply is ever refused.
func (c *Ctx) ReplyFirst(write func()) (fitted bool) {
	c.repliesFirst = true
	write()
	c.repliesFirst = false
	return !c.W.Overflowed
}

// ShortReply is the length in bytes of a reply that is not worth refusing.
const ShortReply = 1 << 10

// OwesReply reports whether the output of c has to grow to size bytes even without room, because the command may have
// taken effect.
func OwesReply(c *Ctx, size int) bool {
	if c.Spec.Is(Write) {
		return !c.repliesFirst
	}
	return !c.Spec.Is(ReadOnly) && size-c.ReplyStart <= ShortReply
}

// CheckRoom is Reserve without the reservation. In a transaction or script, it adds up the amounts that are too small
// to ask for.
func CheckRoom(c *Ctx, size int) error {
	if c.Batch != nil {
		c.Batch.Add(size)
	}
	isDue := size > budget.FreeBytes || c.Batch != nil && c.Batch.Due()
	if !isDue {
		return nil
	}
	// A replay is never refused. But it asks too, because that frees unused memory, as it did for the first run.
	if !c.Settings.Memory.Fits(size, &c.meter.budget) && !c.Replayed() {
		return budget.ErrMemory
	}
	c.Batch.Reset()
	return nil
}

// EndReservation ends the reservation of Reserve. Whoever has called a handler calls it.
func EndReservation(c *Ctx) {
	if !c.meter.budget.Closed() {
		c.meter.budget.Close()
	}
}
