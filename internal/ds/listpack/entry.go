package listpack

import (
	"bytes"
	"encoding/binary"
	"unsafe"

	"sigrun/internal/base/num"
)

// Entry is what an entry holds: an integer, or a view of a string that is valid until
// the list's next change. The zero Entry is the empty string.
//
// An Entry must not grow beyond four words, so it has no slice. The compiler keeps only such structs in registers. It
// copies larger ones through the stack, in wider pieces than it has stored, and the processor stalls on each copy.
type Entry struct {
	data  *byte
	size  int
	Int   int64
	IsInt bool
}

// TextEntry returns the entry that is a view of b.
func TextEntry(b []byte) Entry { return Entry{data: unsafe.SliceData(b), size: len(b)} }

// Bytes is the string of e, or nil for an integer.
func (e Entry) Bytes() []byte { return unsafe.Slice(e.data, e.size) }

// Clone returns e with a copy of its string.
func (e Entry) Clone() Entry {
	e.data = unsafe.SliceData(bytes.Clone(e.Bytes()))
	return e
}

// Get is the entry at p.
func Get(lp []byte, p Pos) Entry {
	e, _ := get(lp, int(p))
	return e
}

// GetNext is the entry at p and the position of the one behind it.
func GetNext(lp []byte, p Pos) (e Entry, next Pos) {
	e, size := get(lp, int(p))
	return e, at(lp, endOf(lp, int(p), size))
}

// Short returns the string at p and the position of the next entry. It is a fast path: ok is false unless the entry is
// a string of less than 64 bytes.
func Short(lp []byte, p Pos) (b []byte, next Pos, ok bool) {
	c := lp[p]
	if c&^0x3f != headString6 {
		return nil, p, false
	}
	end := int(p) + 1 + int(c&0x3f)
	return lp[p+1 : end], at(lp, end+1), true
}

// Overwrite replaces the string at p in place if b is a string of the same length,
// below 64 bytes. It reports whether it did.
func Overwrite(lp []byte, p Pos, b []byte) bool {
	old, _, ok := Short(lp, p)
	if !ok || len(old) != len(b) {
		return false
	}
	if _, isInt := num.ParseInt(b); isInt {
		return false
	}
	copy(old, b)
	return true
}

// get is the entry at off and the length of its head and data.
func get(lp []byte, off int) (e Entry, size int) {
	c := lp[off]
	switch {
	case c < headString6:
		return Entry{Int: int64(c), IsInt: true}, 1
	case c < headInt13:
		n := int(c & 0x3f)
		return TextEntry(lp[off+1 : off+1+n]), 1 + n
	case c < headString12:
		v := int64(c&0x1f)<<8 | int64(lp[off+1])
		return Entry{Int: v << 51 >> 51, IsInt: true}, 2
	case c < headString32:
		n := length12(lp, off)
		return TextEntry(lp[off+2 : off+2+n]), 2 + n
	case c == headString32:
		n := int(binary.LittleEndian.Uint32(lp[off+1:]))
		return TextEntry(lp[off+5 : off+5+n]), 5 + n
	}
	return Entry{Int: longInt(c, lp[off+1:]), IsInt: true}, longIntSize(c)
}

// longInt is the integer at p whose head is c.
func longInt(c byte, p []byte) int64 {
	switch c {
	case headInt16:
		return int64(int16(binary.LittleEndian.Uint16(p)))
	case headInt24:
		v := int64(p[0]) | int64(p[1])<<8 | int64(p[2])<<16
		return v << 40 >> 40
	case headInt32:
		return int64(int32(binary.LittleEndian.Uint32(p)))
	}
	return int64(binary.LittleEndian.Uint64(p))
}

// AppendText appends the text of e to dst.
func AppendText(dst []byte, e Entry) []byte {
	if e.IsInt {
		return num.AppendInt(dst, e.Int)
	}
	return append(dst, e.Bytes()...)
}

// EntryLen is the length of the text of e.
func EntryLen(e Entry) int {
	if e.IsInt {
		return num.IntWidth(e.Int)
	}
	return len(e.Bytes())
}

// Equal reports whether the text of e is b.
func Equal(e Entry, b []byte) bool {
	if !e.IsInt {
		return bytes.Equal(e.Bytes(), b)
	}
	n, ok := num.ParseInt(b)
	return ok && n == e.Int
}

