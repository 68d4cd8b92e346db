package hnsw

import (
	"sync/atomic"
	"unsafe"
)

// linkList is the memory for the links of one node on one level. The unused entries at its end are 0.
type linkList []atomic.Uint32

// MaxLinks is how many links a node can have on a level.
func (g *Graph) MaxLinks(level int) int {
	if level == 0 {
		return 2 * g.M
	}
	return g.M
}

func (g *Graph) list(id ID, level int) linkList {
	n := g.MaxLinks(level)
	offset := g.NodeSize(level) - linkSize*n // the list would be the last part of a node of that level
	first := unsafe.Add(unsafe.Pointer(g.Code(id)), offset)
	return unsafe.Slice((*atomic.Uint32)(first), n)
}

// find returns the index of id, or else that of the list's end.
func (l linkList) find(id ID) (i int, found bool) {
	for i := range l {
		if x := ID(l[i].Load()); x == id || x == 0 {
			return i, x != 0
		}
	}
	return len(l), false
}

func (l linkList) has(id ID) bool {
	_, found := l.find(id)
	return found
}

// degree is the number of links.
func (l linkList) degree() int {
	n, _ := l.find(0)
	return n
}

func (l linkList) full() bool { return l[len(l)-1].Load() != 0 }

// longerThan reports whether there are more than n links, for n < len(l).
func (l linkList) longerThan(n int) bool { return l[n].Load() != 0 }

// each yields the links.
func (l linkList) each(yield func(ID) bool) {
	for i := range l {
		if id := ID(l[i].Load()); id == 0 || !yield(id) {
			return
		}
	}
}

// Links appends the neighbours that a node has on one of its levels.
func (g *Graph) Links(dst []ID, id ID, level int) []ID {
	for other := range g.list(id, level).each {
		dst = append(dst, other)
	}
	return dst
}

// listToChange calls the Changing hook and returns a node's link list, which the caller is about to modify.
func (g *Graph) listToChange(id ID, level int) linkList {
	if g.Changing != nil {
		g.Changing(id)
	}
	return g.list(id, level)
}

// Connect links two nodes on a level that both have. It does nothing, and returns false, if
// they are neighbours already or one has no room.
func (g *Graph) Connect(a, b ID, level int) bool {
	first := g.list(a, level)
	if a == b || first.full() || first.has(b) || g.list(b, level).full() {
		return false
	}

	ofA, ofB := g.listToChange(a, level), g.listToChange(b, level)
	ofA[ofA.degree()].Store(uint32(b))
	ofB[ofB.degree()].Store(uint32(a))
	return true
}

// editor changes the links of one level.
type editor struct {
	g     *Graph
	s     *Scratch
	level int
}

// removeLink removes one direction of a link, which must exist. The last link of the list fills the gap.
func (e editor) removeLink(from, to ID) {
	l := e.g.listToChange(from, e.level)
	i, _ := l.find(to)
	last := &l[l.degree()-1]
	l[i].Store(last.Load())
	last.Store(0)
}

func (e editor) disconnect(a, b ID) {
	e.removeLink(a, b)
	e.removeLink(b, a)
}

// MarkLinked declares a node linked, without choosing neighbours for it. It is for a caller that restores the links
// itself. A node that is higher than the entry node takes its place.
func (g *Graph) MarkLinked(id ID) {
	g.slot(id).Or(isLinked)
	if entry := g.Entry(); entry == 0 || g.Level(id) > g.Level(entry) {
		g.Header.entry.Store(uint32(id))
	}
}
