// Package vectorset makes vector sets (ds/vset) a type of value. The word of a record is
// the set's root.
package vectorset

import (
	"sigrun/internal/base/num"
	"sigrun/internal/ds/dict"
	"sigrun/internal/module/vectorset/vset"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

const typeName = "vectorset"

func init() {
	length := func(o value.Object) int { return of(o).Len() }
	value.RegisterModule(&value.Class{
		Name:    typeName,
		Len:     length,
		Effort:  length,
		Outside: func(o value.Object) int { return of(o).Bytes() },
		Copy:    func(h *offheap.Heap, dst []byte, o value.Object) { dict.PutWord(dst, uint64(of(o).Copy(h))) },
		FreeSome: func(h *offheap.Heap, _ dict.Kind, word uint64, n int) (uint64, bool) {
			return word, open(h, offheap.Ref(word)).FreeSome(n)
		},
		Defrag:    defrag,
		AppendRDB: appendRDB,
		Digest:    digest,
		Freeze:    freeze,
	}, value.KindVectorSet)
	value.RegisterModuleLoader(typeName, 0, load)
}

// Is reports whether o is a vector set.
func Is(o value.Object) bool { return o.Rec.Kind() == value.KindVectorSet }

// Open makes s a view of o.
func Open(s *vset.Set, o value.Object) { s.Open(o.Heap, offheap.Ref(o.Rec.Word())) }

func open(h *offheap.Heap, root offheap.Ref) *vset.Set {
	s := new(vset.Set)
	s.Open(h, root)
	return s
}

func of(o value.Object) *vset.Set { return open(o.Heap, offheap.Ref(o.Rec.Word())) }

func defrag(m *offheap.Mover, o value.Object, cursor any) (next any) {
	rank, _ := cursor.(int)
	rank = of(o).Defrag(m, rank)
	if rank == 0 {
		return nil
	}
	return rank
}

// digest leaves the graph out, which depends on the set's history.
func digest(d value.Digester, o value.Object) {
	s := of(o)
	for _, n := range []int{int(s.Quantization), s.Dim, s.InputDim, s.M} {
		d.Part(num.AppendInt(nil, int64(n)))
	}
	for id := range s.Graph.All() {
		d.Unordered(s.Name(id), s.Graph.Space.Bytes(s.Graph.Code(id)), s.Attributes(id))
	}
}
