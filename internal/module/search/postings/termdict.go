package postings

import (
	"encoding/binary"
	"iter"
	"unsafe"

	"sigrun/internal/ds/btree"
	"sigrun/internal/ds/dict"
	"sigrun/internal/sys/offheap"
)

// Term is an entry of a Lexicon. It lies off the heap and never moves.
type Term struct {
	List
	StemCache, Slot uint32 // for the owner; 0 at first
}

// TermDict finds terms by their text and lists them in byte order. It is empty when zero.
type TermDict struct {
	table dict.Dict
	order btree.Tree
}

const termSize = int(unsafe.Sizeof(Term{}))

// termOf returns the term in the value of a record, which has room to align it.
func termOf(rec dict.Rec) *Term {
	p := unsafe.Pointer(unsafe.SliceData(rec.Value()))
	return (*Term)(unsafe.Add(p, -uintptr(p)&7))
}

// orderKey is the beginning of text, so that the tree seldom has to read a record.
func orderKey(text []byte) uint64 {
	var head [8]byte
	copy(head[1:], text)
	return binary.BigEndian.Uint64(head[:])
}

// Len is the number of terms.
func (x *TermDict) Len() int { return x.table.Len() }

// Find returns the term with that text, or nil.
func (x *TermDict) Find(h *offheap.Heap, text []byte) *Term {
	var p dict.Pos
	if !x.table.Find(h, dict.Hash(text), text, &p) {
		return nil
	}
	return termOf(dict.At(h, p.Ref()))
}

// Intern is Find, but adds a term that is missing.
func (x *TermDict) Intern(h *offheap.Heap, text []byte) *Term {
	if t := x.Find(h, text); t != nil {
		return t
	}
	shape := dict.Shape{Kind: dict.KindRaw, Len: termSize, Expiry: -1}
	shape.Len += -shape.Size(len(text)) & 7
	r, value := dict.NewRecord(h, offheap.Values, shape, text)
	clear(value)
	x.table.Insert(h, dict.Hash(text), r)
	x.order.Insert(h, orderKey(text), r)
	return termOf(dict.At(h, r))
}

// Delete frees the term with that text, which must exist, and its list.
func (x *TermDict) Delete(h *offheap.Heap, text []byte) {
	var p dict.Pos
	x.table.Find(h, dict.Hash(text), text, &p)
	r := p.Ref()
	termOf(dict.At(h, r)).Free(h)
	x.order.Delete(h, orderKey(text), r)
	x.table.Delete(h, &p)
	h.Free(r, offheap.Values)
	if x.Len() == 0 {
		x.table.Clear(h)
	}
}

// From lists the terms from text on, with views of their texts. No term may come or go meanwhile.
func (x *TermDict) From(h *offheap.Heap, text []byte) iter.Seq2[[]byte, *Term] {
	return func(yield func([]byte, *Term) bool) {
		var c btree.Cursor
		var refs [16]offheap.Ref
		c.Seek(h, &x.order, x.order.Rank(h, orderKey(text), text))
		for n := len(refs); n == len(refs); {
			n = c.Forward(h, refs[:])
			for _, r := range refs[:n] {
				if rec := dict.At(h, r); !yield(rec.Key(), termOf(rec)) {
					return
				}
			}
		}
	}
}

// First returns the first term from text on, or nil.
func (x *TermDict) First(h *offheap.Heap, text []byte) ([]byte, *Term) {
	for text, t := range x.From(h, text) {
		return text, t
	}
	return nil, nil
}
