package vec

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

func random(src *rng.Source, t Type, dim int, scale float64) (v []byte) {
	for range dim {
		if t.integer() {
			v = le.AppendUint64(v, src.Uint64())[:len(v)+t.Size()]
		} else {
			v = t.Append(v, (2*src.Float64()-1)*scale)
		}
	}
	return v
}

func TestAssemblyAgainstPlainGo(t *testing.T) {
	src := rng.New(1)
	for _, k := range assembly {
		t.Run(k.name, func(t *testing.T) {
			if !k.usable {
				testkit.NotRun(t, errors.New("this processor lacks the instructions"))
			}
			for typ := range numTypes {
				for n := k.block; n <= 20*k.block; n += k.block {
					// A kernel that reads too far finds more numbers, and gets another sum.
					a, b := &random(src, typ, n+256, 1)[8], &random(src, typ, n+256, 1)[0]
					within := map[Type]float64{Float32: 1e-6, Float64: 1e-15, BFloat16: 1e-6, Float16: 1e-6}[typ]
					check := func(name string, got, want kernel) {
						if g, w := got(a, b, n), want(a, b, n); !(math.Abs(g-w) <= within*float64(n)) {
							t.Errorf("%s of type %d, %d bytes: got %v, want %v", name, typ, n, g, w)
						}
					}
					check("dot", k.dot[typ], plain.dot[typ])
					if batch := k.dots[typ]; batch != nil {
						codes, sums := slices.Repeat([]Code{a, b, b}, n%7), make([]float64, 20)
						batch(sums, a, codes, n)
						for i, sum := range sums {
							if i < len(codes) && sum != plain.dot[typ](a, codes[i], n) || i >= len(codes) && sum != 0 {
								t.Errorf("type %d, %d bytes: batch sum %d = %v, want as in plain Go (0 past the end)",
									typ, n, i, sum)
							}
						}
					}
					if !typ.integer() {
						check("l2", k.l2[typ], plain.l2[typ])
					}
				}
			}
		})
	}
}

func distance(s Space, a, b []byte) float64 {
	return s.Distance(s.Encode(new(Buffer), a), s.Encode(new(Buffer), b))
}

func TestDistancesAgainstDefinitions(t *testing.T) {
	src := rng.New(2)
	for typ := range int16Type {
		for _, dim := range []int{1, 3, 16, 17, 100, 128, 769} {
			a, b := random(src, typ, dim, 2), random(src, typ, dim, 2)
			var ab, aa, bb float64
			for i := range dim {
				x, y := typ.At(a, i), typ.At(b, i)
				ab, aa, bb = ab+x*y, aa+x*x, bb+y*y
			}
			for m, want := range map[Metric]float64{L2: aa + bb - 2*ab, IP: 1 - ab, Cosine: 1 - ab/math.Sqrt(aa*bb)} {
				within := 1e-5 * (1 + math.Abs(want))
				if m == Cosine && typ.Size() == 2 {
					within = 0x1p-7 // normalising rounds again
				}
				if got := distance(Exact(typ, m, dim), a, b); !(math.Abs(got-want) <= within) {
					t.Errorf("%v %v %d: got %v, want %v", typ, m, dim, got, want)
				}
			}
		}
	}
}

func TestLargestIntegersFit(t *testing.T) {
	for typ, x := range map[Type]float64{Int8: -128, Uint8: 255} {
		v := bytes.Repeat(typ.Append(nil, x), MaxDim)
		if got, want := distance(Exact(typ, IP, MaxDim), v, v), float32(1-x*x*MaxDim); got != float64(want) {
			t.Errorf("%v: got %v, want %v", typ, got, want)
		}
	}
}

func TestEveryHalfFloat(t *testing.T) {
	for _, typ := range []Type{Float16, BFloat16} {
		at := func(h int) float64 { return typ.At(le.AppendUint16(nil, uint16(h)), 0) }
		code := func(x float64) int { return int(le.Uint16(typ.Append(nil, x))) }
		for h := range 1 << 16 {
			x, tie := at(h), (at(h)+at(h+1))/2
			if math.IsNaN(x) != math.IsNaN(at(code(x))) || !math.IsNaN(x) && code(x) != h {
				t.Fatalf("%v: %v encodes as %#x, want %#x", typ, x, code(x), h)
			}
			if !math.IsNaN(tie) && !math.IsInf(tie, 0) && code(tie) != h+h&1 {
				t.Fatalf("%v %#x: the tie rounds to %#x, want %#x", typ, h, code(tie), h+h&1)
			}
		}
	}
	if fromFloat16(0x3c00) != 1 || fromFloat16(0xfbff) != -65504 || fromFloat16(1) != 0x1p-24 {
		t.Error("Float16 has the wrong bias")
	}
}

