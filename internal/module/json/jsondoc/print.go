package jsondoc

import (
	"bytes"
	"math"
	"strconv"
	"strings"

	"sigrun/internal/base/num"
)

// AppendText appends v as JSON without white space.
func (v Value) AppendText(dst []byte) []byte {
	switch v.Kind() {
	case String:
		return AppendQuoted(dst, v.Bytes())
	case Null:
		return append(dst, "null"...)
	case Bool:
		return strconv.AppendBool(dst, v.Bool())
	case Int:
		return num.AppendInt(dst, v.Int())
	case Float:
		if v.item[0] == tagUint64 {
			return num.AppendUint(dst, le.Uint64(v.item[1:]))
		}
		return appendFloatText(dst, v.Float())
	}
	marks := punctuation[v.Kind()]
	dst = append(dst, marks.open)
	for c := v.Cursor(0); c.More(); {
		if c.next > 0 {
			dst = append(dst, marks.before[c.next&1])
		}
		dst = c.Next().AppendText(dst)
	}
	return append(dst, marks.close)
}

var punctuation = [...]struct {
	open, close byte
	before      [2]byte // an even and an odd item
}{Array: {'[', ']', [2]byte{',', ','}}, Object: {'{', '}', [2]byte{',', ':'}}}

// AppendQuoted appends s as a JSON string.
func AppendQuoted(dst, s []byte) []byte { return append(appendEscaped(append(dst, '"'), s), '"') }

func appendEscaped(dst, s []byte) []byte {
	for {
		n := plainPrefix(s)
		dst = append(dst, s[:n]...)
		if n == len(s) {
			return dst
		}
		if i := strings.IndexByte(escapedChars, s[n]); i >= 0 {
			dst = append(dst, '\\', escapeLetters[i])
		} else {
			dst = append(dst, '\\', 'u', '0', '0', hexDigits[s[n]>>4], hexDigits[s[n]&15])
		}
		s = s[n+1:]
	}
}

// appendFloatText appends the fewest digits that read back as f, and never as an integer:
// 1.0, 0.00001, 1e-6, 1e16.
func appendFloatText(dst []byte, f float64) []byte {
	if abs := math.Abs(f); abs == 0 || abs >= 1e-5 && abs < 1e16 {
		dst = strconv.AppendFloat(dst, f, 'f', -1, 64)
		if f == math.Trunc(f) {
			dst = append(dst, ".0"...)
		}
		return dst
	}
	dst = strconv.AppendFloat(dst, f, 'e', -1, 64)
	exponent := bytes.LastIndexByte(dst, 'e') + 1
	if dst[exponent] == '-' {
		exponent++
	}
	return append(dst[:exponent], bytes.TrimLeft(dst[exponent:], "+0")...)
}

// Style is the white space of printed JSON.
type Style struct {
	Indent  []byte // once for each level of nesting
	Newline []byte
	Space   []byte // after a colon
}

// Compact reports whether s has no white space.
func (s *Style) Compact() bool { return len(s.Indent)+len(s.Newline)+len(s.Space) == 0 }

// AppendBreak starts a line at a level of nesting.
func (s *Style) AppendBreak(dst []byte, level int) []byte {
	dst = append(dst, s.Newline...)
	for ; level > 0 && len(s.Indent) > 0; level-- {
		dst = append(dst, s.Indent...)
	}
	return dst
}

// Printer prints a value in parts of bounded size.
type Printer struct {
	Style

	level int
	next  Value    // to be started, if it has an item
	text  []byte   // what is left of the blob that is being printed
	open  []Cursor // the containers around that
}

// Start makes v the value to print, as if it were nested in level containers.
func (p *Printer) Start(v Value, level int) {
	p.level, p.next, p.text, p.open = level, v, nil, p.open[:0]
}

// Append appends about n further bytes and reports whether they were the last.
func (p *Printer) Append(dst []byte, n int) (_ []byte, done bool) {
	for start := len(dst); p.next.item != nil || len(p.text)+len(p.open) > 0; {
		switch {
		case len(dst)-start >= n:
			return dst, false
		case p.next.item != nil:
			dst, p.next = p.begin(dst, p.next), Value{}
		case len(p.text) > 0:
			size := min(len(p.text), maxInline)
			dst, p.text = appendEscaped(dst, p.text[:size]), p.text[size:]
			if len(p.text) == 0 {
				dst = append(dst, '"')
			}
		default:
			dst = p.advance(dst)
		}
	}
	return dst, true
}

func (p *Printer) begin(dst []byte, v Value) []byte {
	switch {
	case v.item[0] == tagBlob:
		p.text = v.Bytes()
		return append(dst, '"')
	case v.items() > 0:
		p.open = append(p.open, v.Cursor(0))
		return append(dst, punctuation[v.Kind()].open)
	}
	return v.AppendText(dst)
}

// advance begins the next item of the innermost container, or closes that.
func (p *Printer) advance(dst []byte) []byte {
	c, level := &p.open[len(p.open)-1], p.level+len(p.open)
	switch marks := punctuation[c.of.Kind()]; {
	case !c.More():
		p.open = p.open[:len(p.open)-1]
		return append(p.AppendBreak(dst, level-1), marks.close)
	case c.next == 0:
		dst = p.AppendBreak(dst, level)
	case marks.before[c.next&1] == ':':
		dst = append(append(dst, ':'), p.Space...)
	default:
		dst = p.AppendBreak(append(dst, ','), level)
	}
	return p.begin(dst, c.Next())
}

// PrintedSize is about the most bytes that v takes as text without white space, or in RESP.
func (v Value) PrintedSize() int {
	const frame = 5 // quotes or brackets and a comma, or a type and a line end
	switch v.Kind() {
	case String:
		const longestEscape = len(`\u0000`)
		size, rest := 2*frame, v.Bytes()
		for n := plainPrefix(rest); n < len(rest); n = plainPrefix(rest) {
			size, rest = size+n+longestEscape, rest[n+1:]
		}
		return size + len(rest)
	case Array, Object:
		size := 2 * frame
		for c := v.Cursor(0); c.More(); {
			size += c.Next().PrintedSize()
		}
		return size
	}
	return frame + 3*len(v.item)
}
