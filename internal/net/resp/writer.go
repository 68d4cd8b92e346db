package resp

import (
	"bytes"
	"slices"
	"strings"

	"sigrun/internal/base/num"
)

// Whole replies that are sent so often that they are ready made. Append them with Writer.Raw.
const (
	OK     = "+OK\r\n"
	Pong   = "+PONG\r\n"
	Queued = "+QUEUED\r\n"
	Zero   = ":0\r\n"
	One    = ":1\r\n"
)

const crlf = "\r\n"

// Writer appends replies to Buf, in version 3 of the protocol if Proto3 is set and else in version
// 2. The zero Writer is ready for use. Its owner takes Buf, sends it and gives back an empty slice;
// it may do so only between replies, because a mark is an offset into Buf.
//
// A method that takes bytes copies them.
type Writer struct {
	Buf    []byte
	Proto3 bool
	// Large, if set, can send a string without copying it to Buf. View calls it for strings of at least LargeMin bytes,
	// and for all strings once Buf holds LargeBufMin bytes. Buf then ends with the string's header. Large may send Buf
	// followed by a prefix of b+end, and returns the length of that prefix. View copies the rest.
	Large func(b []byte, end string) (sent int)

	// MayGrow, if set, is asked before Buf grows to more than Limit bytes, with the length that it needs. It raises
	// Limit, or returns false. Raw and RawBytes do not ask.
	MayGrow func(size int) bool
	Limit   int
	// Overflowed is set when MayGrow has refused. From then on Buf stays about as long as it is, and the reply is
	// garbage. Marks stay valid, so a handler need not check. The owner drops the reply and clears Overflowed.
	Overflowed bool
}

// fits reports whether n more bytes may be appended.
func (w *Writer) fits(n int) bool { return len(w.Buf)+n <= w.Limit || w.MayGrow == nil || w.grow(n) }

func (w *Writer) grow(n int) bool {
	if !w.Overflowed && !w.MayGrow(len(w.Buf)+n) {
		w.Overflowed, w.Limit = true, len(w.Buf)
	}
	if w.Overflowed {
		w.Buf = w.Buf[:min(len(w.Buf), w.Limit)]
	}
	return !w.Overflowed
}

// Grow prepares for n more bytes, and reports whether they may be appended. If not, w has overflowed.
func (w *Writer) Grow(n int) bool {
	if !w.fits(n) {
		return false
	}
	w.Buf = slices.Grow(w.Buf, n)
	return true
}

// LargeMin is the measured size in bytes from which sending a string in place is
// cheaper than copying it.
const LargeMin = 64 << 10

// LargeBufMin is the size of Writer.Buf in bytes from which View offers even short strings to Writer.Large. One command
// may return the same string a million times.
const LargeBufMin = 16 << 20

// smallHeads is the size of the table of preformatted counts and lengths, which covers 0 to smallHeads-1.
const smallHeads = 128

// heads[n] is the digits of n followed by CRLF, and headLens[n] is the length of that text.
var heads, headLens = func() (h [smallHeads][8]byte, lens [smallHeads]uint8) {
	for n := range h {
		b := append(num.AppendInt(nil, int64(n)), crlf...)
		copy(h[n][:], b)
		lens[n] = uint8(len(b))
	}
	return h, lens
}()

// head appends kind, n and the line end: an integer or the head of a string or aggregate.
func (w *Writer) head(kind byte, n int64) {
	if !w.fits(0) {
		return
	}
	if at := len(w.Buf); uint64(n) < smallHeads && cap(w.Buf)-at > len(heads[0]) {
		room := w.Buf[at : at+1+len(heads[0])] // a copy of fixed size needs no call
		room[0] = kind
		*(*[8]byte)(room[1:]) = heads[n]
		w.Buf = w.Buf[:at+1+int(headLens[n])]
		return
	}
	w.bigHead(kind, n)
}

func (w *Writer) bigHead(kind byte, n int64) {
	w.Buf = append(num.AppendInt(append(w.Buf, kind), n), crlf...)
}

// Raw appends bytes that are already replies, or parts of one that BulkHeader began.
func (w *Writer) Raw(s string) { w.Buf = append(w.Buf, s...) }

// RawBytes appends bytes that are already RESP-encoded, or part of a string begun with BulkHeader.
func (w *Writer) RawBytes(b []byte) { w.Buf = append(w.Buf, b...) }

// OK appends the status OK.
func (w *Writer) OK() { w.Buf = append(w.Buf, OK...) }

// SimpleString appends a status. A line end inside s becomes two spaces.
func (w *Writer) SimpleString(s string) { w.line('+', s) }

// Error appends an error: s is its code and text, "ERR syntax error". Line ends after s are dropped, others
// become spaces.
func (w *Writer) Error(s string) {
	for strings.HasSuffix(s, "\n") || strings.HasSuffix(s, "\r") { // TrimRight would build a set on each call
		s = s[:len(s)-1]
	}
	w.line('-', s)
}

