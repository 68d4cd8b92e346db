package zsetcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/datatype/zset"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// Removals returns the commands that remove a range of members, by the names of their rows.
func Removals() map[string]keyspace.Removal {
	return map[string]keyspace.Removal{
		"zremrangebylex":   removesSpan(byMember),
		"zremrangebyrank":  removesSpan(byRank),
		"zremrangebyscore": removesSpan(byScore),
	}
}

func removesSpan(by selector) keyspace.Removal {
	return func(o value.Object, argv [][]byte) int {
		var sp span
		loosely := &command.Ctx{Origin: command.FromReplay}
		if !zset.Is(o) || sp.parse(loosely, by, argv[2], argv[3]) != nil {
			return 0
		}
		s := zset.Of(o)
		from, to := sp.ranks(&s, false)
		return to - from
	}
}
