package epoch

import (
	"slices"
	"testing"

	"sigrun/internal/base/rng"
)

// An item must come out, in order, exactly when the readers have left that were there when it was pushed.
func TestItemsWaitForTheirReaders(t *testing.T) {
	var readers Readers
	var queue Queue[int]
	var active []Epoch
	var needed [][]Epoch // for each item, the readers that were active when it was pushed
	isActive := func(e Epoch) bool { return slices.Contains(active, e) }

	random, popped := rng.New(1), 0
	for range 2000 {
		switch op := random.Uint64n(4); {
		case op == 0:
			active = append(active, readers.Enter())
		case op < 3 && len(active) > 0:
			i := int(random.Uint64n(uint64(len(active))))
			readers.Leave(active[i])
			readers.Leave(active[i])
			active = slices.Delete(active, i, i+1)
		default:
			for range random.Uint64n(2 << random.Uint64n(10)) {
				queue.Push(&readers, len(needed))
				needed = append(needed, slices.Clone(active))
			}
		}

		for ; popped < len(needed) && !slices.ContainsFunc(needed[popped], isActive); popped++ {
			if !queue.Ready(&readers) || queue.Pop() != popped {
				t.Fatalf("item %d does not come out", popped)
			}
		}
		if queue.Ready(&readers) || queue.Len() != len(needed)-popped || readers.Any() != (len(active) > 0) {
			t.Fatalf("item %d is ready too early, or the counts are wrong", popped)
		}
	}
}
