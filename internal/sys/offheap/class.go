package offheap

import (
	"math/bits"
	"unsafe"
)

// Size classes: steps of 8 bytes up to 256, then 16 steps per doubling, so that
// a block wastes at most 6 % of itself.
const (
	fineMax     = 256
	fineClasses = fineMax / 8
	classCount  = fineClasses + 16*8 // eight doublings lead to maxClass
	maxClass    = 64 << 10           // bytes; only strings use the classes above MaxSlab
)

type class struct {
	size    uint32 // bytes of a block
	inverse uint32 // ceil(2^32 / size): offset*inverse>>32 is the block's index
	pages   uint32 // pages per slab; a heap's first slabs are shorter
}

var classes = buildClasses()

func buildClasses() (t [classCount]class) {
	for i := range t {
		size := classSize(i)
		c := class{size: uint32(size), inverse: uint32((uint64(1)<<32 + uint64(size) - 1) / uint64(size))}
		c.pages = spanPages(size)
		t[i] = c
	}
	return t
}

func classSize(i int) int {
	if i < fineClasses {
		return (i + 1) * 8
	}
	i -= fineClasses
	low := fineMax << (i / 16)
	return low + (i%16+1)*(low/16)
}

// spanPages chooses the slab length, in pages, for blocks of size bytes: the shortest that wastes little, or else the
// one that wastes least. Small blocks get long slabs, so that a heap rarely needs another. Larger blocks get short
// slabs, because growing tables keep freeing such blocks, and other classes can reuse the memory only once a whole slab
// is empty.
func spanPages(size int) uint32 {
	step, most := 4, 1.0/48
	switch {
	case size > MaxSlab:
		step, most = 1, 1.0/256
	case size > fineMax:
		step, most = 1, 1.0/60
	}
	best, bestWaste := step, 1.0
	for pages := step; pages <= 32; pages += step {
		n := pages * pageSize
		if n/size < 2 {
			continue
		}
		waste := float64(n%size) / float64(n)
		if waste < bestWaste {
			best, bestWaste = pages, waste
		}
		if waste < most {
			break
		}
	}
	return uint32(best)
}

// firstSlabs is how many spans of a class are shorter than the others in a heap:
// most heaps need few blocks of most classes.
const firstSlabs = 3

// The slabs of a fine class begin with one page, and gain another after every slabsPerStep. So the slack in the last
// one stays a small part of the class.
const slabsPerStep = 32

// slabPages is how many pages the next span of c has in a heap that has n of them.
func (c *class) slabPages(n uint32) uint32 {
	if c.size <= fineMax {
		return min(1+n/slabsPerStep, c.pages)
	}
	if n >= firstSlabs {
		return c.pages
	}
	return min((c.size+pageSize-1)>>pageShift<<n, c.pages)
}

// classOf is the class of the smallest block that holds n bytes, 1 ≤ n ≤ maxClass.
func classOf(n int) int {
	if n <= fineMax {
		return (n+7)>>3 - 1
	}
	e := bits.Len(uint(n-1)) - 9 // 257..512 is doubling 0
	low := fineMax << e
	return fineClasses + e*16 + (n-low-1)/(low/16)
}

// RoundUp returns the actual size of the block that Alloc returns for n bytes.
func RoundUp(n int) int {
	switch {
	case n <= 0:
		return 8
	case n <= MaxSlab:
		return int(classes[classOf(n)].size)
	}
	return (n + pageSize - 1) &^ (pageSize - 1)
}

// PrefetchAt starts loading the cache line of *p, which may be on or off the Go heap.
func PrefetchAt[T any](p *T) { Prefetch(unsafe.Pointer(p)) }

// SizeOf is the size of a T in bytes, in any kind of memory.
func SizeOf[T any]() int { return int(unsafe.Sizeof(*new(T))) }
