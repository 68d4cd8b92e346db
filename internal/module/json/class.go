// Package json makes JSON documents a type of value. It registers their class, reads their encodings in RDB files,
// and saves them as text or as commands.
//
// Package jsondoc has the structure, jsonpath the paths into it, and jsoncmd the commands.
package json

import (
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Name is what TYPE answers.
const Name = "ReJSON-RL"

func init() {
	value.RegisterStructure(&value.Class{
		Name:           Name,
		Len:            length,
		AppendRDB:      appendRDB,
		AppendCommands: appendCommands,
		Digest:         digest,
		Freeze:         freeze,
	}, value.KindJSON, docAt)
	value.RegisterModuleLoader(Name, encodingCBOR, load)
}

// Is reports whether o is a document.
func Is(o value.Object) bool { return o.Rec.Kind() == value.KindJSON }

// Of returns the document that o holds.
func Of(o value.Object) jsondoc.Doc { return docAt(o.Heap, o.Root()) }

// Root returns a view of the value of the document o. It is valid until the document changes.
func Root(o value.Object) jsondoc.Value { return Of(o).Root() }

func docAt(h *offheap.Heap, first offheap.Ref) jsondoc.Doc { return jsondoc.Doc{Heap: h, Ref: first} }

// length counts the children of the root. A scalar counts as one.
func length(o value.Object) int {
	if root := Root(o); root.Kind().IsContainer() {
		return root.Len()
	}
	return 1
}

// digest covers the text, because the layout in memory depends on the document's history.
func digest(d value.Digester, o value.Object) { d.Part(Root(o).AppendText(nil)) }
