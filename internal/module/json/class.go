// Package json makes JSON documents a type of value. It registers their class, reads their encodings in RDB files,
// and saves them as text or as commands.
//
// Package jsondoc has the structure, jsonpath the paths into it, and jsoncmd the commands.
package json

import (
	"sigrun/internal/ds/dict"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Name is what TYPE answers.
const Name = "ReJSON-RL"

// maxFlat is the size in bytes above which a document is never flattened into one byte string, as compression requires.
// Flattening it would hold the partition lock too long.
const maxFlat = 256 << 10

// minCompressed is the size in bytes from which a document is worth compressing.
const minCompressed = 128

func init() {
	class := &value.Class{
		Name:           Name,
		Len:            length,
		AppendRDB:      appendRDB,
		AppendCommands: appendCommands,
		Digest:         digest,
		Freeze:         freeze,
	}
	value.RegisterStructure(class, value.KindJSON, docAt)
	value.RegisterFlatForm(value.KindJSON, &value.FlatForm{
		Length:    func(o value.Object) int { return Of(o).Size() },
		MaxLength: maxFlat,
		Append:    func(dst []byte, o value.Object) ([]byte, bool) { return Root(o).AppendFlat(dst) },
		Restore:   restore,
	})
	value.RegisterCompression(value.KindJSON, minCompressed, maxFlat)
	value.RegisterModuleLoader(Name, encodingCBOR, load)
}

// Is reports whether o is a document.
func Is(o value.Object) bool { return o.Rec.Kind() == value.KindJSON }

// Of returns the document that o holds, for editing. o must come from a keyspace.Mutable, or otherwise be uncompressed.
func Of(o value.Object) jsondoc.Doc { return docAt(o.Heap, o.Root()) }

// Root returns a view of the value of the document o. It is valid until the document changes.
func Root(o value.Object) jsondoc.Value {
	if o.Compressed() {
		return jsondoc.FromFlat(o.Flat())
	}
	return Of(o).Root()
}

// Size is about how many bytes the document o takes when it is not compressed.
func Size(o value.Object) int {
	if o.Compressed() {
		return o.Frame().Length
	}
	return Of(o).Size()
}

func restore(h *offheap.Heap, payload, flat []byte) {
	var e jsondoc.Editor
	dict.PutWord(payload, uint64(e.New(h, jsondoc.FromFlat(flat)).Ref))
}

func docAt(h *offheap.Heap, first offheap.Ref) jsondoc.Doc { return jsondoc.Doc{Heap: h, Ref: first} }

// length counts the children of the root. A scalar counts as one.
func length(o value.Object) int {
	if root := Root(o); root.Kind().IsContainer() {
		return root.Len()
	}
	return 1
}

// digest covers the text, because the layout in memory depends on the document's history.
func digest(d value.Digester, o value.Object) { d.Part(Root(o).AppendStored(nil)) }
