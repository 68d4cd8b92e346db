package vsetcmd

import (
	"math"

	"sigrun/internal/command"
)

// replyNames stops when the budget is spent.
func (w *work) replyNames(c *command.Ctx, rank, n int) {
	for name := range w.set.Names(rank, n) {
		if !c.ChargeReply(len(name)) {
			return
		}
		c.W.Bulk(name)
	}
}

// lastCount reads the optional count that ends a command at argument i.
func lastCount(c *command.Ctx, i, otherwise int, invalid command.ReplyError) (int, error) {
	a := c.Args(i)
	switch a.Left() {
	case 0:
		return otherwise, nil
	case 1:
		n := bounded(&a, math.MinInt, math.MaxInt, invalid)
		return n, a.Err()
	}
	return 0, command.ErrArity(c.Spec)
}

func isBound(b []byte) bool {
	return string(b) == "-" || string(b) == "+" || len(b) > 1 && (b[0] == '[' || b[0] == '(')
}

// runRange answers VRANGE key start end [count]: names in byte order.
func runRange(c *command.Ctx, w *work) error {
	count, err := lastCount(c, 4, -1, "ERR invalid COUNT value")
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
	if ok, err := w.read(c); !ok {
		return orEmpty(c, err)
	}
	from, to := w.set.Rank(start[1:], start[0] == '('), w.set.Len()
	if end[0] != '+' {
		to = max(from, w.set.Rank(end[1:], end[0] == '['))
	}
	if count < 0 || count > to-from {
		count = to - from
	}
	c.W.Array(count)
	w.replyNames(c, from, count)
	return c.Budget().Err()
}

// runRandMember answers VRANDMEMBER key [count] like SRANDMEMBER.
func runRandMember(c *command.Ctx, w *work) error {
	count, err := lastCount(c, 2, 1, "ERR COUNT value is not an integer")
	if err != nil || count == 0 {
		return orEmpty(c, err)
	}
	draw := func(n int) int { return int(c.Tx.Rand().Uint64n(uint64(n))) }
	switch ok, err := w.read(c); {
	case !ok && len(c.Argv) == 2:
		return orNull(c, err)
	case !ok:
		return orEmpty(c, err)
	case len(c.Argv) == 2:
		w.replyNames(c, draw(w.set.Len()), 1)
	case count < -command.MaxDraws:
		return command.ErrDraws
	case count < 0:
		mark := c.W.Mark()
		c.W.Array(-count)
		for range -count {
			w.replyNames(c, draw(w.set.Len()), 1)
			if err := c.Budget().Err(); err != nil {
				return err
			}
			if len(c.W.Buf)-mark > command.MaxDrawn {
				c.W.Buf = c.W.Buf[:mark]
				return command.ErrDraws
			}
		}
	case count >= w.set.Len():
		c.W.Array(w.set.Len())
		w.replyNames(c, 0, w.set.Len())
	default: // Floyd's sampling
		c.W.Array(count)
		taken := make(map[int]bool, count)
		for last := w.set.Len() - count; last < w.set.Len(); last++ {
			rank := draw(last + 1)
			if taken[rank] {
				rank = last
			}
			taken[rank] = true
			w.replyNames(c, rank, 1)
		}
	}
	return c.Budget().Err()
}
