package hnsw

import (
	"errors"
	"fmt"
)

// Check reports the first broken invariant. No builder may be running, and the nodes that were unlinked must have been
// removed.
func (g *Graph) Check() error {
	hasEntry := g.M > 0 && g.Has(g.Entry()) && g.Linked(g.Entry())
	c := linkChecker{g: g}
	for id := range g.All() {
		if g.Linked(id) && !hasEntry {
			return fmt.Errorf("node %d is linked, but there is no entry", id)
		}
		for level := range g.Level(id) + 1 {
			if err := c.checkList(id, level); err != nil {
				return err
			}
		}
	}

	if c.checksum != 0 {
		return errors.New("a link goes only one way")
	}
	return nil
}

// linkChecker checks the lists of a graph, one after the other.
type linkChecker struct {
	g    *Graph
	seen idSet // IDs seen so far in the current link list
	// checksum is the XOR of the hashes of all links so far. Both directions of a link have the same hash, so they
	// cancel out.
	checksum uint64
}

func (c *linkChecker) checkList(id ID, level int) error {
	g := c.g
	c.seen.reset(g.Top())
	c.seen.add(id)

	l := g.list(id, level)
	for i := range l {
		to := ID(l[i].Load())
		if to == 0 {
			continue
		}
		followsGap := len(c.seen.members) != i+1
		if to > g.Top() || c.seen.has(to) || followsGap || !g.Linked(id) {
			return fmt.Errorf("node %d has a bad link to %d on level %d", id, to, level)
		}
		c.seen.add(to)

		pair := uint64(min(id, to))<<idBits | uint64(max(id, to))
		c.checksum ^= mix(mix(pair) + uint64(level))
	}
	return nil
}
