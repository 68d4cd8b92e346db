package stringcmd

import "sigrun/internal/command"

// runGetDel answers GETDEL key: the value, or nil.
func runGetDel(c *command.Ctx) error {
	k := c.Keys[0]
	o, ok, err := read(c, k)
	if err != nil {
		return err
	}
	if c.ReplyFirst(func() { reply(c.W, o, ok) }) && ok {
		removed(c, k)
	}
	return nil
}

// runDelIfEq answers DELIFEQ key value: how many keys it deleted.
func runDelIfEq(c *command.Ctx) error {
	k := c.Keys[0]
	o, ok, err := lookup(c, k)
	if err != nil {
		return err
	}
	if !ok || !o.EqualsString(c.Arg(2)) {
		c.W.Int(0)
		return nil
	}
	removed(c, k)
	c.W.Int(1)
	return nil
}

const errDelExCondition = command.ReplyError("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE")

// runDelEx answers DELEX key [IFEQ value|IFNE value|IFDEQ digest|IFDNE digest]: how many keys it deleted. Without a
// condition, the key may have any type.
func runDelEx(c *command.Ctx) error {
	deletes, err := delExDeletes(c)
	if !deletes {
		return c.OrZero(err)
	}
	removed(c, c.Keys[0])
	c.W.Int(1)
	return nil
}

// delExDeletes reports whether the key of DELEX exists and meets the condition. As in Redis, the condition of a missing
// key is not even parsed.
func delExDeletes(c *command.Ctx) (bool, error) {
	const conditionWords = 2
	a := c.Args(2)
	switch {
	case !a.More():
		return c.Tx.Exists(c.Keys[0]), nil
	case a.Left() != conditionWords:
		return false, command.ErrArity(c.Spec)
	}
	o, found, err := read(c, c.Keys[0])
	if !found || err != nil {
		return false, err
	}
	var g guard
	if !g.takeComparison(&a) {
		return false, errDelExCondition
	}
	return g.holds(o, true)
}
