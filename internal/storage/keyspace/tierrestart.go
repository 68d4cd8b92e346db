package keyspace

import (
	"path/filepath"

	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/tier"
	"sigrun/internal/storage/value"
)

// A planned restart leaves the cold values in their file. The old process calls Keep, and saves each stub with its
// address. The new one calls Resume, and adopts each stub.

// Path returns the path of the tier's file.
func (tr *Tier) Path() string { return filepath.Join(tr.store.Dir(), tier.FileName) }

// Keep syncs the file, has it outlive the process, and returns its layout for Resume. It refuses a file that has ever
// lost a value.
func (tr *Tier) Keep() (layout []byte, err error) { return tr.store.Keep() }

// Discard undoes Keep, so that the file is removed when the store is closed.
func (tr *Tier) Discard() { tr.store.Discard() }

// AppendAddress appends where the value of a stub lies in the file.
func (tr *Tier) AppendAddress(dst []byte, stub value.Object) []byte {
	return tr.store.AppendAddress(dst, stub.Handle())
}

// Adoption takes over the cold values of an earlier process. One goroutine uses it, and must call End.
type Adoption struct{ file tier.Adoption }

// Resume starts taking over the file that an earlier process left with Keep, which returned layout. The tier must not
// have written anything yet.
func (tr *Tier) Resume(layout []byte) (Adoption, error) {
	file, err := tr.store.Resume(layout)
	return Adoption{file}, err
}

// Adopt inserts a copy of a stub, and returns it. Its key is absent from t's database, and its partition is locked.
func (a Adoption) Adopt(t *Txn, stub value.Object, address []byte) (value.Object, error) {
	if err := a.file.Adopt(stub.Handle(), address); err != nil {
		return stub, err
	}
	k := KeyOf(stub.Rec.Key())
	var l location
	found := t.find(k, &l)
	invariant.Assert(!found, "a cold record is inserted twice")
	copy(l.insert(t, k, stub.Rec.Shape()), stub.Rec.Value())
	o, _ := l.part.lookup(l.tb, k)
	o.SetLastRead(0)
	o.CountCold([dict.StubSize]byte(o.Rec.Value()))
	return o, nil
}

// End frees the values that nobody has adopted, and lets the tier write.
func (a Adoption) End() { a.file.End() }
