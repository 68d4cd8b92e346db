// Package list implements the list type: its two encodings and their conversions, and
// copying, saving, loading and digests.
//
//	kind          word of the record
//	KindListPack  block of a listpack
//	KindList      root block of a quicklist
//
// A listpack that would exceed list-max-listpack-size becomes a quicklist. A quicklist
// that shrinks to one node of half that size becomes a listpack again. OBJECT ENCODING
// shows the conversions, so they must happen at the same points as in Valkey.
//
// Invariants: (1) a stored list is never empty; (2) removing elements keeps the
// encoding until Shrink or a similar method is called.
package list

import (
	"sigrun/internal/datatype/list/quicklist"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// List is a handle to a list value. Grow and any method that modifies the list may change Kind and Word, unless it
// reports that nothing changed. The caller must then write them back to the key's record. A newly created list must be
// stored or freed.
type List struct {
	Heap *offheap.Heap
	Kind dict.Kind
	Word uint64
}

// Element is an element: a text, or an integer that stands for its text. A text is a
// view that is valid until the list's next change, or the next read of any list or stream.
type Element = listpack.Entry

// Reader goes through the elements of a list. It is valid as long as an Element is.
type Reader = quicklist.Reader

// Is reports whether o is a list.
func Is(o value.Object) bool {
	return o.Rec.Kind() == value.KindListPack || o.Rec.Kind() == value.KindList
}

// Of is the list that o holds, which must be one.
func Of(o value.Object) List { return List{Heap: o.Heap, Kind: o.Rec.Kind(), Word: o.Rec.Word()} }

// New returns an empty list. The caller must free it if it stays empty.
func New(h *offheap.Heap) List {
	var room [listpack.EmptySize]byte
	return List{h, value.KindListPack, value.PutPack(h, 0, listpack.AppendEmpty(room[:0]))}
}

// Free frees a list that no record holds.
func (l *List) Free() { value.Discard(l.Heap, l.Kind, l.Word) }

func (l *List) packed() bool { return l.Kind == value.KindListPack }

// pack returns the block of a list in the listpack encoding.
func (l *List) pack() []byte { return value.Pack(l.Heap, l.Word) }

func (l *List) quick() quicklist.List { return quicklist.At(l.Heap, offheap.Ref(l.Word)) }

// Quick returns the list's quicklist. ok is false if the list is a listpack.
func (l *List) Quick() (q quicklist.List, ok bool) { return l.quick(), !l.packed() }

// Len is the number of elements.
func (l *List) Len() int {
	if l.packed() {
		return listpack.Len(l.pack())
	}
	return l.quick().Len()
}

// Read returns a Reader that begins at an index, counted from the end if negative, and
// goes on towards the end, or backwards. If the index is out of range, the Reader is
// empty.
func (l *List) Read(index int, back bool) Reader {
	if l.packed() {
		return quicklist.ReadPack(l.pack(), index, back)
	}
	return l.quick().Read(index, back)
}

// At is the element with an index, counted from the end if negative.
func (l *List) At(index int) (e Element, ok bool) {
	if l.packed() {
		lp := l.pack()
		p := listpack.Seek(lp, index)
		if p == listpack.End {
			return e, false
		}
		return listpack.Get(lp, p), true
	}
	q := l.quick()
	c := q.Seek(index)
	if !c.Valid() {
		return e, false
	}
	return c.Get(), true
}

// End is the first element, or the last one, for a caller that is about to remove it.
func (l *List) End(front bool) Element {
	switch {
	case l.packed() && front:
		return listpack.Get(l.pack(), listpack.HeaderSize)
	case l.packed():
		lp := l.pack()
		return listpack.Get(lp, listpack.Last(lp))
	case front:
		return l.quick().First()
	}
	return l.quick().Last()
}

// Push adds b at the front or the back. b must not point into l. Call Grow with b first.
func (l *List) Push(b []byte, front bool) {
	switch {
	case l.packed():
		it := listpack.ItemOf(b)
		p := listpack.End
		if front {
			p = listpack.HeaderSize
		}
		listpack.Insert(l.room(it.Size()), p, it)
	case front:
		l.quick().PushFront(b)
	default:
		l.quick().PushBack(b)
	}
}

// PushAll has the effect of a Push for each element. Call Grow with them first.
func (l *List) PushAll(elements [][]byte, front bool) {
	switch {
	case len(elements) == 1 || front && !l.packed():
		for _, b := range elements {
			l.Push(b, front)
		}
	case l.packed():
		size := 0
		for _, b := range elements {
			size += listpack.Size(b)
		}
		listpack.PushAll(l.room(size), elements, size, front)
	default:
		l.quick().PushAllBack(elements)
	}
}

// Drop removes n elements from an end, or all there are.
func (l *List) Drop(n int, front bool) {
	switch {
	case l.packed():
		lp := l.pack()
		p := listpack.Pos(listpack.HeaderSize)
		if !front {
			p = listpack.Seek(lp, -min(n, listpack.Len(lp)))
		}
		lp, _ = listpack.DeleteRange(lp, p, n)
		l.slim(lp)
	case front:
		l.quick().DropFront(n)
	default:
		l.quick().DropBack(n)
	}
}

// Keep trims the list to the n elements that start at index, which must not be negative.
func (l *List) Keep(index, n int) {
	if l.packed() {
		lp := l.pack()
		if tail := listpack.Seek(lp, index+n); tail != listpack.End {
			lp, _ = listpack.DeleteRange(lp, tail, listpack.Len(lp))
		}
		lp, _ = listpack.DeleteRange(lp, listpack.First(lp), index)
		l.slim(lp)
		return
	}
	q := l.quick()
	tail := q.Len() - index - n
	q.DropFront(index)
	q.DropBack(tail)
}

// Replace puts b in the place of the element with an index, counted from the end if
// negative, and reports whether there is one. b must not point into l. Grow has been
// called for it.
func (l *List) Replace(index int, b []byte) bool {
	if !l.packed() {
		q := l.quick()
		c := q.Seek(index)
		if c.Valid() {
			c.Replace(b)
		}
		return c.Valid()
	}
	p := listpack.Seek(l.pack(), index)
	if p == listpack.End {
		return false
	}
	it := listpack.ItemOf(b)
	l.slim(listpack.ReplaceItem(l.room(it.Size()-listpack.SizeAt(l.pack(), p)), p, it))
	return true
}

// Insert puts b before the first element whose text is pivot, or after it, and reports
// whether there is one. b must not point into l. Grow has been called for it.
func (l *List) Insert(pivot, b []byte, after bool) bool {
	m := listpack.NewMatcher(pivot)
	if !l.packed() {
		q := l.quick()
		c := q.Find(&m)
		if c.Valid() {
			c.Insert(b, after)
		}
		return c.Valid()
	}
	lp := l.pack()
	p := listpack.FindMatch(lp, listpack.First(lp), &m, 0)
	if p == listpack.End {
		return false
	}
	if after {
		p = listpack.Next(lp, p)
	}
	it := listpack.ItemOf(b)
	listpack.Insert(l.room(it.Size()), p, it)
	return true
}

// Remove removes the elements whose text is b, at most limit of them from the first
// on, or from the last if back is set, and returns how many it removed.
func (l *List) Remove(b []byte, limit int, back bool) (n int) {
	m := listpack.NewMatcher(b)
	if !l.packed() {
		return l.quick().DeleteEqual(&m, limit, back)
	}
	lp := l.pack()
	n = listpack.DeleteEqualFrom(lp, &m, limit, back)
	if n > 0 {
		l.slim(lp[:listpack.Bytes(lp)])
	}
	return n
}

// Matcher compares elements with one text.
type Matcher = listpack.Matcher

// NewMatcher returns a Matcher for b, which it keeps.
func NewMatcher(b []byte) Matcher { return listpack.NewMatcher(b) }

// AppendText appends the text of e to dst.
func AppendText(dst []byte, e Element) []byte { return listpack.AppendText(dst, e) }
