package knn

import (
	"fmt"
	"iter"

	"sigrun/internal/ds/hnsw"
)

// Check verifies that the index has the vectors of just these documents, under their handles. A
// shared lock is enough.
func (x *Index) Check(handles iter.Seq2[uint64, Handle]) error {
	reached := 0
	for doc, h := range handles {
		for id := hnsw.ID(h); id != 0; id = x.next(id) {
			if !x.graph.Has(id) || x.doc(id) != doc || reached == x.live {
				return fmt.Errorf("the handle of document %d leads to node %d, which is not its own", doc, id)
			}
			reached++
		}
	}
	stored := 0
	for id := range x.graph.All() {
		if x.doc(id) != deleted {
			stored++
		}
	}
	if reached != x.live || stored != x.live {
		return fmt.Errorf("%d vectors are counted, %d are stored, and documents have %d", x.live, stored, reached)
	}
	return nil
}
