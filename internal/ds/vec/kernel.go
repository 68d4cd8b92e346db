package vec

import (
	"math/bits"
	"unsafe"
)

// kernel returns a sum over the components in the n bytes at a and at b.
type kernel func(a, b *byte, n int) float64

// batchKernel runs a kernel on a and each of some codes, and puts the results into sums. It prefetches the codes, and
// saves the cost of many calls.
type batchKernel func(sums []float64, a *byte, codes []Code, n int)

// The assembly for amd64 has these numbers too.
const (
	prefetchAhead = 16  // codes that are being loaded while one is measured
	prefetchBytes = 512 // bytes per code; the hardware prefetcher loads the rest
)

// kernels holds the kernels for one instruction set. The arrays are indexed by component Type.
type kernels struct {
	name   string
	usable bool // this processor supports the instruction set
	block  int  // a kernel's n must be a positive multiple of this many bytes

	dot  [numTypes]kernel
	l2   [Int8]kernel          // only for floats; for integers it follows exactly from dot products
	dots [numTypes]batchKernel // optional

	// The remaining kernels are optional.
	twoLevel  kernel // see twoLevelDot
	twoLevels batchKernel
	normalize func(c *byte, n int) // see normalizeFloat32
}

// padding is the number of bytes to which the components of a code are rounded up.
const padding = 32

// minAssemblyDim is the least dimension for assembly. Shorter vectors gain nothing from it, and adding in order gives
// the same last digit as Redis.
const minAssemblyDim = 16

// kernelsFor picks the fastest kernels for codes with so many components and bytes.
func kernelsFor(dim, size int) *kernels {
	for i := range assembly {
		k := &assembly[i]
		if k.usable && dim >= minAssemblyDim && size%k.block == 0 {
			return k
		}
	}
	return &plain
}

var plain = kernels{
	dot: [...]kernel{
		Float32:   dotOf[float32, float32],
		Float64:   dotOf[float64, float64],
		BFloat16:  dotHalf(fromBFloat16),
		Float16:   dotHalf(fromFloat16),
		Int8:      dotOf[int8, int32],
		Uint8:     dotOf[uint8, int32],
		int16Type: dotOf[int16, int32],
	},
	l2: [...]kernel{
		Float32:  l2Of[float32],
		Float64:  l2Of[float64],
		BFloat16: l2Half(fromBFloat16),
		Float16:  l2Half(fromFloat16),
	},
}

type number interface {
	float32 | float64 | int8 | uint8 | int16 | uint16 | int32 | uint64
}

// view is the n bytes at p as components.
func view[T number](p *byte, n int) []T {
	return unsafe.Slice((*T)(unsafe.Pointer(p)), n/int(unsafe.Sizeof(T(0))))
}

// dotOf is the dot product for components of type T, added up in type Sum.
func dotOf[T, Sum number](a, b *byte, n int) float64 {
	var sum Sum
	y := view[T](b, n)
	for i, x := range view[T](a, n) {
		sum += Sum(Sum(x) * Sum(y[i])) // the conversion forbids a fused multiply-add
	}
	return float64(sum)
}

// l2Of is the squared Euclidean distance.
func l2Of[T float32 | float64](a, b *byte, n int) float64 {
	var sum T
	y := view[T](b, n)
	for i, x := range view[T](a, n) {
		sum += T((x - y[i]) * (x - y[i]))
	}
	return float64(sum)
}

// normalizeFloat32 divides the components in the n bytes at c by their length.
func normalizeFloat32(c *byte, n int) {
	length := float32(lengthOf(view[byte](c, n)))
	components := view[float32](c, n)
	for i := range components {
		components[i] /= length
	}
}

// dotHalf returns the dot product for floats of 16 bits, which widen decodes.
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

// l2Half is like dotHalf, for the squared Euclidean distance.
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

// hamming counts the bits that differ. It needs no assembly, because OnesCount64 compiles to one instruction.
func hamming(a, b *byte, n int) float64 {
	sum := 0
	y := view[uint64](b, n)
	for i, x := range view[uint64](a, n) {
		sum += bits.OnesCount64(x ^ y[i])
	}
	return float64(sum)
}
