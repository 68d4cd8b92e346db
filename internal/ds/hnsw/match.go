package hnsw

import (
	"math"
	"slices"
)

// Match is a node with its distance from something, packed so that matches sort as integers: by their distance as a
// float32, and then by their ID. NaN counts as infinity.
//
// The upper 32 bits are those of the distance. A positive one has its sign bit flipped, and a negative one all its
// bits. That turns the order of floats into the order of unsigned integers.
type Match uint64

const (
	idBits  = 32
	signBit = 1 << 31
)

func newMatch(id ID, distance float64) Match {
	if distance != distance { // NaN
		distance = math.Inf(1)
	}
	b := math.Float32bits(float32(distance))
	onesIfNegative := uint32(int32(b) >> 31)
	return Match(b^(onesIfNegative|signBit))<<idBits | Match(id)
}

// ID is the node.
func (m Match) ID() ID { return ID(m) }

// Distance is how far away the node is.
func (m Match) Distance() float32 {
	b := uint32(m >> idBits)
	onesIfNegative := uint32(int32(^b) >> 31)
	return math.Float32frombits(b ^ (onesIfNegative | signBit))
}

// nearer compares distances alone.
func (m Match) nearer(than Match) bool { return m>>idBits < than>>idBits }

// sortMatches sorts a short list by insertion, without a branch that depends on the data. Such branches are mostly
// mispredicted, which costs more than the extra comparisons.
func sortMatches(matches []Match) {
	const short = 48
	if len(matches) > short {
		slices.Sort(matches)
		return
	}
	for i, m := range matches {
		for j, other := range matches[:i] {
			matches[j], m = min(m, other), max(m, other)
		}
		matches[i] = m
	}
}

// merge adds matches to a sorted list. It sorts them first, and then merges from the back. It also returns the first
// index that has changed.
func merge(sorted, matches []Match) (all []Match, first int) {
	sortMatches(matches)
	all = append(sorted, matches...)
	first = len(sorted)
	for i := len(matches) - 1; i >= 0; i-- {
		for ; first > 0 && all[first-1] > matches[i]; first-- {
			all[first+i] = all[first-1]
		}
		all[first+i] = matches[i]
	}
	return all, first
}
