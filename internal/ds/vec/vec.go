// Package vec measures distances between vectors.
//
// A vector is given as bytes: its components in a row, little endian. A [Space] turns vectors into codes, and compares
// codes. There are four kinds of spaces:
//
//   - [Exact] keeps the components in their own type.
//   - [Compact] quantizes float32 components to 16 bits, with known bounds on the error.
//   - [TwoLevel] does that too, and lets a search read just the upper 8 bits.
//   - [Unit] normalizes and quantizes as the vector sets of Redis do.
//
// A code is the vector as an index stores it. It is padded with zeros, so that no kernel needs a loop for a remainder.
// It ends with 8 bytes that depend on the space, such as the vector's length.
//
//	+------------+-------+---------+
//	| components | zeros | trailer |
//	+------------+-------+---------+
//
// A kernel is the inner loop over the components. The kernels exist in plain Go and in assembly for AVX2, AVX-512 and
// NEON. Integer kernels give the same result everywhere. The others add in different orders, so their last bits differ.
//
// Go may fuse a multiplication and an addition into one instruction, which rounds only once. An explicit conversion
// forbids that. The conversions in this package that seem to do nothing are there for that reason.
package vec
