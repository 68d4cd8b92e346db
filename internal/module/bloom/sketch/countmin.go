package sketch

import (
	"math"
	"math/bits"
	"slices"

	"sigrun/internal/sys/offheap"
)

// CountMin is a count-min sketch (Cormode and Muthukrishnan, "An Improved Data Stream Summary: The Count-Min Sketch and
// its Applications", 2005).
//
// An item has one counter in each row of a grid, and adding it raises them all. Other items share these counters, so
// each is at least the item's true count, and the smallest is the best estimate. Wider rows make the excess smaller,
// and more rows make a large one less likely. Sketches with the same grid merge by adding their counters.
//
// The one array is the grid. Its counters are little-endian, and stop at MaxCount.
type CountMin struct{ Sketch }

// CountMinState is the shape of a sketch and the sum of its increments.
type CountMinState struct {
	Grid
	Total uint64
}

// MaxCount is the largest value of a counter.
const MaxCount = math.MaxUint32

const counterSize = 4 // bytes

// NewCountMin returns a sketch whose counters are 0. The state may be hostile.
func NewCountMin(h *offheap.Heap, s CountMinState, quota *Quota) (CountMin, error) {
	size, err := s.take(counterSize, quota)
	if err != nil {
		return CountMin{}, err
	}
	c := CountMin{create(h, TypeCountMin, s)}
	c.addArray(size)
	return c, nil
}

// State is a read-only view of the state.
func (c CountMin) State() *CountMinState { return stateOf[CountMinState](c.Sketch) }

// Count is at least the sum of item's increments, or MaxCount.
func (c CountMin) Count(item []byte) uint32 {
	s, cells := c.State(), c.Array(0)
	least := uint32(MaxCount)
	for row := range s.Depth {
		at := counterSize * s.cell(item, row)
		least = min(least, le.Uint32(cells[at:]))
	}
	return least
}

// Add adds n, which is below 2⁶³, to item and returns its new Count.
func (c CountMin) Add(item []byte, n uint64) uint32 {
	s, cells := c.State(), c.Array(0)
	least := uint32(MaxCount)
	for row := range s.Depth {
		at := counterSize * s.cell(item, row)
		old := uint64(le.Uint32(cells[at:]))
		count := uint32(min(old+n, MaxCount))
		c.beforeChange(0, at, counterSize)
		le.PutUint32(cells[at:], count)
		least = min(least, count)
	}
	s.Total += n
	return least
}

// MergeSteps is the work that each source adds to Merge.
func (c CountMin) MergeSteps() int {
	const countersPerStep = 2
	return len(c.Array(0)) / counterSize / countersPerStep
}

// Merge makes c the weighted sum of sources, which have its Grid and may include it. It fails
// if a counter would be negative or too large.
func (c CountMin) Merge(sources []CountMin, weights []int64) error {
	var total int128
	arrays := make([][]byte, len(sources))
	for i, s := range sources {
		arrays[i] = s.Array(0)
		total = total.plus(s.State().Total, weights[i])
	}
	if !total.upTo(math.MaxInt64) {
		return ErrOverflow
	}

	// The first pass only checks, so that a failure changes nothing.
	var room [256]int64
	cells := c.Array(0)
	for _, writes := range []bool{false, true} {
		if writes {
			c.beforeChange(0, 0, len(cells))
		}
		for at := 0; at < len(cells); at += counterSize * len(room) {
			sums := room[:min(len(room), (len(cells)-at)/counterSize)]
			if !weightedSums(sums, arrays, at, weights) {
				return ErrOverflow
			}
			for i := 0; writes && i < len(sums); i++ {
				le.PutUint32(cells[at+i*counterSize:], uint32(sums[i]))
			}
		}
	}
	c.State().Total = total.low
	return nil
}

// weightedSums fills sums from the counters that begin at an offset, and reports whether all are valid counts.
func weightedSums(sums []int64, arrays [][]byte, at int, weights []int64) (valid bool) {
	limit := math.MaxInt32 / int64(max(len(weights), 1)) // below it, no sum overflows an int64
	if slices.ContainsFunc(weights, func(w int64) bool { return w > limit || w < -limit }) {
		for i := range sums {
			var sum int128
			for s, a := range arrays {
				sum = sum.plus(uint64(le.Uint32(a[at+i*counterSize:])), weights[s])
			}
			if !sum.upTo(MaxCount) {
				return false
			}
			sums[i] = int64(sum.low)
		}
		return true
	}
	clear(sums)
	var highBits int64
	for s, a := range arrays {
		counters, weight := a[at:at+len(sums)*counterSize], weights[s]
		highBits = 0
		for i := 0; i < len(sums) && len(counters) >= counterSize; i, counters = i+1, counters[counterSize:] {
			sums[i] += int64(le.Uint32(counters)) * weight
			highBits |= sums[i]
		}
	}
	return uint64(highBits) <= MaxCount
}

// int128 is an integer of 128 bits in two's complement.
type int128 struct{ high, low uint64 }

// plus returns w + n×times.
func (w int128) plus(n uint64, times int64) int128 {
	high, low := bits.Mul64(n, uint64(times))
	if times < 0 {
		high -= n
	}
	low, carry := bits.Add64(w.low, low, 0)
	return int128{w.high + high + carry, low}
}

// upTo reports whether 0 ≤ w ≤ limit.
func (w int128) upTo(limit uint64) bool { return w.high == 0 && w.low <= limit }
