package sketch

import (
	"math"
	"math/bits"

	"sigrun/internal/base/murmur"
	"sigrun/internal/sys/budget"
	"sigrun/internal/sys/offheap"
)

// Grid is the shape of an array with one row of cells for each hash function.
type Grid struct{ Width, Depth uint64 }

// cell is the index of item's cell in a row.
func (g Grid) cell(item []byte, row uint64) int {
	return int(row*g.Width + uint64(murmur.Sum32(item, uint32(row)))%g.Width)
}

// Steps is the work of visiting the cells of an item.
func (g Grid) Steps(item []byte) int {
	const hashedPerStep = 16 // bytes
	return budget.Product(g.Depth, uint64(1+len(item)/hashedPerStep))
}

func (g Grid) take(cellSize uint64, quota *Quota) (size int, err error) {
	if min(g.Width, g.Depth) < 1 {
		return 0, ErrInvalid
	}
	return quota.take(g.Width, g.Depth, cellSize)
}

// CountMin is a count-min sketch (Cormode and Muthukrishnan, 2005). Its one array is a grid
// of little-endian counters, which stop at MaxCount.
type CountMin struct{ Sketch }

// CountMinState is the shape of a sketch and the sum of its increments.
type CountMinState struct {
	Grid
	Total uint64
}

// MaxCount is the largest value of a counter.
const MaxCount = math.MaxUint32

const counterSize = 4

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
	s, cells, least := c.State(), c.Array(0), uint32(MaxCount)
	for row := range s.Depth {
		least = min(least, le.Uint32(cells[counterSize*s.cell(item, row):]))
	}
	return least
}

// Add adds n, which is below 2⁶³, to item and returns its new Count.
func (c CountMin) Add(item []byte, n uint64) uint32 {
	s, cells, least := c.State(), c.Array(0), uint32(MaxCount)
	for row := range s.Depth {
		at := counterSize * s.cell(item, row)
		count := uint32(min(uint64(le.Uint32(cells[at:]))+n, MaxCount))
		c.changing(0, at, counterSize)
		le.PutUint32(cells[at:], count)
		least = min(least, count)
	}
	s.Total += n
	return least
}

// MergeSteps is the work that each source adds to Merge.
func (c CountMin) MergeSteps() int { return len(c.Array(0)) / counterSize / 2 }

// Merge makes c the weighted sum of sources, which have its Grid and may include it. It fails
// if a counter would be negative or too large.
func (c CountMin) Merge(sources []CountMin, weights []int64) error {
	var total wide
	arrays := make([][]byte, len(sources))
	for i, s := range sources {
		arrays[i], total = s.Array(0), total.plus(s.State().Total, weights[i])
	}
	if !total.upTo(math.MaxInt64) {
		return ErrOverflow
	}
	sumAt := func(at int) (sum wide) {
		for i, a := range arrays {
			sum = sum.plus(uint64(le.Uint32(a[at:])), weights[i])
		}
		return sum
	}
	cells := c.Array(0)
	for at := 0; at < len(cells); at += counterSize {
		if !sumAt(at).upTo(MaxCount) {
			return ErrOverflow
		}
	}
	c.changing(0, 0, len(cells))
	for at := 0; at < len(cells); at += counterSize {
		le.PutUint32(cells[at:], uint32(sumAt(at).low))
	}
	c.State().Total = total.low
	return nil
}

// wide is an integer of 128 bits in two's complement.
type wide struct{ high, low uint64 }

func (w wide) plus(n uint64, times int64) wide {
	high, low := bits.Mul64(n, uint64(times))
	if times < 0 {
		high -= n
	}
	low, carry := bits.Add64(w.low, low, 0)
	return wide{w.high + high + carry, low}
}

func (w wide) upTo(limit uint64) bool { return w.high == 0 && w.low <= limit }
