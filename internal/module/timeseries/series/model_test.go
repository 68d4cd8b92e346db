package series

import (
	"cmp"
	"math"
	"math/big"
	"slices"

	"sigrun/internal/base/rng"
)

// This file is a naive model of queries. It works on a slice, by the definitions of the textbook, in exact arithmetic.

func rat(v float64) *big.Rat { return new(big.Rat).SetFloat64(v) }

func ratOf(n int64) *big.Rat { return big.NewRat(n, 1) }

func float(r *big.Rat) float64 {
	f, _ := r.Float64()
	return f
}

func numbersOf(samples []Sample) []Sample { return slices.DeleteFunc(slices.Clone(samples), isNaN) }

// exactValue aggregates samples, of which at least one counts. kind is not TWA.
func exactValue(kind Aggregator, samples []Sample) float64 {
	numbers := numbersOf(samples)
	byValue := func(a, b Sample) int { return cmp.Compare(a.Value, b.Value) }
	switch kind {
	case Count:
		return float64(len(numbers))
	case CountNaN:
		return float64(len(samples) - len(numbers))
	case CountAll:
		return float64(len(samples))
	case First:
		return numbers[0].Value
	case Last:
		return numbers[len(numbers)-1].Value
	case Min:
		return slices.MinFunc(numbers, byValue).Value
	case Max:
		return slices.MaxFunc(numbers, byValue).Value
	case Range:
		return exactValue(Max, numbers) - exactValue(Min, numbers)
	}

	sum := new(big.Rat)
	for _, s := range numbers {
		sum.Add(sum, rat(s.Value))
	}
	mean := new(big.Rat).Quo(sum, ratOf(int64(len(numbers))))
	switch kind {
	case Sum:
		return float(sum)
	case Avg:
		return float(mean)
	}
	return exactSpread(kind, numbers, mean)
}

func exactSpread(kind Aggregator, numbers []Sample, mean *big.Rat) float64 {
	variance := new(big.Rat)
	for _, s := range numbers {
		d := new(big.Rat).Sub(rat(s.Value), mean)
		variance.Add(variance, d.Mul(d, d))
	}
	n := int64(len(numbers))
	if kind == VarS || kind == StdS {
		n = max(1, n-1)
	}
	variance.Quo(variance, ratOf(n))
	if kind == VarP || kind == VarS {
		return float(variance)
	}
	root, _ := new(big.Float).Sqrt(new(big.Float).SetRat(variance)).Float64()
	return root
}

// exactTWA is the mean height of the polygon through the numbers, over as much of [from, to] as it covers.
func exactTWA(numbers []Sample, from, to int64) float64 {
	from, to = max(from, numbers[0].Time), min(to, numbers[len(numbers)-1].Time)
	height := func(t int64) *big.Rat {
		i := before(numbers, t)
		q := numbers[i]
		if q.Time == t {
			return rat(q.Value)
		}
		p := numbers[i-1]
		h := new(big.Rat).Sub(rat(q.Value), rat(p.Value))
		h.Mul(h, big.NewRat(t-p.Time, q.Time-p.Time))
		return h.Add(h, rat(p.Value))
	}
	if from == to {
		return float(height(from))
	}

	area := new(big.Rat)
	for t := from; t < to; {
		next := min(to, numbers[upTo(numbers, t)].Time)
		heights := new(big.Rat).Add(height(t), height(next))
		area.Add(area, heights.Mul(heights, big.NewRat(next-t, 2)))
		t = next
	}
	return float(area.Quo(area, ratOf(to-from)))
}

// modelBucket returns the value of the bucket [first, last], and whether a sample in it counts.
func modelBucket(q *Query, kind Aggregator, samples, numbers []Sample, first, last int64) (float64, bool) {
	from := max(first, q.From)
	i, j := within(samples, from, min(last, q.To))
	counts := slices.ContainsFunc(samples[i:j], func(s Sample) bool {
		return kind == CountAll || isNaN(s) == (kind == CountNaN)
	})
	earlier := before(numbers, from)
	switch {
	case kind == TWA && (counts || 0 < earlier && earlier < len(numbers)):
		return exactTWA(numbers, from, min(last+1, q.To)), counts
	case counts:
		return exactValue(kind, samples[i:j]), true
	case kind == Last && earlier > 0:
		return numbers[earlier-1].Value, false
	case kind == Sum || kind == Count || kind == CountNaN || kind == CountAll:
		return 0, false
	}
	return math.NaN(), false
}

// modelRows runs q forwards, without its filter and its limit. Times must be small.
func modelRows(q Query, kind Aggregator, samples []Sample) (rows []Sample) {
	numbers := numbersOf(samples)
	inside := func(n int) bool { return 0 < n && n < len(numbers) }
	i, j := within(samples, q.From, q.To)
	from, to := int64(1), int64(0) // the times that EMPTY fills
	if i < j {
		from, to = samples[i].Time, samples[j-1].Time
	}
	if inside(before(numbers, q.From)) {
		from = q.From
	}
	if inside(upTo(numbers, q.To)) {
		to = q.To
	}
	if from > to {
		return nil
	}

	d := q.Buckets.Duration
	for start := q.Buckets.Align%d - d; start <= to; start += d {
		first, last := max(0, start), start+d-1
		if last < from {
			continue
		}
		value, counts := modelBucket(&q, kind, samples, numbers, first, last)
		k, l := within(samples[i:j], first, last)
		if counts || q.Empty || q.Occupied && k < l {
			rows = append(rows, Sample{Time: first + q.Offset, Value: value})
		}
	}
	return rows
}

// population makes values of one sort.
type population struct {
	name  string
	value func(n float64) float64 // maps an integer from -3 to 3 to a sample value
	noise float64                 // absolute error allowed in a compensated sum
}

var populations = []population{
	{"decimals", func(n float64) float64 { return n / 10 }, 1e-28},
	{"seconds since 1970", func(n float64) float64 { return 1700000000 + n }, 0},
	{"nearly equal", func(n float64) float64 { return 0.1 + n*0x1p-56 }, 0},
	{"cancelling", func(n float64) float64 { return n * math.Pow(1e16, math.Mod(math.Abs(n), 2)) }, 1e-12},
	{"huge", func(n float64) float64 { return n / 3 * math.MaxFloat64 }, 1e280},
	{"tiny", func(n float64) float64 { return n * 1e-200 }, 1e-228},
	{"tiny and huge", func(n float64) float64 { return math.Pow(1e100, n) }, 0},
}

func upToN(r *rng.Source, n int64) int64 { return int64(r.Uint64n(uint64(n))) }

func (p population) draw(r *rng.Source, nanOneIn int64) float64 {
	if upToN(r, nanOneIn) == 0 {
		return math.NaN()
	}
	return p.value(float64(upToN(r, 7) - 3))
}

// same reports whether got is as near to the exact result as the documentation promises.
func (p population) same(kind Aggregator, got, want Sample) bool {
	var allowed float64
	switch kind {
	case Sum, Avg, TWA:
		allowed = 1.01e-13*math.Abs(want.Value) + p.noise
	case StdP, StdS, VarP, VarS:
		allowed = 1e-15 * want.Value
	}
	near := !math.IsInf(want.Value, 0) && math.Abs(got.Value-want.Value) <= allowed
	return identical(got, want) || got.Time == want.Time && near
}

func identical(a, b Sample) bool { return a == b || a.Time == b.Time && isNaN(a) && isNaN(b) }
