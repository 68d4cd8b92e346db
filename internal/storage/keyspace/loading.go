package keyspace

import (
	"unsafe"

	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/value"
)

// loadingValue is a long value that a loader is still building, and that is therefore in no table. A queue may fit into
// memory only if it is compressed, so it has to be compressed while it is loaded.
type loadingValue struct {
	part     *partition // nil if there is no such value
	object   value.Object
	audience codec.Audience
	visit    bool // the next call of Sweep.Next visits the value
}

// LoadingTable is the table that Sweep.Next reports for the value of Txn.Loading.
const LoadingTable = -1

// Loading calls makeRoom, during which the Sweeps that use t begin with an unfinished value. The value has the given
// kind and word, and its blocks are in the heap of k. Only its nodes may be compressed.
func (t *Txn) Loading(k Key, kind dict.Kind, word uint64, makeRoom func()) {
	shape := dict.Shape{Kind: kind, Expiry: NoExpiry}
	record := make([]byte, shape.Size(0))
	dict.PutWord(shape.Write(unsafe.Pointer(&record[0]), nil), word)
	part := t.ks.partitionOf(k.Hash)
	o := value.Object{Heap: part.heap, Rec: dict.In(record)}
	t.loading = loadingValue{part, o, t.Audience(k.B, o), true}
	makeRoom()
	t.loading = loadingValue{}
}

// visitLoading is Sweep.Next for the value of Txn.Loading.
func (s *Sweep) visitLoading(t *Txn, visit func(table int, o value.Object) bool) {
	s.at.part = t.loading.part
	if !s.TryLock(t) {
		return
	}
	defer t.Unlock()
	visit(LoadingTable, t.loading.object)
	t.loading.visit = s.again
}
