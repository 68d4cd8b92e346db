package chunk

import (
	"encoding/binary"
	"math"
	"math/bits"
)

const (
	groupLen = 64
	maxOrder = 2
	sparse   = 0x80 // in the first byte of a group
	maxWidth = 57   // the most bits that one unaligned load is sure to hold
)

// frame is how a group is packed: each number as its distance from base, in width bits.
type frame struct {
	base    int64
	width   int
	nonzero uint64 // if not 0, only the numbers at these positions are stored
}

// baseShift is how many low bits of the base are left out. Wide groups need no exact base.
func baseShift(width int) int { return max(0, width-8) }

func frameFor(lo, hi int64) frame {
	for width := bits.Len64(uint64(hi - lo)); width <= maxWidth; width++ {
		if base := lo >> baseShift(width) << baseShift(width); bits.Len64(uint64(hi-base)) <= width {
			return frame{base: base, width: width}
		}
	}
	return frame{width: 64}
}

// plan returns the best frame for a group and about its size in bits.
func plan(group []int64) (f frame, size int) {
	lo, hi, nonzero := group[0], group[0], uint64(0)
	for i, x := range group {
		lo, hi = min(lo, x), max(hi, x)
		nonzero |= uint64(x|-x) >> 63 << (i & 63)
	}
	f = frameFor(lo, hi)
	size = f.width * len(group)
	if few := groupLen + f.width*bits.OnesCount64(nonzero); few < size {
		f.nonzero, size = nonzero, few
	}
	return f, size + bits.Len64(uint64(max(f.base, -f.base)>>baseShift(f.width)))
}

func appendGroup(dst []byte, group []int64, f frame) []byte {
	if f.nonzero == 0 {
		dst = append(dst, byte(f.width))
	} else {
		dst = binary.LittleEndian.AppendUint64(append(dst, byte(f.width)|sparse), f.nonzero)
	}
	w := bitWriter{buf: binary.AppendVarint(dst, f.base>>baseShift(f.width))}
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
	if src[0]&sparse == 0 {
		return unpack(group, src[1:], int(src[0]))
	}
	var stored [groupLen]int64
	nonzero := binary.LittleEndian.Uint64(src[1:])
	rest = unpack(stored[:bits.OnesCount64(nonzero)], src[9:], int(src[0]&^sparse))
	clear(group)
	for i := 0; nonzero != 0; i, nonzero = i+1, nonzero&(nonzero-1) {
		group[bits.TrailingZeros64(nonzero)] = stored[i]
	}
	return rest
}

func unpack(dst []int64, src []byte, width int) (rest []byte) {
	base, n := binary.Varint(src)
	base, src = base<<baseShift(width), src[n:]
	if width == 0 {
		for i := range dst {
			dst[i] = base
		}
		return src
	}
	mask, at := uint64(1)<<width-1, uint(0)
	for i := range dst {
		dst[i] = base + int64(binary.LittleEndian.Uint64(src[at/8:at/8+8:at/8+8])>>(at%8)&mask)
		at += uint(width)
	}
	return src[(at+7)/8:]
}

// difference replaces all numbers but the first by their distance from the one before.
func difference(xs []int64) {
	var previous int64
	for i, x := range xs {
		xs[i], previous = x-previous, x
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

// appendColumn takes differences for as long as that saves room. It overwrites xs.
func appendColumn(dst []byte, xs []int64) []byte {
	var best, frames [MaxSamples / groupLen]frame
	order := 0
	for least := math.MaxInt; ; order++ {
		size := 0
		for i := order; i < len(xs); i += groupLen {
			f, n := plan(xs[i:min(i+groupLen, len(xs))])
			frames[(i-order)/groupLen], size = f, size+n
		}
		if size >= least {
			order--
			accumulate(xs[order:])
			break
		}
		least, best = size, frames
		if order == maxOrder || order == len(xs) || size < len(xs)/2 {
			break
		}
		difference(xs[order:])
	}
	dst = append(dst, byte(order))
	for _, x := range xs[:order] {
		dst = binary.AppendVarint(dst, x)
	}
	for i := order; i < len(xs); i += groupLen {
		dst = appendGroup(dst, xs[i:min(i+groupLen, len(xs))], best[(i-order)/groupLen])
	}
	return dst
}

func readColumn(xs []int64, src []byte) (rest []byte) {
	order, src := int(src[0]), src[1:]
	for i := range order {
		x, n := binary.Varint(src)
		xs[i], src = x, src[n:]
	}
	for i := order; i < len(xs); i += groupLen {
		src = readGroup(xs[i:min(i+groupLen, len(xs))], src)
	}
	for ; order > 0; order-- {
		accumulate(xs[order-1:])
	}
	return src
}
