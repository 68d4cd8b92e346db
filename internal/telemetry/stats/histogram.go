package stats

import "math/bits"

// Histogram counts durations. Up to 255 ns each value has its own slot. Above that, each power of two is divided into
// 128 slots, for an error below 1 %. The slots and queries match those of Valkey's histograms, so equal inputs give
// equal results.
//
// Blocks of 128 slots are allocated on first use: a command whose durations lie within a factor of 100 takes 7 KB. The
// zero value is empty.
type Histogram struct {
	blocks [histogramBlocks]*[blockSlots]uint64
	sums   [histogramBlocks]uint64 // the sum of each block's slots
	total  uint64
}

// The range that a histogram resolves, in nanoseconds. Values outside are clamped to it.
const (
	leastTime = 1
	mostTime  = 1e9
)

// Slots are grouped into blocks. Blocks 0 and 1 cover durations up to 255 ns, and each later block b starts at 64<<b
// ns.
const (
	histogramBlocks = 24
	blockBits       = 7
	blockSlots      = 1 << blockBits
	slots           = histogramBlocks * blockSlots
)

// slotOf returns the histogram slot for a duration.
func slotOf(nanos uint64) int {
	nanos = min(max(nanos, leastTime), mostTime)
	shift := max(bits.Len64(nanos)-blockBits-1, 0)
	return shift<<blockBits + int(nanos>>shift)
}

// bounds are the shortest and the longest time of a slot, in nanoseconds.
func bounds(slot int) (least, most uint64) {
	shift := max(slot>>blockBits-1, 0)
	least = uint64(slot-shift<<blockBits) << shift
	return least, least + 1<<shift - 1
}

// Record counts n occurrences of the duration nanos.
func (h *Histogram) Record(nanos, n uint64) {
	slot := slotOf(nanos)
	b := h.blocks[slot>>blockBits]
	if b == nil {
		b = new([blockSlots]uint64)
		h.blocks[slot>>blockBits] = b
	}
	b[slot%blockSlots] += n
	h.sums[slot>>blockBits] += n
	h.total += n
}

// Add adds what o has counted.
func (h *Histogram) Add(o *Histogram) {
	for i, sum := range &o.sums {
		if sum == 0 {
			continue
		}
		if h.blocks[i] == nil {
			h.blocks[i] = new([blockSlots]uint64)
		}
		from, to := o.blocks[i], h.blocks[i]
		if h.sums[i] == 0 {
			*to = *from
		} else {
			for j, n := range from {
				to[j] += n
			}
		}
		h.sums[i] += sum
	}
	h.total += o.total
}

// Reset empties h, and keeps its blocks for reuse.
func (h *Histogram) Reset() {
	for i, sum := range &h.sums {
		if sum > 0 {
			clear(h.blocks[i][:])
		}
	}
	clear(h.sums[:])
	h.total = 0
}

// Total returns the number of recorded durations.
func (h *Histogram) Total() uint64 { return h.total }

// upTo returns the first slot at which the cumulative count reaches n, which is positive.
func (h *Histogram) upTo(n uint64) (slot int) {
	var sum uint64
	for i, b := range &h.blocks {
		if sum+h.sums[i] < n {
			sum += h.sums[i]
			continue
		}
		for j, k := range b {
			sum += k
			if sum >= n {
				return i<<blockBits + j
			}
		}
	}
	return slots - 1
}

// Percentile returns the duration in nanoseconds that p percent of the recorded ones don't exceed, or the minimum for p
// = 0. The histogram must not be empty.
func (h *Histogram) Percentile(p float64) uint64 {
	n := uint64(p/100*float64(h.total) + 0.5)
	least, most := bounds(h.upTo(max(n, 1)))
	if p == 0 {
		return least
	}
	return most
}

// firstStep is the approximate upper bound of the first bucket that Steps reports, in nanoseconds.
const firstStep = 1024

// Steps calls f with the upper bound in nanoseconds and the cumulative count of each non-empty bucket. The bounds
// roughly double.
func (h *Histogram) Steps(f func(nanos, count uint64)) {
	var sum, told uint64
	slot := 0
	for step := uint64(firstStep); told < h.total; step *= 2 {
		end := slots - 1
		if step < mostTime {
			end = slotOf(step)
		}
		for ; slot <= end; slot++ {
			if b := h.blocks[slot>>blockBits]; b != nil {
				sum += b[slot%blockSlots]
			}
		}
		if sum > told {
			told = sum
			_, most := bounds(end)
			f(most, sum)
		}
	}
}
