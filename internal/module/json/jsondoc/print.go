package jsondoc

import (
	"bytes"
	"math"
	"strconv"
	"strings"

	"sigrun/internal/base/num"
)

// AppendText appends v as JSON without white space.
func (v Value) AppendText(dst []byte) []byte { return v.appendText(dst, exact) }

// AppendStored appends v as the JSON text for files. It differs from that of AppendText only in narrow floats, which a
// Parser gets back with their exact values and their formats.
func (v Value) AppendStored(dst []byte) []byte { return v.appendText(dst, stored) }

func (v Value) appendText(dst []byte, n notation) []byte {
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
		if v.Precision() != Unrounded {
			return v.appendNarrow(dst, n)
		}
		return appendFloatText(dst, v.Float())
	}

	marks := punctuation[v.Kind()]
	dst = append(dst, marks.open)
	for i, end := 0, v.items(); i < end; {
		dst, i = v.appendRun(dst, v.itemsFrom(i), i, n.nested())
	}
	return append(dst, marks.close)
}

// appendRun appends a run of the items of container v, which begins with item i. It returns the number of the next.
func (v Value) appendRun(dst, run []byte, i int, n notation) (_ []byte, next int) {
	separators := punctuation[v.Kind()].separator
	for ; len(run) > 0; i++ {
		if i > 0 {
			dst = append(dst, separators[i&1])
		}
		item := v.firstOf(run)
		switch tag := run[0]; {
		case tag < tagNull:
			dst = appendShortString(dst, item.item[1:])
		case tagInt8 <= tag && tag <= tagInt64:
			dst = num.AppendInt(dst, item.Int())
		default:
			dst = item.appendText(dst, n)
		}
		run = run[len(item.item):]
	}
	return dst, i
}

// appendShortString is AppendQuoted for strings of which most are a word or two. For those a call to copy costs more
// than the copy.
func appendShortString(dst, s []byte) []byte {
	const room = 16
	at := len(dst)
	if len(s) > room-2 || cap(dst)-at < room {
		return AppendQuoted(dst, s)
	}
	quoted := dst[at : at+room]
	for i, c := range s {
		if c < ' ' || c == '"' || c == '\\' {
			return AppendQuoted(dst, s)
		}
		quoted[1+i] = c
	}
	quoted[0], quoted[1+len(s)] = '"', '"'
	return dst[:at+len(s)+2]
}

// punctuation has the marks of arrays and objects.
var punctuation = [...]struct {
	open, close byte
	separator   [2]byte // before an item with an even number, and before one with an odd number
}{
	Array:  {'[', ']', [2]byte{',', ','}},
	Object: {'{', '}', [2]byte{',', ':'}},
}

// AppendQuoted appends s as a JSON string.
func AppendQuoted(dst, s []byte) []byte {
	dst = appendEscaped(append(dst, '"'), s)
	return append(dst, '"')
}

// appendEscaped escapes only what JSON demands: quotes, backslashes and control characters.
func appendEscaped(dst, s []byte) []byte {
	for {
		n := plainPrefix(s)
		dst = append(dst, s[:n]...)
		if n == len(s) {
			return dst
		}

		c := s[n]
		if i := strings.IndexByte(escapedChars, c); i >= 0 {
			dst = append(dst, '\\', escapeLetters[i])
		} else {
			dst = append(dst, '\\', 'u', '0', '0', hexDigits[c>>4], hexDigits[c&0xf])
		}
		s = s[n+1:]
	}
}

// appendFloatText appends the fewest digits that read back as f. The text never looks like an integer, and has an
// exponent where that of RedisJSON has one: 1.0, 0.00001, 1e-6, 1e16.
func appendFloatText(dst []byte, f float64) []byte {
	abs := math.Abs(f)
	return appendDigits(dst, f, 64, abs == 0 || abs >= 1e-5 && abs < 1e16)
}

