package chunk

import (
	"encoding/binary"
	"math"
	"math/bits"
)

// A column is a list of integers, compressed in two steps.
//
// First the numbers may be replaced by their differences, once or twice. That count is the column's order. A counter
// becomes small numbers at order 1, and times at a fixed interval become zeros at order 2.
//
// Then each group of 64 numbers is bit-packed against a frame of reference: a number is stored as its distance from
// the group's base, in as many bits as the largest distance needs (Goldstein, Ramakrishnan and Shaft, "Compressing
// Relations and Indexes", ICDE 1998). A group of mostly zeros is sparse, and stores only the other numbers.

const (
	groupLen = 64
	maxOrder = 2
	sparse   = 0x80 // a flag in the first byte of a group
	maxWidth = 57   // the most bits that one unaligned load is sure to hold
)

// frame is how a group is packed: each number as its distance from base, in width bits.
type frame struct {
	base    int64
	width   int
	nonzero uint64 // if not 0, the group is sparse, and these bits mark the numbers that are stored
}

// baseShift is how many low bits of the base are left out. Wide groups need no exact base.
func baseShift(width int) int { return max(0, width-8) }

// frameFor returns the narrowest frame for numbers in [lo, hi].
func frameFor(lo, hi int64) frame {
	for width := bits.Len64(uint64(hi - lo)); width <= maxWidth; width++ {
		base := lo >> baseShift(width) << baseShift(width)
		if bits.Len64(uint64(hi-base)) <= width {
			return frame{base: base, width: width}
		}
	}
	return frame{width: 64}
}

// planGroup returns the best frame for a group and about its size in bits.
func planGroup(group []int64) (f frame, size int) {
	lo, hi := group[0], group[0]
	var nonzero uint64
	for i, x := range group {
		lo, hi = min(lo, x), max(hi, x)
		isNonzero := uint64(x|-x) >> 63 // without a branch
		nonzero |= isNonzero << (i & 63)
	}

	f = frameFor(lo, hi)
	size = f.width * len(group)
	if sparseSize := groupLen + f.width*bits.OnesCount64(nonzero); sparseSize < size {
		f.nonzero = nonzero
		size = sparseSize
	}
	storedBase := max(f.base, -f.base) >> baseShift(f.width)
	return f, size + bits.Len64(uint64(storedBase))
}

func appendGroup(dst []byte, group []int64, f frame) []byte {
	if f.nonzero == 0 {
		dst = append(dst, byte(f.width))
	} else {
		dst = append(dst, byte(f.width)|sparse)
		dst = binary.LittleEndian.AppendUint64(dst, f.nonzero)
	}
	dst = binary.AppendVarint(dst, f.base>>baseShift(f.width))

	w := bitWriter{buf: dst}
	if f.width > 0 {
		for _, x := range group {
			if f.nonzero == 0 || x != 0 {
				w.write(uint64(x-f.base), f.width)
			}
		}
	}
	return w.bytes()
}

func readGroup(group []int64, src []byte) (rest []byte) {
	width := int(src[0] &^ sparse)
	if src[0]&sparse == 0 {
		return unpack(group, src[1:], width)
	}

	var stored [groupLen]int64
	nonzero := binary.LittleEndian.Uint64(src[1:])
	rest = unpack(stored[:bits.OnesCount64(nonzero)], src[1+8:], width)
	clear(group)
	for i := 0; nonzero != 0; i++ {
		group[bits.TrailingZeros64(nonzero)] = stored[i]
		nonzero &= nonzero - 1
	}
	return rest
}

// unpack reads a base and the packed distances from it. It loads 8 bytes for each number, which the padding at the end
// of a chunk allows.
func unpack(dst []int64, src []byte, width int) (rest []byte) {
	base, n := binary.Varint(src)
	base <<= baseShift(width)
	src = src[n:]
	if width == 0 {
		for i := range dst {
			dst[i] = base
		}
		return src
	}

	mask := uint64(1)<<width - 1
	var at uint // in bits
	for i := range dst {
		word := binary.LittleEndian.Uint64(src[at/8 : at/8+8 : at/8+8])
		dst[i] = base + int64(word>>(at%8)&mask)
		at += uint(width)
	}
	return src[(at+7)/8:]
}

// difference replaces all numbers but the first by their distance from the one before.
func difference(xs []int64) {
	var previous int64
	for i, x := range xs {
		xs[i] = x - previous
		previous = x
	}
}

// accumulate undoes difference.
func accumulate(xs []int64) {
	var sum int64
	for i, x := range xs {
		sum += x
		xs[i] = sum
	}
}

// groupAt returns the group that starts at xs[i].
func groupAt(xs []int64, i int) []int64 { return xs[i:min(i+groupLen, len(xs))] }

// frames has a frame for each group of a column.
type frames [MaxSamples / groupLen]frame

// plan fills in the frames for xs, and returns about their size in bits.
func (f *frames) plan(xs []int64) (size int) {
	for i := 0; i < len(xs); i += groupLen {
		best, groupSize := planGroup(groupAt(xs, i))
		f[i/groupLen] = best
		size += groupSize
	}
	return size
}

// chooseOrder takes differences in xs for as long as that saves room. It leaves the frames for xs[order:] in best.
func chooseOrder(xs []int64, best *frames) (order int) {
	var candidate frames
	for least := math.MaxInt; ; order++ {
		size := candidate.plan(xs[order:])
		if size >= least {
			accumulate(xs[order-1:])
			return order - 1
		}
		least = size
		*best = candidate

		smallEnough := size < len(xs)/2 // half a bit for each number
		if order == maxOrder || order == len(xs) || smallEnough {
			return order
		}
		difference(xs[order:])
	}
}

// appendColumn appends the compressed form of xs. It overwrites xs.
func appendColumn(dst []byte, xs []int64) []byte {
	var best frames
	order := chooseOrder(xs, &best)
	starts, packed := xs[:order], xs[order:]

	dst = append(dst, byte(order))
	for _, x := range starts {
		dst = binary.AppendVarint(dst, x)
	}
	for i := 0; i < len(packed); i += groupLen {
		dst = appendGroup(dst, groupAt(packed, i), best[i/groupLen])
	}
	return dst
}

// readColumn decodes a column of len(xs) numbers into xs, and returns the rest of src.
func readColumn(xs []int64, src []byte) (rest []byte) {
	order := int(src[0])
	src = src[1:]
	for i := range order {
		x, n := binary.Varint(src)
		xs[i] = x
		src = src[n:]
	}
	for i := order; i < len(xs); i += groupLen {
		src = readGroup(groupAt(xs, i), src)
	}

	for ; order > 0; order-- {
		accumulate(xs[order-1:])
	}
	return src
}
