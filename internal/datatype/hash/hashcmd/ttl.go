package hashcmd

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/datatype/hash"
)

func runHTTL(c *command.Ctx) error         { return ttl(c, true, true) }
func runHPTTL(c *command.Ctx) error        { return ttl(c, false, true) }
func runHExpireTime(c *command.Ctx) error  { return ttl(c, true, false) }
func runHPExpireTime(c *command.Ctx) error { return ttl(c, false, false) }

// ttl answers HTTL key FIELDS n field [field …] and its like: for each field when
// it expires, in seconds (rounded half up) or milliseconds, from now or from 1970;
// -1 if never, -2 if it is absent.
func ttl(c *command.Ctx, seconds, relative bool) error {
	fields, err := onlyFields(c)
	switch {
	case err == errFieldCount:
		return command.ErrSyntax
	case err != nil:
		return err
	}
	h, ok, err := read(c, c.Keys[0])
	if err != nil {
		return err
	}
	c.W.Array(len(fields))
	for _, f := range fields {
		at, there := clock.UnixMilli(0), false
		if ok {
			at, there = h.Expiry(f)
		}
		switch {
		case !there:
			c.W.Int(fieldAbsent)
		case at == hash.NoExpiry:
			c.W.Int(fieldLasting)
		default:
			c.W.Int(remaining(c, at, seconds, relative))
		}
	}
	return nil
}

// remaining is the expiry at in the unit that is asked for.
func remaining(c *command.Ctx, at clock.UnixMilli, seconds, relative bool) int64 {
	ms := int64(at)
	if relative {
		ms = max(at.MillisSince(c.Now()), 0)
	}
	if seconds {
		ms = ms/1000 + (ms%1000+500)/1000
	}
	return ms
}
