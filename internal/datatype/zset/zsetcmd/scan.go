package zsetcmd

import (
	"math"
	"strconv"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/zset"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/net/resp"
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
		if s.Small() {
			return 0, scanSmall(c.W, &s, &p, bare)
		}
		var room [64]offheap.Ref
		step := s.Scan(position, count, room[:0])
		step.Each(func(member []byte, score float64) bool {
			if !p.Matches(member) {
				return true
			}
			c.W.Bulk(member)
			n++
			if !bare {
				var text [num.MaxDoubleLen]byte
				c.W.Bulk(appendScanned(text[:0], shown(score)))
				n++
			}
			return true
		})
		return step.Next, n
	})
	return nil
}

// scanSmall writes the matching members of a listpack, and returns the number of strings. As in Valkey, the scores are
// sent as they are stored.
func scanSmall(w *resp.Writer, s *zset.Set, p *command.Scan, bare bool) (n int) {
	it := s.Iter(0, s.Len(), false)
	for it.Next() {
		member := it.Member()
		if !p.Matches(member) {
			continue
		}
		w.Bulk(member)
		n++
		if !bare {
			var room listpack.TextBuffer
			w.Bulk(room.Text(it.StoredScore()))
			n++
		}
	}
	return n
}

// appendScanned formats a score as Valkey's ZSCAN of a large set does: with 17 significant digits.
func appendScanned(dst []byte, score float64) []byte {
	shortInteger := score == math.Trunc(score) && math.Abs(score) < 1e17
	if shortInteger || math.IsInf(score, 0) {
		return num.AppendDouble(dst, score)
	}
	return strconv.AppendFloat(dst, score, 'g', scanDigits, 64)
}
