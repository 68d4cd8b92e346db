package array

import (
	"slices"

	"sigrun/internal/ds/listpack"
	"sigrun/internal/sys/offheap"
)

// A chunk is a listpack in one of two forms:
//
//	dense    -1 value value value …               consecutive indexes
//	sparse   0 value offset value offset value …  an offset counts from the first index, modulo 2^64
//
// Finding an index means walking the entries, and changing a value moves the bytes behind it. So both are limited.
// A value that is too long for the limit has a chunk to itself.
const (
	denseMark   = -1
	maxElements = 64              // elements per dense chunk; a sparse chunk holds half as many
	maxEntries  = 1 + maxElements // listpack entries per chunk
	maxBytes    = 2048            // size limit of a chunk with more than one element
)

// Element is a value with its index.
type Element struct {
	Index uint64
	Value Value
}

// chunk is a view of a chunk, or a copy on the Go heap.
type chunk struct {
	first uint64      // the index of its first element
	block offheap.Ref // 0 for a copy
	pack  []byte
}

// dense reports whether c is in the dense form. The first entry of the other form is the integer 0, a zero byte.
func (c chunk) dense() bool { return c.pack[listpack.HeaderSize] != 0 }

// firstValue is the position of the first element's value.
func (c chunk) firstValue() listpack.Pos { return listpack.Skip(c.pack, listpack.HeaderSize, 1) }

// count is the number of elements.
func (c chunk) count() int {
	if c.dense() {
		return listpack.Len(c.pack) - 1
	}
	return listpack.Len(c.pack) / 2
}

// last is the index of the last element.
func (c chunk) last() uint64 {
	if c.dense() {
		return c.first + uint64(c.count()-1)
	}
	offset, _ := listpack.GetInt(c.pack, listpack.Prev(c.pack, listpack.Last(c.pack)))
	return c.first + uint64(offset)
}

// find returns the position of the value at index, which is not below c.first. If there is none, it returns the
// position of the next element, or End.
func (c chunk) find(index uint64) (p listpack.Pos, found bool) {
	want := index - c.first
	if c.dense() {
		if want >= uint64(c.count()) {
			return listpack.End, false
		}
		return listpack.Seek(c.pack, 1+int(want)), true
	}
	for p = listpack.HeaderSize; p != listpack.End; {
		offset, valueAt := listpack.GetInt(c.pack, p)
		if uint64(offset) == want {
			return valueAt, true
		}
		if uint64(offset) > want {
			break
		}
		p = listpack.Skip(c.pack, valueAt, 1)
	}
	return p, false
}

// startOf returns the position of the first entry of the first element at or after index, or End. The index is above
// c.first.
func (c chunk) startOf(index uint64) listpack.Pos {
	p, found := c.find(index)
	if found && !c.dense() {
		return listpack.Prev(c.pack, p)
	}
	return p
}

// appendElements appends all elements in order. Their texts are views of the chunk.
func (c chunk) appendElements(dst []Element) []Element {
	from, dense := len(dst), c.dense()
	dst = slices.Grow(dst, c.count())[:from+c.count()]
	p := c.firstValue()
	for i := range dst[from:] {
		offset := int64(i)
		if !dense && i > 0 {
			offset, p = listpack.GetInt(c.pack, p)
		}
		e := &dst[from+i]
		e.Index = c.first + uint64(offset)
		e.Value, p = listpack.GetNext(c.pack, p)
	}
	return dst
}

// fills reports whether c exceeds 1/n of the entry limit or the byte limit of a chunk.
func (c chunk) fills(n int) bool {
	return listpack.Len(c.pack) > maxEntries/n || len(c.pack) > maxBytes/n
}

func itemOf(v Value) listpack.Item {
	if v.IsInt {
		return listpack.ItemOfInt(v.Int)
	}
	return listpack.ItemOf(v.Bytes())
}

func consecutive(elements []Element) bool {
	return elements[len(elements)-1].Index-elements[0].Index == uint64(len(elements)-1)
}

// measure returns the bytes of a chunk of these elements, and whether it would be within the limits.
func measure(elements []Element) (size int, fits bool) {
	dense := consecutive(elements)
	size, entries := listpack.EmptySize, 2*len(elements)
	if dense {
		size += listpack.IntSize(denseMark)
		entries = 1 + len(elements)
	}
	for _, e := range elements {
		item := itemOf(e.Value)
		size += item.Size()
		if !dense {
			size += listpack.IntSize(int64(e.Index - elements[0].Index))
		}
	}
	return size, len(elements) == 1 || entries <= maxEntries && size <= maxBytes
}

// encode writes a chunk into block, which has the size that measure returns.
func encode(block []byte, elements []Element) {
	w := listpack.Write(listpack.AppendEmpty(block[:0]))
	dense := consecutive(elements)
	if dense {
		w.Int(denseMark)
	}
	for _, e := range elements {
		if !dense {
			w.Int(int64(e.Index - elements[0].Index))
		}
		if e.Value.IsInt {
			w.Int(e.Value.Int)
		} else {
			w.Text(e.Value.Bytes())
		}
	}
	w.Close()
}
