package index

import "sigrun/internal/ds/postings"

// Work is counted in entries of posting lists.
const (
	// SliceWork takes a fraction of a millisecond.
	SliceWork = 8192
	// sweepRate is the work that a deletion does for each of its own entries. Writers thus
	// finish a round before the next is due, however fast they are.
	sweepRate = 8
	termWork  = 16
	// deadShare is the number of live documents for each deleted one at which a round begins.
	deadShare = 4
)

// sweeper goes through all posting lists in rounds, and removes deleted documents and empty terms.
type sweeper struct {
	dead    int // documents deleted since the last round began
	active  bool
	credit  int
	lexicon int
	term    []byte
	id      uint64
}

// Sweep does about so much work if a round is due, and reports whether more is left.
func (x *Index) Sweep(work int) (more bool) {
	s := &x.sweeper
	if !s.active && s.dead*deadShare <= x.Len() {
		return false
	}
	if !s.active {
		*s = sweeper{active: true}
	}
	before := x.Heap.Used()
	for s.credit += work; s.credit > 0 && s.active; {
		s.credit -= s.step(x) + termWork
	}
	x.Stats.SweptBytes += max(0, before-x.Heap.Used())
	return true
}

func (s *sweeper) step(x *Index) (work int) {
	l := x.lexicon(s.lexicon)
	if l == nil {
		s.active = false
		x.Stats.Sweeps++
		return 0
	}
	text, t := l.First(x.Heap, s.term)
	if t == nil {
		s.lexicon, s.term = s.lexicon+1, s.term[:0]
		return 0
	}
	s.term = append(s.term[:0], text...)
	before := t.Len()
	s.id, work = t.Sweep(x.Heap, s.id, func(id uint64) bool { return x.byID.Get(x.Heap, id) != 0 })
	if x.Stats.Records -= int64(before - t.Len()); t.Len() == 0 {
		l.Delete(x.Heap, s.term)
	}
	if s.id == postings.End {
		s.term, s.id = append(s.term, 0), 0
	}
	return work
}
