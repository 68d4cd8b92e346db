package hnsw

import (
	"bytes"
	"slices"

	"sigrun/internal/ds/vec"
)

// Duplicates defeat the search in the HNSW paper. It keeps the EF nearest nodes so that it can escape local minima, but
// EF copies of one vector are only one point. Once they fill its list, it takes no step away from the query any more.
// New nodes find nothing but those copies either, so the graph falls apart too. There are two remedies.
//
// Exact copies get an order. For choosing links, they lie on a line by their IDs, and so form a skip list. A search
// breaks ties by ID, and so runs down that list to the first copy. Only that one has links to other vectors. So
// the copies work like a single node.
//
// Second, each search finally checks whether duplicates, exact or not, crowd its result. If so, it runs a diverse
// search, which counts each group of duplicates only once. The check costs other searches a few more distance
// computations.

const (
	// maxDuplicateRatio is how near two nodes must be to count as duplicates, as a share of their separation from the
	// query.
	maxDuplicateRatio = 1.0 / 16
	// duplicatesToFollow is how many nodes of a group of duplicates a diverse search expands. Any of them may have
	// links that lead out of the group.
	duplicatesToFollow = 8
)

// copySeparation is the separation of two nodes with the same code. It grows with the difference of their IDs, and is
// below -1.
func copySeparation(a, b ID) float64 { return -(1 << idBits) / float64(max(a, b)-min(a, b)) }

// isCopy reports whether the distance of m is a copySeparation.
func (m Match) isCopy() bool { return m.Distance() <= -1 }

func sameCode(space *vec.Space, a, b vec.Code) bool {
	const head = 8 // bytes compared inline, which nearly always avoids the call
	x, y := space.Bytes(a), space.Bytes(b)
	return [head]byte(x) == [head]byte(y) && bytes.Equal(x, y)
}

// separation is the distance by which nodes choose their links.
func (e editor) separation(a, b ID) float64 {
	x, y := e.g.Code(a), e.g.Code(b)
	if sameCode(&e.g.Space, x, y) {
		return copySeparation(a, b)
	}
	return e.g.Space.Separation(x, y)
}

// separateCopies replaces the entry in s.distances with a copySeparation for each of ids that has the same code as
// node. s.codes must hold the codes of ids.
func (s *Scratch) separateCopies(g *Graph, node ID, ids []ID) {
	own := g.Code(node)
	for i, code := range s.codes {
		if sameCode(&g.Space, own, code) {
			s.distances[i] = copySeparation(node, ids[i])
		}
	}
}

// takeOverLinks gives a new node the links that lead from its next few copies to other vectors. Those links would
// otherwise drift away from the first copy, because IDs are used again.
func (e editor) takeOverLinks(id ID, candidates []Match) {
	own := e.g.list(id, e.level)
	for _, c := range candidates {
		if !c.isCopy() { // copies come first
			return
		}
		if c.ID() < id || !own.has(c.ID()) {
			continue
		}
		for _, neighbour := range e.neighbours(c.ID(), c.ID()) {
			if !neighbour.isCopy() && !own.full() {
				e.disconnect(c.ID(), neighbour.ID())
				e.g.Connect(id, neighbour.ID(), e.level)
			}
		}
	}
}

// areDuplicates reports whether two nodes are as good as one point, seen from q. Copies of q itself are not, for
// nothing can be nearer.
func (q *Query) areDuplicates(g *Graph, a, b Match) bool {
	x, y := g.Code(a.ID()), g.Code(b.ID())
	if sameCode(&g.Space, x, y) {
		return !sameCode(&g.Space, q.Code, x)
	}
	return g.Space.Separation(x, y) < maxDuplicateRatio*g.Space.Separation(q.Code, x)
}

// isCrowded reports whether a good part of s.best is duplicates. They are at nearly the same distance, and so follow
// each other in the list. It looks at a few such pairs.
func (s *Scratch) isCrowded(g *Graph, q *Query) bool {
	const pairs, enough = 4, 2
	if len(s.best) < 2 {
		return false
	}
	found := 0
	for pair := range pairs {
		i := (2*pair + 1) * (len(s.best) - 1) / (2 * pairs)
		if q.areDuplicates(g, s.best[i], s.best[i+1]) {
			found++
		}
	}
	return found >= enough
}

// insertDiverse adds matches to s.best for a query that counts duplicates once. A duplicate of a node in s.best is
// marked as rejected, so that it does not count towards EF. It is dropped if duplicatesToFollow nearer duplicates are
// there already.
func (s *Scratch) insertDiverse(g *Graph, q *Query, found []Match) {
	sortMatches(found)
	for _, m := range found {
		at, _ := slices.BinarySearch(s.best, m)
		duplicates := func(i int) bool { return 0 <= i && i < len(s.best) && q.areDuplicates(g, m, s.best[i]) }
		switch {
		case !duplicates(at-1) && !duplicates(at):
			s.accepted++
		case duplicates(at - duplicatesToFollow):
			continue
		default:
			s.rejected.add(m.ID())
		}
		s.best = slices.Insert(s.best, at, m)
		s.next = min(s.next, at)
	}
}

// chooseAmongDuplicates links the node of q to candidates from a diverse search. It considers only the first of each
// group of duplicates, unless that leaves the node with too few links.
func (e editor) chooseAmongDuplicates(q *Query, candidates []Match) {
	areDuplicates := func(a, b Match) bool { return q.areDuplicates(e.g, a, b) }
	e.s.crowded = append(e.s.crowded[:0], candidates...)
	e.chooseNeighbours(q.node, slices.CompactFunc(e.s.crowded, areDuplicates), false)
	e.ensureMinDegree(q.node, candidates)
}

// searchPastDuplicates is called after a search whose result is crowded with duplicates. It runs a diverse search to
// find the paths that they have blocked. A plain search then starts from both results, because the caller does want
// duplicates.
func (s *Scratch) searchPastDuplicates(g *Graph, q *Query, entry ID) outcome {
	s.crowded = append(s.crowded[:0], s.measureWhole(g, q, s.best)...)
	diverse := *q
	diverse.diverse, diverse.Accept = true, nil
	s.searchLevels(g, &diverse, entry, 0) // if this search gives up, so does the one below

	s.best = append(s.best, s.crowded...)
	slices.Sort(s.best)
	s.best = slices.Compact(s.best)
	return s.searchLevel(g, q, 0)
}
