package crc64

import "golang.org/x/sys/cpu"

// A CRC is the remainder of a polynomial division, so any part of the message may be replaced by another with the same
// remainder. Folding removes the first 16 bytes: it multiplies them by x^128 modulo the polynomial, and adds the
// product to the next 16. See Gopal et al., "Fast CRC Computation for Generic Polynomials Using PCLMULQDQ Instruction".

// foldFactors are the multipliers for the two halves of a block. Their exponents are one lower because multiplying
// bit-reversed numbers adds a factor x.
var foldFactors = [2]uint64{powerOfX(128 + 64 - 1), powerOfX(128 - 1)}

// powerOfX returns x^n modulo the polynomial, bits reversed.
func powerOfX(n int) uint64 {
	power := uint64(1) << 63
	for range n {
		power = timesX(power)
	}
	return power
}

// minFolded is the shortest input that is folded, in bytes.
const minFolded = 64

// updateFast adds as much of p to crc as it can with PCLMULQDQ, which may be nothing. It returns the new checksum and
// the rest of p.
func updateFast(crc uint64, p []byte) (uint64, []byte) {
	if len(p) < minFolded || !cpu.X86.HasPCLMULQDQ {
		return crc, p
	}
	var block [16]byte
	whole := len(p) - len(p)%len(block)
	fold(&block, crc, p[:whole], &foldFactors)
	return updateByTables(0, block[:]), p[whole:]
}

// fold reduces crc and p, which is two or more whole blocks, to one block with the same checksum.
//
//go:noescape
func fold(block *[16]byte, crc uint64, p []byte, factors *[2]uint64)
