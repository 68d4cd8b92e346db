package jsondoc

import (
	"bytes"

	"sigrun/internal/sys/offheap"
)

// Editor creates and changes documents, one at a time. The zero value is ready for New or Open.
//
// Each edit invalidates all views of the document, and may change Doc.Ref. The places that are passed in must exist.
// The values and names must not be views of a Doc.
type Editor struct {
	Doc Doc

	space    *offheap.Space
	snapshot *Snapshot // nil unless Doc is frozen
	linked   int       // bytes in all blocks but the first
	counted  int       // linked before the edit; a document is loaded whole, and so is a piece of that size
	// scratch holds the new items of an edit. It only grows until the edit ends, so views of it stay valid that long.
	scratch []byte
}

// Open makes d the document to edit.
func (e *Editor) Open(d Doc) {
	e.reset(d)
	e.linked = d.linkedBytes()
	e.counted = e.linked
	if h := d.header(); h != nil && h[atFrozen] != 0 {
		e.snapshot = d.Heap.Saving(d.Heap.Ptr(d.Ref)).(*Snapshot)
	}
}

// New stores v as a new document in h, and opens it.
func (e *Editor) New(h *offheap.Heap, v Value) Doc {
	e.reset(Doc{Heap: h})
	e.commit(e.spill(v))
	return e.Doc
}

func (e *Editor) reset(d Doc) {
	e.Doc = d
	e.space = d.Heap.Space()
	e.snapshot = nil
	e.linked, e.counted = 0, 0
}

// edit replaces the value at p by what f returns for it.
func (e *Editor) edit(p Place, f func(Value) Value) {
	root := e.rewrite(e.Doc.Root(), p, f)
	e.commit(root)
}

// rewrite returns v with f applied to the value at p. It descends to that value, and on the way back puts each changed
// child into its parent.
func (e *Editor) rewrite(v Value, p Place, f func(Value) Value) Value {
	if len(p) == 0 {
		return f(v)
	}
	position := int(p[0])
	old := v.Child(position)
	child := e.rewrite(old, p[1:], f)

	if e.snapshot == nil && len(child.item) == len(old.item) {
		copy(old.item, child.item)
		return v
	}
	if bytes.Equal(child.item, old.item) {
		return v
	}
	i := v.itemIndex(position)
	return e.splice(v, change{from: i, to: i + 1, run: child.item, count: 1})
}

// commit ends an edit by storing its new root.
func (e *Editor) commit(root Value) {
	d := &e.Doc
	d.Heap.ResizePiece(e.counted, e.linked)
	e.counted = e.linked
	switch {
	case e.linked == 0:
		e.setFirstBlock(root.item)
	case d.Ref == 0 || d.Packed(): // the document has got its first link, and needs a header
		fields := [atRootLink]byte{tagHeader}
		tree := e.newTree(root.item, 1)
		e.setFirstBlock(e.concat(fields[:], tree))
	case !bytes.Equal(root.item, d.Root().item):
		tree := e.spliceTree(d.rootLink(), change{from: 0, to: 1, run: root.item, count: 1})
		copy(d.rootLink(), tree)
	}

	if e.linked > 0 {
		le.PutUint64(d.header()[atLinked:], uint64(e.linked))
	}
	e.scratch = recycle(e.scratch)
}

// setFirstBlock stores content, which may be a view of the old first block.
func (e *Editor) setFirstBlock(content []byte) {
	d := &e.Doc
	old := d.Ref
	if old == 0 || !e.reusable(old, len(content)) {
		d.Ref = d.Heap.Alloc(len(content), offheap.Values)
	}
	copy(e.space.Bytes(d.Ref, len(content)), content)
	if old != 0 && old != d.Ref {
		d.Heap.Free(old, offheap.Values)
	}
}

// splice applies c to the run of a container, and returns the new container. The caller has to update the index of a
// table.
func (e *Editor) splice(v Value, c change) Value {
	if v.inline() {
		run := e.spliceRun(v.run(), v.items(), c)
		return e.container(v.Kind(), run, v.items()+c.growth())
	}

	tree := e.spliceTree(v.tree(), c)
	if v.Kind() == Object {
		return e.table(tree, v.index())
	}
	return e.view(tree)
}

