package history

import (
	"math"
	"math/bits"
)

// Durations is a coarse histogram of nanoseconds, from 256 ns to about a minute. Each power of two has four buckets.
// It is small enough to be added up and cleared every second.
type Durations [durationBuckets]uint64

const (
	leastOctave     = 8
	octaveBits      = 2
	octaveBuckets   = 1 << octaveBits
	durationBuckets = 28 * octaveBuckets
)

// Record counts n calls that each took nanos.
func (d *Durations) Record(nanos, n uint64) {
	nanos = max(nanos, 1<<leastOctave)
	octave := bits.Len64(nanos) - 1
	within := int(nanos>>(octave-octaveBits)) % octaveBuckets
	d[min((octave-leastOctave)*octaveBuckets+within, durationBuckets-1)] += n
}

// Add adds what o has counted.
func (d *Durations) Add(o *Durations) {
	for i, n := range o {
		d[i] += n
	}
}

// Percentile returns the microseconds that p percent of the calls did not exceed, to within an eighth. It returns NaN
// if there were none.
func (d *Durations) Percentile(p float64) float64 {
	var total, sum uint64
	for _, n := range d {
		total += n
	}
	for i, n := range d {
		sum += n
		if n > 0 && float64(sum)*100 >= p*float64(total) {
			middle := 1 + (float64(i%octaveBuckets)+0.5)/octaveBuckets
			return math.Ldexp(middle, leastOctave+i/octaveBuckets) / 1000
		}
	}
	return math.NaN()
}

// CommandActivity is what the calls of one command amounted to.
type CommandActivity struct {
	Calls, Errors, Nanos uint64
	Durations            Durations
}

// Activity is what a server has done in some interval. The zero value is empty.
type Activity struct {
	// Values has the increase of each metric that is a rate, and the last value of each gauge.
	Values   [Metrics]float64
	commands []*CommandActivity // indexed by Spec.ID; nil for a command that has never run
}

// Command returns the activity of the command with this Spec.ID, for the caller to add to.
func (a *Activity) Command(id int) *CommandActivity {
	if missing := id + 1 - len(a.commands); missing > 0 {
		a.commands = append(a.commands, make([]*CommandActivity, missing)...)
	}
	if a.commands[id] == nil {
		a.commands[id] = new(CommandActivity)
	}
	return a.commands[id]
}

// active yields the commands that have done anything.
func (a *Activity) active(yield func(id int, c *CommandActivity) bool) {
	for id, c := range a.commands {
		if c != nil && c.Calls+c.Errors+c.Nanos > 0 && !yield(id, c) {
			return
		}
	}
}

// add extends a by the interval that follows it. A gauge keeps its peak.
func (a *Activity) add(next *Activity) {
	for m, v := range next.Values {
		if Metric(m).isRate() {
			a.Values[m] += v
		} else {
			a.Values[m] = max(a.Values[m], v)
		}
	}
	for id, c := range next.active {
		sum := a.Command(id)
		sum.Calls += c.Calls
		sum.Errors += c.Errors
		sum.Nanos += c.Nanos
		sum.Durations.Add(&c.Durations)
	}
}

// Reset empties a, and keeps its memory.
func (a *Activity) Reset() {
	a.Values = [Metrics]float64{}
	for _, c := range a.active {
		*c = CommandActivity{}
	}
}

// sample converts a to rates and percentiles. The interval lasted for seconds, and ended at the Unix time end.
func (a *Activity) sample(end int64, seconds float64) Sample {
	s := Sample{Time: end}
	for m, v := range a.Values {
		if Metric(m).isRate() {
			v /= seconds
		}
		s.Values[m] = float32(v)
	}
	var all Durations
	for _, c := range a.active {
		all.Add(&c.Durations)
	}
	s.Values[P50] = float32(all.Percentile(50))
	s.Values[P99] = float32(all.Percentile(99))
	return s
}
