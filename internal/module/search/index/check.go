package index

import (
	"cmp"
	"errors"
	"fmt"
	"iter"

	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/btree"
	"sigrun/internal/module/search/knn"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/sys/offheap"
)

// Check reads the whole index and reports the first broken invariant. The caller holds a lock.
func (x *Index) Check() error { return checker{x}.all() }

// checker verifies that the structures of an index agree with each other.
type checker struct{ x *Index }

// assert runs all checks in builds with invariants.
func (c checker) assert() {
	if !invariant.Enabled {
		return
	}
	if err := c.all(); err != nil {
		invariant.Failf("%s: %v", c.x.Health.label, err)
	}
}

func (c checker) all() error {
	x := c.x
	if err := cmp.Or(x.Docs.byKey.Check(x.Heap), c.documents(), c.norms(), c.vectors()); err != nil {
		return err
	}

	records := 0
	for i := 0; x.termDict(i) != nil; i++ {
		entries, err := x.termDict(i).Check(x.Heap, x.Stats.LastID)
		if err != nil {
			return fmt.Errorf("term dictionary %d: %w", i, err)
		}
		records += entries
	}
	for _, f := range x.schema.Fields {
		if f.Is(schema.NoIndex) {
			continue
		}
		tree := &x.Fields[f.Number].tree
		if err := c.tree(tree, func(d Doc) Numbers { return d.Numbers(f) }); err != nil {
			return fmt.Errorf("field %q: %w", f.Name, err)
		}
		records += tree.Len()
	}
	if int64(records) != x.Stats.Records {
		return fmt.Errorf("there are %d records, but %d are counted", records, x.Stats.Records)
	}
	return c.tree(&x.byFieldExpiry, func(d Doc) Numbers { return d.cell(0, cellFieldExpiry) })
}

// documents verifies that keys and ids lead to the same documents, and that Stats sums them.
func (c checker) documents() error {
	x := c.x
	var count int
	var length uint64
	var size int64
	for d := range x.Docs.All {
		byKey := x.Docs.ByKey(d.Key())
		if d.ID() > x.Stats.LastID || !byKey.Exists() || byKey.ID() != d.ID() {
			return fmt.Errorf("the key of document %d does not lead to it", d.ID())
		}
		count++
		length += uint64(d.metadata().Length)
		size += int64(d.rec.Size())
	}
	if count != x.Docs.Len() || length != x.Stats.Length || size != x.Stats.DocBytes {
		return errors.New("the statistics do not match the documents")
	}
	return nil
}

// norms verifies that each stored Norm belongs to an existing document and matches its metadata.
func (c checker) norms() error {
	docs := &c.x.Docs
	for i, word := docs.norms.Next(docs.heap, 0); word != 0; i, word = docs.norms.Next(docs.heap, i+1) {
		for id := i * normsPerWord; id < (i+1)*normsPerWord; id++ {
			norm, d := Norm(word>>normShift(id)), docs.ByID(id)
			if norm != NoNorm && (!d.Exists() || norm != d.norm()) {
				return fmt.Errorf("id %d has a wrong norm", id)
			}
		}
	}
	return nil
}

// vectors verifies that the documents' handles lead to their vectors, and to all there are.
func (c checker) vectors() error {
	x := c.x
	for _, f := range x.schema.Fields {
		vectors := x.Fields[f.Number].Vectors
		if vectors == nil {
			continue
		}
		if err := vectors.Check(c.handles(f)); err != nil {
			return fmt.Errorf("field %q: %w", f.Name, err)
		}
	}
	return nil
}

// handles yields the id and the handle of each document that has vectors in a field.
func (c checker) handles(f *schema.Field) iter.Seq2[uint64, knn.Handle] {
	x := c.x
	return func(yield func(uint64, knn.Handle) bool) {
		for d := range x.Docs.All {
			if h := d.Handle(f); h != 0 && !yield(d.ID(), h) {
				return
			}
		}
	}
}

// tree verifies that t has one entry for each number of each document, and no others.
func (c checker) tree(t *btree.Tree, numbersOf func(Doc) Numbers) error {
	x := c.x
	entries := map[offheap.Ref]int{}
	err := t.Check(x.Heap, func(_ uint64, r offheap.Ref) error {
		entries[r]++
		return nil
	})
	if err != nil {
		return err
	}
	for d := range x.Docs.All {
		r := x.Docs.ref(d.ID())
		if entries[r] != numbersOf(d).Len() {
			return fmt.Errorf("document %d has %d entries in a tree", d.ID(), entries[r])
		}
		delete(entries, r)
	}
	if len(entries) > 0 {
		return errors.New("a tree has a document that is gone")
	}
	return nil
}
