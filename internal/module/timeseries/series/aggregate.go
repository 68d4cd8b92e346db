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
	StdS // the sample standard deviation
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

func (a Aggregator) counts() bool { return a == Count || a == CountNaN || a == CountAll }

// TakesNaN reports whether the aggregator includes NaN samples.
func (a Aggregator) TakesNaN() bool { return a == CountNaN || a == CountAll }

// TakesNumbers reports whether the aggregator includes samples other than NaN.
func (a Aggregator) TakesNumbers() bool { return a != CountNaN }

func (a Aggregator) measuresSpread() bool { return StdP <= a && a <= VarS }

// takes reports whether the aggregator includes a sample with the value v.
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

// SameBucket reports whether two times are in one bucket.
func (b Buckets) SameBucket(t, u int64) bool {
	first, last := b.Around(t)
	return first <= u && u <= last
}

// later is t+d for t, d ≥ 0, or the largest time if that overflows.
func later(t, d int64) int64 { return t + min(d, math.MaxInt64-t) }

// Accumulator is the aggregation of one bucket in progress. Each Kind uses only some of the fields.
type Accumulator struct {
	Kind     Aggregator
	preceded bool  // TWA: a non-NaN sample precedes the bucket
	n        int64 // number of samples aggregated
	extremes extremes
	total    total // sum of the values; for TWA, the area under them
	spread   spread
	kept     Sample // the first sample for First, and the last for Last and TWA; or the one that precedes the bucket
	from     int64  // TWA: the time at which the area begins
}

// add takes further samples, in rising order of time.
func (a *Accumulator) add(samples []Sample) {
	kind := a.Kind
	if (kind == Sum || kind == Avg) && a.total.tryAll(samples) {
		a.n += int64(len(samples))
		return
	}

	for len(samples) > 0 {
		n := 0
		for n < len(samples) && kind.takes(samples[n].Value) {
			n++
		}
		if n > 0 {
			a.addValid(samples[:n])
			a.n += int64(n)
		}
		samples = samples[min(n+1, len(samples)):] // skip sample n, which the aggregator ignores
	}
}

// addValid aggregates samples, none of which the aggregator ignores. The caller then adds their number to n.
func (a *Accumulator) addValid(samples []Sample) {
	switch a.Kind {
	case Min, Max, Range:
		a.addExtremes(samples)
	case Sum, Avg:
		for _, s := range samples {
			a.total.add(s.Value)
		}
	case StdP, StdS, VarP, VarS:
		a.spread.add(samples)
	case First:
		if a.n == 0 {
			a.kept = samples[0]
		}
	case Last:
		a.kept = samples[len(samples)-1]
	case TWA:
		a.addArea(samples)
	}
}

func (a *Accumulator) addExtremes(samples []Sample) {
	a.extremes.add(samples[0].Value, a.n == 0)
	low, high := a.extremes.low, a.extremes.high
	for _, s := range samples {
		if s.Value < low {
			low = s.Value
		}
		if s.Value > high {
			high = s.Value
		}
	}
	a.extremes = extremes{low, high}
}

// value returns the aggregate so far. Except for the count aggregators, it needs at least one sample.
func (a *Accumulator) value() float64 {
	switch a.Kind {
	case Min:
		return a.extremes.low
	case Max:
		return a.extremes.high
	case Range:
		return a.extremes.high - a.extremes.low
	case Sum:
		return a.total.value()
	case Avg:
		return a.total.over(float64(a.n))
	case StdP, StdS, VarP, VarS:
		return a.spread.value(a.Kind, float64(a.n))
	case First, Last:
		return a.kept.Value
	case TWA:
		return a.averageUntil(a.kept.Time)
	}
	return float64(a.n)
}