func TestBoundsEncloseExactDistances(t *testing.T) {
	src := rng.New(3)
	for i := range 3000 {
		m, dim := Metric(i%3), 32+int(src.Uint64n(300))
		a := random(src, Float32, dim, math.Pow(10, 12*src.Float64()-6))
		b := random(src, Float32, dim, math.Pow(10, 12*src.Float64()-6))
		widest := 0.06 // for Cosine and coarse codes
		switch i % 5 {
		case 0: // nearly equal vectors
			copy(b, a[:len(a)-4])
			widest = 0.2 // the last component may be far larger than the others
		case 1: // all rounding errors point the same way
			a, b = bytes.Repeat(a[:4], dim), bytes.Repeat(b[:4], dim)
		case 2: // the largest errors: the coarse code loses all but one component
			b = bytes.Repeat(b[:4], dim)
			a = append(Float32.Append(nil, 255*Float32.At(a, 0)), bytes.Repeat(a[:4], dim-1)...)
			widest = 0.2
		}

		want := distance(Exact(Float32, m, dim), a, b)
		check := func(name string, encoder, s *Space, widest float64) {
			ofA, ofB := encoder.Encode(new(Buffer), a), encoder.Encode(new(Buffer), b)
			bounds := s.Bounds(ofA)
			low, high := bounds.Around(s.Distance(ofA, ofB), ofB)
			if !(low <= want && want <= high) {
				t.Fatalf("case %d, %s, %v: %v is not within %v and %v", i, name, m, want, low, high)
			}
			if m == Cosine && high-low > widest {
				t.Fatalf("case %d, %s: the bounds %v and %v are loose", i, name, low, high)
			}
			if self := s.Distance(ofA, ofA); m == L2 && self != 0 {
				t.Fatalf("case %d, %s: distance of a code from itself = %v, want 0", i, name, self)
			}
		}
		compact, twoLevel := Compact(m, dim), TwoLevel(m, dim)
		check("compact", &compact, &compact, 0.002)
		check("two levels", &twoLevel, &twoLevel, 0.002)
		check("coarse", &twoLevel, twoLevel.Coarse(), widest)
	}
}

// wholeDot is the dot product of two codes with two levels, by its definition. Each level has n bytes.
func wholeDot(a, b []byte, n int) float64 {
	whole := func(c []byte, i int) int64 { return 256*int64(int8(c[i])) + int64(int8(c[n+trailerSize+i])) }
	var sum int64
	for i := range n {
		sum += whole(a, i) * whole(b, i)
	}
	return float64(sum)
}

func TestTwoLevelKernels(t *testing.T) {
	src := rng.New(4)
	for _, k := range append([]kernels{plain}, assembly...) {
		if k.name != "" && !k.usable {
			continue // TestAssemblyAgainstPlainGo reports that
		}
		for _, n := range []int{64, 128, 192, 1024, MaxDim} {
			size := 2*n + trailerSize
			a, b := random(src, Int8, size, 1), random(src, Int8, size, 1)
			if n == MaxDim { // the largest sums
				a = slices.Concat(bytes.Repeat([]byte{127}, n+trailerSize), bytes.Repeat([]byte{128}, n))
				b = a
			}
			got := []float64{twoLevelDot(k.dot[Int8])(&a[0], &b[0], size)}
			if k.twoLevel != nil {
				sums := make([]float64, 20)
				k.twoLevels(sums, &a[0], slices.Repeat([]Code{&b[0]}, len(sums)), size)
				got = slices.Concat(got, sums, []float64{k.twoLevel(&a[0], &b[0], size)})
			}
			if want := wholeDot(a, b, n); slices.Min(got) != want || slices.Max(got) != want {
				t.Errorf("%s, %d components: got %v, want %v", k.name, n, got, want)
			}
		}
	}
}

func TestNormalizeAgainstPlainGo(t *testing.T) {
	src := rng.New(5)
	for _, k := range assembly {
		for n := padding; k.usable && k.normalize != nil && n <= 40*padding; n += padding {
			got := random(src, Float32, n/float32Size+8, math.Pow(10, 60*src.Float64()-30)) // the last 8 must stay
			want := slices.Clone(got)
			k.normalize(&got[0], n)
			normalizeFloat32(&want[0], n)
			if !bytes.Equal(got, want) {
				t.Errorf("%s differs for %d bytes", k.name, n)
			}
		}
	}
}

func TestVectorsWithoutACodeAreAtNaN(t *testing.T) {
	const dim = 100
	zeros, usual := make([]byte, float32Size*dim), random(rng.New(6), Float32, dim, 1)
	for m, first := range map[Metric]float64{L2: math.NaN(), IP: math.Inf(-1), Cosine: 0} {
		v := append(Float32.Append(nil, first), zeros[float32Size:]...)
		s := TwoLevel(m, dim)
		a, b := s.Encode(new(Buffer), v), s.Encode(new(Buffer), usual)
		if whole, coarse := s.Distance(a, b), s.Coarse().Distance(b, a); !math.IsNaN(whole) || !math.IsNaN(coarse) {
			t.Errorf("%v: whole distance = %v, coarse = %v; want NaN for both", m, whole, coarse)
		}
	}
}

func BenchmarkDistance(b *testing.B) {
	for typ := range int16Type {
		s := Exact(typ, L2, 128)
		c := s.Encode(new(Buffer), random(rng.New(1), typ, 128, 1))
		b.Run(typ.String(), func(b *testing.B) {
			for b.Loop() {
				s.Distance(c, c)
			}
		})
	}
}
