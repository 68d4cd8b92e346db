package hnsw

import "slices"

const minEF = 16

// Link makes a new node searchable. It chooses the neighbours among the ef nearest nodes,
// and at least among 16.
func (g *Graph) Link(s *Scratch, id ID, ef int) {
	if entry := g.Entry(); entry != 0 {
		q := Query{Code: g.Code(id), EF: max(ef, minEF), linking: true}
		top := min(g.Level(id), g.Level(entry))
		s.descend(g, &q, entry, top)
		for level := top; level >= 0; level-- {
			s.explore(g, &q, level)
			s.candidates[level] = append(s.candidates[level][:0], s.best...)
		}
		// Bottom up, so that a reader who descends through the node finds links below.
		for level, candidates := range s.candidates[:top+1] {
			editor{g, s, level}.attach(id, slices.DeleteFunc(candidates, func(m Match) bool { return m.ID() == id }))
		}
	}
	g.Adopt(id)
}

// between is node b as seen from node a.
func (e editor) between(a, b ID) Match {
	return match(b, e.g.Space.Separation(e.g.Code(a), e.g.Code(b)))
}

// floor is the number of links that a node does not give up for the sake of others.
func (e editor) floor() int { return min(max(e.g.Room(e.level)/4, 1), 32) }

// attach gives a node up to M links. It prefers candidates in different directions, as in
// the paper's algorithm 4. The candidates are sorted.
func (e editor) attach(id ID, candidates []Match) {
	own := e.g.list(id, e.level)
	e.s.spare = append(e.s.spare[:0], candidates...)
	for rest := e.s.spare; len(rest) > 0 && own.degree() < e.g.M; rest = rest[1:] {
		if c := rest[0]; own.has(c.ID()) || e.makeRoom(c) && e.g.Join(id, c.ID(), e.level) {
			rest = e.uncovered(rest)
		}
	}
	for _, c := range candidates {
		if own.degree() >= e.floor() {
			return
		}
		if !own.has(c.ID()) && !e.g.Join(id, c.ID(), e.level) {
			e.splice(id, c.ID())
		}
	}
}

// uncovered keeps the first candidate, a new neighbour, and drops those that it covers. They
// are nearer to it than to the node, or have the same vector as it.
func (e editor) uncovered(candidates []Match) []Match {
	e.s.ids = e.s.ids[:0]
	for _, c := range candidates {
		e.s.ids = append(e.s.ids, c.ID())
	}
	fromFirst := e.s.measure(e.g, &Query{Code: e.g.Code(e.s.ids[0]), linking: true}, e.s.ids)
	kept := candidates[:1]
	for i, c := range candidates {
		if !fromFirst[i].nearer(c) && fromFirst[i].Distance() != fromFirst[0].Distance() {
			kept = append(kept, c)
		}
	}
	return kept
}

// neighbours returns those of a node, sorted by how far they are from another. It leaves
// them in s.seen too.
func (e editor) neighbours(id, from ID) []Match {
	e.s.seen.reset(e.g.Top())
	found := e.s.measure(e.g, &Query{Code: e.g.Code(from), linking: true}, e.s.seen.addAll(e.g.list(id, e.level)))
	slices.Sort(found)
	return found
}

// makeRoom reports whether candidate c has room for a link, if need be in place of another.
// The best to give up is the longest side of a triangle, because searches still get across
// by the other two. The next best is the longest link, if the new one is shorter.
func (e editor) makeRoom(c Match) bool {
	if !e.g.list(c.ID(), e.level).full() {
		return true
	}
	var victim ID
	for _, m := range slices.Backward(e.neighbours(c.ID(), c.ID())) {
		theirs := e.g.list(m.ID(), e.level)
		if theirs[e.floor()].Load() == 0 {
			continue
		}
		if e.bypassed(c.ID(), m, theirs) {
			victim = m.ID()
			break
		}
		if victim == 0 && c.nearer(m) {
			victim = m.ID()
		}
	}
	if victim != 0 {
		e.part(c.ID(), victim)
	}
	return victim != 0
}

// bypassed reports whether two links that are no longer also lead from a node to its
// neighbour m. The node's neighbours are in s.seen.
func (e editor) bypassed(id ID, m Match, theirs list) bool {
	for via := range theirs.each {
		if e.s.seen.has(via) && !m.nearer(e.between(m.ID(), via)) && !m.nearer(e.between(id, via)) {
			return true
		}
	}
	return false
}

// splice puts a node, which has room for two links, into the middle of a link of a full
// node. That takes no room from anybody and cuts no path.
func (e editor) splice(id, full ID) {
	for _, m := range e.neighbours(full, id) {
		if !e.g.list(id, e.level).has(m.ID()) {
			e.part(full, m.ID())
			e.g.Join(id, full, e.level)
			e.g.Join(id, m.ID(), e.level)
			return
		}
	}
}
