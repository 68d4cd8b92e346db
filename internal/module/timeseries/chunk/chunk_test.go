package chunk

import (
	"math"
	"slices"
	"testing"

	"sigrun/internal/base/rng"
)

// shapes are kinds of data, with the most bytes that a sample of them may take.
var shapes = []struct {
	name  string
	bytes float64
	next  func(r *rng.Source, last float64) float64
}{
	{"constant", 0.15, func(*rng.Source, float64) float64 { return math.Pi }},
	{"counter", 0.65, func(r *rng.Source, v float64) float64 { return v + float64(r.Uint64n(10)) }},
	{"one decimal", 1.45, func(r *rng.Source, _ float64) float64 { return float64(r.Uint64n(1000)) / 10 }},
	{"inexact decimal", 1.7, func(r *rng.Source, _ float64) float64 { return float64(r.Uint64n(1000)) * 0.1 }},
	{"with NaN", 2, func(r *rng.Source, _ float64) float64 {
		return []float64{math.NaN(), float64(r.Uint64n(99))}[min(1, r.Uint64n(30))]
	}},
	{"float32", 3.8, func(r *rng.Source, _ float64) float64 { return float64(float32(r.Uint64())/1e19 - 0.9) }},
	{"random", 7.2, func(r *rng.Source, _ float64) float64 { return float64(r.Uint64()) / 1e17 }},
	{"any bits", 8.2, func(r *rng.Source, _ float64) float64 { return math.Float64frombits(r.Uint64()) }},
	{"extremes", 8.2, func(r *rng.Source, _ float64) float64 {
		return []float64{0, math.Copysign(0, -1), math.Inf(-1), math.MaxFloat64, 5e-324, 1 << 62}[r.Uint64n(6)]
	}},
}

func same(a, b Sample) bool {
	return a.Time == b.Time && math.Float64bits(a.Value) == math.Float64bits(b.Value)
}

func TestSizes(t *testing.T) {
	for _, shape := range shapes {
		r := rng.New(1)
		samples := make([]Sample, 512)
		var v float64
		for i := range samples {
			v = shape.next(r, v)
			samples[i] = Sample{1_700_000_000_000 + 1000*int64(i), v}
		}
		if got := float64(len(new(Codec).Append(nil, samples))) / 512; got > shape.bytes {
			t.Errorf("%s: %.2f bytes per sample, want at most %v", shape.name, got, shape.bytes)
		}
	}
}

func FuzzRoundTrip(f *testing.F) {
	for seed := range uint64(400) {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, seed uint64) {
		r := rng.New(seed)
		want := make([]Sample, 1+r.Uint64n(MaxSamples>>r.Uint64n(9)))
		jitter := r.Uint64n(53) // bits of an occasional gap
		shape := shapes[0]
		var s Sample
		for i := range want {
			if i == 0 || r.Uint64n(300) == 0 {
				shape = shapes[r.Uint64n(uint64(len(shapes)))]
			}
			s = Sample{s.Time + 1 + int64(r.Uint64n(1<<jitter)*(r.Uint64n(9)/8)), shape.next(r, s.Value)}
			want[i] = s
		}
		var c Codec
		got := make([]Sample, len(want))
		c.Decode(got, slices.Clip(c.Append(nil, want)))
		if !slices.EqualFunc(got, want, same) {
			t.Fatalf("got %v, want %v", got, want)
		}

		g := EncodeGorilla(nil, want)
		got = got[:0]
		ok := g.Decode(func(s Sample) bool {
			got = append(got, s)
			return true
		})
		if !ok || !slices.EqualFunc(got, want, same) {
			t.Fatalf("Gorilla: got %v, want %v", got, want)
		}
		g.Count++
		if g.Decode(func(Sample) bool { return true }) {
			t.Fatal("Gorilla: read beyond the end")
		}
	})
}
