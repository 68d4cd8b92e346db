package jsondoc

import (
	"bytes"
	"math"

	"sigrun/internal/sys/offheap"
)

// Kind is the type of a value.
type Kind uint8

// The kinds. An integer above the range of int64 counts as a Float, but up to 2^64-1 it still prints exactly.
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
	String: "string",
	Null:   "null",
	Bool:   "boolean",
	Int:    "integer",
	Float:  "number",
	Array:  "array",
	Object: "object",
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
	space *offheap.Space // resolves links; nil for a value of a Parser, which has none
}

// Place says where a value is in its document: its position in each array or object, from the root down. The root
// has the empty Place.
type Place []int32

// Kind is the type of v.
func (v Value) Kind() Kind { return tags[v.item[0]].kind }

// TypeName is what JSON.TYPE calls v. Unlike Kind, it counts a uint64 as an integer.
func (v Value) TypeName() string {
	if v.IsInteger() {
		return Int.String()
	}
	return v.Kind().String()
}

// Bool reports whether v is true.
func (v Value) Bool() bool { return v.item[0] == tagTrue }

// Int is the value of an Int.
func (v Value) Int() int64 {
	b := v.item[1:]
	switch v.item[0] {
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
	b := v.item[1:]
	switch v.item[0] {
	case tagFloat32:
		return float64(math.Float32frombits(le.Uint32(b)))
	case tagFloat64:
		return math.Float64frombits(le.Uint64(b))
	case tagUint64:
		return float64(le.Uint64(b))
	case tagFP16, tagBF16, tagFP32:
		return v.Precision().decode(b)
	}
	return float64(v.Int())
}

// Bytes is a view of the content of a String, in UTF-8.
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

// items is the number of items in the run of a container, and 0 for a scalar.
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

// inline reports whether a container holds its run in its own item, and not in a tree.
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

// itemsFrom returns the items of a container from number i on, as far as they are contiguous in memory.
func (v Value) itemsFrom(i int) []byte {
	if v.inline() {
		run := v.run()
		return run[offsetOf(run, i):]
	}
	return v.tree().itemsFrom(v.space, i)
}

// firstOf returns the first item of a run that belongs to the same document as v.
func (v Value) firstOf(run []byte) Value { return Value{run[:itemSize(run)], v.space} }

// itemIndex is the number of the item that holds element i, or the value of member i.
func (v Value) itemIndex(i int) int {
	if v.Kind() == Object {
		return 2*i + 1
	}
	return i
}

// Child is element i of an Array, or the value of member i of an Object, for 0 ≤ i < Len.
func (v Value) Child(i int) Value {
	run := v.itemsFrom(v.itemIndex(i))
	return v.firstOf(run)
}

// Name is the name of member i of an Object, for 0 ≤ i < Len.
func (v Value) Name(i int) []byte {
	run := v.itemsFrom(2 * i)
	return v.firstOf(run).Bytes()
}

// At is the value at an existing place below v.
func (v Value) At(p Place) Value {
	for _, i := range p {
		v = v.Child(int(i))
	}
	return v
}

// Find returns a member's value and position. The position is -1 if v has no such member, or is no Object.
func (v Value) Find(name []byte) (Value, int) {
	switch v.item[0] {
	case tagTable:
		return v.findInTable(name)
	case tagObject8, tagObject32:
		run := v.run()
		for i := 0; len(run) > 0; i++ {
			candidate := v.firstOf(run)
			run = run[len(candidate.item):]
			if bytes.Equal(candidate.Bytes(), name) {
				return v.firstOf(run), i
			}
			run = run[itemSize(run):] // skip the value
		}
	}
	return Value{}, -1
}

// Member returns the value of the named member. It returns false if v has no such member or is not an Object.
func (v Value) Member(name []byte) (Value, bool) {
	member, i := v.Find(name)
	return member, i >= 0
}

// Depth is how many containers are nested in v, itself included. It is 0 for a scalar.
func (v Value) Depth() (depth int) {
	if !v.Kind().IsContainer() {
		return 0
	}
	for child := range v.Elements() {
		depth = max(depth, child.Depth())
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
		return v.CompareNumber(w) == 0
	case Array:
		a, b := v.Cursor(0), w.Cursor(0)
		for a.More() {
			if !a.Next().Equal(b.Next()) {
				return false
			}
		}
		return true
	case Object:
		if v.inline() { // look names up in the object that has an index, if either does
			v, w = w, v
		}
		for name, a := range w.Members() {
			b, ok := v.Member(name)
			if !ok || !a.Equal(b) {
				return false
			}
		}
		return true
	}
	return bytes.Equal(v.item, w.item) // each Null, Bool and Int has one encoding
}

// StoredSize estimates how many bytes a value of a Parser takes in a Doc, where large objects get an index.
func (v Value) StoredSize() int {
	size := v.Size()
	if size <= maxInline || !v.Kind().IsContainer() {
		return size
	}

	for child := range v.Elements() {
		size += child.StoredSize() - child.Size()
	}
	if v.Kind() == Object {
		size += keySize * v.Len()
	}
	return size
}
