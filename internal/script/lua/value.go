package lua

import (
	"fmt"
	"math"
	"math/bits"
	"strconv"
	"strings"
	"sync/atomic"

	"sigrun/internal/script/lua/syntax"
)

// Kind is the type of a value.
type Kind uint8

// The types of Lua.
const (
	KindNil Kind = iota
	KindBool
	KindNumber
	KindString
	KindTable
	KindFunction
	KindUserdata
	KindThread
)

var kindNames = [...]string{"nil", "boolean", "number", "string", "table", "function", "userdata", "thread"}

// object is what a Value points to. It holds a string directly. Tables, functions and coroutines embed their object,
// which points back to them.
type object struct {
	kind      Kind
	hashed    bool
	transient bool   // a later run may reuse the object for another string; see recycle.go
	hash      uint32 // valid if hashed: the hash of s, or a non-string's identity
	s         string
	table     *Table // the table, or the metatable of a userdata
	fn        *Function
	co        *Coroutine
}

var (
	numberObject = object{kind: KindNumber}
	boolObject   = object{kind: KindBool}
)

// Value is any Lua value. The zero Value is nil.
type Value struct {
	o *object // nil for nil; numbers and booleans share one object each
	n float64 // a number; a boolean as 0 or 1
}

// Nil is the value nil.
var Nil = Value{}

// Number makes a number.
func Number(n float64) Value { return Value{&numberObject, n} }

// setNumber is *v = Number(n), but stores no pointer if v holds a number already.
func (v *Value) setNumber(n float64) {
	v.n = n
	if v.o != &numberObject {
		v.o = &numberObject
	}
}

// Bool makes a boolean.
func Bool(b bool) Value {
	if b {
		return Value{&boolObject, 1}
	}
	return Value{&boolObject, 0}
}

// String makes a string. It is not counted against the memory limit; see Thread.NewString.
func String(s string) Value { return Value{o: &object{kind: KindString, s: s}} }

// Constant makes a string that several States may use at the same time.
func Constant(s string) Value {
	v := String(s)
	v.o.stringHash()
	return v
}

// Null is the userdata that holds C's null pointer. Scripts know it as cjson.null.
var Null = Value{o: &object{kind: KindUserdata, hashed: true}}

// String returns the name that Lua's type function gives.
func (k Kind) String() string { return kindNames[k] }

// Kind returns the type of v.
func (v Value) Kind() Kind {
	if v.o == nil {
		return KindNil
	}
	return v.o.kind
}

// TypeName returns the type as Lua's type does.
func (v Value) TypeName() string { return v.Kind().String() }

// IsNil reports whether v is nil.
func (v Value) IsNil() bool { return v.o == nil }

// IsNumber reports whether v is a number, not a string that looks like one.
func (v Value) IsNumber() bool { return v.o == &numberObject }

// IsString reports whether v is a string.
func (v Value) IsString() bool { return v.o != nil && v.o.kind == KindString }

// IsBool reports whether v is a boolean.
func (v Value) IsBool() bool { return v.o == &boolObject }

// IsFunction reports whether v is a function.
func (v Value) IsFunction() bool { return v.o != nil && v.o.kind == KindFunction }

// IsNative reports whether v is a function written in Go.
func (v Value) IsNative() bool { return v.IsFunction() && v.o.fn.native != nil }

// Truth is false for nil and false.
func (v Value) Truth() bool { return v.o != nil && (v.o != &boolObject || v.n != 0) }

// Num returns the number in v, which must be one.
func (v Value) Num() float64 { return v.n }

// Str returns the string in v, or "" if it is none. It is valid for as long as v is; see State.Recycle.
func (v Value) Str() string {
	if v.o == nil {
		return ""
	}
	return v.o.s
}

// Table returns the table in v, or nil.
func (v Value) Table() *Table {
	if v.o == nil || v.o.kind != KindTable {
		return nil
	}
	return v.o.table
}

// ToNumber converts v as arithmetic does: numbers, and strings that hold one.
func (v Value) ToNumber() (float64, bool) {
	switch v.Kind() {
	case KindNumber:
		return v.n, true
	case KindString:
		return syntax.ParseNumber(v.o.s)
	}
	return 0, false
}

// ToText converts v as concatenation does: strings, and numbers as %.14g.
func (v Value) ToText() (string, bool) {
	switch v.Kind() {
	case KindString:
		return v.o.s, true
	case KindNumber:
		return FormatNumber(v.n), true
	}
	return "", false
}

// AppendText appends what ToText returns for v, a string or a number.
func (v Value) AppendText(dst []byte) []byte {
	if v.IsNumber() {
		return AppendNumber(dst, v.n, 14)
	}
	return append(dst, v.o.s...)
}

