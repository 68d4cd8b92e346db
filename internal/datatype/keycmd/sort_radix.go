package keycmd

import (
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/ds/radixsort"
	"sigrun/internal/sys/bigbuf"
)

// radixMax is the most keys that are sorted by radix at once. That needs a second array of their size.
const radixMax = 1 << 13

// maxPieces is how many 8-byte pieces of the strings are radix-sorted before falling back to comparing whole strings.
const maxPieces = 16

// sort sorts keys. With ALPHA, the ranks hold the given 8-byte piece of each string, and all earlier pieces are equal.
// A large input is sorted by rank first, and then within each run of equal ranks.
func (s *sorter) sort(keys []sortKey, piece int) {
	if len(keys) < radixsort.MinItems {
		slices.SortFunc(keys, s.compareAll)
		return
	}
	s.sortRanks(keys)
	radixsort.EachTie(keys, func(run []sortKey) { s.sortEqual(run, piece) })
}

// sortEqual sorts keys of equal ranks.
func (s *sorter) sortEqual(keys []sortKey, piece int) {
	piece++
	var room [num.MaxIntLen]byte
	longer := func(k sortKey) bool { return len(s.entries.Text(s.word(int(k.Value)), &room)) > piece*pieceBytes }
	if !s.alpha || piece == maxPieces || len(keys) < radixsort.MinItems || !slices.ContainsFunc(keys, longer) {
		slices.SortFunc(keys, s.compareAll)
		return
	}
	for i := range keys {
		keys[i].Key = s.wordRank(int(keys[i].Value), piece)
	}
	s.sort(keys, piece)
}

// sortRanks sorts keys by their ranks alone. It divides them in place until the parts are small enough for radix. Each
// division halves the range of the ranks, so the recursion is at most 64 deep.
func (s *sorter) sortRanks(keys []sortKey) {
	if len(keys) <= radixMax {
		s.spare = bigbuf.Array(s.spare, min(len(s.keys), radixMax))
		radixsort.Sort(keys, s.spare)
		return
	}
	least, most := keys[0].Key, keys[0].Key
	for _, k := range keys {
		least, most = min(least, k.Key), max(most, k.Key)
	}
	if least == most {
		return
	}
	middle, low := least+(most-least)/2, 0
	for i, k := range keys {
		keys[i], keys[low] = keys[low], k // swapping always is faster than a branch that cannot be predicted
		if k.Key <= middle {
			low++
		}
	}
	s.sortRanks(keys[:low])
	s.sortRanks(keys[low:])
}
