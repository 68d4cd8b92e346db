package jsondoc

import (
	"bytes"
	"iter"
	"math"

	"sigrun/internal/sys/offheap"
)

// Kind is the type of a value.
type Kind uint8

// The kinds. An integer above the range of int64 counts as a Float. Up to 2^64-1, it still
// prints exactly.
const (
	String Kind = iota
	Null
	Bool
	Int
	Float
	Array
	Object
)

var kindNames = [...]string{
	String: "string", Null: "null", Bool: "boolean", Int: "integer", Float: "number", Array: "array", Object: "object",
}

// String is the name that JSON.TYPE uses.
func (k Kind) String() string { return kindNames[k] }

// IsNumber reports whether k is Int or Float.
func (k Kind) IsNumber() bool { return k == Int || k == Float }

// IsContainer reports whether k is Array or Object.
func (k Kind) IsContainer() bool { return k >= Array }

// Value is a view of a JSON value. It is valid until its document changes or its Parser is
// reset, and so are the views that its methods return.
type Value struct {
	item  []byte
	space *offheap.Space // nil if the value is in no Doc
}

// Place says where a value is in its document: its position in each array or object, from
// the root down.
type Place []int32

// Kind is the type of v.
func (v Value) Kind() Kind { return tags[v.item[0]].kind }

// TypeName is what JSON.TYPE calls v.
func (v Value) TypeName() string {
	if v.item[0] == tagUint64 {
		return Int.String()
	}
	return v.Kind().String()
}

// Bool reports whether v is true.
func (v Value) Bool() bool { return v.item[0] == tagTrue }

// Int is the value of an Int.
func (v Value) Int() int64 {
	switch b := v.item[1:]; v.item[0] {
	case tagInt8:
		return int64(int8(b[0]))
	case tagInt16:
		return int64(int16(le.Uint16(b)))
	case tagInt32:
		return int64(int32(le.Uint32(b)))
	default:
		return int64(le.Uint64(b))
	}
}

// Float is the value of a Float or an Int.
func (v Value) Float() float64 {
	switch b := v.item[1:]; v.item[0] {
	case tagFloat32:
		return float64(math.Float32frombits(le.Uint32(b)))
	case tagFloat64:
		return math.Float64frombits(le.Uint64(b))
	case tagUint64:
		return float64(le.Uint64(b))
	}
	return float64(v.Int())
}

// Bytes is the content of a String in UTF-8.
func (v Value) Bytes() []byte {
	switch v.item[0] {
	case tagString32:
		return v.item[stringHead:]
	case tagBlob:
		return v.space.Bytes(link(v.item).ref(), link(v.item).count())
	}
	return v.item[1:]
}

// Len counts the elements of an Array, the members of an Object or the bytes of a String.
// It is 0 for other kinds.
func (v Value) Len() int {
	switch v.Kind() {
	case String:
		return len(v.Bytes())
	case Object:
		return v.items() / 2
	}
	return v.items()
}

// items is the number of items in the run of v.
func (v Value) items() int {
	switch v.item[0] {
	case tagArray8, tagObject8:
		return int(v.item[2])
	case tagArray32, tagObject32:
		return int(le.Uint32(v.item[5:]))
	case tagTree, tagTable:
		return v.tree().count()
	}
	return 0
}

// inline reports whether a container holds its run itself.
func (v Value) inline() bool { return v.item[0] > tagTable }

// run is the run of an inline container.
func (v Value) run() []byte { return v.item[tags[v.item[0]].head:] }

// tree holds the run of a container that is not inline.
func (v Value) tree() link {
	if v.item[0] == tagTable {
		return v.item[1 : 1+linkSize]
	}
	return v.item
}

// from returns the items of a container from number i on, as far as they are contiguous.
func (v Value) from(i int) []byte {
	if v.inline() {
		run := v.run()
		return run[offsetOf(run, i):]
	}
	return v.tree().from(v.space, i)
}

// first is the first item of a run of v's document.
func (v Value) first(run []byte) Value { return Value{run[:sizeOf(run)], v.space} }

// slot is the number of the item that holds element or member i.
func (v Value) slot(i int) int {
	if v.Kind() == Object {
		return 2*i + 1
	}
	return i
}

