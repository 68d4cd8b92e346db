package hash

import (
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

func init() {
	value.Register(&value.Class{
		Name:           "hash",
		Len:            length,
		Encoding:       encoding,
		Effort:         effort,
		FreeSome:       freeSome,
		Outside:        outside,
		Copy:           copyHash,
		Defrag:         value.DefragTable,
		RDBType:        rdbType,
		AppendRDB:      appendRDB,
		AppendCommands: appendCommands,
		Digest:         digest,
		Elements:       &value.Elements{Table: elements, AppendRDB: appendElement, AppendCommands: appendElements},
		Due:            due,
		Expire:         expire,
	}, value.KindHashPack, value.KindHash, value.KindHashTimed)
}

func length(o value.Object) int {
	h := whole(o)
	return h.Len()
}

func encoding(o value.Object) string {
	if o.Rec.Kind() == value.KindHashPack {
		return "listpack"
	}
	return "hashtable"
}

func effort(o value.Object) int {
	h := whole(o)
	if h.packed() {
		return 1
	}
	return h.Len()
}

func freeSome(h *offheap.Heap, kind dict.Kind, word uint64, n int) (rest uint64, done bool) {
	if kind == value.KindHashPack {
		value.FreePack(h, word)
		return 0, true
	}
	return word, tableAt(h, word).freeSome(n)
}

func outside(o value.Object) int {
	h := whole(o)
	return h.outside()
}

// Bytes is the exact size of all blocks of h. It looks at every bucket of a table.
func (h *Hash) Bytes() int {
	if h.packed() {
		return h.outside()
	}
	return h.outside() + h.table().Dict().TableError(h.Heap)
}

func (h *Hash) outside() int {
	size := h.Heap.Size(offheap.Ref(h.Word))
	if h.packed() {
		return size
	}
	t := h.table()
	return size + t.Bytes() + t.Dict().TableBytes(h.Heap)
}

func copyHash(h *offheap.Heap, dst []byte, o value.Object) {
	from := whole(o)
	dict.PutWord(dst, from.Copy(h).Word)
}

// Copy returns a copy of h in heap, which may be h's own. The copy includes expired fields.
func (h *Hash) Copy(heap *offheap.Heap) Hash {
	if h.packed() {
		return Hash{Heap: heap, Kind: h.Kind, Word: value.PutPack(heap, 0, h.pack())}
	}
	to := newTable(heap)
	h.table().copyTo(to.table())
	to.Kind = h.Kind
	return to
}

// Defrag lets m move the blocks of a hash that is not stored directly under a key, from position pos on. It returns the
// next position, or 0 at the end.
func (h *Hash) Defrag(m *offheap.Mover, pos uint64) (next uint64) {
	h.Word = uint64(m.Move(offheap.Ref(h.Word), offheap.Values))
	if h.packed() {
		return 0
	}
	return value.DefragRecords(m, h.table().Dict(), pos)
}

func rdbType(o value.Object) byte {
	switch o.Rec.Kind() {
	case value.KindHashPack:
		return rdb.TypeHashListpack
	case value.KindHashTimed:
		return rdb.TypeHashFieldExpiry
	}
	return rdb.TypeHash
}

func appendRDB(dst []byte, o value.Object, p *rdb.Compressor) []byte {
	h := whole(o)
	if h.packed() {
		lp := h.pack()
		return rdb.AppendString(dst, lp, p)
	}
	dst = rdb.AppendLen(dst, uint64(h.Len()))
	typ := rdbType(o)
	h.table().Each(func(r offheap.Ref) bool {
		dst = appendElement(dst, h.Heap, r, typ, p)
		return true
	})
	return dst
}

// appendElement appends a field of a hash of RDB type typ.
func appendElement(dst []byte, h *offheap.Heap, r offheap.Ref, typ byte, p *rdb.Compressor) []byte {
	rec := dict.At(h, r)
	dst = rdb.AppendString(dst, rec.Key(), p)
	dst = rdb.AppendString(dst, valueOf(h, rec).Bytes(), p)
	if typ != rdb.TypeHash {
		dst = rdb.AppendMillis(dst, int64(expiryOf(rec)))
	}
	return dst
}

// elements is the table of a large hash.
func elements(h *offheap.Heap, kind dict.Kind, word uint64) *dict.Dict {
	if kind == value.KindHashPack {
		return nil
	}
	return tableAt(h, word).Dict()
}

// perCommand is the maximum number of fields per HMSET when a hash is written as commands.
const perCommand = 64

var (
	hmset  = []byte("HMSET")
	hsetex = []byte("HSETEX")
	pxat   = []byte("PXAT")
	fields = []byte("FIELDS")
	one    = []byte("1")
)

// appendCommands appends a command for each field with an expiry, and others for
// the rest.
func appendCommands(dst, key []byte, o value.Object) []byte {
	h := whole(o)
	if h.Timed() {
		h.table().Each(func(r offheap.Ref) bool {
			if rec := dict.At(h.Heap, r); rec.HasExpiry() {
				dst = appendTimed(dst, key, h.Heap, rec)
			}
			return true
		})
	}
	return h.appendLasting(dst, key)
}

// appendTimed appends a command for a field with an expiry.
func appendTimed(dst, key []byte, h *offheap.Heap, rec dict.Rec) []byte {
	var at textRoom
	return resp.AppendCommand(dst, hsetex, key, pxat, num.AppendInt(at[:0], int64(rec.Expiry())),
		fields, one, rec.Key(), valueOf(h, rec).Bytes())
}

// appendElements appends commands that recreate the fields in refs. It implements value.Elements.AppendCommands.
func appendElements(dst, key []byte, h *offheap.Heap, refs []offheap.Ref) []byte {
	var room [2 + 2*perCommand][]byte
	for some := range slices.Chunk(refs, perCommand) {
		args := append(room[:0], hmset, key)
		for _, r := range some {
			rec := dict.At(h, r)
			if rec.HasExpiry() {
				dst = appendTimed(dst, key, h, rec)
				continue
			}
			args = append(args, rec.Key(), valueOf(h, rec).Bytes())
		}
		if len(args) > 2 {
			dst = resp.AppendCommand(dst, args...)
		}
	}
	return dst
}

// appendLasting appends commands for the fields without an expiry.
func (h *Hash) appendLasting(dst, key []byte) []byte {
	args, texts := [][]byte{hmset, key}, make([]textRoom, 2*perCommand)
	put := func(field, v Value) bool {
		n := len(args) - 2
		args = append(args, text(field, &texts[n]), text(v, &texts[n+1]))
		if len(args) == 2+2*perCommand {
			dst = resp.AppendCommand(dst, args...)
			args = args[:2]
		}
		return true
	}
	if h.packed() {
		h.Each(put)
	} else {
		h.table().Each(func(r offheap.Ref) bool {
			rec := dict.At(h.Heap, r)
			return rec.HasExpiry() || put(listpack.TextEntry(rec.Key()), valueOf(h.Heap, rec))
		})
	}
	if len(args) > 2 {
		dst = resp.AppendCommand(dst, args...)
	}
	return dst
}

func digest(d value.Digester, o value.Object) {
	h := whole(o)
	var rooms [2]textRoom
	h.Each(func(field, v Value) bool {
		d.Unordered(text(field, &rooms[0]), text(v, &rooms[1]))
		return true
	})
}
