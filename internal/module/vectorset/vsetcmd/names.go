package vsetcmd

import "sigrun/internal/command"

// VRANGE and VRANDMEMBER look only at the names of the elements. A set can find a name by its rank in byte order, so
// both work out ranks, and writeNames turns those into names.

// writeNames writes n names in order, starting at a rank. It stops when the budget is spent.
func (w *workspace) writeNames(c *command.Ctx, rank, n int) {
	for name := range w.set.Names(rank, n) {
		if !c.ChargeReply(len(name)) {
			return
		}
		c.W.Bulk(name)
	}
}

// optionalCount reads argument i, which must be the last. If there is no such argument, it returns otherwise.
func optionalCount(c *command.Ctx, i int, otherwise int64, invalid command.ReplyError) (int64, error) {
	a := c.Args(i)
	switch a.Left() {
	case 0:
		return otherwise, nil
	case 1:
		n := a.IntOr(invalid)
		return n, a.Err()
	}
	return 0, command.ErrArity(c.Spec)
}

// isBound reports whether b is "-", "+", "[name" or "(name".
func isBound(b []byte) bool {
	if len(b) == 1 {
		return b[0] == '-' || b[0] == '+'
	}
	return len(b) > 1 && (b[0] == '[' || b[0] == '(')
}

// runRange answers VRANGE key start end [count] with names in byte order. A negative count means all.
func runRange(c *command.Ctx, w *workspace) error {
	count, err := optionalCount(c, 4, -1, "ERR invalid COUNT value")
	start, end := c.Arg(2), c.Arg(3)
	switch {
	case err != nil:
		return err
	case !isBound(start):
		return command.ReplyError("ERR invalid start range format")
	case !isBound(end):
		return command.ReplyError("ERR invalid end range format")
	case start[0] == '+' || end[0] == '-':
		return command.ReplyError("ERR '-' can only be used as first argument, '+' only as second")
	}
	if found, err := w.read(c); !found {
		return orEmpty(c, err)
	}

	from := w.set.Rank(start[1:], start[0] == '(') // "-" counts as the empty name
	to := w.set.Len()
	if end[0] != '+' {
		to = w.set.Rank(end[1:], end[0] == '[')
	}
	n := max(to-from, 0)
	if 0 <= count && count < int64(n) {
		n = int(count)
	}

	c.W.Array(n)
	w.writeNames(c, from, n)
	return c.Budget().Err()
}

// runRandMember answers VRANDMEMBER key [count] like SRANDMEMBER. With a negative count, names may repeat.
func runRandMember(c *command.Ctx, w *workspace) error {
	count, err := optionalCount(c, 2, 1, "ERR COUNT value is not an integer")
	if err != nil || count == 0 {
		return orEmpty(c, err)
	}
	hasCount := len(c.Argv) > 2

	found, err := w.read(c)
	switch {
	case !found && hasCount:
		return orEmpty(c, err)
	case !found:
		return orNull(c, err)
	case !hasCount:
		w.writeNames(c, draw(c, w.set.Len()), 1)
	case count < -command.MaxDraws:
		return command.ErrDraws
	case count < 0:
		return w.writeDraws(c, int(-count))
	case count >= int64(w.set.Len()):
		c.W.Array(w.set.Len())
		w.writeNames(c, 0, w.set.Len())
	default:
		w.writeSample(c, int(count))
	}
	return c.Budget().Err()
}

// draw returns a random number from 0 to n-1.
func draw(c *command.Ctx, n int) int { return int(c.Tx.Rand().Uint64n(uint64(n))) }

// writeDraws writes an array of count names that are drawn independently.
func (w *workspace) writeDraws(c *command.Ctx, count int) error {
	mark := c.W.Mark()
	c.W.Array(count)
	for range count {
		w.writeNames(c, draw(c, w.set.Len()), 1)
		if err := c.Budget().Err(); err != nil {
			return err
		}
		if len(c.W.Buf)-mark > command.MaxDrawn {
			c.W.Buf = c.W.Buf[:mark]
			return command.ErrDraws
		}
	}
	return nil
}

// writeSample writes an array of count different names. Floyd's algorithm makes every subset equally likely, with one
// draw for each name (Bentley and Floyd, "A Sample of Brilliance", CACM 30(9), 1987).
func (w *workspace) writeSample(c *command.Ctx, count int) {
	c.W.Array(count)
	taken := make(map[int]bool, count)
	for last := w.set.Len() - count; last < w.set.Len(); last++ {
		rank := draw(c, last+1)
		if taken[rank] {
			rank = last
		}
		taken[rank] = true
		w.writeNames(c, rank, 1)
	}
}