// Find returns the position of the first entry from p on whose text is b, or End. It jumps over skip entries after each
// comparison, so skip = 1 searches only the fields of field-value pairs.
func Find(lp []byte, p Pos, b []byte, skip int) Pos {
	m := NewMatcher(b)
	return FindMatch(lp, p, &m, skip)
}

// FindMatch returns the position of the first entry from p on that m matches, or End. It jumps over skip entries after
// each comparison.
func FindMatch(lp []byte, p Pos, m *Matcher, skip int) Pos {
	for p != End {
		p = at(lp, m.passOthers(lp, int(p), skip))
		if p == End || m.Match(Get(lp, p)) {
			return p
		}
		for left := 1 + skip; left > 0 && p != End; left-- {
			p = Next(lp, p)
		}
	}
	return End
}

// passOthers passes entries that clearly differ from m, and skip more after each. It returns the offset of the
// terminator, or of an entry that needs a closer look. It calls no function, so its variables stay in registers.
func (m *Matcher) passOthers(lp []byte, off, skip int) int {
	for {
		start := off
		switch c := lp[off]; {
		case int(c) == headString6+len(m.text) && c < headInt13:
			if m.mayMatch(lp[off+1:]) {
				return start
			}
			off += len(m.text) + 2
		case c&^0x3f == headString6:
			off += int(c&0x3f) + 2
		case c < headString6:
			if m.isInt && m.n == int64(c) {
				return start
			}
			off += 2
		case shortSizes[c] > 0: // a longer integer, whose lowest byte follows the head
			if m.isInt && byte(m.n) == lp[off+1] {
				return start
			}
			off += int(shortSizes[c])
		case c < headString32 && length12(lp, off) != len(m.text):
			off = endOf(lp, off, 2+length12(lp, off))
		default:
			return start
		}
		for range skip {
			switch c := lp[off]; { // the first two cases avoid waiting for the table
			case c < headString6:
				off += 2
			case c < headInt13:
				off += int(c&0x3f) + 2
			case shortSizes[c] > 0:
				off += int(shortSizes[c])
			case c < headString32:
				off = endOf(lp, off, 2+length12(lp, off))
			default:
				return start
			}
		}
	}
}

// length12 is the length of the string at off, whose head has 12 bits for it.
func length12(lp []byte, off int) int { return int(lp[off]&0x0f)<<8 | int(lp[off+1]) }

// mayMatch compares both ends of m's text with the string of the same length at the start of p. That tells most strings
// apart without a call, even those that share a prefix or a suffix.
func (m *Matcher) mayMatch(p []byte) bool {
	n := len(m.text)
	if n >= 8 && [8]byte(p) != [8]byte(m.text) {
		return false
	}
	return n == 0 || p[n-1] == m.text[n-1]
}

// Search compares up to limit entries, starting at p, with m. It returns the position of the first match, or else of
// the first entry not compared. passed is the number of entries that did not match.
func Search(lp []byte, p Pos, m *Matcher, limit int) (at Pos, passed int, found bool) {
	for ; p != End && passed < limit; passed++ {
		if b, next, ok := Short(lp, p); ok { // the common case
			if len(b) == len(m.text) && m.mayMatch(b) && string(b) == string(m.text) {
				return p, passed, true
			}
			p = next
			continue
		}
		e, next := GetNext(lp, p)
		if m.Match(e) {
			return p, passed, true
		}
		p = next
	}
	return p, passed, false
}

// Matcher compares entries with one text, which it reads as a number only once.
type Matcher struct {
	text  []byte
	n     int64
	isInt bool
}

// NewMatcher returns a Matcher for b, which it keeps.
func NewMatcher(b []byte) Matcher {
	n, isInt := num.ParseInt(b)
	return Matcher{b, n, isInt}
}

// Match reports whether the text of e is that of m.
func (m *Matcher) Match(e Entry) bool {
	if e.IsInt {
		return m.isInt && m.n == e.Int
	}
	return string(e.Bytes()) == string(m.text)
}

// TextBuffer is a buffer for the decimal text of an integer.
type TextBuffer [num.MaxIntLen]byte

// Text returns the text of e. A string is not copied; an integer is formatted into r.
func (r *TextBuffer) Text(e Entry) []byte {
	if e.IsInt {
		return num.AppendInt(r[:0], e.Int)
	}
	return e.Bytes()
}
