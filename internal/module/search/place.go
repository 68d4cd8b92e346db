package search

import (
	"sigrun/internal/module/search/index"
	"sigrun/internal/storage/value"
)

// place indexes o in a locked index, and returns by how many bytes that has grown. A large document
// that needs more than room counts as an indexing failure. If an ordinary one does, place changes
// nothing and reports that it is not done.
func place(ix *Index, o value.Object, now int64, room index.Room, m Memory) (grown int64, done bool) {
	before := index.Size(ix.Index)
	if !ix.Put(o, now, room) {
		if index.Fits(ix.Index, o, now, m.ordinaryRoom()) {
			return 0, false
		}
		index.RejectTooLarge(ix.Index, o.Rec.Key())
	}
	return index.Size(ix.Index) - before, true
}

// offer is place for a caller without the lock.
func offer(ix *Index, o value.Object, now int64, room index.Room, m Memory) (grown int64, done bool) {
	ix.Lock()
	defer ix.Unlock()
	return place(ix, o, now, room, m)
}
