package series

import (
	"math"
	"strings"
)

// Aggregator reduces samples to one value. The numbers are those of RDB files.
type Aggregator uint8

// The aggregators. All but the last two pass over NaN.
const (
	Min Aggregator = iota + 1
	Max
	Sum
	Avg
	Count
	First
	Last
	Range
	StdP
	StdS
	VarP
	VarS
	TWA // time-weighted average, with straight lines between samples
	CountNaN
	CountAll
)

var aggregatorNames = [...]string{"", "min", "max", "sum", "avg", "count", "first", "last", "range",
	"std.p", "std.s", "var.p", "var.s", "twa", "countnan", "countall"}

// String is the name in lower case.
func (a Aggregator) String() string { return aggregatorNames[a] }

// AggregatorNamed ignores case. It returns 0 for an unknown name.
func AggregatorNamed(name string) Aggregator {
	for a, known := range aggregatorNames {
		if len(name) == len(known) && strings.EqualFold(name, known) {
			return Aggregator(a)
		}
	}
	return 0
}

// OfNothing is the value of an empty bucket.
func (a Aggregator) OfNothing() float64 {
	if a == Sum || a == Count || a >= CountNaN {
		return 0
	}
	return math.NaN()
}

// Takes reports whether v counts for a.
func (a Aggregator) Takes(v float64) bool { return a == CountAll || math.IsNaN(v) == (a == CountNaN) }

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

// later is t+d for t, d ≥ 0, or the end of time.
func later(t, d int64) int64 { return t + min(d, math.MaxInt64-t) }

// Accumulator is an aggregation in progress. It rounds as RedisTimeSeries does, so that both can
// continue each other's open buckets. Conversions to float64 keep the compiler from fusing operations.
type Accumulator struct {
	Kind     Aggregator
	Mean     bool    // Avg: the sum has overflowed, and X is the mean
	Preceded bool    // TWA: Previous is a sample before the bucket, which starts at From
	N        int64   // samples that counted
	X, Y     float64 // the sum and that of squares; the maximum and minimum; a value; an area
	Previous Sample  // TWA
	From, To int64   // TWA: the times between which X is the area
}

// Add takes further samples. All samples come in one order of time, rising or falling.
func (a *Accumulator) Add(samples []Sample) {
	if (a.Kind == Sum || a.Kind == Avg) && !a.Mean {
		sum := a.X
		for _, s := range samples {
			sum += s.Value
		}
		if math.Abs(sum) <= math.MaxFloat64 { // so there was no NaN
			a.X, a.N = sum, a.N+int64(len(samples))
			return
		}
	}
	for len(samples) > 0 {
		n, kind := 0, a.Kind
		for n < len(samples) && kind.Takes(samples[n].Value) {
			n++
		}
		if n > 0 {
			a.addValid(samples[:n])
			a.N += int64(n)
		}
		samples = samples[min(n+1, len(samples)):]
	}
}

func (a *Accumulator) addValid(samples []Sample) {
	switch a.Kind {
	case Min, Max, Range:
		a.addExtremes(samples)
	case Sum, StdP, StdS, VarP, VarS:
		sum, squares := a.X, a.Y
		for _, s := range samples {
			sum, squares = sum+s.Value, squares+float64(s.Value*s.Value)
		}
		a.X, a.Y = sum, squares
	case Avg:
		for i, s := range samples {
			a.addToMean(s.Value, float64(a.N+int64(i)+1))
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

// addToMean adds the nth value.
func (a *Accumulator) addToMean(v, n float64) {
	switch {
	case a.Mean:
		a.X = float64(a.X/n*(n-1)) + v/n
	case math.IsInf(a.X+v, 0):
		a.X, a.Mean = a.X/n+v/n, true
	default:
		a.X += v
	}
}

// interpolate returns the point at time t on the line through p and q.
func interpolate(p, q Sample, t int64) Sample {
	if q.Time < p.Time {
		p, q = q, p
	}
	return Sample{Time: t, Value: p.Value + float64(t-p.Time)*(q.Value-p.Value)/float64(q.Time-p.Time)}
}

func trapezoid(p, q Sample) float64 {
	return float64((p.Value + q.Value) * math.Abs(float64(q.Time-p.Time)) / 2)
}

func (a *Accumulator) addArea(samples []Sample) {
	area, p := a.X, a.Previous
	if a.N == 0 && a.Preceded {
		p = interpolate(p, samples[0], a.From)
	} else if a.N == 0 {
		p, a.From, samples = samples[0], samples[0].Time, samples[1:]
	}
	for _, s := range samples {
		area, p = area+trapezoid(p, s), s
	}
	a.X, a.Previous, a.To = area, p, p.Time
}

// precede tells a TWA of the sample before its bucket, which starts at edge.
func (a *Accumulator) precede(s Sample, edge int64) { a.Previous, a.From, a.Preceded = s, edge, true }

// succeed tells a TWA of the sample after its bucket, which ends at edge.
func (a *Accumulator) succeed(s Sample, edge int64) {
	if a.Kind == TWA && !math.IsNaN(s.Value) {
		a.X, a.To = a.X+trapezoid(a.Previous, interpolate(a.Previous, s, edge)), edge
	}
}

// restart begins the next bucket, which starts at edge.
func (a *Accumulator) restart(edge int64) {
	previous, known := a.Previous, a.N > 0 || a.Preceded
	*a = (Accumulator{Kind: a.Kind})
	if known && a.Kind == TWA {
		a.precede(previous, edge)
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
		if a.From == a.To {
			return a.Previous.Value
		}
		return a.X / math.Abs(float64(a.To-a.From))
	}
	return a.X
}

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
	return v * n / (n - 1)
}
