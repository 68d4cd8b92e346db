package index

import (
	"bytes"

	"sigrun/internal/module/search/postings"
)

// Work is counted in entries of posting lists.
const (
	// sliceWork is the work that one call of Sweep does. It takes a fraction of a millisecond.
	sliceWork = 8192
	// termWork is the fixed cost of visiting a posting list.
	termWork = 6
)

const (
	// usualShare starts a sweep round when dead postings exceed 1/usualShare of the live postings, in bytes. Eviction
	// removes about this fraction of the documents before their terms give memory back.
	usualShare = 8
	// tightShare starts a sweep round when dead postings exceed 1/tightShare of the live postings, if memory is short.
	tightShare = 64
	// sweepRate makes writers finish a sweep round, however fast they are, before they have added or deleted more than
	// 1/sweepRate of the index.
	sweepRate = 16
)

// About how many bytes a term takes besides its text, and a posting besides its payload.
const (
	termBytes    = 96
	postingBytes = 3
)

// sweeper is the garbage collector of an index. It goes through all posting lists in rounds, and removes
// deleted documents and empty terms. Writers do a share of the work, and the background worker does the rest.
type sweeper struct {
	dead   int64 // the footprint of the documents deleted since the last round began
	active bool
	credit int // work that the sweeper may still do, in postings

	// The position at which the sweep continues.
	dict int
	term []byte
	id   uint64
}

// beginAt begins a round if the dead bytes exceed live/share.
func (s *sweeper) beginAt(share, live int64) {
	if !s.active && s.dead*share > live {
		*s = sweeper{active: true}
	}
}

// Sweep does a slice of work if a round is due, and reports whether more is left. When memory is
// tight, even a little garbage makes a round due. It also frees some of the vectors that have left
// their graph. While snapshots are paused, it leaves the posting lists to the writers: each block that it rewrote would
// stay in memory twice.
func (x *Index) Sweep(tight bool) (more bool) {
	assertLocked(&x.RWMutex)
	x.Health.change(func() {
		x.Snapshots.resumePoints.prune()
		more = !x.Snapshots.readers.Any() && x.sweeper.slice(x, tight)
		more = more || x.Snapshots.reclaimable() // Unlock frees the snapshots' garbage
		for vectors := range x.vectorIndexes {
			if vectors.Reclaimable() {
				vectors.Reclaim()
			}
		}
	})
	return more
}

func (s *sweeper) slice(x *Index, tight bool) (more bool) {
	if tight {
		s.beginAt(tightShare, x.Stats.Footprint)
	}
	s.beginAt(usualShare, x.Stats.Footprint)
	more = s.active
	s.run(x, sliceWork)
	return more
}

// run advances the active round by about work postings.
func (s *sweeper) run(x *Index, work int) {
	before := x.Heap.Used()
	s.credit += work
	for s.credit > 0 && s.active {
		s.step(x)
	}
	x.Stats.SweptBytes += max(0, before-x.Heap.Used())
}

// assist makes a writer do sweep work in proportion to the footprint of a document that it has added or removed.
func (s *sweeper) assist(x *Index, footprint int64) {
	s.beginAt(usualShare, x.Stats.Footprint)
	if !s.active || footprint == 0 {
		return
	}
	round := x.Stats.Records
	for i := 0; x.termDict(i) != nil; i++ {
		round += termWork * int64(x.termDict(i).Len()+1)
	}
	share := float64(footprint) / float64(x.Stats.Footprint+footprint)
	s.run(x, 1+int(sweepRate*share*float64(round)))
}

// step sweeps terms until the credit is used up, or until it has removed one.
func (s *sweeper) step(x *Index) {
	l := x.termDict(s.dict)
	if l == nil {
		s.active = false
		x.Stats.Sweeps++
		return
	}
	for text, t := range l.From(x.Heap, s.term) {
		if !bytes.Equal(text, s.term) {
			s.term, s.id = append(s.term[:0], text...), 0
		}
		s.sweepList(x, &t.List)
		if t.Len() == 0 {
			l.Delete(x.Heap, s.term)
			s.id = 0
			return
		}
		if s.credit <= 0 {
			return
		}
	}
	s.dict++
	s.term, s.id = nil, 0
}

// sweepList goes on in a list for as long as the credit lasts.
func (s *sweeper) sweepList(x *Index, list *postings.List) {
	alive := func(id uint64) bool { return x.Docs.byID.Get(x.Heap, id) != 0 }
	before := list.Len()
	for s.id != postings.End && s.credit > 0 {
		next, seen := list.Sweep(x.Heap, s.id, alive)
		s.id = next
		s.credit -= termWork + seen
	}
	x.Stats.Records -= int64(before - list.Len())
}

// ForceReclaim frees deleted vectors at the caller's expense. It is for writers when memory is short.
func (x *Index) ForceReclaim() {
	x.Health.change(func() {
		for vectors := range x.vectorIndexes {
			vectors.ForceReclaim()
		}
	})
}
