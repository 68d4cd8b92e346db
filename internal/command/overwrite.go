package command

import "sigrun/internal/storage/keyspace"

// Overwrite raises the events "overwritten" and "type_changed" for a command that replaces the whole value of a key.
// The zero value is ready.
type Overwrite struct {
	oldType string // empty if the key was absent or the events are off
}

// Begin notes what k holds in the selected database. The command calls it before it stores the new value.
func (o *Overwrite) Begin(c *Ctx, k keyspace.Key) {
	wanted := c.Notifying() && c.Settings.Events.Wants(EventOverwritten|EventTypeChanged)
	if wanted && c.Tx.Exists(k) {
		old, _ := c.Tx.LookupRaw(k)
		o.oldType = old.TypeName()
	}
}

// Notify raises "overwritten", and "type_changed" if the type differs. Call it after storing the new value of k.
func (o *Overwrite) Notify(c *Ctx, k keyspace.Key) {
	if o.oldType == "" {
		return
	}
	c.Event(EventOverwritten, "overwritten", k.B)
	if stored, _ := c.Tx.LookupRaw(k); stored.TypeName() != o.oldType {
		c.Event(EventTypeChanged, "type_changed", k.B)
	}
}
