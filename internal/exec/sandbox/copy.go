package sandbox

import (
	"bytes"
	"slices"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

const (
	maxDatabase  = 100_000 // keys that one command may copy, while all other clients wait
	nameOverhead = 48      // bytes for an entry of view.copied, besides the name
)

func (b *Sandbox) database(arg []byte) (db int, ok bool) {
	n, ok := num.ParseInt(arg)
	return int(n), ok && n >= 0 && n < int64(b.tx.Keyspace().Databases())
}

// prepare copies all keys that the command in c may use.
func (b *Sandbox) prepare(c *command.Ctx) error {
	here := c.Tx.DB()
	defer c.Tx.Select(here)
	defer b.tx.Select(here)
	databases := []int{here}
	if c.Spec.Name == "move" || c.Spec.Name == "copy" {
		for _, arg := range c.Argv[1+len(c.Keys):] {
			if db, ok := b.database(arg); ok {
				databases = append(databases, db)
			}
		}
	}
	for _, db := range databases {
		if err := b.prepareDatabase(c, db); err != nil {
			return err
		}
	}
	return b.reserve(0)
}

func (b *Sandbox) prepareDatabase(c *command.Ctx, db int) error {
	v := b.view(db)
	v.changed = v.changed || c.Spec.Is(command.Write)
	if v.complete {
		return nil
	}
	c.Tx.Select(v.origin)
	b.tx.Select(db)
	if err := b.copyKeys(c, v, c.Keys); err != nil || !b.needsDatabase(c) {
		return err
	}
	if c.Tx.Database().Len() > maxDatabase {
		return errTooMuch
	}
	var all []keyspace.Key
	c.Tx.Database().Each(func(o value.Object) { all = append(all, keyspace.KeyOf(bytes.Clone(o.Rec.Key()))) })
	err := b.copyKeys(c, v, all)
	v.complete = err == nil
	return err
}

// needsDatabase reports whether a command may use keys that it does not name. Those that it
// names have been copied.
func (b *Sandbox) needsDatabase(c *command.Ctx) bool {
	if c.Spec.NeedsAllPartitions(c.Argv) || listsKeys(c.Spec) || c.Spec.Is(command.UndeclaredKeys) {
		return true
	}
	return c.Spec.Is(command.LinkedKeys) && slices.ContainsFunc(c.Keys, func(k keyspace.Key) bool {
		o, ok := b.tx.LookupRaw(k)
		return ok && o.Class().LinksKeys
	})
}

func (b *Sandbox) copyKeys(c *command.Ctx, v *view, keys []keyspace.Key) error {
	for _, k := range keys {
		if v.copied[string(k.B)] {
			continue
		}
		if err := b.copyKey(c, k); err != nil {
			return err
		}
		v.copied[string(k.B)] = true
		b.names += int64(len(k.B)) + nameOverhead
	}
	return nil
}

func (b *Sandbox) reserve(bytes int) error {
	if b.limit > 0 && b.tx.Keyspace().Used()+b.names+int64(bytes) > b.limit {
		return errTooMuch
	}
	return nil
}

// copyKey copies k from the real data into the sandbox. It serializes the value in RDB format, because the two
// keyspaces share no memory.
func (b *Sandbox) copyKey(c *command.Ctx, k keyspace.Key) error {
	// Want frees the copy of a cold value, so that those of a whole database do not pile up.
	cold := c.Tx.Cold()
	defer cold.Want(cold.Want(false))
	o, ok := c.Tx.LookupNoTouch(k)
	if !ok {
		return nil
	}
	o, err := cold.Load(o)
	if err != nil {
		return err
	}
	class := o.Class()
	if err := b.reserve(o.PlainSize()); err != nil {
		return err
	}
	to := builder{b.tx, k, keyspace.NoExpiry, c.Settings.Limits}
	if o.Rec.HasExpiry() {
		to.expiry = o.Rec.Expiry()
	}
	if _, err := value.Load(class.RDBType(o), rdb.NewBytesReader(class.AppendRDB(nil, o, nil)), to); err != nil {
		return command.ReplyError("ERR The debugger cannot copy a value: " + err.Error())
	}
	return nil
}

// builder stores a loaded value.
type builder struct {
	tx     *keyspace.Txn
	key    keyspace.Key
	expiry clock.UnixMilli
	limits *value.Limits
}

// String implements value.Builder.
func (b builder) String(text []byte) { b.tx.Strings().Set(b.key, text, b.expiry) }

// Int implements value.Builder.
func (b builder) Int(n int64) { b.tx.Strings().SetInt(b.key, n, b.expiry) }

// Value implements value.Builder.
func (b builder) Value(kind dict.Kind, word uint64) { b.tx.Store(b.key, kind, word, b.expiry) }

// Heap implements value.Builder.
func (b builder) Heap() *offheap.Heap { return b.tx.Heap(b.key) }

// Limits implements value.Builder.
func (b builder) Limits() *value.Limits { return b.limits }

// Deadline implements value.Builder.
func (b builder) Deadline() clock.UnixMilli { return 0 }
