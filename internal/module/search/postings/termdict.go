package postings

import (
	"encoding/binary"
	"iter"
	"unsafe"

	"sigrun/internal/ds/btree"
	"sigrun/internal/ds/dict"
	"sigrun/internal/sys/offheap"
)

// Term is an entry of a TermDict. It lies off the heap and never moves.
type Term struct {
	List
	// StemCache and Slot belong to the analyzer of the index. They are 0 at first.
	StemCache, Slot uint32
}

// TermDict is a term dictionary. A hash table finds a term by its text, and a B+tree lists the terms in byte order.
// Both point to the same records, whose keys are the texts and whose values are the Terms. The zero value is empty.
type TermDict struct {
	table dict.Dict
	order btree.Tree
}

const (
	termSize  = int(unsafe.Sizeof(Term{}))
	termAlign = 8
)

// termOf returns the term in the value of a record, which is padded so that the term can be aligned.
func termOf(rec dict.Rec) *Term {
	value := unsafe.Pointer(unsafe.SliceData(rec.Value()))
	padding := -uintptr(value) & (termAlign - 1)
	return (*Term)(unsafe.Add(value, padding))
}

// orderKey is the first seven bytes of text as a number, so that the tree seldom has to read a record.
func orderKey(text []byte) uint64 {
	var key [8]byte
	copy(key[1:], text)
	return binary.BigEndian.Uint64(key[:])
}

// Len is the number of terms.
func (d *TermDict) Len() int { return d.table.Len() }

// Find returns the term with that text, or nil.
func (d *TermDict) Find(h *offheap.Heap, text []byte) *Term {
	var pos dict.Pos
	if !d.table.Find(h, dict.Hash(text), text, &pos) {
		return nil
	}
	return termOf(dict.At(h, pos.Ref()))
}

// Prefetcher loads what Find will read for several texts, so that their cache misses overlap. The zero value is empty.
type Prefetcher struct {
	buckets [32]unsafe.Pointer
	tags    [32]uint8
	n       int
}

// Full reports whether Add would ignore a further text.
func (p *Prefetcher) Full() bool { return p.n == len(p.buckets) }

// Add starts loading the bucket of a text.
func (p *Prefetcher) Add(h *offheap.Heap, d *TermDict, text []byte) {
	if !p.Full() && d.Len() > 0 {
		p.buckets[p.n], p.tags[p.n] = d.table.Prefetch(h, dict.Hash(text))
		p.n++
	}
}

// Finish starts loading the terms of the texts. Their dictionaries must not have changed since Add.
func (p *Prefetcher) Finish(h *offheap.Heap) {
	for i, bucket := range p.buckets[:p.n] {
		if bucket != nil {
			dict.PrefetchRecord(h.Space(), bucket, p.tags[i])
		}
	}
}

// Intern returns the term with that text, adding it if it is missing.
func (d *TermDict) Intern(h *offheap.Heap, text []byte) *Term {
	if t := d.Find(h, text); t != nil {
		return t
	}

	shape := dict.Shape{Kind: dict.KindRaw, Len: termSize, Expiry: -1}
	padding := -shape.Size(len(text)) & (termAlign - 1)
	shape.Len += padding
	ref, value := dict.NewRecord(h, offheap.Values, shape, text)
	clear(value)

	d.table.Insert(h, dict.Hash(text), ref)
	d.order.Insert(h, orderKey(text), ref)
	return termOf(dict.At(h, ref))
}

// Delete frees the term with that text, which must exist, and its posting list.
func (d *TermDict) Delete(h *offheap.Heap, text []byte) {
	var pos dict.Pos
	d.table.Find(h, dict.Hash(text), text, &pos)
	ref := pos.Ref()

	termOf(dict.At(h, ref)).Free(h)
	d.order.Delete(h, orderKey(text), ref)
	d.table.Delete(h, &pos)
	h.Free(ref, offheap.Values)
	if d.Len() == 0 {
		d.table.Clear(h)
	}
}

// From yields the terms from text on, with views of their texts. No term may be added or deleted meanwhile.
func (d *TermDict) From(h *offheap.Heap, text []byte) iter.Seq2[[]byte, *Term] {
	return func(yield func([]byte, *Term) bool) {
		var cursor btree.Cursor
		rank := d.order.Rank(h, orderKey(text), text)
		cursor.Seek(h, &d.order, rank)

		var batch [16]offheap.Ref
		for n := len(batch); n == len(batch); {
			n = cursor.Forward(h, batch[:])
			for _, ref := range batch[:n] {
				if rec := dict.At(h, ref); !yield(rec.Key(), termOf(rec)) {
					return
				}
			}
		}
	}
}

// First returns the first term from text on and a view of its text, or nil.
func (d *TermDict) First(h *offheap.Heap, text []byte) ([]byte, *Term) {
	for text, t := range d.From(h, text) {
		return text, t
	}
	return nil, nil
}
