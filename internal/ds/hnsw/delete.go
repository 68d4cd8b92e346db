package hnsw

import "slices"

// repairGroup is how many former neighbours of a node are repaired together. The work grows with its square.
const repairGroup = 64

// Unlink hides a linked node from searches, and links its former neighbours to each other instead.
//
// The node keeps its own links, because a concurrent search may be visiting it. Remove it only after such searches have
// ended.
func (g *Graph) Unlink(s *Scratch, id ID) {
	g.slot(id).And(^uint64(isLinked))
	if g.Entry() == id {
		g.Header.entry.Store(uint32(g.nextEntry(id)))
	}

	for level := g.Level(id); level >= 0; level-- {
		e := editor{g, s, level}
		s.ids = g.Links(s.ids[:0], id, level)
		for _, neighbour := range s.ids {
			e.removeLink(neighbour, id)
		}
		for group := range slices.Chunk(s.ids, repairGroup) {
			e.repair(group)
		}
	}

	for neighbour := range g.list(id, 0).each {
		g.Reconnect(s, neighbour)
	}
}

// Reconnect finds new neighbours for a linked node if it has hardly any.
func (g *Graph) Reconnect(s *Scratch, id ID) {
	const ef = 4 * minEF
	enough := min(max(g.M/4, 1), 4)
	if g.list(id, 0).degree() < enough {
		g.Link(s, id, ef)
	}
}

// nextEntry picks the successor of the entry node: a neighbour on its highest level that has one, or else any linked
// node. It returns 0 if there is none.
func (g *Graph) nextEntry(entry ID) ID {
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

// components gives each node of a group a label. Nodes with the same label reach each other within the group.
type components [repairGroup]uint8

func (c *components) merge(i, j int) {
	from, to := c[i], c[j]
	if from == to {
		return
	}
	for k := range c {
		if c[k] == from {
			c[k] = to
		}
	}
}

// repair links nodes that have lost a common neighbour, nearest pairs first.
//
// The first pass connects the group by a minimum spanning tree (Kruskal's algorithm), as far as the nodes have room.
// The second pass pairs off the nodes that have not got a link back.
func (e editor) repair(group []ID) {
	var parts components
	pairs := e.unlinkedPairs(group, &parts)

	var gotLink [repairGroup]bool
	for _, secondPass := range []bool{false, true} {
		for _, pair := range pairs {
			i, j := int(pair.ID()/repairGroup), int(pair.ID()%repairGroup)
			bothLackLink := !gotLink[i] && !gotLink[j]
			wanted := parts[i] != parts[j] || secondPass && bothLackLink
			if wanted && e.g.Connect(group[i], group[j], e.level) {
				parts.merge(i, j)
				gotLink[i], gotLink[j] = true, true
			}
		}
	}
}

// unlinkedPairs returns the pairs in a group that have no link, nearest first. The ID of the pair of group[i] and
// group[j] is i*repairGroup + j. It also fills parts from the links that exist.
func (e editor) unlinkedPairs(group []ID, parts *components) []Match {
	for i := range parts {
		parts[i] = uint8(i)
	}
	s := e.s
	s.matches = s.matches[:0]

	for i, a := range group {
		s.seen.reset(e.g.Top())
		s.seen.addAll(e.g.list(a, e.level))
		for j, b := range group[:i] {
			if s.seen.has(b) {
				parts.merge(i, j)
				continue
			}
			distance := e.separation(a, b)
			s.matches = append(s.matches, newMatch(ID(i*repairGroup+j), distance))
		}
	}
	slices.Sort(s.matches)
	return s.matches
}
