package hnsw

import (
	"iter"
	"math"
	"slices"
	"unsafe"

	"sigrun/internal/ds/vec"
	"sigrun/internal/sys/offheap"
)

// Query says what to search for.
type Query struct {
	Code vec.Code
	// EF, at least 1, is how many of the nearest nodes to find. The more, the fewer of the
	// very nearest are missed.
	EF int
	// Accept, if set, picks the nodes that count. The search passes through the others.
	Accept func(ID) bool
	// Stop, if set, is asked now and then whether to end the search early.
	Stop func() bool
	// Effort, if not 0, ends the search after about so many nodes.
	Effort int

	linking bool // measure by vec.Space.Separation
}

// Scratch is the memory that one goroutine needs to search or change any graph. The zero
// value is ready.
type Scratch struct {
	best     []Match // sorted; the last one is accepted if there are EF such
	accepted int     // of best
	open     int     // all of best before it have been followed

	seen, followed, rejected set

	lists     []list
	codes     []vec.Code
	distances []float64
	measured  []Match

	candidates [MaxLevel + 1][]Match
	ids        []ID
	spare      []Match
}

// Codes appends the codes of some nodes.
func (g *Graph) Codes(dst []vec.Code, ids []ID) []vec.Code {
	for _, id := range ids {
		dst = append(dst, vec.Code(g.Heap.Ptr(offheap.Ref(g.slot(id).Load()&refMask)))) // Code, inlined
	}
	return dst
}

// measure returns how far some nodes are from q, in s.measured.
func (s *Scratch) measure(g *Graph, q *Query, ids []ID) []Match {
	s.codes = g.Codes(s.codes[:0], ids)
	if q.linking {
		s.distances = g.Space.Separations(s.distances[:0], q.Code, s.codes)
	} else {
		s.distances = g.Space.Distances(s.distances[:0], q.Code, s.codes)
	}
	measured := s.measured[:0]
	for i, d := range s.distances {
		measured = append(measured, match(ids[i], d))
	}
	s.measured = measured
	return measured
}

// keep merges the matches that are near enough into s.best. It overwrites found.
func (s *Scratch) keep(q *Query, found []Match) {
	if n := 0; s.accepted == q.EF {
		bound := uint64(s.best[len(s.best)-1]) >> 32
		for _, m := range found {
			found[n] = m
			n += int((uint64(m)>>32 - bound) >> 63)
		}
		found = found[:n]
	}
	for _, m := range found {
		if q.Accept == nil || q.Accept(m.ID()) {
			s.accepted++
		} else {
			s.rejected.add(m.ID())
		}
	}
	all, first := merge(s.best, found)
	for s.best, s.open = all, min(s.open, first); s.accepted >= q.EF; s.best = s.best[:len(s.best)-1] {
		if !s.rejected.has(s.best[len(s.best)-1].ID()) {
			if s.accepted == q.EF {
				return
			}
			s.accepted--
		}
	}
}

// follow returns the unseen neighbours of the best nodes that it has not followed yet. It
// takes several nodes at once, so that their cache misses overlap (Subramanya et al.,
// "DiskANN", 2019). A search follows nearly all of its best nodes anyway.
func (s *Scratch) follow(g *Graph, level int) (fresh []ID, more bool) {
	width := 1 + min(len(s.followed.members)/2, len(s.best)/8)
	for s.lists = s.lists[:0]; s.open < len(s.best) && len(s.lists) < width; s.open++ {
		if id := s.best[s.open].ID(); !s.followed.has(id) {
			l := g.list(id, level)
			offheap.PrefetchPair(unsafe.Pointer(&l[0]))
			s.followed.add(id)
			s.lists = append(s.lists, l)
		}
	}
	old := len(s.seen.members)
	for _, l := range s.lists {
		s.seen.addAll(l)
	}
	return s.seen.members[old:], len(s.lists) > 0
}

// explore searches one level. It starts from s.best and leaves the result there. It
// returns false if q ended it early.
func (s *Scratch) explore(g *Graph, q *Query, level int) bool {
	s.seen.reset(g.Top())
	s.followed.reset(g.Top())
	s.rejected.reset(g.Top())
	s.measured, s.best, s.accepted, s.open = s.best, s.measured[:0], 0, 0
	for _, m := range s.measured {
		s.seen.add(m.ID())
	}
	for s.keep(q, s.measured); ; {
		fresh, more := s.follow(g, level)
		if n := len(s.seen.members); !more || q.Effort > 0 && n > q.Effort || n > 2048 && q.Stop != nil && q.Stop() {
			return !more
		}
		s.keep(q, s.measure(g, q, fresh))
	}
}

// descend leaves in s.best where to start on a level. It follows a few paths, because a
// single one often ends in the wrong cluster.
func (s *Scratch) descend(g *Graph, q *Query, entry ID, level int) {
	wide := Query{Code: q.Code, linking: q.linking}
	s.best = append(s.best[:0], s.measure(g, q, []ID{entry})...)
	for l := g.Level(entry); l > level; l-- {
		wide.EF = max(min(2+q.EF/25, 8)/(l-level), 2)
		s.explore(g, &wide, l)
	}
}

// Search returns up to q.EF linked nodes near q.Code, nearest first, in memory of s.
// complete is false if q.Stop or q.Effort ended the search.
func (g *Graph) Search(s *Scratch, q *Query) (found []Match, complete bool) {
	entry := g.Entry()
	if entry == 0 {
		return nil, true
	}
	s.descend(g, q, entry, 0)
	complete = s.explore(g, q, 0)
	return slices.DeleteFunc(s.best, func(m Match) bool { return s.rejected.has(m.ID()) }), complete
}

// Batches yields ids in groups of a good size for vec.Space.Distances, in memory of s.
func (s *Scratch) Batches(ids iter.Seq[ID]) iter.Seq[[]ID] {
	return func(yield func([]ID) bool) {
		s.ids = s.ids[:0]
		for id := range ids {
			s.ids = append(s.ids, id)
			if len(s.ids) == 128 {
				if !yield(s.ids) {
					return
				}
				s.ids = s.ids[:0]
			}
		}
		yield(s.ids)
	}
}

// Scan is an exact Search. It measures every node, and ignores q.Stop and q.Effort.
func (g *Graph) Scan(s *Scratch, q *Query) []Match {
	best, bound := s.best[:0], Match(math.MaxUint64)
	for ids := range s.Batches(g.All()) {
		for _, m := range s.measure(g, q, ids) {
			if m.nearer(bound) && (q.Accept == nil || q.Accept(m.ID())) {
				best = append(best, m)
			}
		}
		if len(best)/2 >= q.EF {
			slices.Sort(best)
			best, bound = best[:q.EF], best[q.EF-1]
		}
	}
	slices.Sort(best)
	s.best = best
	return best[:min(len(best), q.EF)]
}
