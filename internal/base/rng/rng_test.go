package rng

import (
	"math"
	"strings"
	"testing"
)

func firstOf(s *Source) [4]uint64 { return [4]uint64{s.Uint64(), s.Uint64(), s.Uint64(), s.Uint64()} }

func TestSeedDecidesTheStream(t *testing.T) {
	seeds := map[[4]uint64]uint64{}
	for bit := range 64 {
		seed := uint64(1) << bit
		stream := firstOf(New(seed))
		if again := firstOf(New(seed)); again != stream {
			t.Errorf("seed %#x gives %x, and then %x", seed, stream, again)
		}
		if other, taken := seeds[stream]; taken {
			t.Errorf("the seeds %#x and %#x give the same stream", other, seed)
		}
		seeds[stream] = seed
	}

	one, other := NewRandom(), NewRandom()
	if firstOf(one) == firstOf(other) {
		t.Error("two random seeds give the same stream")
	}
}

func TestUint64nIsUniform(t *testing.T) {
	const perThird, tolerance = 3000, 225 // five standard deviations

	// With the largest bound, a plain remainder would put half of all draws into the first third.
	for _, n := range []uint64{3, 3000, 3 << 62} {
		s := New(1)
		var thirds [3]int
		for range 3 * perThird {
			x := s.Uint64n(n)
			if x >= n {
				t.Fatalf("Uint64n(%d) = %d, want less than the bound", n, x)
			}
			thirds[x/(n/3)]++
		}
		for _, count := range thirds {
			if count < perThird-tolerance || count > perThird+tolerance {
				t.Errorf("the thirds of [0, %d) got %d draws, want about %d each", n, thirds, perThird)
			}
		}
	}
}

// Rounding to the nearest float could give 1, so Float64 must round down.
func TestFloat64RoundsDown(t *testing.T) {
	floats, bits := New(2), New(2)
	for range 1000 {
		got, fraction := floats.Float64(), bits.Uint64()
		if scaled := uint64(math.Ldexp(got, 64)); scaled != fraction-fraction%(1<<11) {
			t.Fatalf("Float64 = %x, want the top 53 bits of %#x", got, fraction)
		}
	}
}

func TestHex(t *testing.T) {
	for _, n := range []int{0, 1, 2, 39, 40} {
		if id := Hex(n); len(id) != n || strings.Trim(id, "0123456789abcdef") != "" {
			t.Errorf("Hex(%d) = %q, want that many hex digits", n, id)
		}
	}

	// By chance, a digit stays the same in all tries once in 2^128 runs.
	const digits, tries = 41, 32
	first := Hex(digits)
	changed := map[int]bool{}
	for range tries {
		for i, digit := range []byte(Hex(digits)) {
			if digit != first[i] {
				changed[i] = true
			}
		}
	}
	if len(changed) != digits {
		t.Errorf("only %d of %d digits vary", len(changed), digits)
	}
}
