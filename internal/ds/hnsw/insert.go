package hnsw

import "slices"

const minEF = 16

// Link makes a new node searchable (algorithm 1 of the paper). On each level, it chooses the neighbours among the ef
// nearest nodes, and at least among 16.
func (g *Graph) Link(s *Scratch, id ID, ef int) {
	if entry := g.Entry(); entry != 0 {
		q := Query{Code: g.Code(id), EF: max(ef, minEF), node: id}
		top := min(g.Level(id), g.Level(entry))
		_, coarse := s.find(g, &q, entry, top)
		if s.isCrowded(g, &q) {
			q.diverse = true
			s.searchLevels(g, &q, entry, top)
		}

		// Links are added from the bottom up, so that a reader who descends through the node finds links below.
		isSelf := func(m Match) bool { return m.ID() == id } // in Reconnect, the search can find the node itself
		for level, candidates := range s.candidates[:top+1] {
			e := editor{g, s, level}
			candidates = slices.DeleteFunc(candidates, isSelf)
			if q.diverse {
				e.chooseAmongDuplicates(&q, candidates)
			} else {
				e.chooseNeighbours(id, candidates, coarse && !s.refineIfNear(g, &q, candidates))
			}
			e.takeOverLinks(id, candidates)
		}
	}
	g.MarkLinked(id)
}

// between returns node b with its distance from node a.
func (e editor) between(a, b ID) Match {
	return newMatch(b, e.separation(a, b))
}

// minDegree is the number of links that a node keeps even when a neighbour needs room for another link.
func (e editor) minDegree() int { return min(max(e.g.MaxLinks(e.level)/4, 1), 32) }

// chooseNeighbours gives a node up to M links to candidates, which are sorted by their distance from it. coarse
// says that those are the distances of coarse codes.
//
// It uses the heuristic of the paper's algorithm 4: take the nearest candidate, drop those that are better reached
// through it, and repeat. The links then point in different directions, and so also connect separate clusters.
func (e editor) chooseNeighbours(id ID, candidates []Match, coarse bool) {
	own := e.g.list(id, e.level)
	e.s.matches = append(e.s.matches[:0], candidates...)
	for rest := e.s.matches; len(rest) > 0 && own.degree() < e.g.M; rest = rest[1:] {
		nearest := rest[0]
		if own.has(nearest.ID()) || e.connectTo(id, nearest) {
			rest = e.prune(id, rest, coarse)
		}
	}
	e.ensureMinDegree(id, candidates)
}

// ensureMinDegree links a node to further candidates until it has minDegree links, because a node with few links is
// hard to find.
func (e editor) ensureMinDegree(id ID, candidates []Match) {
	own := e.g.list(id, e.level)
	for _, c := range candidates {
		if own.degree() >= e.minDegree() {
			return
		}
		if own.has(c.ID()) {
			continue
		}
		if !e.g.Connect(id, c.ID(), e.level) {
			e.subdivide(id, c.ID())
		}
	}
}

// connectTo links a node to a candidate, which may have to give up another link. It reports whether that worked.
func (e editor) connectTo(id ID, candidate Match) bool {
	return e.makeRoom(candidate) && e.g.Connect(id, candidate.ID(), e.level)
}

// prune keeps the first candidate, which has just become a neighbour. Of the others, it drops those that are nearer to
// that neighbour than to the node. Of several copies of a vector, only the first needs links to other vectors.
func (e editor) prune(id ID, candidates []Match, coarse bool) []Match {
	e.s.ids = e.s.ids[:0]
	for _, c := range candidates {
		e.s.ids = append(e.s.ids, c.ID())
	}
	q := Query{Code: e.g.Code(e.s.ids[0]), node: e.s.ids[0], coarse: coarse}
	fromNeighbour := e.s.measure(e.g, &q, e.s.ids)
	followsCopy := candidates[0].isCopy() && candidates[0].ID() < id

	kept := candidates[:1]
	for i, c := range candidates {
		if !fromNeighbour[i].nearer(c) && (c.isCopy() || !followsCopy) {
			kept = append(kept, c)
		}
	}
	return kept
}

// neighbours returns the neighbours of node id, sorted by their distance from node origin. It also leaves them in
// s.seen.
func (e editor) neighbours(id, origin ID) []Match {
	e.s.seen.reset(e.g.Top())
	ids := e.s.seen.addAll(e.g.list(id, e.level))

	q := Query{Code: e.g.Code(origin), node: origin}
	found := e.s.measure(e.g, &q, ids)
	slices.Sort(found)
	return found
}

// makeRoom reports whether a candidate has room for one more link, and removes one of its links for that if need be.
//
// The best link to remove is the longest side of a triangle, because searches still get across by the other two sides.
// The next best is the candidate's longest link, if the new one is shorter.
func (e editor) makeRoom(candidate Match) bool {
	id := candidate.ID()
	if !e.g.list(id, e.level).full() {
		return true
	}

	var victim ID
	for _, neighbour := range slices.Backward(e.neighbours(id, id)) {
		theirs := e.g.list(neighbour.ID(), e.level)
		if !theirs.longerThan(e.minDegree()) {
			continue
		}
		if e.hasDetour(id, neighbour, theirs) {
			victim = neighbour.ID()
			break
		}
		if victim == 0 && candidate.nearer(neighbour) {
			victim = neighbour.ID()
		}
	}

	if victim == 0 {
		return false
	}
	e.disconnect(id, victim)
	return true
}

// hasDetour reports whether a node also reaches a neighbour by two links, neither of them longer than the direct one.
// theirs is the neighbour's list. The node's own neighbours must be in s.seen.
func (e editor) hasDetour(id ID, neighbour Match, theirs linkList) bool {
	for via := range theirs.each {
		if !e.s.seen.has(via) {
			continue
		}
		if !neighbour.nearer(e.between(neighbour.ID(), via)) && !neighbour.nearer(e.between(id, via)) {
			return true
		}
	}
	return false
}

// subdivide puts a node, which has room for two links, into the middle of a link of a full node. That changes no other
// node's degree, and cuts no path.
func (e editor) subdivide(id, full ID) {
	for _, m := range e.neighbours(full, id) {
		if !e.g.list(id, e.level).has(m.ID()) {
			e.disconnect(full, m.ID())
			e.g.Connect(id, full, e.level)
			e.g.Connect(id, m.ID(), e.level)
			return
		}
	}
}
