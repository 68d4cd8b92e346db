package clustercmd

import (
	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/migration"
	"sigrun/internal/cluster/slots"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// asking is ASKING.
func asking(_ slotKeeper, c *command.Ctx) error {
	exec.SessionOf(c).Set(session.Asking, true)
	c.W.OK()
	return nil
}

// keySlot is CLUSTER KEYSLOT key.
func keySlot(c *command.Ctx) error {
	c.W.Int(int64(hashslot.Slot(c.Arg(2))))
	return nil
}

// keysIn returns the number of keys that a slot has in the selected database.
func keysIn(s slotKeeper, c *command.Ctx, slot int) int {
	if s.Uncounted(slot) {
		return 0
	}
	return c.Tx.HashSlots().Len(slot)
}

// countKeys is CLUSTER COUNTKEYSINSLOT slot.
func countKeys(s slotKeeper, c *command.Ctx) error {
	a := c.Args(2)
	slot := a.Int()
	if slot < 0 || slot >= hashslot.Slots {
		a.Fail(command.ReplyError("ERR Invalid slot"))
	}
	if a.Err() == nil {
		c.W.Int(int64(keysIn(s, c, int(slot))))
	}
	return a.Err()
}

// getKeys is CLUSTER GETKEYSINSLOT slot count.
func getKeys(s slotKeeper, c *command.Ctx) error {
	a := c.Args(2)
	slot := a.Int()
	count := a.Int()
	if slot < 0 || slot >= hashslot.Slots || count < 0 {
		a.Fail(command.ReplyError("ERR Invalid slot or number of keys"))
	}
	if a.Err() != nil {
		return a.Err()
	}

	left := min(int(count), keysIn(s, c, int(slot)))
	c.W.Array(left)
	c.Tx.HashSlots().Scan(int(slot), 0, left, func(o value.Object) {
		left--
		if left >= 0 { // a scan may visit more than it was asked for
			c.W.Bulk(o.Rec.Key())
		}
	})
	return nil
}

// flushSlot is CLUSTER FLUSHSLOT slot [ASYNC | SYNC]. Large values are always freed in the background.
func flushSlot(s *slots.Service, c *command.Ctx) error {
	return flush(c, func(flushed *hashslot.SlotSet) error {
		s.Step(exec.WorldOf(c), func(m *migration.Machine) { m.Flushed(flushed) })
		return nil
	})
}

// flush implements CLUSTER FLUSHSLOT. It validates the arguments and then calls before, which can reject the command by
// returning an error.
func flush(c *command.Ctx, before func(flushed *hashslot.SlotSet) error) error {
	if len(c.Argv) > 4 {
		return c.ErrUsage()
	}
	a := c.Args(2)
	slot := a.Slot()
	if a.More() && !a.Flag("async") && !a.Flag("sync") {
		a.Fail(command.ErrSyntax)
	}
	if a.Err() != nil {
		return a.Err()
	}

	var flushed hashslot.SlotSet
	flushed.Add(slot)
	if err := before(&flushed); err != nil {
		return err
	}
	eraseSlot(c, slot, func(int, [][]byte) {})
	c.W.OK()
	return nil
}

// eraseSlot deletes the keys of a slot in all databases, and sends a "del" notification for each. It calls erased with
// each batch of deleted keys.
func eraseSlot(c *command.Ctx, slot int, erased func(db int, keys [][]byte)) {
	var eraser keyspace.Eraser
	for {
		db, keys := eraser.Erase(c.Tx, slot)
		if len(keys) == 0 {
			return
		}
		erased(db, keys)
		if c.Notifying() {
			for _, key := range keys {
				c.Settings.Events.KeyEvent(command.EventGeneric, "del", key, db)
			}
		}
	}
}
