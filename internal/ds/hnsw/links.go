package hnsw

import (
	"sync/atomic"
	"unsafe"
)

// list is the room for the links of one node on one level.
type list []atomic.Uint32

// Room is how many links a node can have on a level.
func (g *Graph) Room(level int) int {
	if level == 0 {
		return 2 * g.M
	}
	return g.M
}

func (g *Graph) list(id ID, level int) list {
	room := g.Room(level)
	return unsafe.Slice((*atomic.Uint32)(unsafe.Add(unsafe.Pointer(g.Code(id)), g.NodeSize(level)-4*room)), room)
}

// find returns the place of id, or else that of the list's end.
func (l list) find(id ID) (i int, found bool) {
	for i := range l {
		if x := ID(l[i].Load()); x == id || x == 0 {
			return i, x != 0
		}
	}
	return len(l), false
}

func (l list) has(id ID) bool {
	_, found := l.find(id)
	return found
}

func (l list) degree() int {
	n, _ := l.find(0)
	return n
}

func (l list) full() bool { return l[len(l)-1].Load() != 0 }

// each yields the links.
func (l list) each(yield func(ID) bool) {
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

func (g *Graph) edit(id ID, level int) list {
	if g.Changing != nil {
		g.Changing(id)
	}
	return g.list(id, level)
}

// Join links two nodes on a level that both have. It does nothing, and returns false, if
// they are neighbours already or one has no room.
func (g *Graph) Join(a, b ID, level int) bool {
	if l := g.list(a, level); a == b || l.full() || l.has(b) || g.list(b, level).full() {
		return false
	}
	x, y := g.edit(a, level), g.edit(b, level)
	x[x.degree()].Store(uint32(b))
	y[y.degree()].Store(uint32(a))
	return true
}

// editor changes the links of one level.
type editor struct {
	g     *Graph
	s     *Scratch
	level int
}

// forget removes one direction of a link.
func (e editor) forget(from, to ID) {
	l := e.g.edit(from, e.level)
	i, _ := l.find(to)
	last := &l[l.degree()-1]
	l[i].Store(last.Load())
	last.Store(0)
}

func (e editor) part(a, b ID) {
	e.forget(a, b)
	e.forget(b, a)
}

// Adopt declares a node linked, with the links that it has or gets from Join.
func (g *Graph) Adopt(id ID) {
	g.slot(id).Or(isLinked)
	if entry := g.Entry(); entry == 0 || g.Level(id) > g.Level(entry) {
		g.Header.entry.Store(uint32(id))
	}
}