// container makes an array or object from a run of count items, none of them larger than maxInline.
func (e *Editor) container(kind Kind, run []byte, count int) Value {
	switch size := longHead + len(run); {
	case size <= maxInline:
		head := appendHead(e.reserve(size), kind, len(run), count)
		return e.view(append(head, run...))
	case kind == Object:
		return e.newTable(run, count)
	}
	return e.view(e.newTree(run, count))
}

// spill moves the large parts of a parsed value into blocks of their own. It returns the item that stands for the
// value in the document.
func (e *Editor) spill(v Value) Value {
	switch {
	case len(v.item) <= maxInline:
		return v
	case v.Kind() == String:
		return e.newString(v.Bytes(), nil)
	}

	// Most large containers have only small children. Their run is not copied.
	run := v.run()
	var rewritten []byte
	copied := 0 // bytes of run that rewritten covers
	for at := 0; at < len(run); {
		child := v.firstOf(run[at:])
		if len(child.item) > maxInline {
			rewritten = append(rewritten, run[copied:at]...)
			rewritten = append(rewritten, e.spill(child).item...)
			copied = at + len(child.item)
		}
		at += len(child.item)
	}
	if copied > 0 {
		run = append(rewritten, run[copied:]...)
	}
	return e.container(v.Kind(), run, v.items())
}

// newString makes a string of s followed by suffix. A blob with a suffix gets spare room, because more appends are
// likely to follow.
func (e *Editor) newString(s, suffix []byte) Value {
	size := len(s) + len(suffix)
	if stringHead+size <= maxInline {
		text := e.concat(s, suffix)
		return e.view(appendString(e.reserve(stringHead+size), text))
	}

	capacity := size
	if len(suffix) > 0 {
		capacity += size / 8
	}
	r := e.alloc(capacity)
	block := e.space.Bytes(r, size)
	copy(block, s)
	copy(block[len(s):], suffix)
	return e.view(appendLink(e.reserve(linkSize), tagBlob, r, size))
}

// freeLinked frees everything that a run links to.
func (e *Editor) freeLinked(run []byte) {
	if e.linked == 0 {
		return
	}
	for l := range linksIn(run) {
		e.freeLinked(l.run(e.space))
		e.free(l.ref())
	}
}

// alloc returns a new block for a blob or a node.
func (e *Editor) alloc(size int) offheap.Ref {
	r := e.Doc.Heap.Alloc(size, offheap.Values)
	e.linked += e.Doc.Heap.Size(r)
	if e.snapshot != nil {
		e.snapshot.fresh[r] = true
	}
	return r
}

// free takes a blob or a node out of the document. If a snapshot shares the block, the snapshot frees it later.
func (e *Editor) free(r offheap.Ref) {
	e.linked -= e.Doc.Heap.Size(r)
	if s := e.snapshot; s != nil {
		if !s.fresh[r] {
			s.retired = append(s.retired, r)
			return
		}
		delete(s.fresh, r)
	}
	e.Doc.Heap.Free(r, offheap.Values)
}

// reusable reports whether block r may be overwritten with size bytes: it has the right size class, and no snapshot
// shares it.
func (e *Editor) reusable(r offheap.Ref, size int) bool {
	return e.Doc.Heap.Size(r) == offheap.RoundUp(size) && (e.snapshot == nil || e.snapshot.fresh[r])
}

// view wraps an item whose links lead into the document.
func (e *Editor) view(item []byte) Value { return Value{item, e.space} }

// reserve returns an empty part of scratch with a capacity of size bytes.
func (e *Editor) reserve(size int) []byte {
	if cap(e.scratch)-len(e.scratch) < size {
		// The old buffer is not copied. Earlier views keep it alive.
		e.scratch = make([]byte, 0, max(size, min(2*cap(e.scratch), maxKept)))
	}
	start := len(e.scratch)
	e.scratch = e.scratch[:start+size]
	return e.scratch[start : start : start+size]
}

// concat joins parts in scratch.
func (e *Editor) concat(parts ...[]byte) []byte {
	size := 0
	for _, part := range parts {
		size += len(part)
	}
	whole := e.reserve(size)
	for _, part := range parts {
		whole = append(whole, part...)
	}
	return whole
}

// maxKept is the capacity of the largest buffer that is kept for the next use.
const maxKept = 256 << 10

// recycle empties a buffer, or drops it if it is too large to keep.
func recycle[T any](buf []T) []T {
	if cap(buf) > maxKept {
		return nil
	}
	return buf[:0]
}
