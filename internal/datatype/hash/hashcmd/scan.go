package hashcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/datatype/hash"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/sys/offheap"
)

// runHScan answers HSCAN key cursor [MATCH pattern] [COUNT n] [NOVALUES]: the next cursor and some fields with their
// values. A listpack is returned whole.
func runHScan(c *command.Ctx) error {
	a := c.Args(2)
	p := a.Scan()
	if err := a.Err(); err != nil {
		return err
	}
	h, ok, err := read(c, c.Keys[0])
	if err != nil {
		return err
	}
	if !ok {
		c.ReplyEmptyScan()
		return nil
	}
	bare := a.ScanOptions(&p, "novalues")
	if err := a.Err(); err != nil {
		return err
	}
	c.ReplyScan(&p, dict.SpareCursorBits, func(position uint64, count int) (next uint64, n int) {
		if lp := h.Listpack(); lp != nil && p.Pattern == nil && !bare {
			_, n = c.W.Listpack(lp, listpack.First(lp), listpack.Len(lp))
			return 0, n
		}
		var refs [64]offheap.Ref
		var room listpack.TextBuffer // out here, because a profile-guided build moves it to the heap
		step := h.Scan(position, count, refs[:0])
		step.Each(func(field, v hash.Value) bool {
			name := room.Text(field)
			if !p.Matches(name) {
				return true
			}
			c.W.Bulk(name)
			n++
			if !bare {
				reply(c.W, v)
				n++
			}
			return true
		})
		return step.Next, n
	})
	return nil
}
