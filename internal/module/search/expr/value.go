// Package expr is the expression language of Redis Search, for the steps APPLY and FILTER
// of an aggregation and for the FILTER of an index. An expression is compiled once, and then
// evaluated over rows of values. Errors have the words of Redis Search.
package expr

import (
	"cmp"
	"encoding/binary"
	"math"
	"strconv"
	"strings"

	"sigrun/internal/base/num"
)

// Kind is the type of a value.
type Kind uint8

// The kinds, with the numbers that errors show.
const (
	KindMissing Kind = 0 // a row lacks the property
	KindNumber  Kind = 1
	KindString  Kind = 3
	KindNull    Kind = 4
	KindList    Kind = 6
	KindMap     Kind = 9
)

// Value is immutable. The zero Value is of KindMissing. It has four words, which is the most
// that the compiler keeps in registers.
type Value struct {
	number float64
	text   string
	extra  *extra
}

// extra holds the kind of a Value and its rarely used fields. Plain values of one kind share a single extra.
type extra struct {
	kind  Kind
	items []Value
	json  string
	size  int
}

var (
	plainNumber = extra{kind: KindNumber}
	plainString = extra{kind: KindString}
	plainNull   = extra{kind: KindNull}
)

// Number makes a number.
func Number(f float64) Value { return Value{number: f, extra: &plainNumber} }

// String makes a string of any bytes.
func String(s string) Value { return Value{text: s, extra: &plainString} }

// Null makes the value NULL.
func Null() Value { return Value{extra: &plainNull} }

// List makes a list, which keeps items.
func List(items []Value) Value {
	return Value{extra: &extra{kind: KindList, items: items, size: Size(items...)}}
}

// Map makes a map, which keeps pairs: names and values in turn.
func Map(pairs []Value) Value {
	return Value{extra: &extra{kind: KindMap, items: pairs, size: Size(pairs...)}}
}

func boolean(b bool) Value {
	if b {
		return Number(1)
	}
	return Number(0)
}

// WithJSON returns a value that behaves like v in expressions, but that replies show as the given JSON text. v must not
// be a list.
func (v Value) WithJSON(text string) Value {
	v.extra = &extra{kind: v.Kind(), json: text, size: len(text)}
	return v
}

// JSON returns the text attached by WithJSON, or "".
func (v Value) JSON() string {
	if v.extra == nil {
		return ""
	}
	return v.extra.json
}

// Kind is the type of v.
func (v Value) Kind() Kind {
	if v.extra == nil {
		return KindMissing
	}
	return v.extra.kind
}

// Items returns the items of a list or map, and nil for other values. The caller must not change them.
func (v Value) Items() []Value {
	if v.extra == nil {
		return nil
	}
	return v.extra.items
}

// OrNull turns a missing value into NULL.
func (v Value) OrNull() Value {
	if v.extra == nil {
		return Null()
	}
	return v
}

// True reports whether v is a number other than 0, or a string or list that is not empty.
func (v Value) True() bool { return v.number != 0 || v.text != "" || len(v.Items()) > 0 }

// Float returns v as a number, parsing it if it is a string.
func (v Value) Float() (f float64, ok bool) {
	if v.Kind() == KindString {
		return num.ParseBound([]byte(v.text))
	}
	return v.number, v.Kind() == KindNumber
}

// Text is a string, or a number as replies show it. It is "" for other values.
func (v Value) Text() string {
	if v.Kind() == KindNumber {
		return string(AppendNumber(make([]byte, 0, 24), v.number))
	}
	return v.text
}

// AppendNumber appends an integer in full, and any other number like C's %.12g.
func AppendNumber(dst []byte, f float64) []byte {
	switch {
	case math.IsNaN(f):
		return append(dst, "nan"...)
	case math.IsInf(f, 0):
		return num.AppendDouble(dst, f)
	case f == math.Trunc(f) && math.Abs(f) < 1<<63:
		return num.AppendInt(dst, int64(f))
	}
	return strconv.AppendFloat(dst, f, 'g', 12, 64)
}

const valueBytes = 32

// Size is about how many bytes some values take.
func Size(values ...Value) (n int) {
	for i := range values {
		n += valueBytes + len(values[i].text)
		if values[i].extra != nil {
			n += values[i].extra.size
		}
	}
	return n
}

// AppendKey appends a unique, prefix-free encoding of v, for use in a hash table key.
func (v Value) AppendKey(dst []byte) []byte {
	dst = append(dst, byte(v.Kind()))
	if v.Kind() == KindNumber {
		return binary.LittleEndian.AppendUint64(dst, math.Float64bits(v.number+0)) // -0 becomes 0
	}
	dst = binary.AppendUvarint(dst, uint64(len(v.text)+len(v.Items()))) // one of the two is 0
	dst = append(dst, v.text...)
	for _, item := range v.Items() {
		dst = item.AppendKey(dst)
	}
	return dst
}

// Compare orders two values. NULL is the least, and lists are ordered by their first items. A string compared with a
// number is parsed. If that fails, the string is the greater and ok is false.
func Compare(a, b Value) (order int, ok bool) {
	switch {
	case a.Kind() == KindNull || b.Kind() == KindNull:
		aHasValue, bHasValue := boolean(a.Kind() != KindNull), boolean(b.Kind() != KindNull)
		return cmp.Compare(aHasValue.number, bHasValue.number), true
	case a.Kind() == KindNumber || b.Kind() == KindNumber:
		x, okA := a.Float()
		y, okB := b.Float()
		if !okA || !okB {
			return cmp.Compare(a.Kind(), b.Kind()), false
		}
		return cmp.Compare(x, y), true
	case a.Kind() == KindList && b.Kind() == KindList:
		if len(a.Items()) == 0 || len(b.Items()) == 0 {
			return cmp.Compare(len(a.Items()), len(b.Items())), true
		}
		return Compare(a.Items()[0], b.Items()[0])
	}
	return strings.Compare(a.text, b.text), true
}
