package keyspace

import (
	"unsafe"

	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/value"
)

// newest is the value that the owner of a Txn is writing. It is the likeliest to be plain, and a sweep might have to
// pass millions of small keys to find it. So the Sweeps that use the Txn begin there.
type newest struct {
	key Key
	db  int
	// unfinished is set for a long value that a loader is still building, and that is therefore in no table. A queue
	// may fit into memory only if it is compressed, so it has to be compressed while it is loaded.
	unfinished value.Object
	visit      bool // the next call of Sweep.Next visits the value
}

// NewestTable is the table that Sweep.Next reports for the value of SweepFirst or SweepUnfinished.
const NewestTable = -1

// SweepFirst makes the Sweeps that use t begin with the value of k in the selected database, until ForgetFirst.
func (t *Txn) SweepFirst(k Key) { t.newest = newest{key: k, db: t.db, visit: true} }

// SweepUnfinished is like SweepFirst for a value that has the given kind and word, and whose blocks are in the heap of
// k. Only its nodes may be compressed.
func (t *Txn) SweepUnfinished(k Key, kind dict.Kind, word uint64) {
	shape := dict.Shape{Kind: kind, Expiry: NoExpiry}
	record := make([]byte, shape.Size(0))
	dict.PutWord(shape.Write(unsafe.Pointer(&record[0]), nil), word)
	t.SweepFirst(k)
	t.newest.unfinished = value.Object{Heap: t.ks.partitionOf(k.Hash).heap, Rec: dict.In(record)}
}

// First returns the arguments of SweepFirst: the database that was selected, and the key.
func (t *Txn) First() (db int, k Key) { return t.newest.db, t.newest.key }

// ForgetFirst undoes SweepFirst.
func (t *Txn) ForgetFirst() { t.newest = newest{} }

// HasFirst reports whether the next call of Sweep.Next visits the value of SweepFirst.
func (t *Txn) HasFirst() bool { return t.newest.visit }

// visitNewest is Sweep.Next for the value of SweepFirst.
func (s *Sweep) visitNewest(t *Txn, visit func(table int, o value.Object) bool) {
	t.newest.visit = false
	s.at.part = t.ks.partitionOf(t.newest.key.Hash)
	if !s.TryLock(t) {
		return
	}
	defer t.Unlock()
	if o, ok := s.findNewest(t); ok {
		visit(NewestTable, o)
		t.newest.visit = s.again
	}
}

func (s *Sweep) findNewest(t *Txn) (o value.Object, ok bool) {
	defer t.Select(t.db)
	t.db = t.newest.db
	if t.newest.unfinished.Heap != nil {
		t.Heap(t.newest.key)
		return t.newest.unfinished, true
	}
	_, s.at.tb = t.locate(t.newest.key)
	return s.seek(t.newest.key)
}
