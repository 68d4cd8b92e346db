package command

import "sigrun/internal/storage/keyspace"

// ErrAbandoned ends a long read whose client has left or has been killed. No client receives it.
var ErrAbandoned = Errorf("the client has gone")

// EndSlice marks a point at which a long read may pause. A read that can take longer than a
// millisecond calls it about every 100 microseconds. It has no partition locked then, and holds no lock
// that another command may need.
//
// A command that has run for long leaves its loop here, and goes on beside it. Commands on other partitions
// may run at any time. During this call any command may run, even one that locks all partitions, such as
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

// Relock is for a command that finds it needs the partitions of more keys. To keep the order of locking, it unlocks its
// partitions and locks them again with the new ones. So the command must have changed and written nothing, and must
// look at its keys and the time again.
//
// A client's request does not wait here for a slow command. It gets a Wait, which the handler returns without
// touching a key. The request then starts again later.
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
