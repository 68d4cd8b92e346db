package hnsw

import "slices"

// mendGroup is how many nodes are mended together. The work grows with its square.
const mendGroup = 64

// Unlink hides a linked node from searches, and closes the hole that it leaves. The node
// keeps its own links for the readers that stand on it, so it can only be removed afterwards.
func (g *Graph) Unlink(s *Scratch, id ID) {
	g.slot(id).And(^uint64(isLinked))
	if g.Entry() == id {
		g.Header.entry.Store(uint32(g.heir(id)))
	}
	for level := g.Level(id); level >= 0; level-- {
		e := editor{g, s, level}
		s.ids = g.Links(s.ids[:0], id, level)
		for _, other := range s.ids {
			e.forget(other, id)
		}
		for group := range slices.Chunk(s.ids, mendGroup) {
			e.mend(group)
		}
	}
	for other := range g.list(id, 0).each {
		g.Rescue(s, other)
	}
}

// Rescue finds new neighbours for a linked node if it has hardly any.
func (g *Graph) Rescue(s *Scratch, id ID) {
	if g.list(id, 0).degree() < min(max(g.M/4, 1), 4) {
		g.Link(s, id, 4*minEF)
	}
}

// heir picks the next entry node.
func (g *Graph) heir(entry ID) ID {
	for level := g.Level(entry); level >= 0; level-- {
		if id := g.list(entry, level)[0].Load(); id != 0 {
			return ID(id)
		}
	}
	for id := range g.All() {
		if g.Linked(id) {
			return id
		}
	}
	return 0
}

// components tells which nodes of a group reach each other: they have the same number.
type components [mendGroup]uint8

func (c *components) merge(i, j int) {
	if from, to := c[i], c[j]; from != to {
		for k := range c {
			if c[k] == from {
				c[k] = to
			}
		}
	}
}

// mend links nodes that have lost a common neighbour, nearest pairs first. It connects the
// group as Kruskal's algorithm does, as far as there is room. Then it pairs off the nodes
// that have not got a link back.
func (e editor) mend(group []ID) {
	var parts components
	for i := range parts {
		parts[i] = uint8(i)
	}
	e.s.spare, e.s.codes = e.s.spare[:0], e.g.Codes(e.s.codes[:0], group)
	for i, a := range group {
		e.s.seen.reset(e.g.Top())
		e.s.seen.addAll(e.g.list(a, e.level))
		for j, b := range group[:i] {
			if e.s.seen.has(b) {
				parts.merge(i, j)
			} else {
				e.s.spare = append(e.s.spare, match(ID(i*mendGroup+j), e.g.Space.Separation(e.s.codes[i], e.s.codes[j])))
			}
		}
	}
	slices.Sort(e.s.spare)
	var served [mendGroup]bool
	for _, pairing := range []bool{false, true} {
		for _, pair := range e.s.spare {
			i, j := int(pair.ID()/mendGroup), int(pair.ID()%mendGroup)
			if (parts[i] != parts[j] || pairing && !served[i] && !served[j]) && e.g.Join(group[i], group[j], e.level) {
				parts.merge(i, j)
				served[i], served[j] = true, true
			}
		}
	}
}
