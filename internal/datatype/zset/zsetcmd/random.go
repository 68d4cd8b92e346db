package zsetcmd

import (
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/zset"
)

// runZRandMember answers ZRANDMEMBER key [count [WITHSCORES]]: a random member, or nil. A positive count returns up to
// count distinct members. A negative count returns -count members, which may repeat.
func runZRandMember(c *command.Ctx) error {
	if len(c.Argv) == 2 {
		return randomOne(c)
	}
	count, scores, err := parseDraws(c)
	if err != nil {
		return err
	}
	s, ok, err := read(c, c.Keys[0])
	switch {
	case err != nil:
		return err
	case !ok || count == 0:
		c.W.Array(0)
	case count < 0:
		return draw(c, &s, int(-count), scores)
	case count >= int64(s.Len()):
		replyMembers(c, &s, 0, s.Len(), true, scores)
	default:
		sample(c, &s, int(count), scores)
	}
	return nil
}

// parseDraws reads count [WITHSCORES].
func parseDraws(c *command.Ctx) (n int64, scores bool, err error) {
	n, ok := num.ParseInt(c.Arg(2))
	scores = len(c.Argv) == 4
	switch {
	case !ok:
		return 0, false, command.ErrNotInteger
	case n == math.MinInt64:
		return 0, false, command.ErrDrawRange
	case len(c.Argv) > 4 || scores && !command.Is(c.Arg(3), "withscores"):
		return 0, false, command.ErrSyntax
	case scores && n > math.MaxInt64/2, n < -command.MaxDraws:
		return 0, false, command.ErrDraws
	}
	return n, scores, nil
}

func randomOne(c *command.Ctx) error {
	s, ok, err := read(c, c.Keys[0])
	switch {
	case err != nil:
		return err
	case !ok:
		c.W.Null()
		return nil
	}
	var room [num.MaxIntLen]byte
	member, _ := s.Random(c.Tx.Rand(), &room)
	c.W.Bulk(member)
	return nil
}

// draw replies with n random members, which may repeat.
func draw(c *command.Ctx, s *zset.Set, n int, scores bool) error {
	mark := c.W.Mark()
	beginPairs(c.W, n, scores)
	reply, fits := replyMember(c, scores), true
	s.Draw(c.Tx.Rand(), n, scores, func(member []byte, score float64) bool {
		reply(member, score)
		fits = len(c.W.Buf)-mark <= command.MaxDrawn && !c.W.Overflowed
		return fits
	})
	if !fits {
		c.W.Buf = c.W.Buf[:mark]
		return command.ErrDraws
	}
	return nil
}

// sample answers with n different members, fewer than there are.
func sample(c *command.Ctx, s *zset.Set, n int, scores bool) {
	beginPairs(c.W, n, scores)
	s.Sample(c.Tx.Rand(), n, replyMember(c, scores))
}

// replyMember returns a function that writes one member, with its score if scores is set.
func replyMember(c *command.Ctx, scores bool) func(member []byte, score float64) {
	if !scores {
		return func(member []byte, _ float64) { c.W.Bulk(member) }
	}
	return func(member []byte, score float64) { replyPair(c.W, member, score) }
}
