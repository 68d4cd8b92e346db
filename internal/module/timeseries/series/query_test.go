package series

import (
	"maps"
	"math"
	"slices"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/heaptest"
)

func nearlyEqual(a, b Sample) bool { return a.Time == b.Time && math.Abs(a.Value-b.Value) < 1e-6 }

// randomSamples has bursts, gaps, and stretches of NaN.
func randomSamples(r *rng.Source, values population) (samples []Sample) {
	now := upToN(r, 20)
	for range 1 + upToN(r, 12) {
		nanOneIn := []int64{1, 3, 1000}[upToN(r, 3)]
		for range upToN(r, 1<<upToN(r, 8)) {
			samples = append(samples, Sample{Time: now, Value: values.draw(r, nanOneIn)})
			now += 1 + upToN(r, 4)
		}
		now += upToN(r, 100)
	}
	return samples
}

func randomQuery(r *rng.Source, values population, end int64) Query {
	q := Query{To: math.MaxInt64, Count: math.MaxInt, Empty: upToN(r, 2) == 0, Occupied: upToN(r, 4) == 0}
	q.Buckets = Buckets{Duration: 1 + upToN(r, 2<<upToN(r, 9)), Align: upToN(r, 2) * upToN(r, 1000)}
	q.Offset = upToN(r, 3) * q.Buckets.Duration / 2
	if upToN(r, 4) > 0 {
		q.From = upToN(r, end)
		q.To = q.From + upToN(r, 1<<upToN(r, 11))
	}
	if upToN(r, 3) == 0 {
		a, b := values.draw(r, math.MaxInt64), values.draw(r, math.MaxInt64)
		q.ByValue, q.Min, q.Max = true, min(a, b), max(a, b)
	}
	if upToN(r, 4) == 0 {
		for range 1 + upToN(r, end) {
			q.Times = append(q.Times, upToN(r, end))
		}
		slices.Sort(q.Times)
	}
	return q
}

// A query equals the model's on a filtered copy, and its reverse has the same rows to the last digit.
func TestQueriesAgainstModel(t *testing.T) {
	r, h := rng.New(1), heaptest.New(t)
	for round := range testkit.Cases(21, 140) {
		values := populations[round%len(populations)]
		samples := randomSamples(r, values)
		s := New(h, Options{}, nil)
		for _, x := range samples {
			s.Put(x, Block)
		}

		for kind := Min; kind <= CountAll; kind++ {
			q, v := randomQuery(r, values, s.last.Time+30), s.View()
			kept := slices.DeleteFunc(slices.Clone(samples), func(x Sample) bool {
				wrongValue := q.ByValue && (x.Value < q.Min || x.Value > q.Max || isNaN(x))
				return wrongValue || q.Times != nil && !slices.Contains(q.Times, x.Time)
			})
			got, want := q.Run(nil, &v, kind), modelRows(q, kind, kept)
			if !slices.EqualFunc(got, want, func(a, b Sample) bool { return values.same(kind, a, b) }) {
				t.Fatalf("round %d, %v of %s, %+v:\ngot  %v\nwant %v", round, kind, values.name, q, got, want)
			}
			expectMirrorAndLimit(t, q, &v, kind, 1+int(upToN(r, 9)))
		}
		s.FreeSome(math.MaxInt)
	}
}

func expectMirrorAndLimit(t *testing.T, q Query, v *View, kind Aggregator, limit int) {
	t.Helper()
	rows := q.Run(nil, v, kind)
	for _, q.Reverse = range []bool{false, true} {
		for _, q.Count = range []int{limit, math.MaxInt} {
			got, want := q.Run(nil, v, kind), rows[:min(q.Count, len(rows))]
			if !slices.EqualFunc(got, want, identical) {
				t.Fatalf("%v, %+v:\ngot  %v\nwant %v", kind, q, got, want)
			}
		}
		slices.Reverse(rows)
	}
}

