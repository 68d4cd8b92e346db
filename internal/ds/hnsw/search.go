package hnsw

import (
	"iter"
	"math"
	"slices"
	"unsafe"

	"sigrun/internal/ds/vec"
	"sigrun/internal/offheap"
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
	seen      set
	frontier  queue // complements of the nodes whose links are still to follow
	best      queue
	codes     []vec.Code
	distances []float64
	measured  []Match

	candidates [MaxLevel + 1][]Match
	ids        []ID
	pairs      []Match
}

// prefetch starts loading the first lines of n bytes. The processor guesses the rest.
func prefetch(p unsafe.Pointer, n int) {
	for off := 0; off < min(n, 512); off += 128 {
		offheap.PrefetchPair(unsafe.Add(p, off))
	}
}

// Codes appends the codes of some nodes, and starts loading them so that their cache
// misses overlap.
func (g *Graph) Codes(dst []vec.Code, ids []ID) []vec.Code {
	old := len(dst)
	for _, id := range ids {
		dst = append(dst, vec.Code(g.Heap.Ptr(offheap.Ref(g.slot(id).Load()&refMask)))) // Code, inlined
	}
	for _, c := range dst[old:] {
		prefetch(unsafe.Pointer(c), g.Space.CodeSize())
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

// bound is what a node must be nearer than, to be among the best.
func (s *Scratch) bound(q *Query) Match {
	if len(s.best) < q.EF {
		return math.MaxUint64
	}
	return s.best[0]
}

// keep adds a match that is within the bound to the best, if q accepts it.
func (s *Scratch) keep(q *Query, m Match) {
	switch {
	case q.Accept != nil && !q.Accept(m.ID()):
	case len(s.best) < q.EF:
		s.best.push(m)
	default:
		s.best.replaceFirst(m)
	}
}

// explore searches one level. It starts from s.best and leaves the result there. It
// returns false if q ended it early.
func (s *Scratch) explore(g *Graph, q *Query, level int) bool {
	s.seen.reset(g.Top())
	found := append(s.measured[:0], s.best...)
	for _, m := range found {
		s.seen.add(m.ID())
	}
	s.measured, s.best, s.frontier = found, s.best[:0], s.frontier[:0]
	for step := 1; ; step++ {
		for _, m := range found {
			if m.nearer(s.bound(q)) {
				s.frontier.push(^m)
				s.keep(q, m)
			}
		}
		if len(s.frontier) == 0 || s.bound(q) < ^s.frontier[0] {
			return true
		}
		if q.Effort > 0 && len(s.seen.members) > q.Effort || step%256 == 0 && q.Stop != nil && q.Stop() {
			return false
		}
		next := g.list((^s.frontier.pop()).ID(), level)
		if len(s.frontier) > 0 {
			offheap.PrefetchPair(unsafe.Pointer(&g.list((^s.frontier[0]).ID(), level)[0]))
		}
		found = s.measure(g, q, s.seen.addAll(next))
	}
}

// descend leaves in s.best where to start on a level. It follows a few paths, because a
// single one often ends in the wrong cluster.
func (s *Scratch) descend(g *Graph, q *Query, entry ID, level int) {
	wide := Query{Code: q.Code, EF: min(2+q.EF/12, 8), linking: q.linking}
	s.best = append(s.best[:0], s.measure(g, q, []ID{entry})...)
	for l := g.Level(entry); l > level; l-- {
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
	slices.Sort(s.best)
	return s.best, complete
}

// Batches yields ids in groups of a good size for Codes, in memory of s.
func (s *Scratch) Batches(ids iter.Seq[ID]) iter.Seq[[]ID] {
	return func(yield func([]ID) bool) {
		s.ids = s.ids[:0]
		for id := range ids {
			if s.ids = append(s.ids, id); len(s.ids) == 16 {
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
	s.best = s.best[:0]
	for ids := range s.Batches(g.All()) {
		for _, m := range s.measure(g, q, ids) {
			if m.nearer(s.bound(q)) {
				s.keep(q, m)
			}
		}
	}
	slices.Sort(s.best)
	return s.best
}
