package aggregate

import (
	"encoding/binary"
	"math"
	"math/bits"
	"strings"

	"sigrun/internal/module/search/expr"
)

// sketch is a HyperLogLog (Flajolet et al., 2007) with a standard error of 6.5 %. Its hash
// and its bytes are those of Redis Search, so that stored results of HLL can be merged.
type sketch [256]uint8

// sketchHead is four bytes of flags, and the logarithm of the number of registers.
const sketchHead = "\x00\x00\x00\x00\x08"

func sketching(add func(*sketch, expr.Value), result func(*sketch) expr.Value) func(call) maker {
	return func(c call) maker {
		slot, p := c.property(), c.p
		return func() reducer {
			s := new(sketch)
			p.charge(len(s))
			return reducer{func(r *row) { add(s, r.values[slot]) }, func() expr.Value { return result(s) }}
		}
	}
}

// fnv continues an FNV-1a hash. The standard library's takes no seed.
func fnv(h uint64, v expr.Value) uint64 {
	var data []byte
	if v.Kind() == expr.KindNumber {
		x, _ := v.Float()
		data = binary.LittleEndian.AppendUint64(nil, math.Float64bits(x))
	} else {
		data = []byte(v.Text())
	}
	for _, b := range data {
		h = (h ^ uint64(b)) * 0x100000001b3
	}
	for _, item := range v.Items() {
		h = fnv(h, item)
	}
	return h
}

func (s *sketch) add(v expr.Value) {
	if !isNull(v) {
		wide := fnv(0x5f61767a, v)
		h := uint32(wide ^ wide>>32)
		s[h>>24] = max(s[h>>24], uint8(bits.TrailingZeros32(h|1<<24)+1))
	}
}

func (s *sketch) encode() expr.Value { return expr.String(sketchHead + string(s[:])) }

// merge ignores what encode has not made.
func (s *sketch) merge(v expr.Value) {
	if other, ok := strings.CutPrefix(v.Text(), sketchHead); ok && len(other) == len(s) {
		for i := range s {
			s[i] = max(s[i], other[i])
		}
	}
}

func (s *sketch) estimate() expr.Value {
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
