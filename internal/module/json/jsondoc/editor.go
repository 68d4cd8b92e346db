package jsondoc

import (
	"bytes"

	"sigrun/internal/sys/offheap"
)

// Editor makes and changes documents, one at a time. The zero value is ready for New or
// Open. Each edit invalidates all views of the document, and may change Doc.Ref. Places must
// exist, and values and names that are handed in must not be views of a Doc.
type Editor struct {
	Doc Doc

	space    *offheap.Space
	snapshot *Snapshot // nil unless Doc is frozen
	outside  int       // bytes, as in a header
	scratch  []byte    // only grows during an edit, so views of it stay valid that long
}

// Open makes d the document to edit.
func (e *Editor) Open(d Doc) {
	e.Doc, e.space, e.snapshot, e.outside = d, d.Heap.Space(), nil, d.outside()
	if h := d.header(); h != nil && h[atFrozen] != 0 {
		e.snapshot = d.Heap.Saving(d.Heap.Ptr(d.Ref)).(*Snapshot)
	}
}

// New stores v as a document in h and opens that.
func (e *Editor) New(h *offheap.Heap, v Value) Doc {
	e.Doc, e.space, e.snapshot, e.outside = Doc{Heap: h}, h.Space(), nil, 0
	e.commit(e.adopt(v))
	return e.Doc
}

// edit replaces the value at a place by what f makes of it.
func (e *Editor) edit(p Place, f func(Value) Value) { e.commit(e.rewrite(e.Doc.Root(), p, f)) }

func (e *Editor) rewrite(v Value, p Place, f func(Value) Value) Value {
	if len(p) == 0 {
		return f(v)
	}
	old := v.Child(int(p[0]))
	child := e.rewrite(old, p[1:], f)
	switch {
	case e.snapshot == nil && len(child.item) == len(old.item):
		copy(old.item, child.item)
	case !bytes.Equal(child.item, old.item):
		i := v.slot(int(p[0]))
		return e.splice(v, change{i, i + 1, child.item, 1})
	}
	return v
}

// commit ends an edit with its new root.
func (e *Editor) commit(root Value) {
	switch d := &e.Doc; {
	case e.outside == 0:
		e.setFirstBlock(root.item)
	case d.Ref == 0 || d.Packed():
		e.setFirstBlock(e.concat([]byte{0: tagHeader, atTree - 1: 0}, e.newTree(root.item, 1)))
	case !bytes.Equal(root.item, d.Root().item):
		copy(d.top(), e.spliceTree(d.top(), change{0, 1, root.item, 1}))
	}
	if e.outside > 0 {
		le.PutUint64(e.Doc.header()[atOutside:], uint64(e.outside))
	}
	e.scratch = recycle(e.scratch)
}

func (e *Editor) setFirstBlock(content []byte) {
	d, old := &e.Doc, e.Doc.Ref
	if old == 0 || !e.reusable(old, len(content)) {
		d.Ref = d.Heap.Alloc(len(content), offheap.Values)
	}
	copy(e.space.Bytes(d.Ref, len(content)), content)
	if old != 0 && old != d.Ref {
		d.Heap.Free(old, offheap.Values)
	}
}

// splice changes the run of a container. A table's index is the caller's business.
func (e *Editor) splice(v Value, c change) Value {
	switch {
	case v.inline():
		return e.container(v.Kind(), e.spliceRun(v.run(), v.items(), c), v.items()+c.growth())
	case v.Kind() == Object:
		return e.table(e.spliceTree(v.tree(), c), v.index())
	}
	return e.value(e.spliceTree(v.tree(), c))
}

// container makes an array or object of a run of count adopted items.
func (e *Editor) container(kind Kind, run []byte, count int) Value {
	switch {
	case longHead+len(run) <= maxInline:
		return e.value(append(appendHead(e.room(longHead+len(run)), kind, len(run), count), run...))
	case kind == Object:
		return e.newTable(run, count)
	}
	return e.value(e.newTree(run, count))
}

// adopt returns a parsed value as the document holds it, with its large parts linked.
func (e *Editor) adopt(v Value) Value {
	switch {
	case len(v.item) <= maxInline:
		return v
	case v.Kind() == String:
		return e.newString(v.Bytes(), nil)
	}
	var adopted []byte
	run, done := v.run(), 0
	for at, size := 0, 0; at < len(run); at += size {
		size = sizeOf(run[at:])
		if size > maxInline {
			adopted = append(append(adopted, run[done:at]...), e.adopt(v.first(run[at:])).item...)
			done = at + size
		}
	}
	if done > 0 {
		run = append(adopted, run[done:]...)
	}
	return e.container(v.Kind(), run, v.items())
}

// newString makes a string of s and more. If there is more, a blob gets room to grow further.
func (e *Editor) newString(s, more []byte) Value {
	size := len(s) + len(more)
	if stringHead+size <= maxInline {
		return e.value(appendString(e.room(stringHead+size), e.concat(s, more)))
	}
	room := size
	if len(more) > 0 {
		room += size / 8
	}
	r := e.alloc(room)
	block := e.space.Bytes(r, size)
	copy(block[copy(block, s):], more)
	return e.value(appendLink(e.room(linkSize), tagBlob, r, size))
}

// drop frees everything that a run links to.
func (e *Editor) drop(run []byte) {
	if e.outside == 0 {
		return
	}
	for l := range linksIn(run) {
		e.drop(l.run(e.space))
		e.free(l.ref())
	}
}

func (e *Editor) alloc(size int) offheap.Ref {
	r := e.Doc.Heap.Alloc(size, offheap.Values)
	e.outside += e.Doc.Heap.Size(r)
	if e.snapshot != nil {
		e.snapshot.fresh[r] = true
	}
	return r
}

func (e *Editor) free(r offheap.Ref) {
	e.outside -= e.Doc.Heap.Size(r)
	if s := e.snapshot; s != nil {
		if !s.fresh[r] {
			s.retired = append(s.retired, r)
			return
		}
		delete(s.fresh, r)
	}
	e.Doc.Heap.Free(r, offheap.Values)
}

// reusable reports whether block r may be overwritten with size bytes.
func (e *Editor) reusable(r offheap.Ref, size int) bool {
	return e.Doc.Heap.Size(r) == offheap.RoundUp(size) && (e.snapshot == nil || e.snapshot.fresh[r])
}

func (e *Editor) value(item []byte) Value { return Value{item, e.space} }

// room returns an empty part of scratch to which size bytes can be appended.
func (e *Editor) room(size int) []byte {
	if cap(e.scratch)-len(e.scratch) < size {
		e.scratch = make([]byte, 0, max(size, min(2*cap(e.scratch), maxKept)))
	}
	start := len(e.scratch)
	e.scratch = e.scratch[:start+size]
	return e.scratch[start : start : start+size]
}

func (e *Editor) concat(parts ...[]byte) []byte {
	size := 0
	for _, part := range parts {
		size += len(part)
	}
	whole := e.room(size)
	for _, part := range parts {
		whole = append(whole, part...)
	}
	return whole
}

// maxKept is the capacity of the largest buffer that is kept for the next use.
const maxKept = 256 << 10

func recycle[T any](buf []T) []T {
	if cap(buf) > maxKept {
		return nil
	}
	return buf[:0]
}