// Child is element i of an Array, or the value of member i of an Object, for 0 ≤ i < Len.
func (v Value) Child(i int) Value { return v.first(v.from(v.slot(i))) }

// Name is the name of member i of an Object, for 0 ≤ i < Len.
func (v Value) Name(i int) []byte { return v.first(v.from(2 * i)).Bytes() }

// At is the value at an existing place below v.
func (v Value) At(p Place) Value {
	for _, i := range p {
		v = v.Child(int(i))
	}
	return v
}

// Find returns a member's value and position. The position is -1 if v has no such member.
func (v Value) Find(name []byte) (Value, int) {
	switch v.item[0] {
	case tagTable:
		return v.lookUp(name)
	case tagObject8, tagObject32:
		for i, run := 0, v.run(); len(run) > 0; i++ {
			own := v.first(run)
			run = run[len(own.item):]
			if bytes.Equal(own.Bytes(), name) {
				return v.first(run), i
			}
			run = run[sizeOf(run):]
		}
	}
	return Value{}, -1
}

// Member is Find without the position.
func (v Value) Member(name []byte) (Value, bool) {
	member, i := v.Find(name)
	return member, i >= 0
}

// Cursor reads a container in order. In an Object, names and values alternate.
type Cursor struct {
	of        Value
	run       []byte
	next, end int
}

// Cursor returns a cursor that skips the first n items. For a scalar it is at its end.
func (v Value) Cursor(n int) Cursor { return Cursor{of: v, next: n, end: v.items()} }

// More reports whether Next may be called.
func (c *Cursor) More() bool { return c.next < c.end }

// Next returns the next item.
func (c *Cursor) Next() Value {
	if len(c.run) == 0 {
		c.run = c.of.from(c.next)
	}
	n := sizeOf(c.run)
	item := c.run[:n]
	c.run, c.next = c.run[n:], c.next+1
	return Value{item, c.of.space}
}

// Elements yields the elements of an Array or the values of an Object.
func (v Value) Elements() iter.Seq[Value] {
	return func(yield func(Value) bool) {
		for c := v.Cursor(0); c.More(); {
			if v.Kind() == Object {
				c.Next()
			}
			if !yield(c.Next()) {
				return
			}
		}
	}
}

// Members yields the names and values of an Object.
func (v Value) Members() iter.Seq2[[]byte, Value] {
	return func(yield func([]byte, Value) bool) {
		for c := v.Cursor(0); v.Kind() == Object && c.More(); {
			if !yield(c.Next().Bytes(), c.Next()) {
				return
			}
		}
	}
}

// Depth is how many containers are nested in v, itself included.
func (v Value) Depth() (depth int) {
	if !v.Kind().IsContainer() {
		return 0
	}
	for e := range v.Elements() {
		depth = max(depth, e.Depth())
	}
	return depth + 1
}

// Descendants is how many values v contains, at any depth.
func (v Value) Descendants() (n int) {
	for child := range v.Elements() {
		n += 1 + child.Descendants()
	}
	return n
}

// Size is the number of bytes that v takes, with everything that it links to.
func (v Value) Size() int {
	if v.space == nil {
		return len(v.item)
	}
	return deepSize(v.space, v.item)
}

func deepSize(s *offheap.Space, run []byte) int {
	size := len(run)
	for l := range linksIn(run) {
		if l[0] == tagBlob {
			size += l.count()
		}
		size += deepSize(s, l.run(s))
	}
	return size
}

// Equal reports whether v and w have the same kind and content. The order of members does
// not matter; 3 and 3.0 differ.
func (v Value) Equal(w Value) bool {
	if v.Kind() != w.Kind() || v.items() != w.items() {
		return false
	}
	switch v.Kind() {
	case String:
		return bytes.Equal(v.Bytes(), w.Bytes())
	case Float:
		return v.Float() == w.Float()
	case Array:
		for a, b := v.Cursor(0), w.Cursor(0); a.More(); {
			if !a.Next().Equal(b.Next()) {
				return false
			}
		}
		return true
	case Object:
		if v.inline() { // search in the one that has an index, if any
			v, w = w, v
		}
		for name, a := range w.Members() {
			if b, ok := v.Member(name); !ok || !a.Equal(b) {
				return false
			}
		}
		return true
	}
	return bytes.Equal(v.item, w.item)
}
