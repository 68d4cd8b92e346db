package stringcmd

import (
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
)

// runGet answers GET key: the value, or nil.
func runGet(c *command.Ctx) error {
	o, ok, err := read(c, c.Keys[0])
	if err != nil {
		return err
	}
	reply(c.W, o, ok)
	return nil
}

// runMGet answers MGET key [key …]: the values, nil for what is absent or no
// string.
func runMGet(c *command.Ctx) error {
	return c.ReadEach(func() { c.W.Array(len(c.Keys)) }, func(k keyspace.Key) {
		o, ok, err := read(c, k)
		reply(c.W, o, ok && err == nil)
	})
}

// runStrLen answers STRLEN key: the length, or 0 for a missing key.
func runStrLen(c *command.Ctx) error {
	o, ok, err := read(c, c.Keys[0])
	switch {
	case err != nil:
		return err
	case ok:
		c.W.Int(int64(o.StringLen()))
	default:
		c.W.Int(0)
	}
	return nil
}

// parseGetEx reads GETEX key [EX s|PX ms|EXAT s|PXAT ms|PERSIST].
func parseGetEx(c *command.Ctx) (e command.Expiry, err error) {
	a := c.Args(2)
	for a.More() {
		if !a.Expiry(&e) && !a.Persist(&e) {
			a.Fail(command.ErrSyntax)
		}
	}
	return e, a.Err()
}

// runGetEx answers GETEX: the value, or nil.
func runGetEx(c *command.Ctx) error {
	e, err := parseGetEx(c)
	if err != nil {
		return err
	}
	at, err := e.At(c)
	if err != nil {
		return err
	}
	k := c.Keys[0]
	o, ok, err := read(c, k)
	if err != nil {
		return err
	}
	switch {
	case !c.ReplyFirst(func() { reply(c.W, o, ok) }), !ok:
	case e.Timed() && c.Tx.Expiry().Past(at):
		c.ExpireNow(k)
	case e.Timed():
		c.Tx.Expiry().Set(k, at)
		var buf [num.MaxIntLen]byte
		c.Effect(wordPExpireAt, k.B, num.AppendInt(buf[:0], int64(at)))
		c.Event(command.EventGeneric, "expire", k.B)
	case e.Persistent() && o.Rec.HasExpiry():
		c.Tx.Expiry().Set(k, keyspace.NoExpiry)
		c.Effect(wordPersist, k.B)
		c.Event(command.EventGeneric, "persist", k.B)
	}
	return nil
}
