// Package vectorset makes vector sets a type of value. It registers their class, and loads and saves them in the RDB
// format of Redis 8.
//
// Package vset has the structure, filter the language of filters, and vsetcmd the commands.
package vectorset

import (
	"sigrun/internal/base/num"
	"sigrun/internal/module/vectorset/vset"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

const typeName = "vectorset"

func init() {
	value.RegisterStructure(&value.Class{
		Name:         typeName,
		Len:          func(o value.Object) int { return setOf(o).Len() },
		AppendRDB:    appendRDB,
		Digest:       digest,
		Freeze:       freeze,
		PartSize:     partSize,
		OutsideError: func(o value.Object) int { return setOf(o).SizeError() },
	}, value.KindVectorSet, setAt)
	value.RegisterModuleLoader(typeName, encodingVersion, load)
}

// Is reports whether o is a vector set.
func Is(o value.Object) bool { return o.Rec.Kind() == value.KindVectorSet }

// Open makes s a view of o. The caller provides s, so that a command need not allocate one.
func Open(s *vset.Set, o value.Object) { s.Open(o.Heap, o.Root()) }

func setAt(h *offheap.Heap, root offheap.Ref) *vset.Set {
	s := new(vset.Set)
	s.Open(h, root)
	return s
}

func setOf(o value.Object) *vset.Set { return setAt(o.Heap, o.Root()) }

// digest leaves the links out, because they depend on the set's history.
func digest(d value.Digester, o value.Object) {
	s := setOf(o)
	for _, n := range []int{int(s.Quantization), s.Dim, s.InputDim, s.M} {
		d.Part(num.AppendInt(nil, int64(n)))
	}
	for id := range s.Graph.All() {
		d.Unordered(s.Name(id), s.CodeBytes(id), s.Attributes(id))
	}
}