// String converts v as tostring does, without metamethods.
func (v Value) String() string {
	if s, ok := v.ToText(); ok {
		return s
	}
	switch {
	case v.IsNil():
		return "nil"
	case v.IsBool():
		return strconv.FormatBool(v.Truth())
	case v == Null:
		return "userdata: (nil)"
	}
	return fmt.Sprintf("%s: %p", v.TypeName(), v.o)
}

// RawEqual compares without metamethods.
func RawEqual(a, b Value) bool {
	if a.o == b.o {
		return a.n == b.n
	}
	return a.o != nil && b.o != nil && a.o.kind == KindString && b.o.kind == KindString && a.o.s == b.o.s
}

// hashString is MurmurHash3 (Austin Appleby, x86, 32 bits) seeded with the length, as
// Valkey's Lua has it: it decides the order of pairs.
func hashString(s string) uint32 {
	h, n := uint32(len(s)), uint32(len(s))
	for ; len(s) >= 4; s = s[4:] {
		h ^= murmurBlock(uint32(s[0]) | uint32(s[1])<<8 | uint32(s[2])<<16 | uint32(s[3])<<24)
		h = bits.RotateLeft32(h, 13)*5 + 0xe6546b64
	}
	var tail uint32
	for i := len(s) - 1; i >= 0; i-- {
		tail = tail<<8 | uint32(s[i])
	}
	h ^= murmurBlock(tail) ^ n
	h = (h ^ h>>16) * 0x85ebca6b
	h = (h ^ h>>13) * 0xc2b2ae35
	return h ^ h>>16
}

func murmurBlock(k uint32) uint32 { return bits.RotateLeft32(k*0xcc9e2d51, 15) * 0x1b873593 }

func (o *object) stringHash() uint32 {
	if !o.hashed {
		o.hash, o.hashed = hashString(o.s), true
	}
	return o.hash
}

// Native is a function of the host. Its arguments are valid until it calls into Lua or returns; its results are copied
// by the caller at once. It raises errors with Thread.Raise and Thread.Errorf.
type Native func(t *Thread, args []Value) []Value

// Function is a closure over Lua code or a native function.
type Function struct {
	self      object
	proto     *proto
	up        []*cell
	native    Native
	statement Native       // takes the place of native if the caller drops the results
	env       *Table       // table for global names; nil for the globals of the State
	caches    []fieldCache // the chunk's inline caches, shared with nested closures
}

// cell holds a local variable that a closure has captured.
type cell struct{ v Value }

// NewNative makes a function of fn. It is not counted, and fn must hold no Value; see Thread.NewFunction.
func NewNative(fn Native) Value {
	f := &Function{native: fn, statement: fn}
	f.self = object{kind: KindFunction, fn: f, hashed: true, hash: newIdentity()}
	return Value{o: &f.self}
}

// NewNativePair makes a native function with two implementations. statement runs in place of fn when the call's results
// are discarded. It must have the same effects, but need not build results.
func NewNativePair(fn, statement Native) Value {
	v := NewNative(fn)
	v.o.fn.statement = statement
	return v
}

// identities generates the hashes of table keys that compare by identity: all but numbers, strings and booleans.
var identities atomic.Uint32

func newIdentity() uint32 { return identities.Add(2654435761) }

// nth returns a value of a list, counted from 0, or nil beyond its end.
func nth(vs []Value, i int) Value {
	if i < len(vs) {
		return vs[i]
	}
	return Nil
}

func first(vs []Value) Value { return nth(vs, 0) }

// CString is what C code sees of s: the part before the first zero byte.
func CString(s string) string {
	s, _, _ = strings.Cut(s, "\x00")
	return s
}

// maxNumberText is more than any number takes as a text, in bytes.
const maxNumberText = 32

// FormatNumber writes a number as Lua's tostring does, %.14g.
func FormatNumber(n float64) string {
	var b [maxNumberText]byte
	return string(AppendNumber(b[:0], n, 14))
}

// AppendNumber writes n as C's %.<precision>g.
func AppendNumber(dst []byte, n float64, precision int) []byte {
	switch {
	case n != n:
		if math.Signbit(n) {
			return append(dst, "-nan"...)
		}
		return append(dst, "nan"...)
	case math.IsInf(n, 1):
		return append(dst, "inf"...)
	case math.IsInf(n, -1):
		return append(dst, "-inf"...)
	case n == math.Trunc(n) && math.Abs(n) < 1e14 && precision >= 14 && (n != 0 || !math.Signbit(n)):
		return strconv.AppendInt(dst, int64(n), 10)
	}
	return strconv.AppendFloat(dst, n, 'g', precision, 64)
}
