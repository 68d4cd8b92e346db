package setcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/datatype/set"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/sys/offheap"
)

// runSCard answers SCARD key: the number of members.
func runSCard(c *command.Ctx) error {
	s, ok, err := read(c, c.Keys[0])
	if !ok {
		return c.OrZero(err)
	}
	c.W.Int(int64(s.Len()))
	return nil
}

// runSIsMember answers SISMEMBER key member [XX]: 1 or 0. With XX, a missing key gives -1.
func runSIsMember(c *command.Ctx) error {
	xx := len(c.Argv) > 3
	if xx && (len(c.Argv) > 4 || !command.Is(c.Arg(3), "xx")) {
		return command.ErrArity(c.Spec) // as in Valkey 9.1
	}
	s, ok, err := read(c, c.Keys[0])
	switch {
	case err != nil:
		return err
	case xx && !ok:
		c.W.Int(-1)
	default:
		reply(c, ok && s.Has(set.Text(c.Arg(2))))
	}
	return nil
}

// runSMIsMember answers SMISMEMBER key member [member …]: 1 or 0 for each.
func runSMIsMember(c *command.Ctx) error {
	s, ok, err := read(c, c.Keys[0])
	if err != nil {
		return err
	}
	members := c.Argv[2:]
	c.W.Array(len(members))
	if ok {
		s.HasEach(members, func(has bool) { reply(c, has) })
		return nil
	}
	for range members {
		reply(c, false)
	}
	return nil
}

// runSMembers answers SMEMBERS key: all members.
func runSMembers(c *command.Ctx) error {
	s, ok, err := read(c, c.Keys[0])
	if err != nil {
		return err
	}
	if !ok {
		c.W.Set(0)
		return nil
	}
	replyAll(c, &s)
	return nil
}

// replyMore bounds how many more bytes a member takes in a reply than in a table, if it is under 100 bytes.
const replyMore = 6

// replyAll answers with all members of s as a set.
func replyAll(c *command.Ctx, s *set.Set) {
	w := c.W
	if n := s.TextSize(); n > 0 { // saves copies of long replies
		w.Grow(n + s.Len()*replyMore)
	}
	w.Set(s.Len())
	s.Each(func(m set.Member) bool {
		replyMember(w, m)
		return true
	})
}

// runSScan answers SSCAN key cursor [MATCH pattern] [COUNT n]: the next cursor and some members. An intset or listpack
// is returned whole.
func runSScan(c *command.Ctx) error {
	a := c.Args(2)
	p := a.Scan()
	if err := a.Err(); err != nil {
		return err
	}
	s, ok, err := read(c, c.Keys[0])
	if err != nil {
		return err
	}
	if !ok {
		c.ReplyEmptyScan()
		return nil
	}
	a.ScanOptions(&p, "")
	if err := a.Err(); err != nil {
		return err
	}
	c.ReplyScan(&p, dict.SpareCursorBits, func(position uint64, count int) (next uint64, n int) {
		var refs [64]offheap.Ref
		var room listpack.TextBuffer // out here, because a profile-guided build moves it to the heap
		step := s.Scan(position, count, refs[:0])
		step.Each(func(m set.Member) bool {
			if name := room.Text(m); p.Matches(name) {
				c.W.Bulk(name)
				n++
			}
			return true
		})
		return step.Next, n
	})
	return nil
}
