package command

// ErrAbandoned ends a long read whose client has left or has been killed. No client receives it.
var ErrAbandoned = Errorf("the client has gone")

// EndSlice marks a point at which a long read may pause. A read that can take longer than a
// millisecond calls it about every 100 microseconds. It has no shard locked then, and holds no lock
// that another command may need.
//
// A command that has run for long leaves its loop here, and goes on beside it. Commands on other shards
// may run at any time. During this call any command may run, even one that locks all shards, such as
// FLUSHALL, SWAPDB or a script.
//
// It returns ErrAbandoned once nobody waits for the reply, and the handler then returns that error.
// Inside a transaction, a script or a replay it does nothing, and may be called with shards locked.
func (c *Ctx) EndSlice() error {
	if c.Nested() || c.Settings.EndSlice == nil {
		return nil
	}
	return c.Settings.EndSlice(c)
}
