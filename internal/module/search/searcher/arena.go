package searcher

import (
	"sigrun/internal/module/search/arena"
	"sigrun/internal/module/search/query"
)

// Arena is memory for the trees of the queries of one command.
type Arena struct {
	Syntax query.Arena

	terms  arena.Of[termNode]
	unions arena.Of[unionNode]
}

// The usual nodes lie beside their iterators.
type (
	termNode struct {
		node node
		iter termIterator
	}
	unionNode struct {
		node node
		iter disjunction
	}
)

var arenas arena.Pool[Arena]

// NewArena returns an empty arena, which should be released.
func NewArena() *Arena { return arenas.Get() }

// Release ends the life of all that was parsed or run with a.
func (a *Arena) Release() {
	a.Syntax.Reset()
	a.terms.Reset()
	a.unions.Reset()
	arenas.Put(a)
}
