package chunk

import (
	"encoding/binary"
	"math"
	"math/bits"
)

// Gorilla is a compressed chunk of RedisTimeSeries (after Pelkonen et al., "Gorilla", VLDB 2015).
type Gorilla struct {
	Count, Bits uint64
	First       Sample
	Data        []byte // the other samples, in whole words of 8 bytes

	// The state that an encoder needs to add to the chunk.
	Last              Sample
	Delta             int64
	Leading, Trailing int
}

// timeWidths are the sizes in bits of a change of the interval, by the ones that precede it.
var timeWidths = [...]int{0, 5, 8, 11, 15, 32, 64}

// EncodeGorilla compresses samples. The result's Data reuse room.
func EncodeGorilla(room []byte, samples []Sample) Gorilla {
	g, w := Gorilla{Count: uint64(len(samples)), Leading: 32, Trailing: 32}, bitWriter{buf: room[:0]}
	for i, s := range samples {
		if i == 0 {
			g.First = s
		} else {
			writeChange(&w, s.Time-g.Last.Time-g.Delta)
			g.writeXOR(&w, math.Float64bits(s.Value)^math.Float64bits(g.Last.Value))
			g.Delta = s.Time - g.Last.Time
		}
		g.Last = s
	}
	g.Bits, g.Data = uint64(8*len(w.buf)+w.used), binary.LittleEndian.AppendUint64(w.buf, w.pending)
	return g
}

func signExtend(x int64, width int) int64 { return x << (64 - width) >> (64 - width) }

func writeChange(w *bitWriter, change int64) {
	for ones, width := range timeWidths {
		if signExtend(change, width) == change {
			w.write(1<<ones-1, min(ones+1, len(timeWidths)-1))
			w.write(uint64(change)&(1<<width-1), width)
			return
		}
	}
}

func (g *Gorilla) writeXOR(w *bitWriter, x uint64) {
	const windowBits = 5 + 6
	leading, trailing := min(bits.LeadingZeros64(x), 31), bits.TrailingZeros64(x)
	switch {
	case x == 0:
		w.write(0, 1)
		return
	case leading >= g.Leading && trailing >= g.Trailing && leading-g.Leading+trailing-g.Trailing < windowBits:
		w.write(0b01, 2)
	default:
		g.Leading, g.Trailing = leading, trailing
		w.write(uint64(0b11|leading<<2|(63-leading-trailing)<<7), 2+windowBits)
	}
	w.write(x>>g.Trailing, 64-g.Leading-g.Trailing)
}

// Decode passes the samples to add. It returns false if the chunk is damaged or add does.
func (g *Gorilla) Decode(add func(Sample) bool) bool {
	if g.Bits > uint64(len(g.Data)/8*64) || g.Count > 0 && !add(g.First) {
		return false
	}
	r, s := bitReader{buf: g.Data}, g.First
	delta, width, trailing := int64(0), 0, 0
	for n := g.Count; n > 1; n-- {
		ones := 0
		for ones < len(timeWidths)-1 && r.read(1) == 1 {
			ones++
		}
		delta += signExtend(int64(r.read(timeWidths[ones])), timeWidths[ones])
		s.Time += delta
		if r.read(1) == 1 {
			if r.read(1) == 1 {
				leading := int(r.read(5))
				width = int(r.read(6)) + 1
				trailing = 64 - leading - width
				if trailing < 0 {
					return false
				}
			}
			s.Value = math.Float64frombits(math.Float64bits(s.Value) ^ r.read(width)<<trailing)
		}
		if r.at > g.Bits || !add(s) {
			return false
		}
	}
	return true
}