// A long stretch without numbers is searched a few times, however many buckets and spans it has.
func TestGapsAreSearchedOnce(t *testing.T) {
	const n = 20_000
	s := New(heaptest.New(t), Options{}, nil)
	defer s.FreeSome(math.MaxInt)
	s.Put(Sample{}, Block)
	for i := range int64(n) {
		s.Put(Sample{Time: 1 + i, Value: math.NaN()}, Block)
	}
	s.Put(Sample{Time: n + 1, Value: 1}, Block)

	for _, reverse := range []bool{false, true} {
		steps := 0
		q := Query{To: n + 1, Reverse: reverse, Count: math.MaxInt, Buckets: Buckets{Duration: 1}, Empty: true}
		q.Pacer = func(more int) bool {
			steps += more
			return true
		}
		if rows := q.Run(nil, new(s.View()), TWA); len(rows) != n+2 || steps > 10*n {
			t.Errorf("reverse %v: %d rows in %d steps, want %d in at most %d", reverse, len(rows), steps, n+2, 10*n)
		}
	}
}

// Buckets at the end of time, and gaps of any size, neither overflow nor cost more than their rows.
func TestExtremeTimes(t *testing.T) {
	v := View{tail: []Sample{{Time: 0, Value: 1}, {Time: math.MaxInt64, Value: 1}}}
	for _, duration := range []int64{1, 1 << 62, math.MaxInt64} {
		for _, reverse := range []bool{false, true} {
			q := Query{To: math.MaxInt64, Reverse: reverse, Count: 2, Buckets: Buckets{Duration: duration}, Empty: true}
			if rows := q.Run(nil, &v, TWA); len(rows) != 2 || rows[0].Value != 1 || rows[1].Value != 1 {
				t.Errorf("%+v: got %v, want two rows with the value 1", q, rows)
			}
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
		got := q.Run(nil, &v, TWA)
		if reverse {
			slices.Reverse(got)
		}
		// The range has only the first instant of the last bucket.
		if !slices.EqualFunc(got, append(want, line(90)), nearlyEqual) {
			t.Errorf("reverse %v: got %v, want %v", reverse, got, want)
		}
	}
}

// Samples can overflow under the policy SUM. An infinity then acts as it does in plain arithmetic.
func TestInfinities(t *testing.T) {
	inf, nan := math.Inf(1), math.NaN()
	v := View{tail: []Sample{{Time: 1, Value: 1}, {Time: 2, Value: inf}, {Time: 3, Value: 2}}}
	for kind, want := range map[Aggregator]float64{Sum: inf, Avg: inf, TWA: inf, Range: inf, Min: 1, StdP: nan} {
		q := Query{To: 9, Count: 1, Buckets: Buckets{Duration: 10}}
		if got := q.Run(nil, &v, kind); !identical(got[0], Sample{Value: want}) {
			t.Errorf("%v: got %v, want %v", kind, got, want)
		}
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
			t.Errorf("policy %d: resolve(%v, %v) = %v, %v; want %v, %v",
				c.policy, c.old, c.v, got, ok, c.want, !c.refused)
		}
	}
}

func TestReductionsAgainstModel(t *testing.T) {
	const times = 40
	r := rng.New(1)
	for _, kind := range []Aggregator{Min, Max, Sum, Avg, Count, Range, StdP, StdS, VarP, VarS, CountNaN, CountAll} {
		for _, values := range populations {
			reduction := NewReduction(kind, nil)
			byTime := map[int64][]Sample{}
			for range 5 {
				var samples []Sample
				for time := upToN(r, 3); time < times; time += 1 + upToN(r, 2) {
					x := Sample{Time: time, Value: values.draw(r, 3)}
					samples, byTime[time] = append(samples, x), append(byTime[time], x)
				}
				reduction.Add(samples)
			}

			var want []Sample
			for _, time := range slices.Sorted(maps.Keys(byTime)) {
				row := Sample{Time: time, Value: math.NaN()}
				if len(numbersOf(byTime[time])) > 0 || kind == Count || kind == CountNaN || kind == CountAll {
					row.Value = exactValue(kind, byTime[time])
				}
				want = append(want, row)
			}
			got := reduction.Samples()
			if !slices.EqualFunc(got, want, func(a, b Sample) bool { return values.same(kind, a, b) }) {
				t.Fatalf("%v of %s:\ngot  %v\nwant %v", kind, values.name, got, want)
			}
		}
	}
}
