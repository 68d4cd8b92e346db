package document

import (
	"math"
	"strconv"

	"sigrun/internal/module/json"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/net/resp"
)

// Kind is the kind of a Value.
type Kind uint8

// The kinds of values.
const (
	Missing Kind = iota
	Number
	Text
	JSON // the text of an array with all matches of a path
)

// Value is a field as results show it. The zero Value is Missing.
type Value struct {
	Kind   Kind
	Null   bool // with Kind Missing: the value is JSON's null
	Nested bool // with Kind Text: Bytes is a serialized JSON array or object
	Number float64
	Bytes  []byte // the content, for the kinds Text and JSON
}

// NumberValue returns a Value of the kind Number.
func NumberValue(f float64) Value { return Value{Kind: Number, Number: f} }

// TextValue returns a Value of the kind Text, which keeps b.
func TextValue(b []byte) Value { return Value{Kind: Text, Bytes: b} }

// OnlyText returns a string, or the only match of a path if that is a string.
func (v Value) OnlyText() (text []byte, ok bool) {
	if v.Kind != JSON {
		return v.Bytes, v.Kind == Text && !v.Nested
	}
	matches, err := new(jsondoc.Parser).Parse(v.Bytes)
	if err != nil || matches.Len() != 1 {
		return nil, false
	}
	for match := range matches.Elements() {
		if match.Kind() == jsondoc.String {
			return match.Bytes(), true
		}
	}
	return nil, false
}

// AppendNumber appends f as results show it: whole numbers in full, and others with that many significant digits.
func AppendNumber(dst []byte, f float64, digits int) []byte {
	switch {
	case math.IsNaN(f):
		return append(dst, "-nan"...)
	case math.IsInf(f, 1):
		return append(dst, "inf"...)
	case math.IsInf(f, -1):
		return append(dst, "-inf"...)
	case f == math.Trunc(f) && math.Abs(f) < 1<<63:
		return strconv.AppendInt(dst, int64(f), 10)
	}
	return strconv.AppendFloat(dst, f, 'g', digits, 64)
}

// replyDigits is the precision of numbers in replies, as in Redis Search.
const replyDigits = 12

// Write writes v as a string, or as nil if it is missing. With expand, numbers and JSON get the types of RESP3.
func (v Value) Write(w *resp.Writer, expand bool) {
	switch {
	case v.Kind == Missing:
		w.Null()
	case v.Kind == Number && expand:
		w.Double(v.Number)
	case v.Kind == Number:
		var buf [32]byte
		w.Bulk(AppendNumber(buf[:0], v.Number, replyDigits))
	case v.Kind == JSON && expand:
		writeExpanded(w, v.Bytes)
	default:
		w.Bulk(v.Bytes)
	}
}

func writeExpanded(w *resp.Writer, text []byte) {
	tree, err := new(jsondoc.Parser).Parse(text)
	if err != nil { // the array around the matches exceeds the nesting limit
		w.Bulk(text)
		return
	}
	writeTree(w, tree)
}

// writeTree writes v with RESP3 types, like the expanded form of JSON.GET, except that booleans are integers.
func writeTree(w *resp.Writer, v jsondoc.Value) {
	switch v.Kind() {
	case jsondoc.Array:
		w.Array(v.Len())
		for element := range v.Elements() {
			writeTree(w, element)
		}
	case jsondoc.Object:
		w.Map(v.Len())
		for name, member := range v.Members() {
			w.Bulk(name)
			writeTree(w, member)
		}
	case jsondoc.Bool:
		w.Int(zeroOrOne(v.Bool()))
	default:
		json.WriteExpanded(w, v)
	}
}

func zeroOrOne(b bool) int64 {
	if b {
		return 1
	}
	return 0
}
