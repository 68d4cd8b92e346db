package keycmd

import (
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
)

// runDel answers DEL key [key …] and UNLINK key [key …]: how many keys it
// deleted.
func runDel(c *command.Ctx) error {
	n := 0
	for _, k := range c.Keys {
		if c.Tx.Delete(k) {
			n++
			c.Event(command.EventGeneric, "del", k.B)
		}
	}
	c.W.Int(int64(n))
	return nil
}

// runExists answers EXISTS key [key …]: how many of the keys are there. A key that is named twice counts twice.
func runExists(c *command.Ctx) error {
	var n int64
	err := c.ReadEach(func() { n = 0 }, func(k keyspace.Key) {
		if _, ok := peek(c, k); ok {
			n++
		}
	})
	if err == nil {
		c.W.Int(n)
	}
	return err
}

// runTouch answers TOUCH key [key …]: how many of the keys are there. It notes
// the access even for a client that otherwise asked not to.
func runTouch(c *command.Ctx) error {
	n := 0
	for _, k := range c.Keys {
		if c.Tx.ForceTouch(k) {
			n++
		} else {
			missed(c, k)
		}
	}
	c.W.Int(int64(n))
	return nil
}

// runType answers TYPE key: the name of the type, or "none" for a missing key.
func runType(c *command.Ctx) error {
	if o, ok := peek(c, c.Keys[0]); ok {
		c.W.SimpleString(o.TypeName())
	} else {
		c.W.SimpleString("none")
	}
	return nil
}
