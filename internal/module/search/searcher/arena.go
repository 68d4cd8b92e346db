package searcher

import (
	"sigrun/internal/module/search/arena"
	"sigrun/internal/module/search/query"
)

// Arena is memory for the trees and the matches of the queries of one command.
type Arena struct {
	Syntax query.Arena

	runs   arena.Of[run]
	terms  arena.Of[termNode]
	unions arena.Of[unionNode]
}

// run is the state of one call of Run.
type run struct {
	options Options
	matches Matches
}

// The common kinds of nodes are allocated together with their iterators.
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

// Release returns a to the pool. All query trees and matches allocated from it become invalid.
func (a *Arena) Release() {
	a.Syntax.Reset()
	a.runs.Reset()
	a.terms.Reset()
	a.unions.Reset()
	arenas.Put(a)
}
