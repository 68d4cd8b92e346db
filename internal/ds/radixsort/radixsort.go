// Package radixsort sorts items by 64-bit keys without comparing them.
package radixsort

// Item is a value with the key by which it is sorted.
type Item[V any] struct {
	Key   uint64
	Value V
}

// MinItems is the number of items from which Sort is faster than a sort that compares.
const MinItems = 128

// Sort sorts 1 to 2^31-1 items by their keys, a byte at a time from the lowest on. Items with equal keys keep their
// order. spare is scratch space for at least as many items.
func Sort[V any](items, spare []Item[V]) {
	from, to := items, spare[:len(items)]
	var counts [8][256]int32
	for _, item := range items {
		for b := range counts {
			counts[b][byte(item.Key>>(8*b))]++
		}
	}
	for b := range counts {
		places := &counts[b]
		if places[byte(items[0].Key>>(8*b))] == int32(len(items)) {
			continue // all have the same byte there
		}
		next := int32(0)
		for i, n := range places {
			places[i] = next
			next += n
		}
		for _, item := range from {
			place := &places[byte(item.Key>>(8*b))]
			to[*place] = item
			*place++
		}
		from, to = to, from
	}
	if &from[0] != &items[0] {
		copy(items, from)
	}
}

// EachTie calls visit for each run of two or more sorted items that have the same key. visit may change the run.
func EachTie[V any](items []Item[V], visit func(run []Item[V])) {
	for i := 0; i < len(items); {
		j := i + 1
		for j < len(items) && items[j].Key == items[i].Key {
			j++
		}
		if j > i+1 {
			visit(items[i:j])
		}
		i = j
	}
}
