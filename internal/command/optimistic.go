package command

import "sigrun/internal/storage/keyspace"

// maxOptimisticKeys is the most keys that a command reads optimistically. With more, one would often change meanwhile.
const maxOptimisticKeys = 128

// ReadsOptimistically reports whether the command may start without locking its partitions; see keyspace.ReadSet. It is
// false in a cluster, where all keys of a command share one partition anyway. It is also false if keymiss events are
// wanted, because a retry could not undo them.
func (c *Ctx) ReadsOptimistically() bool {
	if len(c.Keys) < 2 || len(c.Keys) > maxOptimisticKeys || !c.Spec.Is(Optimistic) || c.Settings.Cluster != nil {
		return false
	}
	if c.Tx.Keyspace().Tier.InUse() && c.Spec.NeedsValues(c.Argv) { // finding cold values needs partition locks
		return false
	}
	return !c.Notifying() || !c.Settings.Events.Wants(EventKeyMiss)
}

// optimisticRead is the state of Ctx.ReadEach.
type optimisticRead struct {
	keys      keyspace.ReadSet
	dropLarge func(b []byte, end string) int // replaces resp.Writer.Large during an attempt
	dropped   bool
}

// ReadEach is the body of a command with the flag Optimistic. It calls begin, and then read for each of the command's
// keys, with a consistent view of all of them. If the optimistic attempt fails, it discards the reply, locks the
// partitions and starts over. Any error comes from Relock.
func (c *Ctx) ReadEach(begin func(), read func(keyspace.Key)) error {
	if !c.Tx.Locks.Held() {
		mark, before := c.W.Mark(), c.Tx.Stats
		begin()
		if c.optimistic.try(c, read) {
			return nil
		}
		c.W.Buf = c.W.Buf[:mark]
		c.Tx.Stats.Hits, c.Tx.Stats.Misses = before.Hits, before.Misses
		if err := c.Relock(c.Keys); err != nil {
			return err
		}
	}
	begin()
	for _, k := range c.Keys {
		read(k)
	}
	return nil
}

// try reads the keys optimistically, and reports whether it succeeded. It gives up on a large value, which would be
// sent straight to the connection and could not be retracted.
func (r *optimisticRead) try(c *Ctx, read func(keyspace.Key)) (ok bool) {
	if r.dropLarge == nil {
		r.dropLarge = func(b []byte, end string) int {
			r.dropped = true
			return len(b) + len(end)
		}
	}
	sendLarge := c.W.Large
	defer func() { c.W.Large = sendLarge }()
	c.W.Large, r.dropped = r.dropLarge, false
	return r.keys.Read(c.Tx, c.Keys, func(k keyspace.Key) bool {
		read(k)
		return !r.dropped
	})
}
