package series

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit/heaptest"
)

// naive aggregates values that are not NaN by the definitions of the textbook.
func naive(kind Aggregator, values []float64) float64 {
	n := float64(len(values))
	var sum, deviations float64
	for _, v := range values {
		sum += v
	}
	for _, v := range values {
		deviations += (v - sum/n) * (v - sum/n)
	}
	lowest, highest := slices.Min(values), slices.Max(values)
	ofPopulation, ofSample := deviations/n, deviations/max(1, n-1)
	return map[Aggregator]float64{
		Min: lowest, Max: highest, Range: highest - lowest, Sum: sum, Avg: sum / n, Count: n,
		First: values[0], Last: values[len(values)-1],
		VarP: ofPopulation, VarS: ofSample, StdP: math.Sqrt(ofPopulation), StdS: math.Sqrt(ofSample),
	}[kind]
}

// naiveRows runs q on samples, bucket by bucket.
func naiveRows(q Query, kind Aggregator, samples []Sample) (rows []Sample) {
	if q.Reverse {
		samples = slices.Clone(samples)
		slices.Reverse(samples)
	}
	var starts []int64
	values := map[int64][]float64{}
	for _, s := range samples {
		if s.Time < q.From || s.Time > q.To || math.IsNaN(s.Value) || q.ByValue && s.Value < q.Min {
			continue
		}
		start := s.Time / q.Buckets.Duration * q.Buckets.Duration
		if values[start] == nil {
			starts = append(starts, start)
		}
		values[start] = append(values[start], s.Value)
	}
	for _, start := range starts[:min(len(starts), q.Count)] {
		rows = append(rows, Sample{Time: start, Value: naive(kind, values[start])})
	}
	return rows
}

func nearlyEqual(a, b Sample) bool { return a.Time == b.Time && math.Abs(a.Value-b.Value) < 1e-6 }

func TestAggregatorsAgainstModel(t *testing.T) {
	r := rng.New(1)
	s := New(heaptest.New(t), Options{}, nil)
	defer s.FreeSome(math.MaxInt)
	var samples []Sample
	var now int64
	for range 1500 {
		now += 1 + int64(r.Uint64n(9))
		x := Sample{Time: now, Value: float64(r.Uint64n(100))}
		if r.Uint64n(20) == 0 {
			x.Value = math.NaN()
		}
		s.Put(x, Block)
		samples = append(samples, x)
	}

	for i := range 240 {
		kind := Min + Aggregator(i)%VarS
		from := int64(r.Uint64n(uint64(now)))
		q := Query{
			From: from, To: from + int64(r.Uint64n(4000)), Reverse: r.Uint64n(2) == 0, Count: 1 + int(r.Uint64n(50)),
			ByValue: r.Uint64n(3) == 0, Min: 30, Max: 100,
			Buckets: Buckets{Duration: 1 << r.Uint64n(12)},
		}
		v := s.View()
		got, want := q.Run(nil, &v, nil, kind), naiveRows(q, kind, samples)
		if !slices.EqualFunc(got, want, nearlyEqual) {
			t.Fatalf("%v of %+v:\ngot  %v\nwant %v", kind, q, got, want)
		}
	}
}

// On a straight line, the time-weighted average of a bucket is the value in its middle, wherever the samples lie.
func TestTWAOfALine(t *testing.T) {
	line := func(time int64) Sample { return Sample{Time: time, Value: 3*float64(time) + 1} }
	var v View
	for _, time := range []int64{5, 11, 12, 13, 27, 58, 60, 95} {
		v.tail = append(v.tail, line(time))
	}
	var want []Sample
	for start := int64(10); start < 90; start += 10 {
		want = append(want, Sample{Time: start, Value: line(start + 5).Value})
	}

	for _, reverse := range []bool{false, true} {
		q := Query{From: 10, To: 90, Reverse: reverse, Count: math.MaxInt, Buckets: Buckets{Duration: 10}, Empty: true}
		got := q.Run(nil, &v, nil, TWA)
		if reverse {
			slices.Reverse(got)
		}
		// The range has only the first instant of the last bucket.
		if !slices.EqualFunc(got, append(want, line(90)), nearlyEqual) {
			t.Errorf("reverse %v: got %v, want %v", reverse, got, want)
		}
	}
}

func TestAverageSurvivesAnOverflowingSum(t *testing.T) {
	const huge = math.MaxFloat64
	a := Accumulator{Kind: Avg}
	a.Add([]Sample{{Value: huge}, {Value: huge / 2}, {Value: huge / 4}, {Value: huge / 4}})
	if got := a.Value(); math.Abs(got/huge-0.5) > 1e-12 {
		t.Errorf("got %g, want %g", got, huge/2)
	}
}

func TestPoliciesWithNaN(t *testing.T) {
	nan := math.NaN()
	for _, c := range []struct {
		policy       Policy
		old, v, want float64
		refused      bool
	}{
		{policy: KeepLast, old: 1, v: nan, want: 1},
		{policy: KeepFirst, old: nan, v: 2, want: 2},
		{policy: Overwrite, old: 1, v: nan, want: nan},
		{policy: KeepSum, old: nan, v: nan, want: nan},
		{policy: KeepSum, old: 1, v: nan, want: 1, refused: true},
		{policy: KeepMin, old: nan, v: 2, want: nan, refused: true},
		{policy: KeepMax, old: 1, v: nan, want: 1, refused: true},
		{policy: Block, old: nan, v: nan, want: nan, refused: true},
	} {
		got, ok := c.policy.resolve(c.old, c.v)
		if math.Float64bits(got) != math.Float64bits(c.want) || ok == c.refused {
			t.Errorf("policy %d, %v and then %v: got %v, %v", c.policy, c.old, c.v, got, ok)
		}
	}
}

// A reduction has its own arithmetic, which must round and overflow like that of a bucket.
func TestReductionEqualsAccumulators(t *testing.T) {
	const times = 200
	r := rng.New(1)
	values := []float64{0.1, -2.5, 3, 1e9, 0, math.Copysign(0, -1), math.NaN(), math.MaxFloat64, math.Inf(-1)}
	for _, kind := range []Aggregator{Min, Max, Sum, Avg, Count, Range, StdP, StdS, VarP, VarS, CountNaN, CountAll} {
		reduction := NewReduction(kind, nil)
		buckets := slices.Repeat([]Accumulator{{Kind: kind}}, times)
		for range 5 {
			for time := r.Uint64n(3); time < times; time += 1 + r.Uint64n(2) {
				x := []Sample{{Time: int64(time), Value: values[r.Uint64n(uint64(len(values)))]}}
				reduction.Add(x)
				buckets[time].Add(x)
			}
		}
		for _, got := range reduction.Samples() {
			want := math.NaN()
			if a := buckets[got.Time]; a.N > 0 || kind == CountNaN {
				want = a.Value()
			}
			if fmt.Sprint(got.Value) != fmt.Sprint(want) {
				t.Fatalf("%v at %d: got %v, want %v", kind, got.Time, got.Value, want)
			}
		}
	}
}
