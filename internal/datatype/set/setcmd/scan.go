package setcmd

import (
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/set"
	"sigrun/internal/ds/dict"
	"sigrun/internal/sys/offheap"
)

// runSScan answers SSCAN key cursor [MATCH pattern] [COUNT n]: the next cursor and
// some members. A set in a small form is all there at once.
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
		var room [64]offheap.Ref
		step := s.Scan(position, count, room[:0])
		step.Each(func(m set.Member) bool {
			var room [num.MaxIntLen]byte
			name := m.Bytes
			if m.IsInt {
				name = num.AppendInt(room[:0], m.Int)
			}
			if p.Matches(name) {
				c.W.Bulk(name)
				n++
			}
			return true
		})
		return step.Next, n
	})
	return nil
}
