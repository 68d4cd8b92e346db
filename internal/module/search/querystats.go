package search

import (
	"slices"
	"strings"
	"sync/atomic"
)

// QueryStats count the queries that a server has run, for INFO. In a cluster, each node counts its part of a query.
type QueryStats struct {
	Queries  atomic.Int64 // successful queries
	Commands atomic.Int64 // successful queries plus later cursor reads
	Nanos    atomic.Int64 // total duration of Commands

	SyntaxErrors atomic.Int64
	// Patterns counts queries with a pattern that matched too many terms
	Timeouts, OutOfMemory, Patterns IncompleteCounts
}

// IncompleteCounts counts incomplete queries, by whether the client got an error or a warning.
type IncompleteCounts struct{ Errors, Warnings atomic.Int64 }

// add counts a query that has ended with err.
func (s *QueryStats) add(v *View, err error) {
	r := v.request
	if err == nil {
		v.index.Usage.Dialects.Or(1 << r.Dialect)
	}
	isQuery := len(v.matches) > 0 || r.Resumed // false for a merge or any other kind of read
	if !isQuery {
		return
	}
	if err == nil {
		s.Commands.Add(1)
		s.Nanos.Add(int64(v.clock.Mono().Sub(v.arrived)))
	}
	if err == nil && !r.Resumed {
		s.Queries.Add(1)
	}
	for _, why := range v.incomplete() {
		switch why {
		case timedOut:
			s.Timeouts.add(err)
		case partial:
			s.OutOfMemory.add(err)
		}
	}
	isTruncation := func(why string) bool { return strings.HasPrefix(why, truncated) } // FT.HYBRID may have two
	if slices.ContainsFunc(v.incomplete(), isTruncation) {
		s.Patterns.add(err)
	}
}

func (n *IncompleteCounts) add(err error) {
	if err == nil {
		n.Warnings.Add(1)
	} else {
		n.Errors.Add(1)
	}
}
