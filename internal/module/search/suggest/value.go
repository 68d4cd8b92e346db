package suggest

import (
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// In an RDB file, a dictionary is a count, and then the text, score and payload of each entry.

const typeName = "trietype0"

var moduleID = rdb.NewModuleID(typeName, 1) // version 0 has no payloads

func init() {
	length := func(o value.Object) int { return Of(o).Len() }
	value.RegisterModule(&value.Class{
		Name:    typeName,
		Len:     length,
		Effort:  length,
		Outside: func(o value.Object) int { return Of(o).Bytes() },
		FreeSome: func(h *offheap.Heap, _ dict.Kind, word uint64, n int) (uint64, bool) {
			return word, Dictionary{Heap: h, Ref: offheap.Ref(word)}.FreeSome(n)
		},
		Copy:      copyAll,
		Defrag:    defrag,
		AppendRDB: appendRDB,
		Digest:    digest,
		Freeze:    freeze,
	}, value.KindSuggestions)
	value.RegisterModuleLoader(typeName, moduleID.Version(), load)
}

// Is reports whether o is a dictionary.
func Is(o value.Object) bool { return o.Rec.Kind() == value.KindSuggestions }

// Of is a view of dictionary o.
func Of(o value.Object) Dictionary {
	return Dictionary{Heap: o.Heap, Ref: offheap.Ref(o.Rec.Word())}
}

func each(o value.Object, visit func(Entry)) {
	for e, ok := Of(o).Next(nil); ok; e, ok = Of(o).Next(e.Text) {
		visit(e)
	}
}

func copyAll(h *offheap.Heap, dst []byte, o value.Object) {
	twin := New(h)
	each(o, twin.Put)
	dict.PutWord(dst, uint64(twin.Ref))
}

func defrag(m *offheap.Mover, o value.Object, cursor any) (next any) {
	after, _ := cursor.([]byte)
	after = Of(o).Defrag(m, after)
	if after == nil {
		return nil
	}
	return after
}

func digest(d value.Digester, o value.Object) {
	each(o, func(e Entry) {
		d.Part(e.Text)
		d.Part(num.AppendDouble(nil, float64(e.Score)))
		d.Part(e.Payload)
	})
}

func write(w *rdb.ModuleWriter, e Entry) {
	w.CString(e.Text)
	w.Double(float64(e.Score))
	w.CString(e.Payload)
}

func appendRDB(dst []byte, o value.Object, p *rdb.Compressor) []byte {
	w := rdb.BeginModule(dst, moduleID, p)
	w.Uint(uint64(Of(o).Len()))
	each(o, func(e Entry) { write(&w, e) })
	return w.End()
}

func load(r *rdb.ModuleReader, b value.Builder) {
	d := New(b.Heap())
	var e Entry
	for n := r.Uint(); n > 0 && r.Err() == nil; n-- {
		e.Text = append(e.Text[:0], r.CString()...)
		e.Score = float32(r.Double())
		if r.ID.Version() > 0 {
			e.Payload = r.String()
			e.Payload = e.Payload[:max(len(e.Payload), 1)-1] // the last byte is not always a NUL
		}
		if !Fits(e.Text) || math.IsNaN(float64(e.Score)) {
			r.Corruptf("Invalid entry of a suggestion dictionary")
			break
		}
		d.Put(e)
	}
	if r.End() != nil {
		d.FreeSome(math.MaxInt)
		return
	}
	b.Value(value.KindSuggestions, uint64(d.Ref))
}
