package vset

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
	"unsafe"

	"sigrun/internal/ds/vec"
)

// MaxMatrix is the most numbers in a projection matrix.
const MaxMatrix = 64 << 20

// Matrix is a view of the projection: Dim rows of InputDim float32.
func (s *Set) Matrix() []byte {
	return unsafe.Slice((*byte)(s.root.Heap.Ptr(s.head.matrix)), s.MatrixBytes())
}

func (s *Set) weights() []float32 {
	return unsafe.Slice((*float32)(s.root.Heap.Ptr(s.head.matrix)), s.Dim*s.InputDim)
}

// fillMatrix writes the first rows of Sylvester's Hadamard matrix. Redis has the same ones,
// so a replica of either server computes the same vectors.
func (s *Set) fillMatrix() {
	weights, scale := s.weights(), float32(1/math.Sqrt(float64(s.InputDim)))
	for row := range s.Dim {
		for col := range s.InputDim {
			weights[row*s.InputDim+col] = scale * float32(1-bits.OnesCount(uint(row&col))%2*2)
		}
	}
}

// Project appends the projection of v, which has InputDim components of Float32.
func (s *Set) Project(dst, v []byte) []byte {
	for row := range slices.Chunk(s.weights(), s.InputDim) {
		var sum float32
		for i, weight := range row {
			sum += float32(weight * math.Float32frombits(binary.LittleEndian.Uint32(v[4*i:])))
		}
		dst = vec.Float32.Append(dst, float64(sum))
	}
	return dst
}