func (w *Writer) line(kind byte, s string) {
	w.Buf = append(w.Buf, kind)
	start := len(w.Buf)
	w.Buf = append(w.Buf, s...)
	if strings.IndexByte(s, '\r') >= 0 || strings.IndexByte(s, '\n') >= 0 {
		blankLineEnds(w.Buf[start:])
	}
	w.Buf = append(w.Buf, crlf...)
}

func blankLineEnds(b []byte) {
	for i, c := range b {
		if c == '\r' || c == '\n' {
			b[i] = ' '
		}
	}
}

// Int appends an integer.
func (w *Writer) Int(v int64) { w.head(':', v) }

// Bulk appends a string.
func (w *Writer) Bulk(b []byte) {
	if at := len(w.Buf); len(b) < smallHeads && at+smallBulkRoom <= min(cap(w.Buf), w.Limit) {
		w.Buf = w.Buf[:at+putSmallBulk((*[smallBulkRoom]byte)(w.Buf[at:at+smallBulkRoom]), b)]
		return
	}
	w.head('$', int64(len(b)))
	if w.fits(len(b)) {
		w.Buf = append(append(w.Buf, b...), crlf...)
	}
}

// smallBulkRoom is enough bytes for the reply to a string of less than smallHeads bytes.
const smallBulkRoom = smallHeads + 16

// putSmallBulk writes the reply to b, which has less than smallHeads bytes, and returns its length.
func putSmallBulk(room *[smallBulkRoom]byte, b []byte) int {
	room[0] = '$'
	*(*[8]byte)(room[1:]) = heads[len(b)]
	end := 1 + int(headLens[len(b)]) + len(b)
	room[end], room[end+1] = '\r', '\n'
	copy(room[end-len(b):end], b)
	return end + len(crlf)
}

// View appends a string like Bulk, but may send it without copying (see Large). It invalidates all marks and other
// offsets into Buf.
func (w *Writer) View(b []byte) {
	if len(b) < LargeMin && len(w.Buf) < LargeBufMin || w.Large == nil {
		w.Bulk(b)
		return
	}
	w.head('$', int64(len(b)))
	end := crlf
	if !w.Overflowed {
		n := w.Large(b, end)
		end = end[max(n-len(b), 0):]
		b = b[min(n, len(b)):]
	}
	if w.fits(len(b)) {
		w.Buf = append(append(w.Buf, b...), end...)
	}
}

// BulkString appends a string.
func (w *Writer) BulkString(s string) {
	w.head('$', int64(len(s)))
	if w.fits(len(s)) {
		w.Buf = append(append(w.Buf, s...), crlf...)
	}
}

// BulkInt appends the decimal spelling of v as a string.
func (w *Writer) BulkInt(v int64) {
	if at := len(w.Buf); uint64(v) < smallHeads && at+smallIntRoom <= min(cap(w.Buf), w.Limit) {
		room := (*[smallIntRoom]byte)(w.Buf[at : at+smallIntRoom])
		*(*[4]byte)(room[:]) = [4]byte{'$', '0' + headLens[v] - byte(len(crlf)), '\r', '\n'}
		*(*[8]byte)(room[4:]) = heads[v]
		w.Buf = w.Buf[:at+4+int(headLens[v])]
		return
	}
	w.head('$', int64(num.IntWidth(v)))
	w.Buf = append(num.AppendInt(w.Buf, v), crlf...)
}

// smallIntRoom is enough bytes for the header of a string of up to nine bytes, and an entry of heads.
const smallIntRoom = 4 + 8

// BulkHeader begins a string of n bytes. The caller appends exactly n bytes to Buf and
// then calls BulkEnd: for strings that are put together from parts.
func (w *Writer) BulkHeader(n int) { w.head('$', int64(n)) }

// BulkEnd ends what BulkHeader began.
func (w *Writer) BulkEnd() { w.Buf = append(w.Buf, crlf...) }

// Null appends the absence of a value.
func (w *Writer) Null() {
	if w.Proto3 {
		w.Buf = append(w.Buf, "_\r\n"...)
		return
	}
	w.Buf = append(w.Buf, "$-1\r\n"...)
}

// NullArray appends a null array. In RESP3 this is the same as any other null.
func (w *Writer) NullArray() {
	if w.Proto3 {
		w.Buf = append(w.Buf, "_\r\n"...)
		return
	}
	w.Buf = append(w.Buf, "*-1\r\n"...)
}

// UpgradeNulls rewrites the nulls in Buf[mark:], which must hold RESP2 replies, as RESP3 nulls.
func (w *Writer) UpgradeNulls(mark int) {
	const null = "_\r\n"
	if w.Overflowed {
		return
	}
	in, out := w.Buf[mark:], w.Buf[:mark] // out never overtakes in
	for len(in) > 0 {
		size := bytes.IndexByte(in, '\n') + 1
		switch head := in[:size]; {
		case string(head) == "$-1\r\n" || string(head) == "*-1\r\n":
			out = append(out, null...)
			in = in[size:]
			continue
		case head[0] == '$':
			n, _ := num.ParseInt(head[1 : size-len(crlf)])
			size += int(n) + len(crlf)
		}
		out = append(out, in[:size]...)
		in = in[size:]
	}
	w.Buf = out
}

