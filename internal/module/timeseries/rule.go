package timeseries

import (
	"bytes"
	"math"

	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/rdb"
)

func writeBool(w *rdb.ModuleWriter, b bool) {
	if b {
		w.Uint(1)
	} else {
		w.Uint(0)
	}
}

// needsNaN reports whether r cannot be written in a version before withNaN.
func needsNaN(r series.Rule) bool {
	return r.State.Kind >= series.CountNaN || r.Open != series.NoBucket && r.State.N == 0
}

func writeRule(w *rdb.ModuleWriter, r *series.Rule, key []byte, version int) {
	a := r.State
	w.String(key)
	for _, n := range []int64{r.Duration, r.Align, int64(a.Kind), r.Open} {
		w.Int(n)
	}
	if version >= withNaN {
		writeBool(w, a.N > 0)
	}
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
		for _, t := range []int64{first, last + 1, a.From, a.To} {
			w.Int(t)
		}
		writeBool(w, !a.Preceded)
		w.Int(a.N)
		writeBool(w, false) // not in reverse
	default:
		w.Double(a.X)
		w.Double(a.Y)
		w.Int(a.N)
	}
}

func readRule(r *rdb.ModuleReader) (l series.Link) {
	l.Key, l.Duration = bytes.Clone(r.String()), nonNegative(r)
	if r.ID.Version() >= withAlign {
		l.Align = nonNegative(r)
	}
	l.State.Kind, l.Open = series.Aggregator(atMost(r, uint64(series.CountAll))), r.Int()
	if l.Duration == 0 || l.State.Kind == 0 || l.Open < series.NoBucket {
		r.Corruptf("Invalid compaction rule")
	}
	if (r.ID.Version() < withNaN || r.Uint() != 0) && l.Open != series.NoBucket {
		l.State.N = 1 // enough for the aggregators that save no count
	}
	readState(r, &l.State)
	return l
}

func readState(r *rdb.ModuleReader, a *series.Accumulator) {
	version := r.ID.Version()
	a.X = r.Double()
	switch a.Kind {
	case series.Min, series.Max, series.Range:
		a.Y = r.Double()
		if version < withAlign {
			_ = r.String()
		}
	case series.Count, series.CountNaN, series.CountAll:
		a.N = int64(a.X)
		fallthrough
	case series.Sum, series.Last:
		if version >= withPolicy && version < withoutReset {
			r.Uint()
		}
	case series.First:
		if version >= withPolicy && r.Uint() != 0 {
			a.N = 0
		}
	case series.Avg:
		a.N, a.Mean = int64(r.Double()), version >= withMean && r.Uint() != 0
	case series.TWA:
		a.Previous = series.Sample{Time: r.Int(), Value: r.Double()}
		start, _ := r.Int(), r.Int()
		a.From, a.To, a.Preceded, a.N, _ = r.Int(), r.Int(), r.Uint() == 0, r.Int(), r.Uint()
		if a.Preceded {
			a.From = start
		}
	default:
		a.Y, a.N = r.Double(), r.Int()
	}
}
