package index

import (
	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/btree"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/sys/offheap"
)

// insert copies a record into the document table and the trees.
func (x *Index) insert(key, record []byte) Doc {
	// This check comes first: the map of ids grows to fit any id, and a forged file may hold a huge one.
	invariant.Assert(Doc{b: record}.ID() <= x.Stats.LastID, "a document's id was never given out")
	ref := x.Docs.add(key, record)
	d := x.Docs.at(ref)
	d.rec.SetEpoch(x.epoch)
	x.updateTrees(ref, 1, (*btree.Tree).Insert)
	return d
}

// remove undoes insert. The postings of d stay, as garbage for the sweeper.
func (x *Index) remove(d Doc) {
	retired := x.Snapshots.retire(d)
	if !retired {
		x.sweeper.dead += d.footprint()
	}
	x.updateTrees(x.Docs.ref(d.ID()), -1, (*btree.Tree).Delete)
	x.Docs.remove(d, retired)
}

// treeChange inserts an entry into a tree, or deletes it.
type treeChange func(t *btree.Tree, h *offheap.Heap, key uint64, doc offheap.Ref)

// updateTrees applies change to each tree entry of a document, and adds it to Stats with a sign of 1 or -1.
func (x *Index) updateTrees(ref offheap.Ref, sign int64, change treeChange) {
	d, stats := x.Docs.at(ref), &x.Stats
	stats.Changes++
	stats.Length += uint64(sign * int64(d.metadata().Length))
	stats.Footprint += sign * d.footprint()
	stats.DocBytes += sign * int64(d.rec.Size())

	for cells := d.b[atCells:]; len(cells) > 0; {
		number, kind, body, rest := nextCell(cells)
		field, numbers := x.Fields[number], Numbers(body)
		switch {
		case kind == cellNumbers && !x.schema.Fields[number].Is(schema.NoIndex):
			stats.Records += sign * int64(numbers.Len())
			for i := range numbers.Len() {
				change(&field.tree, x.Heap, btree.Key(numbers.At(i)), ref)
			}
		case kind == cellFieldExpiry:
			change(&x.byFieldExpiry, x.Heap, btree.Key(numbers.At(0)), ref)
		case kind == cellColumn:
			stats.ColumnBytes += sign * int64(len(body))
		case kind == cellShape:
			stats.ShapeBytes += sign * int64(len(body))
			box := boxOf(numbers)
			field.MaxBoxWidth = max(field.MaxBoxWidth, box.MaxX-box.MinX)
		}
		cells = rest
	}
}

// Delete removes the document of a key, if there is one.
func (x *Index) Delete(key []byte) {
	assertLocked(&x.RWMutex)
	x.Health.change(func() {
		if d := x.Docs.ByKey(key); d.Exists() {
			x.delete(d)
		}
	})
}

func (x *Index) delete(d Doc) {
	for _, f := range x.schema.Fields {
		if f.Type != schema.Vector {
			continue
		}
		if handle := x.saver.release(d, f); handle != 0 {
			x.Fields[f.Number].Vectors.Delete(handle)
		}
	}
	garbage := d.footprint()
	x.remove(d)
	x.sweeper.assist(x, garbage)
}

// BeginReconcile begins a comparison with the keyspace. Call Put for every key, and then Prune.
func (x *Index) BeginReconcile() { x.epoch ^= 1 }

// Prune removes the documents that Put has not seen since BeginReconcile.
func (x *Index) Prune() {
	assertLocked(&x.RWMutex)
	x.Health.change(func() {
		for d := range x.Docs.All {
			if d.rec.Epoch() != x.epoch {
				x.delete(d)
			}
		}
		checker{x}.assert()
	})
}

// Clear removes all content.
func (x *Index) Clear() {
	for !x.Free() {
	}
	x.Fields = nil
	x.Stats = Stats{}
	x.sweeper = sweeper{}
	x.freeing = false
	x.SetSchema(x.schema)
}

// Free frees the vectors and a bounded part of the rest, and reports whether nothing is left. After the first call, the
// index may only be freed further. For a disabled index, Free only stops the goroutines.
func (x *Index) Free() (done bool) {
	assertLocked(&x.RWMutex)
	if !x.freeing && !x.Health.Disabled() {
		checker{x}.assert()
	}
	x.freeing = true
	x.Snapshots.abort(errFreed)
	x.Health.change(x.Snapshots.resumePoints.clear)
	for vectors := range x.vectorIndexes {
		vectors.Stop()
	}
	x.Health.change(func() { done = x.freeSlice() })
	return done || x.Health.Disabled()
}

// freeSliceSize is how many documents and terms one call of Free frees.
const freeSliceSize = 1024

func (x *Index) freeSlice() (done bool) {
	if x.Snapshots.reclaimable() {
		x.Snapshots.reclaim()
		return false
	}
	for _, f := range x.Fields {
		if f.Vectors != nil {
			f.Vectors.Free()
			f.Vectors = nil
		}
	}

	left := freeSliceSize
	for d := range x.Docs.All {
		x.remove(d)
		left--
		if left == 0 {
			return false
		}
	}
	for i := 0; x.termDict(i) != nil; i++ {
		for terms := x.termDict(i); terms.Len() > 0 && left > 0; left-- {
			text, _ := terms.First(x.Heap, nil)
			terms.Delete(x.Heap, text)
		}
	}
	if left == 0 {
		return false
	}
	x.Docs.byKey.Clear(x.Heap)
	x.Heap.Trim()
	return true
}
