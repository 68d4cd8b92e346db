package hnsw

import (
	"errors"
	"fmt"
)

// Restore adds a node with a given ID, which is above Top, and a level up to MaxLevel. The
// caller fills the block that it returns with what Block showed, and calls Adopt if the node
// was linked. If the bytes come from outside, the graph must pass Check before it is used.
func (g *Graph) Restore(id ID, level int) []byte {
	for next := g.extend(); next < id; next = g.extend() {
		g.release(next)
	}
	return g.place(id, level)
}

// CopyTo fills an empty graph with the nodes of g, under the same IDs.
func (g *Graph) CopyTo(dst *Graph) {
	for id := range g.All() {
		copy(dst.Restore(id, g.Level(id)), g.Block(id))
		if g.Linked(id) {
			dst.Adopt(id)
		}
	}
	dst.Header.added = g.Header.added
	dst.Header.entry.Store(uint32(g.Entry()))
}

// Check reports the first broken invariant. No builder may be running, and the nodes that
// were unlinked must have been removed.
func (g *Graph) Check() error {
	var seen set
	var unmatched uint64 // the two directions of a link cancel out
	for id := range g.All() {
		if g.Linked(id) && (g.M == 0 || !g.Has(g.Entry()) || !g.Linked(g.Entry())) {
			return fmt.Errorf("node %d is linked, but there is no entry", id)
		}
		for level := range g.Level(id) + 1 {
			seen.reset(g.Top())
			seen.add(id)
			l := g.list(id, level)
			for i := range l {
				to := ID(l[i].Load())
				if to == 0 {
					continue
				}
				if to > g.Top() || seen.has(to) || len(seen.members) != i+1 || !g.Linked(id) {
					return fmt.Errorf("node %d has a bad link to %d on level %d", id, to, level)
				}
				seen.add(to)
				unmatched ^= mix(mix(uint64(min(id, to))<<32|uint64(max(id, to))) + uint64(level))
			}
		}
	}
	if unmatched != 0 {
		return errors.New("a link goes only one way")
	}
	return nil
}
