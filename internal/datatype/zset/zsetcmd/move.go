package zsetcmd

import (
	"bytes"
	"math"

	"sigrun/internal/command"
	"sigrun/internal/datatype/zset"
	"sigrun/internal/storage/keyspace"
)

const (
	errNumMembers  = command.ReplyError("ERR nummembers should be greater than 0")
	errFewMembers  = command.ReplyError("ERR The `nummembers` parameter must match the number of arguments")
	firstMoveParam = 3 // after the name and the two keys
)

// runZMove answers ZMOVE source destination <MIN|MAX|BYSCORE min max> [COUNT n]: the members that it moves, each with
// its score, or nil if it moves none.
func runZMove(c *command.Ctx) error {
	a := c.Args(firstMoveParam)
	var p rangeArgs
	if a.Left() > 2 && a.Flag("byscore") {
		p.limit = math.MaxInt64
		if err := p.span.parse(c, byScore, a.Next(), a.Next()); err != nil {
			return err
		}
	} else {
		p = takeEnd(&a)
	}
	if a.Option("count") {
		p.limit = a.IntIn(0, math.MaxInt64, command.ErrNotPositive)
	}
	if err := finish(&a); err != nil {
		return err
	}
	return moveOrNil(c, p.choose)
}

// runBZMove answers BZMOVE source destination <MIN|MAX> timeout [COUNT n], as ZMOVE, but waits for a member.
func runBZMove(c *command.Ctx) error {
	a := c.Args(firstMoveParam)
	p := takeEnd(&a)
	timeout := a.Next()
	if a.Option("count") {
		p.limit = a.IntIn(1, math.MaxInt64, errPopCount)
	}
	if err := finish(&a); err != nil {
		return err
	}
	until, err := c.TimeoutSeconds(timeout)
	if err != nil {
		return err
	}
	if c.Tx.Exists(c.Keys[0]) || ontoItself(c) {
		return moveOrNil(c, p.choose)
	}
	return wait(c, until, c.Keys[:1])
}

// takeEnd takes MIN or MAX, and returns the range of one member from that end.
func takeEnd(a *command.Args) rangeArgs {
	p := rangeArgs{span: span{by: byRank, stop: -1}, limit: 1, reverse: a.Flag("max")}
	if !p.reverse && !a.Flag("min") {
		a.Fail(command.ErrSyntax)
	}
	return p
}

// finish returns the error of a, or a syntax error if arguments are left.
func finish(a *command.Args) error {
	if a.More() {
		return command.ErrSyntax
	}
	return a.Err()
}

// choose is a chooser for the first members of a range, up to its limit.
func (p *rangeArgs) choose(src, _ *zset.Set) []zset.Element {
	from, to := p.ranks(src, p.reverse)
	return copyMembers(src, from, int(min(int64(to-from), p.limit)), p.reverse)
}

// namedArgs is ZMOVEMEMBER parsed.
type namedArgs struct {
	nx, xx  bool // the destination must lack, or have, the member
	members [][]byte
}

// runZMoveMember answers ZMOVEMEMBER source destination [NX|XX] MEMBERS n member [member ...], as ZMOVE. The condition
// may also come last.
func runZMoveMember(c *command.Ctx) error {
	var p namedArgs
	a := c.Args(firstMoveParam)
	for a.More() {
		switch {
		case a.Flag("nx"):
			p.nx = true
		case a.Flag("xx"):
			p.xx = true
		case p.members == nil && a.Option("members"):
			n := a.IntIn(1, math.MaxInt64, errNumMembers)
			if n > int64(a.Left()) {
				a.Fail(errFewMembers)
			}
			p.members = a.Take(int(n))
		default:
			a.Fail(command.ErrSyntax)
		}
	}
	switch {
	case a.Err() != nil:
		return a.Err()
	case p.members == nil:
		return command.ErrSyntax
	case p.nx && p.xx:
		return errXXNX
	}
	return moveOrNil(c, p.choose)
}

// choose is a chooser for the named members, each once.
func (p *namedArgs) choose(src, dst *zset.Set) (chosen []zset.Element) {
	seen := map[string]bool{}
	for _, member := range p.members {
		score, inSource := src.Score(member)
		inDestination := false
		if dst != nil {
			_, inDestination = dst.Score(member)
		}
		refused := p.nx && inDestination || p.xx && !inDestination
		if inSource && !refused && !seen[string(member)] {
			seen[string(member)] = true
			chosen = append(chosen, zset.Element{Member: member, Score: shown(score)})
		}
	}
	return chosen
}

// chooser returns the members to move, which must stay valid when the sets change. dst is nil if it is absent.
type chooser func(src, dst *zset.Set) []zset.Element

func ontoItself(c *command.Ctx) bool { return bytes.Equal(c.Keys[0].B, c.Keys[1].B) }

// moveOrNil moves the chosen members from the first key to the second, and answers.
func moveOrNil(c *command.Ctx, choose chooser) error {
	members, err := chooseMembers(c, choose)
	if err != nil {
		return err
	}
	if len(members) == 0 {
		c.W.NullArray()
		return nil
	}
	c.W.Array(len(members))
	fitted := c.ReplyFirst(func() {
		for _, e := range members {
			c.W.Array(2)
			c.W.Bulk(e.Member)
			c.W.Double(e.Score)
		}
	})
	if !fitted {
		return nil
	}
	removeMembers(c, c.Keys[0], members)
	addMembers(c, c.Keys[1], members)
	if c.Propagating() {
		propagateRemoved(c, c.Keys[0].B, members)
		propagateAdded(c, c.Keys[1].B, members)
	}
	return nil
}

// chooseMembers checks the types of both keys, unless the source is absent, and returns the members that choose
// selects.
func chooseMembers(c *command.Ctx, choose chooser) ([]zset.Element, error) {
	_, src, ok, err := change(c, c.Keys[0])
	if !ok || ontoItself(c) {
		return nil, err
	}
	_, dst, ok, err := change(c, c.Keys[1])
	switch {
	case err != nil:
		return nil, err
	case !ok:
		return choose(&src, nil), nil
	}
	return choose(&src, &dst), nil
}

// removeMembers takes members away from k, which has them all.
func removeMembers(c *command.Ctx, k keyspace.Key, members []zset.Element) {
	m, s, _, _ := change(c, k)
	for _, e := range members {
		s.Delete(e.Member)
	}
	removed := writeBack(&m, &s, len(members))
	notifyChange(c, k, "zrem", removed)
}

// addMembers gives k, which is absent or a sorted set, these members with their scores.
func addMembers(c *command.Ctx, k keyspace.Key, members []zset.Element) {
	longest := 0
	for _, e := range members {
		longest = max(longest, len(e.Member))
	}
	m, s, found, _ := change(c, k)
	if found {
		s.Prepare(c.Settings.Limits, len(members), longest)
	} else {
		s = zset.New(c.Tx.Heap(k), c.Settings.Limits, len(members), longest)
	}
	for _, e := range members {
		s.Put(c.Settings.Limits, e.Member, e.Score, zset.PutOptions{})
	}
	if found {
		writeBack(&m, &s, len(members))
	} else {
		c.Tx.Store(k, s.Kind, s.Word, keyspace.NoExpiry)
		c.Event(command.EventNew, "new", k.B)
	}
	c.Event(command.EventZSet, "zadd", k.B)
}
