package bloomcmd

import "sigrun/internal/command"

func replyOK(c *command.Ctx) error {
	c.W.OK()
	return nil
}

// variadic reports whether the command takes many items, and so replies with an array.
func variadic(c *command.Ctx) bool { return c.Spec.Arity < 0 }

// beginItems returns the arguments after the key, and starts a reply with an entry for each.
func beginItems(c *command.Ctx) [][]byte {
	items := c.Argv[firstItem:]
	if variadic(c) {
		c.W.Array(len(items))
	}
	return items
}

// writeField writes an entry of a map, with the number as an integer.
func writeField[N int | int64 | uint64 | float64](c *command.Ctx, name string, n N) {
	c.W.SimpleString(name)
	c.W.Int(int64(n))
}

func writeDoubleField(c *command.Ctx, name string, f float64) {
	c.W.SimpleString(name)
	c.W.Double(f)
}
