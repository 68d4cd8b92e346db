// Package json is the data type of JSON documents: its class, its encodings in RDB files, and
// its native form in replies. The structure is in ds/jsondoc.
package json

import (
	"sigrun/internal/ds/dict"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Name is what TYPE answers.
const Name = "ReJSON-RL"

func init() {
	value.RegisterModule(&value.Class{
		Name:           Name,
		Len:            length,
		Effort:         func(o value.Object) int { return Of(o).Effort() },
		FreeSome:       freeSome,
		Outside:        func(o value.Object) int { return Of(o).Size() },
		Copy:           func(h *offheap.Heap, dst []byte, o value.Object) { dict.PutWord(dst, uint64(Of(o).Copy(h).Ref)) },
		Defrag:         defrag,
		AppendRDB:      appendRDB,
		AppendCommands: appendCommands,
		Digest:         func(d value.Digester, o value.Object) { d.Part(Root(o).AppendText(nil)) },
		Freeze:         freeze,
	}, value.KindJSON)
	value.RegisterModuleLoader(Name, encodingCBOR, load)
}

// Is reports whether o is a document.
func Is(o value.Object) bool { return o.Rec.Kind() == value.KindJSON }

// Of is the document that o is.
func Of(o value.Object) jsondoc.Doc { return jsondoc.Doc{Heap: o.Heap, Ref: offheap.Ref(o.Rec.Word())} }

// Root is a view of the value of the document o.
func Root(o value.Object) jsondoc.Value { return Of(o).Root() }

func length(o value.Object) int {
	if root := Root(o); root.Kind().IsContainer() {
		return root.Len()
	}
	return 1
}

func freeSome(h *offheap.Heap, _ dict.Kind, word uint64, n int) (rest uint64, done bool) {
	return word, jsondoc.Doc{Heap: h, Ref: offheap.Ref(word)}.FreeSome(n)
}

func defrag(m *offheap.Mover, o value.Object, cursor any) (next any) {
	at, _ := cursor.(jsondoc.DefragCursor)
	at = Of(o).Defrag(m, at)
	if at == nil {
		return nil
	}
	return at
}

// WriteExpanded writes v in the types of RESP3, as FORMAT EXPAND asks.
func WriteExpanded(w *resp.Writer, v jsondoc.Value) {
	switch v.Kind() {
	case jsondoc.Null:
		w.Null()
	case jsondoc.Bool:
		w.Bool(v.Bool())
	case jsondoc.Int:
		w.Int(v.Int())
	case jsondoc.Float:
		w.Double(v.Float())
	case jsondoc.String:
		w.Bulk(v.Bytes())
	case jsondoc.Array:
		w.Array(v.Len())
	case jsondoc.Object:
		w.Map(v.Len())
	}
	for c := v.Cursor(0); c.More(); {
		WriteExpanded(w, c.Next())
	}
}
