package setcmd

import (
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/set"
)

// runSRandMember answers SRANDMEMBER key [count]: a random member, or nil. A positive count returns up to count
// distinct members. A negative count returns -count members, which may repeat.
func runSRandMember(c *command.Ctx) error {
	if len(c.Argv) == 2 {
		return randomOne(c)
	}
	count, err := parseDraws(c)
	if err != nil {
		return err
	}
	s, ok, err := read(c, c.Keys[0])
	if err != nil {
		return err
	}
	w, rand := c.W, c.Tx.Rand()
	visit := func(m set.Member) { replyMember(w, m) }
	switch {
	case !ok || count == 0:
		w.Array(0)
	case count < 0:
		mark := w.Mark()
		w.Array(int(-count))
		s.Draw(rand, int(-count), func(m set.Member) bool {
			visit(m)
			return len(w.Buf)-mark <= command.MaxDrawn && !w.Overflowed
		})
		if len(w.Buf)-mark > command.MaxDrawn {
			w.Buf = w.Buf[:mark]
			return command.ErrDraws
		}
	default:
		n := int(min(count, int64(s.Len())))
		w.Array(n)
		s.Sample(rand, n, visit)
	}
	return nil
}

// parseDraws reads the count of SRANDMEMBER.
func parseDraws(c *command.Ctx) (int64, error) {
	if len(c.Argv) > 3 {
		return 0, command.ErrSyntax
	}
	n, ok := num.ParseInt(c.Arg(2))
	switch {
	case !ok:
		return 0, command.ErrNotInteger
	case n == math.MinInt64:
		return 0, command.ErrDrawRange
	case n < -command.MaxDraws:
		return 0, command.ErrDraws
	}
	return n, nil
}

func randomOne(c *command.Ctx) error {
	s, ok, err := read(c, c.Keys[0])
	if err != nil {
		return err
	}
	if !ok {
		c.W.Null()
		return nil
	}
	replyMember(c.W, s.Random(c.Tx.Rand()))
	return nil
}