// appendDigits appends the fewest digits that identify f among the floats of that many bits.
func appendDigits(dst []byte, f float64, bits int, withoutExponent bool) []byte {
	if withoutExponent {
		dst = strconv.AppendFloat(dst, f, 'f', -1, bits)
		if f == math.Trunc(f) {
			dst = append(dst, ".0"...)
		}
		return dst
	}

	// strconv writes 1e+16 and 1e-06. The plus and the leading zero have to go.
	dst = strconv.AppendFloat(dst, f, 'e', -1, bits)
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

// Printer prints a value in parts of bounded size, so that a caller can send, save or charge each part before it asks
// for the next. The value must not change meanwhile.
type Printer struct {
	Style

	notation notation
	level    int      // nesting level at which the root is indented
	root     Value    // the whole value, until it is begun; then the zero Value
	blob     []byte   // what is left of the long string that is being printed
	open     []Cursor // the containers that are begun and not closed, outermost first
}

// Start makes v the value to print, indented as if it were nested in level containers.
func (p *Printer) Start(v Value, level int) {
	p.notation = exact
	p.level = level
	p.root = v
	p.blob = nil
	p.open = p.open[:0]
}

// StartStored is like Start, but for the text of Value.AppendStored.
func (p *Printer) StartStored(v Value) {
	p.Start(v, 0)
	p.notation = stored
}

// Append appends about n further bytes and reports whether they were the last.
func (p *Printer) Append(dst []byte, n int) (_ []byte, done bool) {
	start := len(dst)
	for p.root.item != nil || len(p.blob) > 0 || len(p.open) > 0 {
		switch {
		case len(dst)-start >= n:
			return dst, false
		case p.root.item != nil:
			dst = p.begin(dst, p.root)
			p.root = Value{}
			p.notation = p.notation.nested()
		case len(p.blob) > 0:
			dst = p.continueBlob(dst)
		default:
			dst = p.advance(dst)
		}
	}
	return dst, true
}

// begin opens a blob or a container with items. It prints any other value whole.
func (p *Printer) begin(dst []byte, v Value) []byte {
	switch {
	case v.item[0] == tagBlob:
		p.blob = v.Bytes()
		return append(dst, '"')
	case v.items() > 0 && !(v.inline() && p.mayPrintWhole(v.item)):
		p.open = append(p.open, v.Cursor(0))
		return append(dst, punctuation[v.Kind()].open)
	}
	return v.appendText(dst, p.notation)
}

// mayPrintWhole reports whether a run needs no white space, and has so short a text that it need not be cut.
func (p *Printer) mayPrintWhole(run []byte) bool {
	if !p.Compact() || len(run) > splitSize {
		return false
	}
	for range linksIn(run) {
		return false
	}
	return true
}

// continueBlob prints the next part of the open blob, and closes it at its end.
func (p *Printer) continueBlob(dst []byte) []byte {
	size := min(len(p.blob), maxInline)
	dst = appendEscaped(dst, p.blob[:size])
	p.blob = p.blob[size:]
	if len(p.blob) == 0 {
		dst = append(dst, '"')
	}
	return dst
}

// advance begins the next item of the innermost container, or closes the container.
func (p *Printer) advance(dst []byte) []byte {
	c := &p.open[len(p.open)-1]
	level := p.level + len(p.open)
	marks := punctuation[c.container.Kind()]

	if len(c.run) == 0 && c.More() && p.Compact() { // a leaf begins
		if leaf := c.container.itemsFrom(c.next); p.mayPrintWhole(leaf) {
			dst, c.next = c.container.appendRun(dst, leaf, c.next, p.notation)
			return dst
		}
	}
	switch {
	case !c.More():
		p.open = p.open[:len(p.open)-1]
		dst = p.AppendBreak(dst, level-1)
		return append(dst, marks.close)
	case c.next == 0:
		dst = p.AppendBreak(dst, level)
	case marks.separator[c.next&1] == ':':
		dst = append(dst, ':')
		dst = append(dst, p.Space...)
	default:
		dst = append(dst, ',')
		dst = p.AppendBreak(dst, level)
	}
	return p.begin(dst, c.Next())
}

// PrintedSize estimates from above how many bytes v takes as text without white space, or in RESP.
func (v Value) PrintedSize() int {
	const (
		frame         = 5 // quotes or brackets and a comma, or the type and line end of RESP
		longestEscape = len(`\u0000`)
		digitsPerByte = 3 // characters of text per byte of a packed number
	)
	switch v.Kind() {
	case String:
		size := 2 * frame
		for rest := v.Bytes(); ; {
			n := plainPrefix(rest)
			if n == len(rest) {
				return size + n
			}
			size += n + longestEscape
			rest = rest[n+1:]
		}
	case Array, Object:
		size := 2 * frame
		for c := v.Cursor(0); c.More(); {
			size += c.Next().PrintedSize()
		}
		return size
	}
	if v.Precision() != Unrounded { // in RESP, a narrow float has as many digits as a float64
		return frame + digitsPerByte*int(tags[tagFloat64].head)
	}
	return frame + digitsPerByte*len(v.item)
}
