package command

import (
	"strings"

	"sigrun/internal/base/glob"
	"sigrun/internal/base/num"
	"sigrun/internal/ds/dict"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/value"
)

const (
	errNoValues = ReplyError("ERR NOVALUES option can only be used in HSCAN")
	errNoScores = ReplyError("ERR NOSCORES option can only be used in ZSCAN")
)

// maxScanCount caps the COUNT option of scans. A larger value would make no difference.
const maxScanCount = 1 << 40

// Scan holds the options that the scan commands share.
type Scan struct {
	Cursor  uint64
	Count   int
	Pattern []byte // the MATCH pattern; nil matches everything
}

// Scan reads the cursor, and returns it with the default options. The caller parses the options separately, because
// SSCAN, HSCAN and ZSCAN look up the key first.
func (a *Args) Scan() Scan { return Scan{Cursor: a.Cursor(), Count: 10} }

// ScanOption reads an option that all scans have: MATCH pattern or COUNT n.
func (a *Args) ScanOption(s *Scan) {
	switch {
	case a.Option("count"):
		n := a.Int()
		if n < 1 {
			a.Fail(ErrSyntax)
		}
		s.Count = int(min(n, maxScanCount))
	case a.Option("match"):
		s.Pattern = a.Next()
	case a.Flag("novalues"):
		a.Fail(errNoValues)
	case a.Flag("noscores"):
		a.Fail(errNoScores)
	default:
		a.Fail(ErrSyntax)
	}
}

// ScanOptions reads the remaining arguments of a scan of one key, and reports whether ownFlag is among them. That is
// the flag that only this command has, such as "novalues", or "" if it has none.
func (a *Args) ScanOptions(s *Scan, ownFlag string) (flagged bool) {
	for a.More() {
		if ownFlag != "" && a.Flag(ownFlag) {
			flagged = true
		} else {
			a.ScanOption(s)
		}
	}
	return flagged
}

// Matches reports whether the scan asks for a key or element of that name.
func (s *Scan) Matches(name []byte) bool { return s.Pattern == nil || Matches(s.Pattern, name) }

// Matches reports whether name matches a glob pattern. "*" also matches the empty name.
func Matches(pattern, name []byte) bool {
	return string(pattern) == "*" || glob.Match(pattern, name)
}

// ScanStep visits about count elements from a position on, and writes those that match. It returns the next position,
// or 0 at the end, and the number of replies that it has written.
type ScanStep func(position uint64, count int) (next uint64, written int)

// ReplyScan calls step and writes the whole reply of a scan. spare is a mask of the cursor bits that are 0 in most scan
// positions.
//
// A position is valid only for one hash seed. The members of a quorum group have different seeds, and their clients do
// not notice a failover. So in a group the spare bits hold a tag derived from the seed, and a cursor with another tag
// restarts the scan. This is safe: a scan may return an element twice, but must not miss one.
func (c *Ctx) ReplyScan(s *Scan, spare uint64, step ScanStep) {
	if !c.Settings.InGroup {
		spare = 0
	}
	tag := dict.SeedTag() & spare
	position := s.Cursor &^ spare
	if s.Cursor&spare != tag {
		position = 0
	}

	start := c.W.Mark()
	position, total := step(position, s.Count)
	for position&spare != 0 { // in a huge table, advance until the tag's bits are free
		var written int
		position, written = step(position, 1)
		total += written
	}
	if position != 0 {
		position |= tag
	}
	insertScanHead(c.W, start, position, total)
}

// insertScanHead inserts all that precedes the n elements of a scan's reply, which begin at offset start. It moves them
// only once.
func insertScanHead(w *resp.Writer, start int, cursor uint64, n int) {
	end := len(w.Buf)
	w.Array(2)
	var digits [num.MaxIntLen]byte
	w.Bulk(num.AppendUint(digits[:0], cursor))
	w.Array(n)
	if w.Overflowed {
		return
	}

	var head [64]byte
	size := copy(head[:], w.Buf[end:])
	copy(w.Buf[start+size:], w.Buf[start:end])
	copy(w.Buf[start:], head[:size])
}

// ReplyEmptyScan writes the whole reply of a scan of a key that does not exist.
func (c *Ctx) ReplyEmptyScan() {
	c.W.Array(2)
	c.W.BulkString("0")
	c.W.Array(0)
}

// TypeName reads the argument of the option TYPE, and returns it as the command TYPE spells it.
func (a *Args) TypeName() string {
	b := a.Next()
	for _, name := range value.TypeNames() {
		if Is(b, strings.ToLower(name)) {
			return name
		}
	}
	a.Fail(ReplyError("ERR unknown type name '" + Text(b) + "'"))
	return ""
}
