package hnsw

// Restore adds a node with a given ID, which is above Top, and a level up to MaxLevel. The
// caller fills the block that it returns with what Block showed, and calls MarkLinked if the node
// was linked. If the bytes come from outside, the graph must pass Check before it is used.
func (g *Graph) Restore(id ID, level int) []byte {
	for next := g.extend(); next < id; next = g.extend() {
		g.release(next) // the IDs in between are free
	}
	return g.allocNode(id, level)
}

// CopyTo fills an empty graph with the nodes of g, under the same IDs.
func (g *Graph) CopyTo(dst *Graph) {
	for id := range g.All() {
		block := dst.Restore(id, g.Level(id))
		copy(block, g.Block(id))
		if g.Linked(id) {
			dst.MarkLinked(id)
		}
	}
	dst.Header.added = g.Header.added
	dst.Header.entry.Store(uint32(g.Entry()))
}
