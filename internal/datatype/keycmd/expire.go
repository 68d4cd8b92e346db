package keycmd

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

var wordPExpireAt = []byte("PEXPIREAT")

func runExpire(c *command.Ctx) error    { return expire(c, true, true) }
func runExpireAt(c *command.Ctx) error  { return expire(c, true, false) }
func runPExpire(c *command.Ctx) error   { return expire(c, false, true) }
func runPExpireAt(c *command.Ctx) error { return expire(c, false, false) }

// expire answers EXPIRE key n [NX|XX|GT|LT …] and its variants: 1 if the expiry was set, or the key was deleted because
// the time is past; otherwise 0.
func expire(c *command.Ctx, seconds, relative bool) error {
	when, err := command.ExpireWhen(0).Parse(c.Args(3))
	if err != nil {
		return err
	}
	n, ok := num.ParseInt(c.Arg(2))
	if !ok {
		return command.ErrNotInteger
	}
	at, err := command.ExpireAt(c, n, seconds, relative)
	if err != nil {
		return err
	}
	k := c.Keys[0]
	o, ok := c.Tx.LookupWrite(k)
	switch {
	case !ok || !holds(when, o, at):
		c.W.Int(0)
		return nil
	case c.Tx.Expiry().Past(at):
		c.ExpireNow(k)
	default:
		c.Tx.Expiry().Set(k, max(at, 0))
		if seconds || relative {
			propagateExpire(c, at)
		}
		c.Event(command.EventGeneric, "expire", k.B)
	}
	c.W.Int(1)
	return nil
}

// holds reports whether o may be given the expiry at.
func holds(when command.ExpireWhen, o value.Object, at clock.UnixMilli) bool {
	if !o.Rec.HasExpiry() {
		return when.Holds(false, 0, at)
	}
	return when.Holds(true, o.Rec.Expiry(), at)
}

// propagateExpire records the command line as PEXPIREAT, with its conditions.
func propagateExpire(c *command.Ctx, at clock.UnixMilli) {
	if len(c.Argv) > 3 {
		line := append([][]byte{wordPExpireAt, c.Arg(1), num.AppendInt(nil, int64(at))}, c.Argv[3:]...)
		c.Effect(line...)
		return
	}
	var buf [num.MaxIntLen]byte
	c.Effect(wordPExpireAt, c.Arg(1), num.AppendInt(buf[:0], int64(at)))
}

func runTTL(c *command.Ctx) error         { return ttl(c, true, true) }
func runPTTL(c *command.Ctx) error        { return ttl(c, false, true) }
func runExpireTime(c *command.Ctx) error  { return ttl(c, true, false) }
func runPExpireTime(c *command.Ctx) error { return ttl(c, false, false) }

// ttl answers TTL key and its like: when the key expires, in seconds (rounded
// half up) or milliseconds, from now or from 1970; -1 if never, -2 if it is
// absent.
func ttl(c *command.Ctx, seconds, relative bool) error {
	o, ok := peek(c, c.Keys[0])
	switch {
	case !ok:
		c.W.Int(-2)
		return nil
	case !o.Rec.HasExpiry():
		c.W.Int(-1)
		return nil
	}
	at := o.Rec.Expiry()
	ms := int64(at)
	if relative {
		ms = max(at.MillisSince(c.Now()), 0)
	}
	if seconds {
		ms = int64((uint64(ms) + 500) / 1000) // the largest expiry overflows otherwise
	}
	c.W.Int(ms)
	return nil
}

// runPersist answers PERSIST key: 1 if it took an expiry away, else 0.
func runPersist(c *command.Ctx) error {
	k := c.Keys[0]
	o, ok := c.Tx.LookupWrite(k)
	if !ok || !o.Rec.HasExpiry() {
		c.W.Int(0)
		return nil
	}
	c.Tx.Expiry().Set(k, keyspace.NoExpiry)
	c.Event(command.EventGeneric, "persist", k.B)
	c.W.Int(1)
	return nil
}
