package keycmd

import (
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
)

const errInt32 = command.ReplyError("ERR value is out of range, value must between -2147483648 and 2147483647")

// copyArgs is COPY parsed.
type copyArgs struct {
	db      int // the destination database
	replace bool
}

// parseCopy reads COPY source destination [DB n] [REPLACE].
func parseCopy(c *command.Ctx) (p copyArgs, err error) {
	p.db = c.Tx.DB()
	a := c.Args(3)
	for a.More() {
		switch {
		case a.Flag("replace"):
			p.replace = true
		case a.Option("db"):
			if p.db, err = parseDB(c, a.Next()); err != nil {
				a.Fail(err)
			}
		default:
			a.Fail(command.ErrSyntax)
		}
	}
	return p, a.Err()
}

// parseDB reads the number of a database.
func parseDB(c *command.Ctx, b []byte) (int, error) {
	n, ok := num.ParseInt(b)
	switch {
	case !ok:
		return 0, command.ErrNotInteger
	case n < math.MinInt32 || n > math.MaxInt32:
		return 0, errInt32
	case n < 0 || n >= int64(c.Tx.Keyspace().Databases()):
		return 0, command.ErrDBIndex
	}
	return int(n), nil
}

// runCopy answers COPY: 1, or 0 if the source is missing, or if the destination exists and REPLACE was not given.
func runCopy(c *command.Ctx) error {
	p, err := parseCopy(c)
	if err != nil {
		return err
	}
	from, to, here := c.Keys[0], c.Keys[1], c.Tx.DB()
	if p.db == here && string(from.B) == string(to.B) {
		return command.ErrSameObject
	}
	o, ok := read(c, from)
	if !ok {
		c.W.Int(0)
		return nil
	}
	if err := c.CheckTransfer(o, p.db); err != nil {
		return err
	}
	c.Tx.Select(p.db)
	if err := c.Reserve(o.Class().Outside(o)); err != nil {
		c.Tx.Select(here)
		return err
	}
	there := c.Tx.Touch(to)
	var overwrite command.Overwrite
	overwrite.Begin(c, to)
	c.Tx.Select(here)
	if there && !p.replace {
		c.W.Int(0)
		return nil
	}
	c.Tx.CopyTo(from, p.db, to)
	c.Tx.Select(p.db)
	c.Event(command.EventNew, "new", to.B)
	c.Event(command.EventGeneric, "copy_to", to.B)
	overwrite.Notify(c, to)
	c.Tx.Select(here)
	c.W.Int(1)
	return nil
}

// runMove answers MOVE key db [REPLACE]: 1, or 0 if the key is missing, or if it exists in db and REPLACE was not
// given.
func runMove(c *command.Ctx) error {
	a := c.Args(3)
	replace := a.Flag("replace")
	if a.More() {
		return command.ErrArity(c.Spec) // as in Valkey 9.1
	}
	k, here := c.Keys[0], c.Tx.DB()
	db, err := parseDB(c, c.Arg(2))
	switch {
	case err != nil:
		return err
	case db == here:
		return command.ErrSameObject
	}
	if !c.Tx.Touch(k) {
		c.W.Int(0)
		return nil
	}
	c.Tx.Select(db)
	there := c.Tx.Touch(k)
	var overwrite command.Overwrite
	overwrite.Begin(c, k)
	c.Tx.Select(here)
	if there && !replace {
		c.W.Int(0)
		return nil
	}
	o, _ := c.Tx.LookupRaw(k)
	if err := c.CheckTransfer(o, db); err != nil {
		return err
	}
	if err := c.Tx.Move(k, db); err != nil {
		return err
	}
	if replace {
		propagateMove(c, there)
	}
	c.Tx.Select(db)
	c.Event(command.EventNew, "new", k.B)
	c.Tx.Select(here)
	c.Event(command.EventGeneric, "move_from", k.B)
	c.Tx.Select(db)
	c.Event(command.EventGeneric, "move_to", k.B)
	overwrite.Notify(c, k)
	c.Tx.Select(here)
	c.W.Int(1)
	return nil
}

var wordMove, wordSelect = []byte("MOVE"), []byte("SELECT")

// propagateMove records MOVE without REPLACE, which Valkey 9.1 and Redis lack. If the other database has the key, the
// effect deletes it first.
func propagateMove(c *command.Ctx, there bool) {
	key, db := c.Arg(1), c.Arg(2)
	if there {
		c.Effect(wordSelect, db)
		c.Effect(wordUnlink, key)
		c.Effect(wordSelect, num.AppendInt(nil, int64(c.Tx.DB())))
	}
	c.Effect(wordMove, key, db)
}

// runRename answers RENAME key newkey: OK.
func runRename(c *command.Ctx) error {
	from, to := c.Keys[0], c.Keys[1]
	if !c.Tx.Touch(from) {
		return command.ErrNoKey
	}
	if string(from.B) != string(to.B) {
		if err := rename(c, from, to); err != nil {
			return err
		}
	}
	c.W.OK()
	return nil
}

// runRenameNX answers RENAMENX key newkey: 1, or 0 if newkey is there.
func runRenameNX(c *command.Ctx) error {
	from, to := c.Keys[0], c.Keys[1]
	if !c.Tx.Touch(from) {
		return command.ErrNoKey
	}
	if c.Tx.Touch(to) {
		c.W.Int(0)
		return nil
	}
	if err := rename(c, from, to); err != nil {
		return err
	}
	c.W.Int(1)
	return nil
}

func rename(c *command.Ctx, from, to keyspace.Key) error {
	var overwrite command.Overwrite
	overwrite.Begin(c, to)
	if err := c.Tx.Rename(from, to); err != nil {
		return err
	}
	c.Event(command.EventNew, "new", to.B)
	c.Event(command.EventGeneric, "rename_from", from.B)
	c.Event(command.EventGeneric, "rename_to", to.B)
	overwrite.Notify(c, to)
	return nil
}
