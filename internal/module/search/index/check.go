package index

import (
	"cmp"
	"errors"
	"fmt"
	"iter"

	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/btree"
	"sigrun/internal/module/search/knn"
	"sigrun/internal/module/search/postings"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/sys/offheap"
)

// assertConsistent runs Check in builds with invariants.
func assertConsistent(x *Index) {
	if !invariant.Enabled {
		return
	}
	if err := Check(x); err != nil {
		invariant.Failf("%s: %v", x.Health.label, err)
	}
}

// Check reads the whole index and reports the first broken invariant. The caller holds a lock.
func Check(x *Index) error {
	if err := cmp.Or(x.byKey.Check(x.Heap), checkDocuments(x), checkVectors(x)); err != nil {
		return err
	}
	records := 0
	for i := 0; x.lexicon(i) != nil; i++ {
		entries, err := x.lexicon(i).Check(x.Heap, x.Stats.LastID)
		if err != nil {
			return fmt.Errorf("lexicon %d: %w", i, err)
		}
		records += entries
	}
	for _, f := range x.schema.Fields {
		if f.Is(schema.NoIndex) {
			continue
		}
		tree := &x.Parts[f.Number].tree
		if err := checkTree(x, tree, func(d Doc) Numbers { return d.Numbers(f) }); err != nil {
			return fmt.Errorf("field %q: %w", f.Name, err)
		}
		records += tree.Len()
	}
	if int64(records) != x.Stats.Records {
		return fmt.Errorf("there are %d records, but %d are counted", records, x.Stats.Records)
	}
	return checkTree(x, &x.due, func(d Doc) Numbers { return d.cell(0, cellDue) })
}

// documents yields all documents by ascending id.
func documents(x *Index) iter.Seq[Doc] {
	return func(yield func(Doc) bool) {
		for id := x.Next(1); id != postings.End; id = x.Next(id + 1) {
			if !yield(x.Doc(id)) {
				return
			}
		}
	}
}

// checkDocuments verifies that keys and ids lead to the same documents, and that Stats sums them.
func checkDocuments(x *Index) error {
	count, length, size := 0, uint64(0), int64(0)
	for d := range documents(x) {
		byKey := x.Find(d.Key())
		if d.ID() > x.Stats.LastID || !byKey.Exists() || byKey.ID() != d.ID() {
			return fmt.Errorf("the key of document %d does not lead to it", d.ID())
		}
		count++
		length += uint64(d.figures().Length)
		size += int64(d.rec.Size())
	}
	if count != x.Len() || length != x.Stats.Length || size != x.Stats.DocBytes {
		return errors.New("the statistics do not match the documents")
	}
	return nil
}

// checkVectors verifies that the documents' handles lead to their vectors, and to all there are.
func checkVectors(x *Index) error {
	for _, f := range x.schema.Fields {
		vectors := x.Parts[f.Number].Vectors
		if vectors == nil {
			continue
		}
		if err := vectors.Check(handles(x, f)); err != nil {
			return fmt.Errorf("field %q: %w", f.Name, err)
		}
	}
	return nil
}

// handles yields the id and the handle of each document that has vectors in a field.
func handles(x *Index, f *schema.Field) iter.Seq2[uint64, knn.Handle] {
	return func(yield func(uint64, knn.Handle) bool) {
		for d := range documents(x) {
			if h := d.Handle(f); h != 0 && !yield(d.ID(), h) {
				return
			}
		}
	}
}

// checkTree verifies that t has one entry for each number of each document, and no others.
func checkTree(x *Index, t *btree.Tree, numbersOf func(Doc) Numbers) error {
	entries := map[offheap.Ref]int{}
	err := t.Check(x.Heap, func(_ uint64, r offheap.Ref) error {
		entries[r]++
		return nil
	})
	if err != nil {
		return err
	}
	for d := range documents(x) {
		r := x.ref(d.ID())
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
