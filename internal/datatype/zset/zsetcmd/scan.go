package zsetcmd

import (
	"math"
	"strconv"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/ds/dict"
	"sigrun/internal/sys/offheap"
)

// scanDigits is the precision, in decimal digits, of scores in the reply of a
// scan of a large set.
const scanDigits = 17

// runZScan answers ZSCAN key cursor [MATCH pattern] [COUNT n] [NOSCORES]: the next cursor and some members with their
// scores. A listpack is returned whole.
func runZScan(c *command.Ctx) error {
	a := c.Args(2)
	p := a.Scan()
	if err := a.Err(); err != nil {
		return err
	}
	s, ok, err := read(c, c.Keys[0])
	switch {
	case err != nil:
		return err
	case !ok:
		c.ReplyEmptyScan()
		return nil
	}
	bare := a.ScanOptions(&p, "noscores")
	if err := a.Err(); err != nil {
		return err
	}
	c.ReplyScan(&p, dict.SpareCursorBits, func(position uint64, count int) (next uint64, n int) {
		var room [64]offheap.Ref
		step := s.Scan(position, count, room[:0])
		small := s.Small()
		step.Each(func(member []byte, score float64) bool {
			if !p.Matches(member) {
				return true
			}
			c.W.Bulk(member)
			n++
			if !bare {
				var text [num.MaxDoubleLen]byte
				c.W.Bulk(appendScanned(text[:0], shown(score), small))
				n++
			}
			return true
		})
		return step.Next, n
	})
	return nil
}

// appendScanned formats a score as Valkey's ZSCAN does: as stored for a listpack, and with 17 significant digits for a
// large set.
func appendScanned(dst []byte, score float64, small bool) []byte {
	if small || math.IsInf(score, 0) {
		return num.AppendDouble(dst, score)
	}
	return strconv.AppendFloat(dst, score, 'g', scanDigits, 64)
}
