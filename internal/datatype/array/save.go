package array

import (
	"bytes"

	"sigrun/internal/base/num"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/offheap"
)

func appendRDB(dst []byte, o value.Object, p *rdb.Compressor) []byte {
	a := Of(o)
	w := rdb.ModuleWriter{Buf: a.appendHead(dst), Compressor: p}
	for c := range a.chunks().between(0, MaxIndex) {
		c.WriteRDB(&w)
	}
	return w.End()
}

// appendHead appends what precedes the elements; see rdb.Array.
func (a Array) appendHead(dst []byte) []byte {
	w := rdb.BeginModule(dst, rdb.Array.ID, nil)
	w.Uint(uint64(a.Count()))
	if a.Next() == 0 {
		w.Uint(withoutCursor)
	} else {
		w.Uint(withCursor)
		w.Uint(a.Next() - 1)
	}
	return w.Buf
}

func appendCommands(dst, key []byte, o value.Object) []byte {
	a := Of(o)
	for c := range a.chunks().between(0, MaxIndex) {
		dst = c.AppendCommands(dst, key)
	}
	return appendSeek(dst, key, a.Next())
}

// appendSeek appends the command that restores the cursor, if there is one.
func appendSeek(dst, key []byte, next uint64) []byte {
	if next == 0 {
		return dst
	}
	return resp.AppendCommand(dst, []byte("ARSEEK"), key, num.AppendUint(nil, next))
}

// Size implements value.Part.
func (c chunk) Size() int { return len(c.pack) }

// Release implements value.Part.
func (c chunk) Release() { bigbuf.Drop(c.pack) }

// WriteRDB implements value.Part.
func (c chunk) WriteRDB(w *rdb.ModuleWriter) {
	var room [maxElements]Element
	for _, e := range c.appendElements(room[:0]) {
		w.Uint(e.Index)
		w.Uint(rdb.ArrayString)
		w.Entry(e.Value)
	}
}

// AppendCommands implements value.Part.
func (c chunk) AppendCommands(dst, key []byte) []byte {
	var room [maxElements]Element
	var text listpack.TextBuffer
	w := resp.Writer{Buf: dst}
	w.Array(2 + 2*c.count())
	w.BulkString("ARMSET")
	w.Bulk(key)
	for _, e := range c.appendElements(room[:0]) {
		w.Bulk(num.AppendUint(text[:0], e.Index))
		w.Entry(e.Value)
	}
	return w.Buf
}

// freeze lets a large array be saved a few chunks at a time.
func freeze(o value.Object) value.Saving {
	a := Of(o)
	if a.Size() < value.FreezeFrom {
		return nil
	}
	a.put(frozenField, 1)
	last, _ := a.chunks().floor(MaxIndex)
	next := a.Next()
	return &value.FrozenSorted[uint64]{
		Open:       func(h *offheap.Heap) value.Sorted[uint64] { return at(h, a.root).chunks() },
		Last:       last.first,
		Head:       a.appendHead(nil),
		AppendTail: func(dst, key []byte) []byte { return appendSeek(dst, key, next) },
	}
}

// preserve lets a running save keep the chunk that begins at first.
func (m chunkMap) preserve(first uint64) {
	if m.a.get(frozenField) != 0 {
		saving := m.a.heap.Saving(m.a.heap.Ptr(m.a.root))
		saving.(*value.FrozenSorted[uint64]).Preserve(m, first)
	}
}

// After implements value.Sorted.
func (m chunkMap) After(first uint64) (next uint64, ok bool) {
	c, ok := m.ceiling(first + 1)
	return c.first, ok
}

// CopyPart implements value.Sorted.
func (m chunkMap) CopyPart(first uint64) value.Part {
	c, ok := m.floor(first)
	if !ok || c.first != first {
		return nil
	}
	return chunk{first: first, pack: bytes.Clone(c.pack)}
}

// Thaw implements value.Sorted.
func (m chunkMap) Thaw() { m.a.put(frozenField, 0) }
