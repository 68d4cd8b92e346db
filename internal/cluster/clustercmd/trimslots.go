package clustercmd

import (
	"bytes"
	"slices"
	"strconv"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/migration"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// trimSlots is TRIMSLOTS RANGES count first last [first last ...], which deletes the keys of slots that this node does
// not serve. A Redis primary sends it to its replicas after it has given slots away.
func (h handlers) trimSlots(c *command.Ctx) error {
	replayed := c.Origin == command.FromReplay
	service := h.Slots()
	if service == nil && !replayed {
		return errDisabled
	}
	trimmed, err := parseTrimmed(c)
	if err != nil {
		return err
	}

	if service == nil { // a standalone server may replicate a cluster node
		eraseByScan(c, trimmed)
		c.W.OK()
		return nil
	}
	// A replica may hear of the new owner later than its primary.
	if slot, served := trimmed.Intersect(slotsInUse(service.View())).First(); served && !replayed {
		return errorf("the slot %d is served by this node", slot)
	}
	service.Step(exec.WorldOf(c), func(m *migration.Machine) { m.Flushed(trimmed) })
	effects := unlinks{c: c, db: c.Tx.DB()}
	for slot := range trimmed.All() {
		eraseSlot(c, slot, effects.add)
	}
	effects.use(c.Tx.DB())
	c.W.OK()
	return nil
}

// slotsInUse returns the slots that this shard owns, plus the importing and unsettled slots, whose keys may exist
// nowhere else.
func slotsInUse(v *topology.View) *hashslot.SlotSet {
	inUse := v.ShardSlots().Union(&v.Unsettled)
	for slot := range v.Importing {
		inUse.Add(slot)
	}
	return inUse
}

func parseTrimmed(c *command.Ctx) (*hashslot.SlotSet, error) {
	a := c.Args(1)
	if !a.Flag("ranges") {
		return nil, errorf("missing ranges argument")
	}
	count := a.Int()
	pairs, odd := a.Left()/2, a.Left()%2 == 1
	if count != int64(pairs) || odd {
		a.Fail(errorf("invalid number of ranges"))
	}

	trimmed := new(hashslot.SlotSet)
	for a.More() {
		first := a.Slot()
		last := a.Slot()
		if first > last {
			a.Fail(errorf("start slot number %d is greater than end slot number %d", first, last))
		}
		for slot := first; slot <= last && a.Err() == nil; slot++ {
			if trimmed.Has(slot) {
				a.Fail(errorf("Slot %d specified multiple times", slot))
			}
			trimmed.Add(slot)
		}
	}
	return trimmed, a.Err()
}

// eraseByScan deletes the keys of some slots on a server that does not keep its keys by slot. It looks at all keys.
// A Redis cluster has only one database, so it leaves the others alone.
func eraseByScan(c *command.Ctx, slots *hashslot.SlotSet) {
	var doomed [][]byte
	c.Tx.Database().Each(func(o value.Object) {
		if key := o.Rec.Key(); slots.Has(hashslot.Slot(key)) {
			doomed = append(doomed, bytes.Clone(key))
		}
	})
	for _, key := range doomed {
		if c.Tx.Delete(keyspace.KeyOf(key)) {
			c.Event(command.EventGeneric, "del", key)
		}
	}
}

// unlinks propagates a command's deletions as UNLINK commands. Only Redis knows TRIMSLOTS and only Valkey knows CLUSTER
// FLUSHSLOT, but every replica knows UNLINK.
type unlinks struct {
	c  *command.Ctx
	db int // the database selected by the commands propagated so far
}

func (u *unlinks) add(db int, keys [][]byte) {
	u.use(db)
	u.c.Outcome.Effects.Add(slices.Concat([][]byte{[]byte("UNLINK")}, keys)...)
}

func (u *unlinks) use(db int) {
	if db != u.db {
		u.c.Outcome.Effects.Add([]byte("SELECT"), strconv.AppendInt(nil, int64(db), 10))
		u.db = db
	}
}
