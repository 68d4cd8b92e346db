package aggregate

import (
	"encoding/binary"
	"math"
	"math/bits"
	"strings"

	"sigrun/internal/module/search/expr"
)

// hyperLogLog is a HyperLogLog (Flajolet, Fusy, Gandouet and Meunier, 2007) with a standard error of 6.5 %.
// Each register has the highest rank among its hashes, which is the position of their first 1 bit. The hash and the
// bytes are those of Redis Search, so that stored results of HLL can be merged.
type hyperLogLog [256]uint8

// hllHeader is four bytes of flags, and the logarithm of the number of registers.
const hllHeader = "\x00\x00\x00\x00\x08"

func withHLL(add func(*hyperLogLog, expr.Value), result func(*hyperLogLog) expr.Value) func(reducerArgs) newReducer {
	return func(c reducerArgs) newReducer {
		slot, p := c.property(), c.p
		return func() reducer {
			s := new(hyperLogLog)
			p.charge(len(s))
			return reducer{func(r *row) { add(s, r.values[slot]) }, func() expr.Value { return result(s) }}
		}
	}
}

// fnv continues an FNV-1a hash. The standard library's takes no seed.
func fnv(h uint64, v expr.Value) uint64 {
	const prime = 0x100000001b3
	var data []byte
	if v.Kind() == expr.KindNumber {
		x, _ := v.Float()
		data = binary.LittleEndian.AppendUint64(nil, math.Float64bits(x))
	} else {
		data = []byte(v.Text())
	}
	for _, b := range data {
		h = (h ^ uint64(b)) * prime
	}
	for _, item := range v.Items() {
		h = fnv(h, item)
	}
	return h
}

// The parameters of Redis Search's hash.
const (
	hllSeed     = 0x5f61767a
	hllRankBits = 24 // the remaining high bits choose the register
)

func (s *hyperLogLog) add(v expr.Value) {
	if isNull(v) {
		return
	}
	wide := fnv(hllSeed, v)
	hash := uint32(wide ^ wide>>32)
	register := hash >> hllRankBits
	rank := bits.TrailingZeros32(hash|1<<hllRankBits) + 1
	s[register] = max(s[register], uint8(rank))
}

func (s *hyperLogLog) encode() expr.Value { return expr.String(hllHeader + string(s[:])) }

// merge merges an encoded HyperLogLog into s. It ignores any other value.
func (s *hyperLogLog) merge(v expr.Value) {
	if other, ok := strings.CutPrefix(v.Text(), hllHeader); ok && len(other) == len(s) {
		for i := range s {
			s[i] = max(s[i], other[i])
		}
	}
}

// estimate returns the cardinality estimate of Flajolet et al.: a scaled harmonic mean of 2^rank, with linear counting
// for small cardinalities and a correction for hash collisions for large ones.
func (s *hyperLogLog) estimate() expr.Value {
	const m, hashes = float64(len(s)), 1 << 32
	var sum, empty float64
	for _, rank := range s {
		sum += math.Ldexp(1, -int(rank))
		if rank == 0 {
			empty++
		}
	}
	n := 0.7213 / (1 + 1.079/m) * m * m / sum
	if n <= 2.5*m && empty > 0 {
		n = m * math.Log(m/empty)
	} else if n > hashes/30 {
		n = -hashes * math.Log(1-n/hashes)
	}
	return expr.Number(math.Floor(n))
}
