package searcher

import (
	"math/bits"
	"sort"
)

// The functions here work on lists of hits, in place.

// slotsPerHit keeps the hash table of fold so empty that collisions are rare.
const slotsPerHit = 4

// combination says how the values of a document become one.
type combination uint8

const (
	addAll combination = iota
	takeFirst
	takeBest
)

// fold combines the hits of each document into the first, from left to right. It finds them by a hash table with linear
// probing, which it keeps in slots. That is several times faster than to merge sorted lists.
func fold(hits []hit, slots []uint16, how combination) []hit {
	const goldenRatio = 0x9e3779b97f4a7c15 // Knuth's multiplicative hashing
	slotBits := uint(bits.Len(uint(slotsPerHit*len(hits)) | 1))
	slots = slots[:1<<slotBits] // each has the position of a hit plus 1, or 0
	clear(slots)

	n := 0
	for _, h := range hits {
		slot := int(h.ID * goldenRatio >> (-slotBits % 64))
		for slots[slot] != 0 && hits[slots[slot]-1].ID != h.ID {
			slot = (slot + 1) & (len(slots) - 1)
		}
		switch found := slots[slot]; {
		case found == 0:
			hits[n] = h
			n++
			slots[slot] = uint16(n)
		case how == addAll:
			hits[found-1].Value += h.Value
		case how == takeBest:
			hits[found-1].Value = max(hits[found-1].Value, h.Value)
		}
	}
	return hits[:n]
}

// mergeRuns is one pass of a natural merge sort by id: it merges the ascending runs in pairs. It reports whether hits
// is sorted then. It uses up to len(hits) elements of spare capacity as scratch space.
func mergeRuns(hits []hit) (sorted bool) {
	pairs := 0
	for start := 0; start < len(hits); pairs++ {
		middle := endOfRun(hits, start)
		if middle == len(hits) {
			return pairs == 0
		}
		end := endOfRun(hits, middle)
		merge(hits[start:], middle-start, end-start)
		start = end
	}
	return pairs <= 1
}

func endOfRun(hits []hit, start int) int {
	end := start + 1
	for end < len(hits) && hits[end-1].ID < hits[end].ID {
		end++
	}
	return end
}

// merge merges hits[:middle] and hits[middle:end].
func merge(hits []hit, middle, end int) {
	left, right, out := len(hits), middle, 0
	hits = append(hits, hits[:middle]...)
	for ; left < len(hits) && right < end; out++ {
		fromRight := 0 // the order is random, so arithmetic is faster than a branch
		if hits[right].ID < hits[left].ID {
			fromRight = 1
		}
		hits[out] = hits[left+fromRight*(right-left)]
		right += fromRight
		left += 1 - fromRight
	}
	copy(hits[out:], hits[left:])
}

// addScores keeps the hits that are in subset too, with the sum of both values. Both are sorted.
func addScores(hits, subset []hit) []hit {
	next := 0
	for i, h := range subset {
		for hits[next].ID < h.ID {
			next++
		}
		hits[i] = hit{ID: h.ID, Value: hits[next].Value + h.Value}
		next++
	}
	return hits[:len(subset)]
}

func scale(hits []hit, weight float64) {
	if weight == 1 {
		return
	}
	for i := range hits {
		hits[i].Value *= weight
	}
}

// skipTo returns the sorted hits from id on. It is fastest if few lie before.
func skipTo(hits []hit, id uint64) []hit {
	const few = 8
	for i, h := range hits[:min(len(hits), few)] {
		if h.ID >= id {
			return hits[i:]
		}
	}
	return hits[sort.Search(len(hits), func(i int) bool { return hits[i].ID >= id }):]
}
