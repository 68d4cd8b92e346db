package timeseries

import (
	"bytes"
	"math"

	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/rdb"
)

// A saved rule is its destination, its buckets, its aggregator and the start of its open bucket. The state of that
// bucket follows, in a form that depends on the aggregator.

// needsNaN reports whether r cannot be written in a version before withNaN. An open bucket without a sample that
// counts has seen only NaN.
func needsNaN(r series.Rule) bool {
	countsNaN := r.State.Kind == series.CountNaN || r.State.Kind == series.CountAll
	return countsNaN || r.Open != series.NoBucket && r.State.N == 0
}

func writeRule(w *rdb.ModuleWriter, r *series.Rule, destination []byte, version int) {
	w.String(destination)
	writeInts(w, r.Duration, r.Align, int64(r.State.Kind), r.Open)
	if version >= withNaN {
		writeBool(w, r.State.N > 0)
	}
	writeState(w, r)
}

// writeState writes the accumulator of the open bucket. What X and Y mean depends on the aggregator; see
// series.Accumulator.
func writeState(w *rdb.ModuleWriter, r *series.Rule) {
	a := r.State
	switch a.Kind {
	case series.Min, series.Max, series.Range:
		if a.N == 0 {
			a.X, a.Y = -math.MaxFloat64, math.MaxFloat64
		}
		w.Double(a.X)
		w.Double(a.Y)
	case series.Sum, series.Last:
		w.Double(a.X)
	case series.Count, series.CountNaN, series.CountAll:
		w.Double(float64(a.N))
	case series.First:
		w.Double(a.X)
		writeBool(w, a.N == 0)
	case series.Avg:
		w.Double(a.X)
		w.Double(float64(a.N))
		writeBool(w, a.Mean)
	case series.TWA:
		first, last := r.Around(max(0, r.Open))
		w.Double(a.X)
		w.Int(a.Previous.Time)
		w.Double(a.Previous.Value)
		writeInts(w, first, last+1, a.From, a.To)
		writeBool(w, !a.Preceded)
		w.Int(a.N)
		writeBool(w, false) // not in reverse
	default: // deviations and variances
		w.Double(a.X)
		w.Double(a.Y)
		w.Int(a.N)
	}
}

// readRule reads a rule of any version. Before withNaN, a file does not say whether the open bucket has samples, and it
// is taken to have some.
func readRule(r *rdb.ModuleReader) (l series.Link) {
	version := r.ID.Version()
	l.Key = bytes.Clone(r.String())
	l.Duration = nonNegative(r)
	if version >= withAlign {
		l.Align = nonNegative(r)
	}
	l.State.Kind = series.Aggregator(atMost(r, uint64(series.CountAll)))
	l.Open = r.Int()
	if l.Duration == 0 || l.State.Kind == series.None || l.Open < series.NoBucket {
		r.Corruptf("Invalid compaction rule")
	}

	hasSamples := version < withNaN || readBool(r)
	if hasSamples && l.Open != series.NoBucket {
		l.State.N = 1 // enough for the aggregators that save no count
	}
	readState(r, &l.State)
	return l
}

// readState reads what writeState writes, and skips the fields that only older versions have.
func readState(r *rdb.ModuleReader, a *series.Accumulator) {
	version := r.ID.Version()
	a.X = r.Double()
	switch a.Kind {
	case series.Min, series.Max, series.Range:
		a.Y = r.Double()
		if version < withAlign {
			_ = r.String() // a flag for an empty bucket
		}
	case series.Count, series.CountNaN, series.CountAll:
		a.N = int64(a.X)
		fallthrough
	case series.Sum, series.Last:
		if version >= withPolicy && version < withoutReset {
			r.Uint()
		}
	case series.First:
		if empty := version >= withPolicy && readBool(r); empty {
			a.N = 0
		}
	case series.Avg:
		a.N = int64(r.Double())
		a.Mean = version >= withMean && readBool(r)
	case series.TWA:
		readTWA(r, a)
	default: // deviations and variances
		a.Y = r.Double()
		a.N = r.Int()
	}
}

// readTWA reads the rest of the state of a time-weighted average.
func readTWA(r *rdb.ModuleReader, a *series.Accumulator) {
	a.Previous = series.Sample{Time: r.Int(), Value: r.Double()}
	bucketStart := r.Int()
	r.Int() // the end of the bucket
	a.From = r.Int()
	a.To = r.Int()
	a.Preceded = !readBool(r)
	a.N = r.Int()
	r.Uint() // the direction
	if a.Preceded {
		a.From = bucketStart
	}
}
