package hll

import "golang.org/x/sys/cpu"

var hasAVX2 = cpu.X86.HasAVX2

// The assembly processes chunks of 32 registers. It leaves the last chunk to Go code, because it reads and writes a few
// bytes beyond each.
const (
	chunk      = 32
	fastChunks = Registers/chunk - 1
)

// mergeFast merges the packed registers regs into s, except for the last chunk. It returns the number of registers
// done, or 0 without AVX2.
func (s *Set) mergeFast(regs []byte) int {
	if !hasAVX2 {
		return 0
	}
	mergeAVX2(s, &regs[0])
	return fastChunks * chunk
}

// packFast packs s into regs, except for the last chunk. It returns the number of registers done, or 0 without AVX2.
func (s *Set) packFast(regs []byte) int {
	if !hasAVX2 {
		return 0
	}
	packAVX2(&regs[0], s)
	return fastChunks * chunk
}

// uniteFast sets each packed register of dst to the maximum of dst, a and b, except for the last chunk. It returns the
// number of registers done, or 0 without AVX2.
func uniteFast(dst, a, b []byte) int {
	if !hasAVX2 {
		return 0
	}
	uniteAVX2(&dst[0], &a[0], &b[0])
	return fastChunks * chunk
}

// tallyFast computes the histogram of s, or returns false without AVX2. Each pass counts four values, from 0 up until
// all registers are counted, which usually takes few passes.
func (s *Set) tallyFast(h *histogram) bool {
	if !hasAVX2 {
		return false
	}
	for first, left := 0, int64(Registers); left > 0 && first < len(h); first += 4 {
		var counts [4]int64
		tallyAVX2(s, uint8(first), &counts)
		for i, n := range counts {
			h[first+i] = int32(n)
			left -= n
		}
	}
	return true
}

//go:noescape
func tallyAVX2(s *Set, first uint8, counts *[4]int64)

//go:noescape
func mergeAVX2(s *Set, regs *byte)

//go:noescape
func packAVX2(regs *byte, s *Set)

//go:noescape
func uniteAVX2(dst, a, b *byte)
