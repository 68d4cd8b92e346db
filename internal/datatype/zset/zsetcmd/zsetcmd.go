// Package zsetcmd implements the sorted set commands.
//
// Each small group of commands has a file with its parsed form, parser and handlers.
// Every range, whether of ranks, scores or names, becomes a span of ranks, which is
// then read, counted or deleted. Replies go straight from the set to the reply buffer.
package zsetcmd

import (
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/zset"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
)

// Handlers returns the handlers of this package by the names of their rows.
func Handlers() map[string]command.Handler {
	return map[string]command.Handler{
		"bzmove":           runBZMove,
		"bzmpop":           runBZMPop,
		"bzpopmax":         runBZPopMax,
		"bzpopmin":         runBZPopMin,
		"zadd":             runZAdd,
		"zcard":            runZCard,
		"zcount":           runZCount,
		"zdiff":            runZDiff,
		"zdiffstore":       runZDiffStore,
		"zincrby":          runZIncrBy,
		"zinter":           runZInter,
		"zintercard":       runZInterCard,
		"zinterstore":      runZInterStore,
		"zlexcount":        runZLexCount,
		"zmove":            runZMove,
		"zmovemember":      runZMoveMember,
		"zmpop":            runZMPop,
		"zmscore":          runZMScore,
		"zpopmax":          runZPopMax,
		"zpopmin":          runZPopMin,
		"zrandmember":      runZRandMember,
		"zrange":           runZRange,
		"zrangebylex":      runZRangeByLex,
		"zrangebyscore":    runZRangeByScore,
		"zrangestore":      runZRangeStore,
		"zrank":            runZRank,
		"zrem":             runZRem,
		"zremrangebylex":   runZRemRangeByLex,
		"zremrangebyrank":  runZRemRangeByRank,
		"zremrangebyscore": runZRemRangeByScore,
		"zrevrange":        runZRevRange,
		"zrevrangebylex":   runZRevRangeByLex,
		"zrevrangebyscore": runZRevRangeByScore,
		"zrevrank":         runZRevRank,
		"zscan":            runZScan,
		"zscore":           runZScore,
		"zunion":           runZUnion,
		"zunionstore":      runZUnionStore,
	}
}

const (
	errBounds    = command.ReplyError("ERR min or max is not a float")
	errLexBounds = command.ReplyError("ERR min or max not valid string range item")
)

// read looks k up for a reading command: ok is false if it is absent, and err set
// if it holds no sorted set.
func read(c *command.Ctx, k keyspace.Key) (s zset.Set, ok bool, err error) {
	o, ok, err := c.Read(k, zset.Is)
	if ok {
		s = zset.Of(o)
	}
	return s, ok, err
}

// change looks up the sorted set at k for writing. ok is false if the key is absent, and err is set if it has another
// type. Call keep after modifying the set.
func change(c *command.Ctx, k keyspace.Key) (m keyspace.Mutable, s zset.Set, ok bool, err error) {
	if ok, err = c.Mutate(&m, k, zset.Is); ok {
		s = zset.Of(m.Object)
	}
	return m, s, ok, err
}

// writeBack writes s back to m and records n changes. If s has become empty, it deletes the key and returns true.
func writeBack(m *keyspace.Mutable, s *zset.Set, n int) (removed bool) {
	if s.Kind != m.Kind() || s.Word != m.Word() {
		m.Set(s.Kind, s.Word)
	}
	if n == 0 {
		return false
	}
	m.Changed(n)
	if s.Len() > 0 {
		return false
	}
	m.Remove()
	return true
}

// notifyChange emits a keyspace event for k, followed by "del" if the key was removed.
func notifyChange(c *command.Ctx, k keyspace.Key, event string, removed bool) {
	c.Event(command.EventZSet, event, k.B)
	if removed {
		c.Event(command.EventGeneric, "del", k.B)
	}
}

// store stores the new set s at k, or deletes k if s is empty, and replies with the number of members.
func store(c *command.Ctx, k keyspace.Key, s *zset.Set, event string) {
	n := s.Len()
	if n == 0 {
		s.Free()
		if c.Tx.Delete(k) {
			c.Event(command.EventGeneric, "del", k.B)
		}
		c.W.Int(0)
		return
	}
	var overwrite command.Overwrite
	overwrite.Begin(c, k)
	if c.Tx.Store(k, s.Kind, s.Word, keyspace.NoExpiry) {
		c.Event(command.EventNew, "new", k.B)
	}
	overwrite.Notify(c, k)
	c.Event(command.EventZSet, event, k.B)
	c.W.Int(int64(n))
}

// beginPairs begins a reply of n members, each with its score if scores is set:
// in version 2 of the protocol one list, in version 3 a list of pairs.
func beginPairs(w *resp.Writer, n int, scores bool) {
	if scores && !w.Proto3 {
		n *= 2
	}
	w.Array(n)
}

// shown returns a score as replies show it: zero has no sign. Only a large set can
// store -0, and a reply must not depend on the size of the set. The stored sign
// stays, so that DUMP and DEBUG DIGEST agree with Valkey's.
func shown(score float64) float64 {
	if score == 0 {
		return 0
	}
	return score
}

// replyPair writes a member and its score, after beginPairs.
func replyPair(w *resp.Writer, member []byte, score float64) {
	if w.Proto3 {
		w.Array(2)
	}
	w.Bulk(member)
	w.Double(shown(score))
}

// replyMembers answers with n members from a rank on, which in reverse is counted
// from the last one.
func replyMembers(c *command.Ctx, s *zset.Set, from, n int, reverse, scores bool) {
	beginPairs(c.W, n, scores)
	it := s.Iter(from, n, reverse)
	if !scores {
		for it.Next() {
			replyName(c.W, &it)
		}
		return
	}
	for it.Next() {
		if c.W.Proto3 {
			c.W.Array(2)
		}
		replyName(c.W, &it)
		replyScore(c.W, &it)
	}
}

// replyScore writes the score of the iterator's current member.
func replyScore(w *resp.Writer, it *zset.Iter) {
	if text, ok := it.ScoreText(); ok {
		w.DoubleText(text)
		return
	}
	w.Double(shown(it.Score()))
}

// replyName writes the iterator's current member.
func replyName(w *resp.Writer, it *zset.Iter) {
	if it.IsInt() {
		w.BulkInt(it.Int())
	} else {
		w.Bulk(it.Member())
	}
}

// positive parses an integer, and returns err if it is invalid or below least.
func positive(b []byte, least int64, err error) (int, error) {
	n, ok := num.ParseInt(b)
	if !ok || n < least {
		return 0, err
	}
	return int(n), nil
}
