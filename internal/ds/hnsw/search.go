package hnsw

import (
	"iter"
	"math"
	"math/bits"
	"slices"
	"unsafe"

	"sigrun/internal/ds/vec"
	"sigrun/internal/sys/offheap"
)

// Query says what to search for. While Accept or Stop runs, the graph may change in any way but Remove.
type Query struct {
	Code vec.Code
	// EF, at least 1, is how many of the nearest nodes to find. A higher EF takes longer, and misses fewer of the very
	// nearest.
	EF int
	// K, at most EF, is how many results the caller is going to keep. It may be 0.
	K int
	// Accept, if set, picks the nodes that count. The search passes through the others.
	Accept func(ID) bool
	// Stop, if set, is asked now and then whether to end the search early.
	Stop func() bool
	// Effort, if not 0, ends the search after it has seen about this many nodes.
	Effort int

	// node is the node that Code belongs to, or 0. If set, distances come from vec.Space.Separation.
	node    ID
	coarse  bool // measure in vec.Space.Coarse; see coarse.go
	diverse bool // count near duplicates only once; see duplicates.go
}

// Scratch is the memory that one goroutine needs to search or change any graph. The zero
// value is ready.
type Scratch struct {
	// best has the nearest nodes that the search has seen, sorted. It holds up to EF accepted nodes, and the rejected
	// ones that are nearer than the last of those. It is both the candidate queue and the result set of the paper.
	best     []Match
	accepted int // number of nodes in best that are not rejected
	next     int // the links of best[:next] have been followed

	seen     idSet // nodes that have been measured
	followed idSet // nodes whose links have been followed
	rejected idSet // nodes rejected by Query.Accept, or as duplicates

	// Buffers for one round of a search.
	lists     []linkList
	codes     []vec.Code
	distances []float64
	measured  []Match

	again   []ID    // the nodes that are measured again with their whole codes
	crowded []Match // a copy of a list with many duplicates

	// Buffers for linking and unlinking. Batches uses ids too.
	candidates [MaxLevel + 1][]Match
	ids        []ID
	matches    []Match
}

// measure returns some nodes with their distances from q, in s.measured.
func (s *Scratch) measure(g *Graph, q *Query, ids []ID) []Match {
	s.codes = g.Codes(s.codes[:0], ids)
	space := &g.Space
	if q.coarse {
		space = space.Coarse()
	}
	if q.node != 0 {
		s.distances = space.Separations(s.distances[:0], q.Code, s.codes)
		s.separateCopies(g, q.node, ids)
	} else {
		s.distances = space.Distances(s.distances[:0], q.Code, s.codes)
	}

	measured := s.measured[:0]
	for i, d := range s.distances {
		measured = append(measured, newMatch(ids[i], d))
	}
	s.measured = measured
	return measured
}

// offer merges the matches that are near enough into s.best, and drops what they push out. It overwrites found.
func (s *Scratch) offer(g *Graph, q *Query, found []Match) {
	if s.accepted == q.EF {
		found = keepNearer(found, s.best[len(s.best)-1])
	}
	if q.diverse {
		s.insertDiverse(g, q, found)
	} else {
		s.insert(q, found)
	}

	// Truncate the list after the EF-th accepted node.
	for s.accepted >= q.EF {
		last := len(s.best) - 1
		if !s.rejected.has(s.best[last].ID()) {
			if s.accepted == q.EF {
				return
			}
			s.accepted--
		}
		s.best = s.best[:last]
	}
}

// insert adds matches to s.best.
func (s *Scratch) insert(q *Query, found []Match) {
	for _, m := range found {
		if q.Accept == nil || q.Accept(m.ID()) {
			s.accepted++
		} else {
			s.rejected.add(m.ID())
		}
	}

	best, firstChanged := merge(s.best, found)
	s.best = best
	s.next = min(s.next, firstChanged)
}

// keepNearer filters matches in place. Their IDs break ties. The outcome is unpredictable, so it avoids a branch: the
// subtraction borrows for a match that stays.
func keepNearer(matches []Match, than Match) []Match {
	n := 0
	for _, m := range matches {
		matches[n] = m
		_, borrow := bits.Sub64(uint64(m), uint64(than), 0)
		n += int(borrow)
	}
	return matches[:n]
}

