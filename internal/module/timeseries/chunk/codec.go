// Package chunk compresses runs of samples without loss. It has Sigrun's format for memory,
// and the Gorilla format that RDB files use.
//
// A chunk in memory is two or three columns of integers:
//
//	chunk   times column | form u8 | values column | [corrections column] | 8 bytes of padding
//	column  order u8 | order × varint | groups of up to 64 differences of that order (0, 1 or 2)
//	group   width u8 | [positions of the numbers that are not 0, u64] | base varint | packed bits
//
// Most measurements are decimals with few digits, so a power of ten turns them into small
// integers (Afroozeh, Kuffó and Boncz, "ALP", SIGMOD 2024). Where that is not exact, as for
// 0.1 + 0.2 or NaN, a correction to the bits of the double follows. Other values are stored as
// their bits, without the trailing zeros that all of them have.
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

// The form of the values. Its low bits hold the number of decimals or of trailing zeros.
const (
	formBits      = 0x80
	formSigned    = 0x40 // with formBits: the sign is the lowest bit, so that 1 and -1 are close
	formCorrected = 0x40 // without formBits
)

const (
	maxDecimals = 15
	maxScaled   = 1e13 // with more digits, any double looks like a decimal
	maxDrift    = 3    // units in the last place by which a decimal may be off
)

// Codec is the room for encoding and decoding. The zero value is ready for use.
type Codec struct{ column, corrections [MaxSamples]int64 }

// scaled returns v as an integer, and what the bits of n/scale lack to be v.
func scaled(v, scale float64) (n, correction int64) {
	if x := v * scale; math.Abs(x) < maxScaled || scale == 1 && math.Abs(x) < 1<<62 {
		n = int64(math.RoundToEven(x))
	}
	return n, int64(math.Float64bits(v) - math.Float64bits(float64(n)/scale))
}

// decimalsOf returns the number of decimals that suits nearly all values.
func decimalsOf(samples []Sample) (decimals int, ok bool) {
	misfits := 0
	for i, s := range samples {
		d := decimals
		for ; d <= maxDecimals; d++ {
			if _, off := scaled(s.Value, math.Pow10(d)); -maxDrift <= off && off <= maxDrift {
				break
			}
		}
		if d <= maxDecimals {
			decimals = d
		} else if misfits++; misfits > 4+i/4 {
			return 0, false
		}
	}
	return decimals, true
}

// Append appends the chunk of 1 to MaxSamples samples to dst.
func (c *Codec) Append(dst []byte, samples []Sample) []byte {
	column := c.column[:len(samples)]
	for i, s := range samples {
		column[i] = s.Time
	}
	return append(c.appendValues(appendColumn(dst, column), samples), make([]byte, 8)...)
}

func (c *Codec) appendValues(dst []byte, samples []Sample) []byte {
	decimals, ok := decimalsOf(samples)
	if !ok {
		return c.appendBits(dst, samples)
	}
	column, corrections := c.column[:len(samples)], c.corrections[:len(samples)]
	scale, inexact, start := math.Pow10(decimals), int64(0), len(dst)
	for i, s := range samples {
		column[i], corrections[i] = scaled(s.Value, scale)
		inexact |= corrections[i]
	}
	dst = appendColumn(append(dst, byte(decimals)), column)
	if inexact == 0 {
		return dst
	}
	dst[start] |= formCorrected
	dst = appendColumn(dst, corrections)
	end := len(dst)
	dst = c.appendBits(dst, samples)
	if len(dst)-end < end-start {
		return append(dst[:start], dst[end:]...)
	}
	return dst[:end]
}

func (c *Codec) appendBits(dst []byte, samples []Sample) []byte {
	var union uint64
	for _, s := range samples {
		union |= math.Float64bits(s.Value)
	}
	column, zeros := c.column[:len(samples)], bits.TrailingZeros64(union|1<<63)
	form := formBits | byte(zeros)
	if union>>63 != 0 {
		form |= formSigned
	}
	for i, s := range samples {
		b := math.Float64bits(s.Value)
		column[i] = int64(b >> zeros)
		if form&formSigned != 0 {
			column[i] = int64(b<<1>>zeros | b>>63)
		}
	}
	return appendColumn(append(dst, form), column)
}

// Decode fills samples from a chunk that Append has made of as many.
func (c *Codec) Decode(samples []Sample, chunk []byte) {
	times, values := c.corrections[:len(samples)], c.column[:len(samples)]
	chunk = readColumn(times, chunk)
	form, n := chunk[0], int(chunk[0]&63)
	chunk = readColumn(values, chunk[1:])
	if form&formBits != 0 {
		for i, x := range values {
			b := uint64(x) << n
			if form&formSigned != 0 {
				b = uint64(x)>>1<<n | uint64(x)<<63
			}
			samples[i] = Sample{times[i], math.Float64frombits(b)}
		}
		return
	}
	scale := math.Pow10(n)
	for i, x := range values {
		samples[i] = Sample{times[i], float64(x) / scale}
	}
	if form&formCorrected != 0 {
		readColumn(values, chunk)
		for i, x := range values {
			samples[i].Value = math.Float64frombits(math.Float64bits(samples[i].Value) + uint64(x))
		}
	}
}
