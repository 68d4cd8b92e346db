package zsetcmd

import "sigrun/internal/command"

// runZRem answers ZREM key member [member ...]: how many were there.
func runZRem(c *command.Ctx) error {
	k := c.Keys[0]
	m, s, ok, err := change(c, k)
	if !ok {
		return c.OrZero(err)
	}
	n := s.DeleteAll(c.Argv[2:])
	removed := writeBack(&m, &s, n)
	if n > 0 && c.Notifying() {
		notifyChange(c, k, "zrem", removed)
	}
	c.W.Int(int64(n))
	return nil
}

func runZRemRangeByRank(c *command.Ctx) error { return removeSpan(c, byRank, "zremrangebyrank") }

func runZRemRangeByScore(c *command.Ctx) error { return removeSpan(c, byScore, "zremrangebyscore") }

func runZRemRangeByLex(c *command.Ctx) error { return removeSpan(c, byMember, "zremrangebylex") }

// removeSpan answers ZREMRANGEBY… key min max: how many members were in the range.
func removeSpan(c *command.Ctx, by selector, event string) error {
	var sp span
	if err := sp.parse(c, by, c.Arg(2), c.Arg(3)); err != nil {
		return err
	}
	k := c.Keys[0]
	m, s, ok, err := change(c, k)
	if !ok {
		return c.OrZero(err)
	}
	from, to := sp.ranks(&s, false)
	s.DeleteRange(from, to)
	removed := writeBack(&m, &s, to-from)
	if to > from {
		notifyChange(c, k, event, removed)
	}
	c.W.Int(int64(to - from))
	return nil
}
