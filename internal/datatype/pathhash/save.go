package pathhash

import (
	"iter"
	"slices"

	"sigrun/internal/base/lenprefix"
	"sigrun/internal/datatype/hash"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/offheap"
)

// entry is a path with its fields, as it is saved. It is a view, or a copy on the Go heap.
type entry struct {
	path   []byte
	count  int // number of fields
	fields iter.Seq2[hash.Value, hash.Value]

	// These are set only for a copy.
	size  int // in bytes
	texts []byte
}

func entryOf(path []byte, h hash.Hash) entry {
	return entry{path: path, count: h.Len(), fields: h.Each}
}

func appendRDB(dst []byte, o value.Object, packer *rdb.Compressor) []byte {
	p := Of(o)
	w := rdb.ModuleWriter{Buf: p.appendHead(dst), Compressor: packer}
	for path, h := range p.Paths(nil, nil) {
		entryOf(path, h).WriteRDB(&w)
	}
	return w.End()
}

// appendHead appends what precedes the paths; see rdb.PathHash.
func (p PathHash) appendHead(dst []byte) []byte {
	w := rdb.BeginModule(dst, rdb.PathHash.ID, nil)
	w.Uint(uint64(p.Count(nil)))
	return w.Buf
}

func appendCommands(dst, key []byte, o value.Object) []byte {
	for path, h := range Of(o).Paths(nil, nil) {
		dst = entryOf(path, h).AppendCommands(dst, key)
	}
	return dst
}

// Size implements value.Part.
func (e entry) Size() int { return e.size }

// Release implements value.Part.
func (e entry) Release() { bigbuf.Drop(e.texts) }

// WriteRDB implements value.Part.
func (e entry) WriteRDB(w *rdb.ModuleWriter) {
	if w.Compressor == nil { // nothing is streamed, and growing in steps would leave several copies as garbage
		w.Buf = slices.Grow(w.Buf, e.size)
	}
	w.String(e.path)
	w.Uint(uint64(e.count))
	for field, v := range e.fields {
		w.Entry(field)
		w.Entry(v)
	}
}

// perCommand is the most fields in one command.
const perCommand = 64

// AppendCommands implements value.Part.
func (e entry) AppendCommands(dst, key []byte) []byte {
	const headWords = 5 // PHSET key path FIELDS n
	w := resp.Writer{Buf: slices.Grow(dst, e.size)}
	written := 0
	for field, v := range e.fields {
		if written%perCommand == 0 {
			n := min(e.count-written, perCommand)
			w.Array(headWords + 2*n)
			w.BulkString("PHSET")
			w.Bulk(key)
			w.Bulk(e.path)
			w.BulkString("FIELDS")
			w.BulkInt(int64(n))
		}
		w.Entry(field)
		w.Entry(v)
		written++
	}
	return w.Buf
}

// freeze lets a large path hash be saved a few paths at a time. A path is always copied whole.
func freeze(o value.Object) value.Saving {
	p := Of(o)
	if p.Size() < value.FreezeFrom {
		return nil
	}
	p.header()[atFrozen] = 1
	return &value.FrozenSorted[string]{
		Open: func(h *offheap.Heap) value.Sorted[string] { return sorted{at(h, p.root)} },
		Last: string(p.tree().Last(p.heap)),
		Head: p.appendHead(nil),
	}
}

func (p PathHash) frozen() bool { return p.header()[atFrozen] != 0 }

// preserve lets a running save keep the fields of a path.
func (p PathHash) preserve(path []byte) {
	if p.frozen() {
		saving := p.heap.Saving(p.heap.Ptr(p.root))
		saving.(*value.FrozenSorted[string]).Preserve(sorted{p}, string(path))
	}
}

// sorted is a frozen path hash.
type sorted struct{ p PathHash }

// After implements value.Sorted.
func (s sorted) After(path string) (next string, ok bool) {
	for found := range s.p.Paths(nil, Successor([]byte(path))) {
		return string(found), true
	}
	return "", false
}

// CopyPart implements value.Sorted.
func (s sorted) CopyPart(path string) value.Part {
	e := entry{path: []byte(path), size: len(path)}
	h, ok := s.p.Fields(e.path)
	if !ok {
		return nil
	}
	e.count = h.Len()
	e.size += hashSize(h)
	texts := make([]byte, 0, e.size) // a Value for each would take several times as much as a short field
	var room listpack.TextBuffer
	for field, v := range h.Each {
		texts = lenprefix.Append(texts, room.Text(field))
		texts = lenprefix.Append(texts, room.Text(v))
	}
	e.texts = texts
	e.fields = func(yield func(field, v hash.Value) bool) {
		for rest := texts; len(rest) > 0; {
			var field, v []byte
			field, rest = lenprefix.Cut(rest)
			v, rest = lenprefix.Cut(rest)
			if !yield(listpack.TextEntry(field), listpack.TextEntry(v)) {
				return
			}
		}
	}
	return e
}

// Thaw implements value.Sorted.
func (s sorted) Thaw() { s.p.header()[atFrozen] = 0 }
