package setcmd

import (
	"math"

	"sigrun/internal/command"
	"sigrun/internal/datatype/set"
)

const (
	errNumKeys     = command.ReplyError("ERR numkeys should be greater than 0")
	errTooManyKeys = command.ReplyError("ERR Number of keys can't be greater than number of args")
	errLimit       = command.ReplyError("ERR LIMIT can't be negative")
)

// parseCard reads numkeys key [key …] [LIMIT limit], and returns the limit. It accepts APPROX if told to.
func parseCard(c *command.Ctx, takesApprox bool) (limit int, err error) {
	a := c.Args(1)
	n := a.Int()
	switch {
	case a.Err() != nil || n <= 0:
		return 0, errNumKeys
	case n > int64(a.Left()):
		return 0, errTooManyKeys
	}
	a.Take(int(n))
	for a.More() {
		switch {
		case takesApprox && a.Flag("approx"):
		case a.Option("limit"):
			limit = int(a.IntIn(0, math.MaxInt64, errLimit))
		default:
			a.Fail(command.ErrSyntax)
		}
	}
	if limit == 0 {
		limit = math.MaxInt
	}
	return limit, a.Err()
}

// runSInterCard answers SINTERCARD: how many members all sets have, at most the limit.
func runSInterCard(c *command.Ctx) error {
	var room [maxStackSets]source
	sets, limit, err := gatherCounted(c, false, room[:0])
	if err != nil {
		return err
	}
	n := 0
	intersect(sets, func(set.Member) bool {
		n++
		return n < limit
	})
	c.W.Int(int64(n))
	return nil
}

// runSUnionCard answers SUNIONCARD: how many members some set has, at most the limit. Even with APPROX, that is exact.
func runSUnionCard(c *command.Ctx) error {
	var room [maxStackSets]source
	sets, limit, err := gatherCounted(c, true, room[:0])
	if err != nil {
		return err
	}
	n := largest(sets)
	if n < limit && len(sets) > 1 {
		return withUnion(c, sets, limit, func(all set.Set) { c.W.Int(int64(min(all.Len(), limit))) })
	}
	c.W.Int(int64(min(n, limit)))
	return nil
}

// runSDiffCard answers SDIFFCARD: how many members of the first set no other has, at most the limit.
func runSDiffCard(c *command.Ctx) error {
	var room [maxStackSets]source
	sets, limit, err := gatherCounted(c, false, room[:0])
	if err != nil {
		return err
	}
	n := 0
	switch planDiff(sets) {
	case diffEach:
		subtractEach(sets, func(set.Member) bool {
			n++
			return n < limit
		})
	case diffAll:
		return withDifference(c, sets, func(rest set.Set) { c.W.Int(int64(min(rest.Len(), limit))) })
	}
	c.W.Int(int64(min(n, limit)))
	return nil
}

// gatherCounted parses SINTERCARD, SUNIONCARD or SDIFFCARD, and appends its sets to dst.
func gatherCounted(c *command.Ctx, takesApprox bool, dst []source) (sets []source, limit int, err error) {
	if limit, err = parseCard(c, takesApprox); err != nil {
		return nil, 0, err
	}
	sets, err = gather(c, c.Keys, dst)
	return sets, limit, err
}