// follow takes the nearest nodes of s.best whose links have not been followed yet, and returns their unseen
// neighbours. more is false if there are no such nodes.
//
// It takes several nodes at once, so that their cache misses overlap. That is the beam search of DiskANN (Subramanya
// et al., 2019). It wastes little, because a search follows nearly all of its best nodes anyway. The beam starts
// narrow, while s.best still changes quickly.
func (s *Scratch) follow(g *Graph, level int) (fresh []ID, more bool) {
	width := 1 + min(len(s.followed.members)/2, len(s.best)/8)
	s.lists = s.lists[:0]
	for ; s.next < len(s.best) && len(s.lists) < width; s.next++ {
		if id := s.best[s.next].ID(); !s.followed.has(id) {
			l := g.list(id, level)
			offheap.PrefetchPair(unsafe.Pointer(&l[0]))
			offheap.Prefetch(unsafe.Pointer(&l[len(l)-1])) // the usual 128 bytes lie in three cache lines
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

// outcome says how a search has ended.
type outcome uint8

const (
	finished  outcome = iota
	gaveUp            // ended early by Query.Stop or Query.Effort
	tooCoarse         // the search must restart with whole codes
)

// searchLevel searches one level (algorithm 2 of the paper). It starts from the nodes in s.best, and leaves the result
// there.
func (s *Scratch) searchLevel(g *Graph, q *Query, level int) outcome {
	top := g.Top()
	s.seen.reset(top)
	s.followed.reset(top)
	s.rejected.reset(top)
	s.accepted = 0
	s.next = 0

	// The starting points enter an empty list, like any other nodes that have just been measured.
	s.measured, s.best = s.best, s.measured[:0]
	for _, m := range s.measured {
		s.seen.add(m.ID())
	}
	s.offer(g, q, s.measured)

	for checkAt := firstCheck; ; {
		if g.Top() != top { // nodes were added during Accept or Stop
			top = g.Top()
			s.seen.grow(top)
			s.followed.grow(top)
			s.rejected.grow(top)
		}
		fresh, more := s.follow(g, level)
		if q.coarse && (!more || len(s.followed.members) >= checkAt) {
			checkAt *= checkGrowth
			if s.isTooCoarse(g, q) {
				return tooCoarse
			}
		}
		if !more {
			return finished
		}
		if q.givesUp(len(s.seen.members)) {
			return gaveUp
		}
		s.offer(g, q, s.measure(g, q, fresh))
	}
}

// givesUp reports whether a search should end early, after it has seen so many nodes.
func (q *Query) givesUp(seen int) bool {
	const quickSearch = 2048 // nodes; up to here, asking Stop is not worth it
	if q.Effort > 0 && seen > q.Effort {
		return true
	}
	return seen > quickSearch && q.Stop != nil && q.Stop()
}

// maxPaths is the highest EF used while descending through the upper levels.
const maxPaths = 8

// descend searches the levels above the given one, and leaves the starting points for that level in s.best.
//
// The paper follows a single path down. This follows a few, because a single one often ends in the wrong cluster. Their
// number grows with EF, and is highest just above the given level.
func (s *Scratch) descend(g *Graph, q *Query, entry ID, level int) {
	const minPaths, efPerPath = 2, 25
	paths := min(minPaths+q.EF/efPerPath, maxPaths)

	s.best = append(s.best[:0], s.measure(g, q, []ID{entry})...)
	upper := Query{Code: q.Code, node: q.node, coarse: q.coarse, diverse: q.diverse}
	for l := g.Level(entry); l > level; l-- {
		upper.EF = max(paths/(l-level), minPaths)
		s.searchLevel(g, &upper, l)
	}
}

// searchLevels descends to level top, and searches all levels from there on. A query for linking leaves the result of
// each in s.candidates.
func (s *Scratch) searchLevels(g *Graph, q *Query, entry ID, top int) outcome {
	s.descend(g, q, entry, top)
	for level := top; level >= 0; level-- {
		if end := s.searchLevel(g, q, level); end != finished {
			return end
		}
		if q.node != 0 {
			s.candidates[level] = append(s.candidates[level][:0], s.best...)
		}
	}
	return finished
}

// Search returns up to q.EF linked nodes near q.Code, nearest first, in memory of s.
// complete is false if q.Stop or q.Effort ended the search.
//
// If the space has coarse codes, the distances may be approximate. The result can then have a few more than q.EF nodes,
// as a margin for the best q.K.
func (g *Graph) Search(s *Scratch, q *Query) (found []Match, complete bool) {
	entry := g.Entry()
	if entry == 0 {
		return nil, true
	}
	end, _ := s.find(g, q, entry, 0)
	if end == finished && s.isCrowded(g, q) {
		end = s.searchPastDuplicates(g, q, entry)
	}
	found = slices.DeleteFunc(s.best, func(m Match) bool { return s.rejected.has(m.ID()) })
	return found, end == finished
}

// Batches yields ids in groups of a good size for vec.Space.Distances, in memory of s.
func (s *Scratch) Batches(ids iter.Seq[ID]) iter.Seq[[]ID] {
	const batchSize = 128
	return func(yield func([]ID) bool) {
		s.ids = s.ids[:0]
		for id := range ids {
			s.ids = append(s.ids, id)
			if len(s.ids) == batchSize {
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
	best := s.best[:0]
	bound := Match(math.MaxUint64)
	for ids := range s.Batches(g.All()) {
		for _, m := range s.measure(g, q, ids) {
			if m.nearer(bound) && (q.Accept == nil || q.Accept(m.ID())) {
				best = append(best, m)
			}
		}
		if len(best)/2 >= q.EF { // waiting for twice as many spreads the cost of sorting
			slices.Sort(best)
			best = best[:q.EF]
			bound = best[q.EF-1]
		}
	}

	slices.Sort(best)
	s.best = best
	return best[:min(len(best), q.EF)]
}
