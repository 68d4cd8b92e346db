package vset

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
	"unsafe"

	"sigrun/internal/ds/vec"
)

// A set can multiply its vectors by a matrix with fewer rows than columns, and store the shorter results. A random
// matrix would roughly preserve the angles between all vectors (Johnson and Lindenstrauss, 1984). But a replica of
// either server has to compute the same vectors from the same commands. So, like Redis, a new set uses a fixed matrix:
// the first rows of Sylvester's Hadamard matrix, which are orthogonal if the input dimension is a power of two. A set
// that is loaded keeps the matrix that it was saved with.

// MaxMatrix is the most weights in a projection matrix.
const MaxMatrix = 64 << 20

const float32Size = 4

// Matrix is a view of the projection: Dim rows of InputDim float32 values. It is empty if the set does not project.
func (s *Set) Matrix() []byte {
	return unsafe.Slice((*byte)(s.root.Heap.Ptr(s.head.matrix)), s.MatrixBytes())
}

func (s *Set) weights() []float32 {
	return unsafe.Slice((*float32)(s.root.Heap.Ptr(s.head.matrix)), s.Dim*s.InputDim)
}

// fillMatrix writes the Hadamard rows, scaled to length 1. An entry is negative if its row and its column have an odd
// number of bits in common.
func (s *Set) fillMatrix() {
	weights := s.weights()
	scale := float32(1 / math.Sqrt(float64(s.InputDim)))
	for row := range s.Dim {
		for column := range s.InputDim {
			parity := bits.OnesCount(uint(row&column)) % 2
			weights[row*s.InputDim+column] = scale * float32(1-2*parity)
		}
	}
}

// Project appends the projection of v, which has InputDim components. Both vectors are of type vec.Float32.
func (s *Set) Project(dst, v []byte) []byte {
	for row := range slices.Chunk(s.weights(), s.InputDim) {
		var sum float32
		for i, weight := range row {
			x := math.Float32frombits(binary.LittleEndian.Uint32(v[float32Size*i:]))
			sum += float32(weight * x) // the conversion forbids a fused multiply-add, which would round differently
		}
		dst = vec.Float32.Append(dst, float64(sum))
	}
	return dst
}
