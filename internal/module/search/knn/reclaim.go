package knn

import (
	"slices"

	"sigrun/internal/ds/hnsw"
)

// deadShare is how many live vectors there are for each deleted one that ForceReclaim leaves to the builder.
const deadShare = 16

// ForceReclaim frees deleted vectors for which the builder has found no time, about twice as many as were
// deleted since the last call. A writer calls it when memory is short. Otherwise eviction, which is
// faster than the builder, would remove all documents before their vectors give memory back.
func (x *Index) ForceReclaim() {
	tasks := 2 * x.deleted
	x.deleted = 0
	for ; tasks > 0 && deadShare*(x.graph.Len()-x.live) > x.live; tasks-- {
		if x.discardQueued() {
			s := searchStates.Get().(*searchState)
			x.build(&s.scratch)
			searchStates.Put(s)
		}
		x.Reclaim()
	}
}

// discardQueued takes the deleted nodes out of the queue for linking, if they are many. It reports
// whether other deleted nodes wait to be unlinked.
func (x *Index) discardQueued() (unlink bool) {
	b := &x.builder
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.paused() {
		return false
	}
	queuedDead := x.graph.Len() - x.live - len(b.toUnlink) - len(b.unlinked) - b.pinned.Len()
	worthAPass := 2*deadShare*queuedDead > len(b.toLink)
	if queuedDead > 1 && worthAPass { // one may be the builder's task
		b.toLink = slices.DeleteFunc(slices.Clone(b.toLink), func(id hnsw.ID) bool { // readers keep views
			gone := id != b.linking && x.doc(id) == deleted
			if gone {
				b.unlinked = append(b.unlinked, id)
			}
			return gone
		})
	}
	return len(b.toUnlink) > 0
}