// CutBulk returns the string that a Writer has put at the start of b, and what follows it.
func CutBulk(b []byte) (text, rest []byte) {
	head, rest, _ := bytes.Cut(b, []byte(crlf))
	n, _ := num.ParseInt(head[1:])
	return rest[:n], rest[int(n)+len(crlf):]
}

// Array begins an array: the n replies appended next are its elements.
func (w *Writer) Array(n int) { w.head('*', int64(n)) }

// Map begins a map of n pairs: the 2n replies appended next are its keys and values in turn. In version 2 it is
// an array of 2n elements.
func (w *Writer) Map(n int) {
	if w.Proto3 {
		w.head('%', int64(n))
		return
	}
	w.head('*', 2*int64(n))
}

// Set begins a set of n elements. In version 2 it is an array.
func (w *Writer) Set(n int) {
	if w.Proto3 {
		w.head('~', int64(n))
		return
	}
	w.head('*', int64(n))
}

// Push begins a message of n elements that answers no request. In version 2 it is an array.
func (w *Writer) Push(n int) {
	if w.Proto3 {
		w.head('>', int64(n))
		return
	}
	w.head('*', int64(n))
}

// Attribute begins a map of n pairs with metadata about the next reply. It must not be called in RESP2, which has no
// attributes.
func (w *Writer) Attribute(n int) { w.head('|', int64(n)) }

// Bool appends a truth value. In version 2 it is the integer 1 or 0.
func (w *Writer) Bool(v bool) {
	switch {
	case !w.Proto3 && v:
		w.Buf = append(w.Buf, One...)
	case !w.Proto3:
		w.Buf = append(w.Buf, Zero...)
	case v:
		w.Buf = append(w.Buf, "#t\r\n"...)
	default:
		w.Buf = append(w.Buf, "#f\r\n"...)
	}
}

// Double appends a floating-point number. In version 2 it is a string.
func (w *Writer) Double(f float64) {
	var text [num.MaxDoubleLen]byte
	w.number(',', num.AppendDouble(text[:0], f))
}

// DoubleText appends a floating-point number that is already formatted. In RESP2 it is a string.
func (w *Writer) DoubleText(text []byte) { w.number(',', text) }

// BigNumber appends an integer of any size, given as its digits. In version 2 it is a string.
func (w *Writer) BigNumber(digits []byte) { w.number('(', digits) }

func (w *Writer) number(kind byte, text []byte) {
	if !w.Proto3 {
		w.Bulk(text)
		return
	}
	w.Buf = append(append(append(w.Buf, kind), text...), crlf...)
}

// Verbatim appends a text for people; ext is its format in three letters, "txt" or "mkd". In version 2 it is a
// string without the format.
func (w *Writer) Verbatim(ext string, b []byte) {
	if !w.Proto3 {
		w.Bulk(b)
		return
	}
	w.head('=', int64(len(b)+4))
	w.Buf = append(append(append(append(w.Buf, ext[:3]...), ':'), b...), crlf...)
}

// Mark notes the place of an aggregate whose size is known only after its elements: append them, then call one
// of the Patch methods. Marks nest; the last one is patched first.
func (w *Writer) Mark() int {
	w.fits(0) // after an overflow, this cuts Buf back to the length below which it never falls
	return len(w.Buf)
}

// PatchArray makes what was appended since mark an array of n elements.
func (w *Writer) PatchArray(mark, n int) { w.patch(mark, '*', n) }

// PatchBulk turns the bytes that were appended to Buf since mark into a string.
func (w *Writer) PatchBulk(mark int) {
	w.patch(mark, '$', len(w.Buf)-mark)
	w.BulkEnd()
}

// PatchMap makes what was appended since mark a map of n pairs.
func (w *Writer) PatchMap(mark, n int) {
	if w.Proto3 {
		w.patch(mark, '%', n)
		return
	}
	w.patch(mark, '*', 2*n)
}

// PatchSet makes what was appended since mark a set of n elements.
func (w *Writer) PatchSet(mark, n int) {
	if w.Proto3 {
		w.patch(mark, '~', n)
		return
	}
	w.patch(mark, '*', n)
}

// Lengthen adds one to the length of the finished aggregate that begins at mark. The caller appends the element, or the
// pair if the aggregate is a map of RESP3.
func (w *Writer) Lengthen(mark int) {
	if w.Overflowed {
		return
	}
	kind := w.Buf[mark]
	head, _, _ := bytes.Cut(w.Buf[mark:], []byte(crlf))
	n, _ := num.ParseInt(head[1:])
	w.Buf = slices.Delete(w.Buf, mark, mark+len(head)+len(crlf))
	w.patch(mark, kind, int(n)+1)
}

// patch inserts the head of an aggregate at mark.
func (w *Writer) patch(mark int, kind byte, n int) {
	end := len(w.Buf)
	w.head(kind, int64(n)) // grows Buf by what the head needs
	if w.Overflowed {
		return
	}
	size := len(w.Buf) - end
	var head [num.MaxIntLen + 3]byte
	copy(head[:], w.Buf[end:])
	copy(w.Buf[mark+size:], w.Buf[mark:end])
	copy(w.Buf[mark:], head[:size])
}
