package offheap

import (
	"bytes"
	"sync"
	"testing"

	"sigrun/internal/base/rng"
)

// sharingHeaps returns as many heaps as a small server has.
func sharingHeaps(t *testing.T) []*Heap {
	s := newTestHeap(t).Space()
	heaps := make([]*Heap, 32)
	for i := range heaps {
		heaps[i] = NewHeap(s, uint16(2+i))
		heaps[i].ShareSlabs()
	}
	return heaps
}

func usedByAll(heaps []*Heap) (n int64) {
	for _, h := range heaps {
		n += h.Used()
	}
	return n
}

func TestMixedSizesWasteLittle(t *testing.T) {
	for _, c := range []struct {
		name        string
		least, most int
		percent     int64
		alloc       func(h *Heap, n int) Ref
	}{
		{"documents", 400, 4000, 6, func(h *Heap, n int) Ref { return h.Alloc(n, Records) }},
		{"pages", 12 << 10, 24 << 10, 7, (*Heap).AllocString},
	} {
		heaps, random := sharingHeaps(t), rng.New(1)
		asked := int64(0)
		for i := 0; asked < 32<<20; i++ {
			n := c.least + int(random.Uint64n(uint64(c.most-c.least)))
			c.alloc(heaps[i%len(heaps)], n)
			asked += int64(n)
		}
		if taken := heaps[0].Space().InUse(); taken > asked*(100+c.percent)/100 {
			t.Errorf("%s: %d bytes take %d, want at most %d%% more", c.name, asked, taken, c.percent)
		}
	}
}

func TestLargeHeapsGetTheirOwnSlabs(t *testing.T) {
	h := sharingHeaps(t)[0]
	owner := func(r Ref) uint16 { return h.space.span(h.space.spanOf(r)).heap }
	first, last := h.Alloc(1000, Values), Ref(0)
	for range 1000 {
		last = h.Alloc(1000, Values)
	}
	if owner(first) != sharedID || owner(last) != h.id {
		t.Errorf("first and last block are in heaps %d, %d, want %d, %d", owner(first), owner(last), sharedID, h.id)
	}
}

// TestSharedSlabs has all heaps allocate at once. Each then thins out, defragments and frees its neighbour's blocks.
func TestSharedSlabs(t *testing.T) {
	heaps := sharingHeaps(t)[:4]
	sizes := []int{40, 300, 5000, 17_000, PinMin - 1}
	content := func(heap, i int) []byte { return bytes.Repeat([]byte{byte(heap*64 + i)}, sizes[i%len(sizes)]) }
	together := func(f func(heap int, h *Heap)) {
		var done sync.WaitGroup
		for i, h := range heaps {
			done.Go(func() { f(i, h) })
		}
		done.Wait()
	}
	var blocks [4][200]Ref
	together(func(heap int, h *Heap) {
		for i := range blocks[heap] {
			blocks[heap][i] = h.Clone(content(heap, i))
		}
	})
	eachOfNeighbour := func(kept bool, f func(h *Heap, r *Ref, want []byte)) {
		together(func(heap int, h *Heap) {
			neighbour := (heap + 1) % len(heaps)
			for i := range blocks[neighbour] {
				if (i%4 == 0) == kept {
					f(h, &blocks[neighbour][i], content(neighbour, i))
				}
			}
		})
	}
	free := func(h *Heap, r *Ref, want []byte) {
		if !bytes.Equal(h.space.Bytes(*r, len(want)), want) {
			t.Errorf("a block of %d bytes has changed", len(want))
		}
		h.Free(*r, Values)
	}
	eachOfNeighbour(false, free)
	for range 3 {
		eachOfNeighbour(true, func(h *Heap, r *Ref, _ []byte) { *r = (&Mover{Heap: h}).Move(*r, Values) })
	}
	space := heaps[0].Space()
	if used := usedByAll(heaps); space.InUse() > used*5/4 {
		t.Errorf("after defragmentation %d bytes take %d, want at most 25%% more", used, space.InUse())
	}
	eachOfNeighbour(true, free)
	together(func(_ int, h *Heap) { h.Trim() })
	if used := usedByAll(heaps); used != 0 || space.InUse() != 0 {
		t.Errorf("%d bytes in blocks and %d in spans leaked", used, space.InUse())
	}
}
