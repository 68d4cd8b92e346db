package timeseries

import (
	"bytes"

	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/rdb"
)

// A saved rule is its destination, its buckets, its aggregator and the start of its open bucket. The state of that
// bucket follows, in a form that depends on the aggregator.

// needsNaN reports whether saving r requires encoding version withNaN. It does if the aggregator counts NaN, or if the
// open bucket has seen only NaN.
func needsNaN(r series.Rule) bool {
	_, hasSamples := r.Latest()
	return r.State.Kind.TakesNaN() || r.Open != series.NoBucket && !hasSamples
}

func writeRule(w *rdb.ModuleWriter, r *series.Rule, destination []byte, version int) {
	w.String(destination)
	writeInts(w, r.Duration, r.Align, int64(r.State.Kind), r.Open)
	state := r.State.Saved()
	if version >= withNaN {
		writeBool(w, state.N > 0)
	}
	writeState(w, r, state)
}

// writeState writes a, the open bucket of r.
func writeState(w *rdb.ModuleWriter, r *series.Rule, a series.Saved) {
	switch r.State.Kind {
	case series.Min, series.Max, series.Range:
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
		var areaEnd int64
		if a.N > 0 {
			areaEnd = a.Previous.Time
		}
		writeInts(w, first, last+1, a.From, areaEnd)
		writeBool(w, !a.Preceded)
		w.Int(a.N)
		writeBool(w, false) // the "reverse" flag
	default: // deviations and variances
		w.Double(a.X)
		w.Double(a.Y)
		w.Int(a.N)
	}
}

// readRule reads a rule of any version, and its open bucket. Before withNaN, a file does not say whether that bucket
// has samples, and it is taken to have some.
func readRule(r *rdb.ModuleReader) (l series.Link, state series.Saved) {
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
		state.N = 1 // enough for the aggregators that save no count
	}
	readState(r, l.State.Kind, &state)
	return l, state
}

// readState reads what writeState writes, and skips the fields that only older versions have.
func readState(r *rdb.ModuleReader, kind series.Aggregator, a *series.Saved) {
	version := r.ID.Version()
	a.X = r.Double()
	switch kind {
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
func readTWA(r *rdb.ModuleReader, a *series.Saved) {
	a.Previous = series.Sample{Time: r.Int(), Value: r.Double()}
	bucketStart := r.Int()
	r.Int() // the end of the bucket
	a.From = r.Int()
	r.Int() // the end of the area, which is the time of the last sample
	a.Preceded = !readBool(r)
	a.N = r.Int()
	r.Uint() // the direction
	if a.Preceded {
		a.From = bucketStart
	}
}
