package command

import "sigrun/internal/storage/keyspace"

// maxOptimisticKeys is the most keys that a command reads optimistically. With more, one would often change meanwhile.
const maxOptimisticKeys = 128

// ReadsOptimistically reports whether the command may start without its partitions; see keyspace.ReadSet. In a cluster
// all its keys are in one partition anyway, and an event about a missing key could not be taken back.
func (c *Ctx) ReadsOptimistically() bool {
	if len(c.Keys) < 2 || len(c.Keys) > maxOptimisticKeys || !c.Spec.Is(Optimistic) || c.Settings.Cluster != nil {
		return false
	}
	if c.Tx.Keyspace().Tier.InUse() && c.Spec.NeedsValues(c.Argv) { // only its partitions can tell what is cold
		return false
	}
	return !c.Notifying() || !c.Settings.Events.Wants(EventKeyMiss)
}

// optimisticRead is the state of Ctx.ReadEach.
type optimisticRead struct {
	keys      keyspace.ReadSet
	dropLarge func(b []byte, end string) int // takes the place of resp.Writer.Large
	dropped   bool
}

// ReadEach is the body of a command with the flag Optimistic. It calls begin, and then read for each of the command's
// keys, which it shows as they are at one instant. It may take back the reply and start over. The error is Relock's.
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

// try gives up at a value that would go straight to the connection, from where it could not be taken back.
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
