package series

import (
	"math"
	"strings"
)

// Aggregator reduces samples to one value. The numbers are those of RDB files.
type Aggregator uint8

// The aggregators. All but the last two skip NaN.
const (
	None Aggregator = iota // leaves the samples as they are
	Min
	Max
	Sum
	Avg
	Count
	First
	Last
	Range
	StdP // the standard deviation of a population
	StdS // that of a sample
	VarP
	VarS
	TWA // the time-weighted average; see twa.go
	CountNaN
	CountAll
)

var aggregatorNames = [...]string{
	Min: "min", Max: "max", Sum: "sum", Avg: "avg", Count: "count", First: "first", Last: "last", Range: "range",
	StdP: "std.p", StdS: "std.s", VarP: "var.p", VarS: "var.s", TWA: "twa", CountNaN: "countnan", CountAll: "countall",
}

// String is the name in lower case.
func (a Aggregator) String() string { return aggregatorNames[a] }

// AggregatorNamed ignores case. It returns None for an unknown name.
func AggregatorNamed(name string) Aggregator {
	for a, known := range aggregatorNames {
		if len(name) == len(known) && strings.EqualFold(name, known) {
			return Aggregator(a)
		}
	}
	return None
}

// EmptyValue is the value of an empty bucket.
func (a Aggregator) EmptyValue() float64 {
	switch a {
	case Sum, Count, CountNaN, CountAll:
		return 0
	}
	return math.NaN()
}

// takes reports whether v counts for a.
func (a Aggregator) takes(v float64) bool { return a == CountAll || math.IsNaN(v) == (a == CountNaN) }

// Buckets divides time into spans of Duration > 0 milliseconds, one of which starts at Align ≥ 0.
type Buckets struct{ Duration, Align int64 }

// Around returns the first and last millisecond of the bucket of t ≥ 0, cut to valid times.
func (b Buckets) Around(t int64) (first, last int64) {
	offset := (t - b.Align) % b.Duration
	if offset < 0 {
		offset += b.Duration
	}
	return max(0, t-offset), later(t, b.Duration-offset-1)
}

// later is t+d for t, d ≥ 0, or the largest time if that overflows.
func later(t, d int64) int64 { return t + min(d, math.MaxInt64-t) }

// Accumulator is an aggregation in progress. It rounds as RedisTimeSeries does, so that each can continue the other's
// open buckets. Conversions to float64 keep the compiler from fusing operations, which would round differently.
//
// The meaning of X and Y depends on the Kind:
//
//	Min, Max, Range          the maximum, and the minimum
//	Sum, Avg                 the sum
//	StdP, StdS, VarP, VarS   the sum, and the sum of the squares
//	First, Last              the value
//	TWA                      the area under the samples
type Accumulator struct {
	Kind     Aggregator
	Mean     bool  // Avg: the sum has overflowed, and X is the mean
	Preceded bool  // TWA: there is a sample before the bucket
	N        int64 // the samples that counted
	X, Y     float64
	Previous Sample // TWA: the last sample, or the one before the bucket while N is 0
	From, To int64  // TWA: the times between which X is the area
}

// Add takes further samples. All samples must come in one order of time, rising or falling.
func (a *Accumulator) Add(samples []Sample) {
	// The most common aggregators first try without a check of each value.
	if (a.Kind == Sum || a.Kind == Avg) && !a.Mean {
		sum := a.X
		for _, s := range samples {
			sum += s.Value
		}
		if finite := math.Abs(sum) <= math.MaxFloat64; finite { // so there was no NaN
			a.X = sum
			a.N += int64(len(samples))
			return
		}
	}

	kind := a.Kind
	for len(samples) > 0 {
		n := 0
		for n < len(samples) && kind.takes(samples[n].Value) {
			n++
		}
		if n > 0 {
			a.addValid(samples[:n])
			a.N += int64(n)
		}
		samples = samples[min(n+1, len(samples)):] // sample n does not count
	}
}

// addValid takes samples that all count. The caller then adds their number to N.
func (a *Accumulator) addValid(samples []Sample) {
	switch a.Kind {
	case Min, Max, Range:
		a.addExtremes(samples)
	case Sum, StdP, StdS, VarP, VarS:
		sum, squares := a.X, a.Y
		for _, s := range samples {
			sum += s.Value
			squares += float64(s.Value * s.Value)
		}
		a.X, a.Y = sum, squares
	case Avg:
		for i, s := range samples {
			a.X, a.Mean = addToMean(a.X, a.Mean, s.Value, float64(a.N+int64(i)+1))
		}
	case First:
		if a.N == 0 {
			a.X = samples[0].Value
		}
	case Last:
		a.X = samples[len(samples)-1].Value
	case TWA:
		a.addArea(samples)
	}
}

func (a *Accumulator) addExtremes(samples []Sample) {
	hi, lo := a.X, a.Y
	if a.N == 0 {
		hi, lo = samples[0].Value, samples[0].Value
	}
	for _, s := range samples {
		if s.Value > hi {
			hi = s.Value
		}
		if s.Value < lo {
			lo = s.Value
		}
	}
	a.X, a.Y = hi, lo
}

// addToMean adds the nth value to x, which is the sum so far, or the mean once the sum has overflowed.
func addToMean(x float64, isMean bool, v, n float64) (float64, bool) {
	switch {
	case isMean:
		return float64(x/n*(n-1)) + v/n, true
	case math.IsInf(x+v, 0):
		return x/n + v/n, true
	}
	return x + v, false
}

// restart begins the next bucket, which starts at edge.
func (a *Accumulator) restart(edge int64) {
	previous := a.Previous
	hasPrevious := a.N > 0 || a.Preceded
	*a = Accumulator{Kind: a.Kind}
	if hasPrevious && a.Kind == TWA {
		a.setSampleBefore(previous, edge)
	}
}

// Value is the result so far. N must not be 0.
func (a *Accumulator) Value() float64 {
	switch a.Kind {
	case Min:
		return a.Y
	case Range:
		return a.X - a.Y
	case Count, CountNaN, CountAll:
		return float64(a.N)
	case VarP, VarS:
		return a.variance()
	case StdP, StdS:
		return math.Sqrt(a.variance())
	case Avg:
		if !a.Mean {
			return a.X / float64(a.N)
		}
	case TWA:
		return a.timeWeightedAverage()
	}
	return a.X
}

// variance expands Σ(x - mean)² / n, in the order of operations that RedisTimeSeries has.
func (a *Accumulator) variance() float64 {
	n := float64(a.N)
	mean := a.X / n
	v := max(0, (a.Y-2*a.X*a.X/n+float64(mean*mean*n))/n) // rounding can take it below 0
	switch {
	case a.Kind == VarP || a.Kind == StdP:
		return v
	case a.N == 1:
		return 0
	}
	return v * n / (n - 1) // Bessel's correction
}
