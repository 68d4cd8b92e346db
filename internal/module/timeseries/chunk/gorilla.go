package chunk

import (
	"math"
	"math/bits"
)

// Gorilla is a compressed chunk as RedisTimeSeries saves it. The scheme is that of Pelkonen et al., "Gorilla: A Fast,
// Scalable, In-Memory Time Series Database", VLDB 2015, with other widths for the times.
//
// The first sample is stored as it is. Each other one is a time followed by a value, in a stream of bits:
//
//   - The time is stored as a delta of deltas: by how much the interval differs from the one before. Up to six ones say
//     how wide that number is, and a zero follows fewer than six. So a steady interval takes one bit.
//   - The value is stored as the XOR of its bits with those of the value before. Close values share their sign, their
//     exponent and the start of their mantissa, so only a window in the middle of the XOR is not zero.
//
// A value has one of three forms, here with the first bit on the left:
//
//	0                                       the same value
//	1 0 bits                                the XOR, in the same window as the last one
//	1 1 leading zeros (5) width-1 (6) bits  the XOR, in a new window
type Gorilla struct {
	Count, Bits uint64 // the number of samples, and the length of the stream
	First       Sample
	Data        []byte // the stream, in whole words of 8 bytes

	// The state that an encoder needs to add to the chunk.
	Last              Sample
	Delta             int64 // the last interval
	Leading, Trailing int   // the zeros on both sides of the window
}

// timeWidths are the widths in bits of a delta of deltas, by the number of ones that precede it.
var timeWidths = [...]int{0, 5, 8, 11, 15, 32, 64}

const maxOnes = len(timeWidths) - 1

// The description of a window.
const (
	leadingBits = 5
	widthBits   = 6
	windowBits  = leadingBits + widthBits
	maxLeading  = 1<<leadingBits - 1
)

// EncodeGorilla compresses samples. The result's Data reuses the given buffer.
func EncodeGorilla(room []byte, samples []Sample) Gorilla {
	// The first window is empty, so that no XOR fits it.
	g := Gorilla{Count: uint64(len(samples)), Leading: 32, Trailing: 32}
	w := bitWriter{buf: room[:0]}
	for i, s := range samples {
		if i == 0 {
			g.First = s
		} else {
			delta := s.Time - g.Last.Time
			writeDeltaOfDeltas(&w, delta-g.Delta)
			g.writeXOR(&w, math.Float64bits(s.Value)^math.Float64bits(g.Last.Value))
			g.Delta = delta
		}
		g.Last = s
	}
	g.Bits = uint64(8*len(w.buf) + w.used)
	g.Data = w.words()
	return g
}

// signExtend reads the low bits of x as a signed number.
func signExtend(x int64, width int) int64 { return x << (64 - width) >> (64 - width) }

func writeDeltaOfDeltas(w *bitWriter, n int64) {
	for ones, width := range timeWidths {
		if signExtend(n, width) == n {
			w.write(1<<ones-1, min(ones+1, maxOnes))
			w.write(uint64(n)&(1<<width-1), width)
			return
		}
	}
}

func readDeltaOfDeltas(r *bitReader) int64 {
	ones := 0
	for ones < maxOnes && r.read(1) == 1 {
		ones++
	}
	width := timeWidths[ones]
	return signExtend(int64(r.read(width)), width)
}

func (g *Gorilla) writeXOR(w *bitWriter, xor uint64) {
	if xor == 0 {
		w.write(0, 1)
		return
	}

	leading := min(bits.LeadingZeros64(xor), maxLeading)
	trailing := bits.TrailingZeros64(xor)
	fits := leading >= g.Leading && trailing >= g.Trailing
	wasted := leading - g.Leading + trailing - g.Trailing
	if fits && wasted < windowBits {
		w.write(0b01, 2)
	} else {
		g.Leading, g.Trailing = leading, trailing
		width := 64 - leading - trailing
		window := leading | (width-1)<<leadingBits
		w.write(uint64(0b11|window<<2), 2+windowBits)
	}
	w.write(xor>>g.Trailing, 64-g.Leading-g.Trailing)
}

// Decode passes the samples to add. It returns false if the chunk is damaged, or as soon as add does.
func (g *Gorilla) Decode(add func(Sample) bool) bool {
	if available := uint64(len(g.Data) / 8 * 64); g.Bits > available {
		return false
	}
	if g.Count > 0 && !add(g.First) {
		return false
	}

	r := bitReader{buf: g.Data}
	s := g.First
	var delta int64
	var width, trailing int // the XOR window's width and trailing zeros, in bits
	for n := g.Count; n > 1; n-- {
		delta += readDeltaOfDeltas(&r)
		s.Time += delta

		if changed := r.read(1) == 1; changed {
			if newWindow := r.read(1) == 1; newWindow {
				leading := int(r.read(leadingBits))
				width = int(r.read(widthBits)) + 1
				trailing = 64 - leading - width
			}
			if trailing < 0 {
				return false
			}
			xor := r.read(width) << trailing
			s.Value = math.Float64frombits(math.Float64bits(s.Value) ^ xor)
		}
		if r.at > g.Bits || !add(s) {
			return false
		}
	}
	return true
}
