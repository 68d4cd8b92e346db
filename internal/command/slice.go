package command

import "sigrun/internal/storage/keyspace"

// ErrAbandoned ends a long read whose client has left or has been killed. No client receives it.
var ErrAbandoned = Errorf("the client has gone")

// EndSlice marks a point at which a long read may yield. A read that can take longer than a millisecond calls it about
// every 100 microseconds. The caller must hold no partition, and no other lock that another command may need.
//
// A command that has run for long detaches from its event loop here, and continues concurrently. Commands on other
// partitions may run at any time. During this call any command may run, even one that locks all partitions, such as
// FLUSHALL, SWAPDB or a script.
//
// It returns ErrAbandoned once nobody waits for the reply, and the handler then returns that error.
// Inside a transaction, a script or a replay it does nothing, and may be called with partitions locked.
func (c *Ctx) EndSlice() error {
	if c.Nested() || c.Settings.EndSlice == nil {
		return nil
	}
	return c.Settings.EndSlice(c)
}

// Relock locks the partitions of additional keys. To respect the lock order, it first releases the command's
// partitions, and then locks old and new ones together. So the command must have changed and written nothing, and must
// look up its keys and the time again.
//
// If a slow command holds one of the partitions, a top-level request does not block here. Relock returns a Wait, which
// the handler must return without touching a key. The request restarts later.
//
// Unlocking drops the copies of cold values, so Relock reads those of c.Keys again, and may return the disk's error.
func (c *Ctx) Relock(more []keyspace.Key) error {
	if !c.mayStartAgain() {
		c.Tx.Relock(more)
	} else if stall := c.Tx.RelockUnlessStalled(more); stall.Exists() {
		return WaitForStall(stall)
	}
	if c.Tx.Cold().Needed() {
		return c.Tx.Cold().Prepare(c.Keys)
	}
	return nil
}
