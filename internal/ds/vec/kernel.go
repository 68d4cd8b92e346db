package vec

import (
	"math/bits"
	"unsafe"
)

// kernel sums over the components in the n bytes at a and at b.
type kernel func(a, b *byte, n int) float64

// batch is a kernel for a and each of some codes. It loads
// the codes ahead of time, and is spared the cost of many calls.
type batch func(sums []float64, a *byte, codes []Code, n int)

// ahead is how many codes are being loaded while one is measured. The assembly knows it too.
const ahead = 8

// kernels are those of one instruction set.
type kernels struct {
	name   string
	usable bool
	block  int // n must be a positive multiple of it
	dot    [types]kernel
	l2     [Int8]kernel // for integers, it follows exactly from dot products
	dots   [types]batch // optional
}

// padding is what the size of a code's components is a multiple of.
const padding = 32

// simdFrom is the least dimension for assembly. Shorter vectors gain nothing from it, and
// adding in order gives the same last digit as Redis.
const simdFrom = 16

// kernelsFor picks the fastest kernels for codes with so many components and bytes.
func kernelsFor(dim, size int) *kernels {
	for i := range assembly {
		if k := &assembly[i]; k.usable && dim >= simdFrom && size%k.block == 0 {
			return k
		}
	}
	return &plain
}

var plain = kernels{
	dot: [...]kernel{
		dotOf[float32, float32], dotOf[float64, float64], dotHalf(fromBFloat16), dotHalf(fromFloat16),
		dotOf[int8, int32], dotOf[uint8, int32], dotOf[int16, int32],
	},
	l2: [...]kernel{l2Of[float32], l2Of[float64], l2Half(fromBFloat16), l2Half(fromFloat16)},
}

type number interface {
	float32 | float64 | int8 | uint8 | int16 | uint16 | int32 | uint64
}

// view is the n bytes at p as components.
func view[T number](p *byte, n int) []T {
	return unsafe.Slice((*T)(unsafe.Pointer(p)), n/int(unsafe.Sizeof(T(0))))
}

func dotOf[T, Sum number](a, b *byte, n int) float64 {
	var sum Sum
	y := view[T](b, n)
	for i, x := range view[T](a, n) {
		sum += Sum(Sum(x) * Sum(y[i])) // the conversion forbids a fused multiply-add
	}
	return float64(sum)
}

func l2Of[T float32 | float64](a, b *byte, n int) float64 {
	var sum T
	y := view[T](b, n)
	for i, x := range view[T](a, n) {
		sum += T((x - y[i]) * (x - y[i]))
	}
	return float64(sum)
}

func dotHalf(widen func(uint16) float32) kernel {
	return func(a, b *byte, n int) float64 {
		var sum float32
		y := view[uint16](b, n)
		for i, x := range view[uint16](a, n) {
			sum += widen(x) * widen(y[i])
		}
		return float64(sum)
	}
}

func l2Half(widen func(uint16) float32) kernel {
	return func(a, b *byte, n int) float64 {
		var sum float32
		y := view[uint16](b, n)
		for i, x := range view[uint16](a, n) {
			d := widen(x) - widen(y[i])
			sum += float32(d * d)
		}
		return float64(sum)
	}
}

// hamming counts the bits that differ. The compiler uses the processor's instruction.
func hamming(a, b *byte, n int) float64 {
	sum, y := 0, view[uint64](b, n)
	for i, x := range view[uint64](a, n) {
		sum += bits.OnesCount64(x ^ y[i])
	}
	return float64(sum)
}
