package hashcmd

import (
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/hash"
)

// parseDraws reads HRANDFIELD key count [WITHVALUES].
func parseDraws(c *command.Ctx) (n int64, values bool, err error) {
	n, ok := num.ParseInt(c.Arg(2))
	values = len(c.Argv) == 4 && command.Is(c.Arg(3), "withvalues")
	switch {
	case !ok:
		return 0, false, command.ErrNotInteger
	case n == math.MinInt64:
		return 0, false, command.ErrDrawRange
	case len(c.Argv) > 3 && !values:
		return 0, false, command.ErrSyntax
	case n < -command.MaxDraws, values && n > math.MaxInt64/2:
		return 0, false, command.ErrDraws
	}
	return n, values, nil
}

// runHRandField answers HRANDFIELD key [count [WITHVALUES]]: a random field, or nil. A positive count returns up to
// count distinct fields. A negative count returns -count fields, which may repeat.
func runHRandField(c *command.Ctx) error {
	if len(c.Argv) == 2 {
		return randomOne(c)
	}
	count, values, err := parseDraws(c)
	if err != nil {
		return err
	}
	h, ok, err := read(c, c.Keys[0])
	switch {
	case err != nil:
		return err
	case !ok || count == 0:
		c.W.Array(0)
		return nil
	}
	mark, n := c.W.Mark(), 0
	put := func(field, v hash.Value) {
		if values && c.W.Proto3 {
			c.W.Array(2)
		}
		reply(c.W, field)
		if values {
			reply(c.W, v)
		}
		n++
	}
	if count < 0 || count == 1 {
		h.Draw(c.Tx.Rand(), int(max(count, -count)), func(field, v hash.Value) bool {
			put(field, v)
			return len(c.W.Buf)-mark <= command.MaxDrawn && !c.W.Overflowed
		})
		if len(c.W.Buf)-mark > command.MaxDrawn {
			c.W.Buf = c.W.Buf[:mark]
			return command.ErrDraws
		}
	} else {
		h.Sample(c.Tx.Rand(), int(min(count, int64(h.Len()))), put)
	}
	if values && !c.W.Proto3 {
		n *= 2
	}
	c.W.PatchArray(mark, n)
	return nil
}

func randomOne(c *command.Ctx) error {
	h, ok, err := read(c, c.Keys[0])
	if err != nil {
		return err
	}
	var field hash.Value
	if ok {
		field, _, ok = h.Random(c.Tx.Rand())
	}
	if ok {
		reply(c.W, field)
	} else {
		c.W.Null()
	}
	return nil
}
