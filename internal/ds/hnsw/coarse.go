package hnsw

import (
	"math"
	"slices"
)

// A search spends most of its time waiting for codes (encoded vectors) to load from memory. So it uses the half-size
// coarse codes if the space has them. That does no harm unless their errors outweigh the differences between the
// candidates.
//
// The errors do dominate if the vectors share a large offset, if a few components dwarf the rest, or among near
// duplicates. That can hold for one region of a graph only, and can change as data comes and goes. So each search
// measures a few of its candidates by their whole codes. If the errors are too large, it starts again with whole codes.

const (
	// A search checks the error of the coarse codes after expanding firstCheck nodes, each time that count has grown by
	// a factor of checkGrowth, and at its end.
	firstCheck  = 2
	checkGrowth = 8

	sampleSize = 8 // candidates that each check measures by their whole codes
	// maxErrorRatio limits the spread of a sample's errors, relative to the spread of its distances. At 1.25, the
	// recall already falls by up to 0.05.
	maxErrorRatio = 0.75
	// maxLinkError is the largest error with which links are chosen, as a share of the distance of the nearest node.
	maxLinkError = 1.0 / 32
)

// coarseEF returns the length of the candidate list for a search by coarse codes. Their errors reorder the end of the
// list, so it needs a margin beyond the K results. The error check also needs a minimum number of candidates.
func (q *Query) coarseEF() int { return max(q.EF, q.K+q.K/6+1, maxPaths+2) }

// find searches the levels from top down to 0. It tries coarse codes first, and falls back to whole codes if they are
// too inexact. coarse reports whether the result comes from coarse codes.
func (s *Scratch) find(g *Graph, q *Query, entry ID, top int) (end outcome, coarse bool) {
	if g.Space.Coarse() != nil {
		quick := *q
		quick.coarse = true
		quick.EF = q.coarseEF()
		if end := s.searchLevels(g, &quick, entry, top); end != tooCoarse {
			return end, true
		}
	}
	return s.searchLevels(g, q, entry, top), false
}

// measureWhole returns some matches with the distances of their whole codes, in s.measured.
func (s *Scratch) measureWhole(g *Graph, q *Query, matches []Match) []Match {
	s.again = s.again[:0]
	for _, m := range matches {
		s.again = append(s.again, m.ID())
	}
	return s.measure(g, &Query{Code: q.Code, node: q.node}, s.again)
}

// errorRange returns the least and the greatest difference between the coarse distances in matches and the distances of
// the whole codes. If any difference is NaN, so are both results.
func (s *Scratch) errorRange(g *Graph, q *Query, matches []Match) (least, most float32) {
	least, most = math.MaxFloat32, -math.MaxFloat32
	for i, whole := range s.measureWhole(g, q, matches) {
		off := matches[i].Distance() - whole.Distance()
		least, most = min(least, off), max(most, off)
	}
	return least, most
}

// isTooCoarse reports whether the errors of coarse codes may decide which nodes stay in s.best. It looks at the farther
// half, where that decision falls. An error that all nodes share does not change their order.
func (s *Scratch) isTooCoarse(g *Graph, q *Query) bool {
	descending := q.EF <= maxPaths // errors that matter on upper levels also show on level 0
	droppedNone := s.accepted < q.EF
	if descending || droppedNone {
		return false
	}

	var sample [sampleSize]Match
	half := s.best[len(s.best)/2:]
	for i := range sample {
		sample[i] = half[i*(len(half)-1)/(sampleSize-1)]
	}
	least, most := s.errorRange(g, q, sample[:])
	spread := sample[sampleSize-1].Distance() - sample[0].Distance()
	return !(most-least <= maxErrorRatio*spread) // negated so that NaN counts as too coarse
}

// refineIfNear takes the candidates that coarse codes have found for a new node. If the nearest are too near for those
// codes, it ranks all by their whole codes, and returns true.
func (s *Scratch) refineIfNear(g *Graph, q *Query, candidates []Match) (refined bool) {
	if len(candidates) == 0 {
		return false
	}
	least, most := s.errorRange(g, q, candidates[:min(len(candidates), sampleSize)])
	if max(most, -least) < maxLinkError*candidates[0].Distance() {
		return false
	}
	copy(candidates, s.measureWhole(g, q, candidates))
	slices.Sort(candidates)
	return true
}
