package keycmd

import (
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/sys/bigbuf"
)

// radixFrom is the number of keys from which a radix sort pays off.
const radixFrom = 128

// radixMax is the most keys that are sorted by radix at once. That needs a second array of their size.
const radixMax = 1 << 13

// maxPieces is how many 8-byte pieces of the strings are radix-sorted before falling back to comparing whole strings.
const maxPieces = 16

// sort sorts keys. With ALPHA, the ranks hold the given 8-byte piece of each string, and all earlier pieces are equal.
// A large input is sorted by rank first, and then within each run of equal ranks.
func (s *sorter) sort(keys []sortKey, piece int) {
	if len(keys) < radixFrom {
		slices.SortFunc(keys, s.compareAll)
		return
	}
	s.sortRanks(keys)
	for i := 0; i < len(keys); {
		j := i + 1
		for j < len(keys) && keys[j].rank == keys[i].rank {
			j++
		}
		if j > i+1 {
			s.sortEqual(keys[i:j], piece)
		}
		i = j
	}
}

// sortEqual sorts keys of equal ranks.
func (s *sorter) sortEqual(keys []sortKey, piece int) {
	piece++
	var room [num.MaxIntLen]byte
	longer := func(k sortKey) bool { return len(s.entries.Text(s.word(int(k.i)), &room)) > piece*pieceBytes }
	if !s.alpha || piece == maxPieces || len(keys) < radixFrom || !slices.ContainsFunc(keys, longer) {
		slices.SortFunc(keys, s.compareAll)
		return
	}
	for i := range keys {
		keys[i].rank = s.wordRank(int(keys[i].i), piece)
	}
	s.sort(keys, piece)
}

// sortRanks sorts keys by their ranks alone. It divides them in place until the parts are small enough for radix. Each
// division halves the range of the ranks, so the recursion is at most 64 deep.
func (s *sorter) sortRanks(keys []sortKey) {
	if len(keys) <= radixMax {
		s.radix(keys)
		return
	}
	least, most := keys[0].rank, keys[0].rank
	for _, k := range keys {
		least, most = min(least, k.rank), max(most, k.rank)
	}
	if least == most {
		return
	}
	middle, low := least+(most-least)/2, 0
	for i, k := range keys {
		keys[i], keys[low] = keys[low], k // swapping always is faster than a branch that cannot be predicted
		if k.rank <= middle {
			low++
		}
	}
	s.sortRanks(keys[:low])
	s.sortRanks(keys[low:])
}

// radix sorts 1 to radixMax keys by their ranks, a byte at a time from the lowest on.
func (s *sorter) radix(keys []sortKey) {
	s.spare = bigbuf.Array(s.spare, min(len(s.keys), radixMax))
	from, to := keys, s.spare[:len(keys)]
	var counts [8][256]int32
	for _, k := range keys {
		for b := range counts {
			counts[b][byte(k.rank>>(8*b))]++
		}
	}
	for b := range counts {
		places := &counts[b]
		if places[byte(keys[0].rank>>(8*b))] == int32(len(keys)) {
			continue // all have the same byte there
		}
		next := int32(0)
		for i, n := range places {
			places[i] = next
			next += n
		}
		for _, k := range from {
			place := &places[byte(k.rank>>(8*b))]
			to[*place] = k
			*place++
		}
		from, to = to, from
	}
	if &from[0] != &keys[0] {
		copy(keys, from)
	}
}
