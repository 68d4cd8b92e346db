package debugcmd

import (
	"time"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/vfs"
)

// DEBUG TIER COLD [key] | ISCOLD key | DELAY milliseconds

func debugTier(_ *debugger, c *command.Ctx) error {
	hasArgument := len(c.Argv) == 4
	switch subcommand := c.Arg(2); {
	case !c.Tx.Tiered():
		return command.ReplyError("ERR This server has no tier-dir")
	case command.Is(subcommand, "cold"):
		return offload(c)
	case command.Is(subcommand, "iscold") && hasArgument:
		o, ok := c.Tx.LookupRaw(keyspace.KeyOf(c.Arg(3)))
		if !ok {
			return command.ErrNoKey
		}
		c.W.Bool(o.Cold())
		return nil
	case command.Is(subcommand, "delay") && hasArgument:
		const longest = 3600_000
		ms, ok := num.ParseInt(c.Arg(3))
		if !ok || ms < 0 || ms > longest {
			return command.ErrNotPositive
		}
		c.Tx.Keyspace().Tier.DelayReads(time.Duration(ms) * time.Millisecond)
		c.W.OK()
		return nil
	}
	return command.ErrSyntax
}

func offload(c *command.Ctx) (err error) {
	if len(c.Argv) == 3 {
		err = c.Tx.Global().OffloadAll()
	} else {
		err = c.Tx.Cold().Offload(keyspace.KeyOf(c.Arg(3)))
	}
	if err != nil {
		return command.ReplyError("IOERR can't write to the disk tier: " + vfs.Reason(err))
	}
	c.W.OK()
	return nil
}

// lookupValue returns a key's value without updating access statistics, and reads it from the disk tier if needed. It
// returns command.ErrNoKey if the key does not exist.
func lookupValue(c *command.Ctx, key []byte) (value.Object, error) {
	o, ok := c.Tx.LookupRaw(keyspace.KeyOf(key))
	if !ok {
		return o, command.ErrNoKey
	}
	return c.Tx.Cold().Load(c.Tx.Decoded(o))
}
