package array

import (
	"bytes"
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
)

// Values of the flag that follows the element count in a saved array.
const (
	withoutCursor = 0
	withCursor    = 1
)

// load reads an array; see rdb.Array. The indexes may come in any order.
func load(r *rdb.ModuleReader, b value.Builder) {
	a := New(b.Heap())
	n := r.Uint()
	if n == 0 {
		r.Corruptf("Array without elements")
	}
	switch flag := r.Uint(); flag {
	case withoutCursor:
	case withCursor:
		a.SetNext(readIndex(r) + 1)
	default:
		r.Corruptf("Invalid cursor flag %d of an array", flag)
	}

	batch := batch{array: a, elements: make([]Element, 0, min(n, maxElements))}
	for ; n > 0 && r.Err() == nil; n-- {
		e := Element{readIndex(r), readValue(r)}
		if r.Err() == nil && !batch.add(e) {
			r.Corruptf("Duplicate array index")
		}
	}
	batch.flush()
	value.FinishLoad(r, b, value.KindArray, a.root)
}

// batch gathers elements with rising indexes, because whole chunks are much quicker to build.
type batch struct {
	array    Array
	elements []Element
	texts    []byte // backing storage for the values in elements
	end      uint64 // the highest index so far, plus 1
}

// add copies e, and reports whether its index is new.
func (b *batch) add(e Element) (added bool) {
	rises := e.Index >= b.end
	b.end = max(b.end, e.Index+1)
	if !rises || len(e.Value.Bytes()) > maxBytes {
		b.flush()
		return b.array.Set(e.Index, e.Value)
	}
	if len(b.elements) == maxElements {
		b.flush()
	}
	if !e.Value.IsInt {
		start := len(b.texts)
		b.texts = append(b.texts, e.Value.Bytes()...)
		e.Value = listpack.TextEntry(b.texts[start:])
	}
	b.elements = append(b.elements, e)
	return true
}

func (b *batch) flush() {
	b.array.extend(b.elements)
	b.elements, b.texts = b.elements[:0], b.texts[:0]
}

func readIndex(r *rdb.ModuleReader) uint64 {
	index := r.Uint()
	if index > MaxIndex {
		r.Corruptf("Invalid array index %d", index)
	}
	return index
}

// readValue returns a view that is valid until the next read.
func readValue(r *rdb.ModuleReader) (v Value) {
	switch form := r.Uint(); form {
	case rdb.ArrayString, rdb.ArrayShortString:
		v = listpack.TextEntry(r.String())
	case rdb.ArrayInteger:
		v = Value{Int: int64(r.Bits()), IsInt: true}
	case rdb.ArrayDouble:
		v = listpack.TextEntry(AppendDouble(nil, math.Float64frombits(r.Bits())))
	default:
		r.Corruptf("Unknown form %d of an array element", form)
	}
	if len(v.Bytes()) > MaxValue {
		r.Corruptf("Array element of %d bytes is too long", len(v.Bytes()))
	}
	return v
}

// AppendDouble appends the text of an element that Redis holds as the double f. A whole number ends in ".0".
func AppendDouble(dst []byte, f float64) []byte {
	start := len(dst)
	dst = num.AppendDouble(dst, f)
	if onlyDigits := len(bytes.TrimLeft(dst[start:], "-0123456789")) == 0; onlyDigits {
		dst = append(dst, ".0"...)
	}
	return dst
}
