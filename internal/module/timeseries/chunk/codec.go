// Package chunk compresses runs of samples without loss. It has two formats: Sigrun's own for memory ([Codec]), and the
// one that RDB files use ([Gorilla]).
//
// A chunk in memory is two or three columns of integers:
//
//	chunk   times column | form u8 | values column | [corrections column] | 8 bytes of padding
//	column  order u8 | order × varint | groups of up to 64 differences of that order (0, 1 or 2)
//	group   width u8 | [positions of the numbers that are not 0, u64] | base varint | packed bits
//
// Most measurements are decimals with few digits, so a power of ten turns them into small integers (Afroozeh, Kuffó and
// Boncz, "ALP: Adaptive Lossless floating-Point Compression", SIGMOD 2024). Where that is not exact, as for 0.1 + 0.2
// or NaN, the corrections say what to add to the bits of each double. Other values are stored as their bits, without
// the trailing zeros that all of them have.
package chunk

import (
	"math"
	"math/bits"
)

// Sample is a value at a time in milliseconds.
type Sample struct {
	Time  int64
	Value float64
}

// MaxSamples is the most samples in a chunk.
const MaxSamples = 768

// The byte that gives the form of the values.
const (
	formBits      = 0x80 // the values are the bits of doubles, not decimals
	formSigned    = 0x40 // with formBits: the sign is the lowest bit, so that 1 and -1 are close
	formCorrected = 0x40 // without formBits: corrections follow
	formCount     = 0x3f // a mask for the number of trailing zeros, or of decimals
)

const (
	maxDecimals = 15
	maxScaled   = 1e13    // with more digits, any double looks like a decimal
	maxInteger  = 1 << 62 // the limit for whole numbers, which need no scaling
	maxDrift    = 3       // units in the last place by which a decimal may be off
	padding     = 8       // bytes; see unpack
)

// Codec has the buffers for encoding and decoding. The zero value is ready for use.
type Codec struct{ column, corrections [MaxSamples]int64 }

// scaled returns v×scale as an integer, and what to add to the bits of n/scale to get v.
func scaled(v, scale float64) (n, correction int64) {
	if x := v * scale; math.Abs(x) < maxScaled || scale == 1 && math.Abs(x) < maxInteger {
		n = int64(math.RoundToEven(x))
	}
	return n, int64(math.Float64bits(v) - math.Float64bits(float64(n)/scale))
}

// decimalsOf returns the number of decimal places that represents nearly all values. It gives up once about a quarter
// of them have no short decimal form.
func decimalsOf(samples []Sample) (decimals int, ok bool) {
	misfits := 0
	for i, s := range samples {
		needed := decimals
		for ; needed <= maxDecimals; needed++ {
			if _, drift := scaled(s.Value, math.Pow10(needed)); -maxDrift <= drift && drift <= maxDrift {
				break
			}
		}
		if needed <= maxDecimals {
			decimals = needed
			continue
		}
		misfits++
		if misfits > 4+i/4 {
			return 0, false
		}
	}
	return decimals, true
}

// Append appends the chunk of 1 to MaxSamples samples to dst.
func (c *Codec) Append(dst []byte, samples []Sample) []byte {
	times := c.column[:len(samples)]
	for i, s := range samples {
		times[i] = s.Time
	}
	dst = appendColumn(dst, times)
	dst = c.appendValues(dst, samples)
	return append(dst, make([]byte, padding)...)
}

func (c *Codec) appendValues(dst []byte, samples []Sample) []byte {
	decimals, ok := decimalsOf(samples)
	if !ok {
		return c.appendBits(dst, samples)
	}

	column, corrections := c.column[:len(samples)], c.corrections[:len(samples)]
	scale := math.Pow10(decimals)
	var anyCorrection int64
	for i, s := range samples {
		column[i], corrections[i] = scaled(s.Value, scale)
		anyCorrection |= corrections[i]
	}
	start := len(dst)
	dst = append(dst, byte(decimals))
	dst = appendColumn(dst, column)
	if anyCorrection == 0 {
		return dst
	}
	dst[start] |= formCorrected
	dst = appendColumn(dst, corrections)

	// Corrections can cost more than the decimals save. So try the other form too, and keep the shorter one.
	end := len(dst)
	dst = c.appendBits(dst, samples)
	if asBits := dst[end:]; len(asBits) < end-start {
		return append(dst[:start], asBits...)
	}
	return dst[:end]
}

func (c *Codec) appendBits(dst []byte, samples []Sample) []byte {
	const signBit = 1 << 63
	var union uint64
	for _, s := range samples {
		union |= math.Float64bits(s.Value)
	}
	zeros := bits.TrailingZeros64(union | signBit)
	form := formBits | byte(zeros)
	if union&signBit != 0 {
		form |= formSigned
	}

	column := c.column[:len(samples)]
	for i, s := range samples {
		b := math.Float64bits(s.Value)
		column[i] = int64(b >> zeros)
		if form&formSigned != 0 {
			column[i] = int64(b<<1>>zeros | b>>63)
		}
	}
	dst = append(dst, form)
	return appendColumn(dst, column)
}

// Decode fills samples from a chunk that Append has written. len(samples) must be the chunk's sample count. It does not
// validate the chunk.
func (c *Codec) Decode(samples []Sample, chunk []byte) {
	times, values := c.corrections[:len(samples)], c.column[:len(samples)]
	chunk = readColumn(times, chunk)
	form := chunk[0]
	chunk = readColumn(values, chunk[1:])

	if form&formBits != 0 {
		zeros := int(form & formCount)
		for i, x := range values {
			b := uint64(x) << zeros
			if form&formSigned != 0 {
				b = uint64(x)>>1<<zeros | uint64(x)<<63
			}
			samples[i] = Sample{times[i], math.Float64frombits(b)}
		}
		return
	}

	scale := math.Pow10(int(form & formCount))
	for i, x := range values {
		samples[i] = Sample{times[i], float64(x) / scale}
	}
	if form&formCorrected != 0 {
		corrections := values // the buffer is free again
		readColumn(corrections, chunk)
		for i, x := range corrections {
			samples[i].Value = math.Float64frombits(math.Float64bits(samples[i].Value) + uint64(x))
		}
	}
}
