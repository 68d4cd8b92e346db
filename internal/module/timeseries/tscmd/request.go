package tscmd

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/timeseries/series"
)

const (
	errFrom        = tsErr + "wrong fromTimestamp"
	errTo          = tsErr + "wrong toTimestamp"
	errNoCount     = tsErr + "COUNT argument is missing"
	errCount       = tsErr + "Couldn't parse COUNT"
	errCountRange  = tsErr + "Invalid COUNT value"
	errAggregation = tsErr + "Couldn't parse AGGREGATION"
	errKind        = tsErr + "Unknown aggregation type"
	errEmptyKind   = tsErr + "Empty aggregation type in list"
	errManyKinds   = tsErr + "Too many aggregation types"
	errKindsPerKey = tsErr + "the number of AGGREGATION arguments must be equal to numkeys"
	errDuration    = tsErr + "bucketDuration must be greater than zero"
	errEmptyPlace  = tsErr + "EMPTY flag should be the 3rd or 5th flag after AGGREGATION flag"
	errStampPlace  = tsErr + "BUCKETTIMESTAMP flag should be the 3rd or 4th flag after AGGREGATION flag"
	errStamp       = tsErr + "unknown BUCKETTIMESTAMP parameter"
	errAlign       = tsErr + "unknown ALIGN parameter"
	errAlignAlone  = tsErr + "ALIGN parameter can only be used with AGGREGATION"
	errAlignStart  = tsErr + "start alignment can only be used with explicit start timestamp"
	errAlignEnd    = tsErr + "end alignment can only be used with explicit end timestamp"
	errValueFilter = tsErr + "FILTER_BY_VALUE one or more arguments are missing"
	errMin         = tsErr + "Couldn't parse MIN"
	errMax         = tsErr + "Couldn't parse MAX"
	errTimeFilter  = tsErr + "FILTER_BY_TS one or more arguments are missing"
)

const maxKinds = 16

// request is the range and the options of TS.RANGE and its relatives.
type request struct {
	series.Query
	latest bool
	kinds  [][]series.Aggregator // for each key; nil without AGGREGATION
}

// parseSpan reads from and to.
func parseSpan(w words) (from, to int64, err error) {
	to, ok := math.MaxInt64, true
	if string(w[0]) != "-" {
		if from, ok = parseTime(w[0]); !ok {
			return 0, 0, errFrom
		}
	}
	if string(w[1]) != "+" {
		if to, ok = parseTime(w[1]); !ok {
			return 0, 0, errTo
		}
	}
	return from, to, nil
}

// parse reads w, which begins with from and to. AGGREGATION has a list for each of that many keys.
func (r *request) parse(c *command.Ctx, w words, keys int) (err error) {
	r.Reverse, r.latest = strings.HasSuffix(c.Spec.Name, "revrange"), w.has("latest")
	r.Count, r.Budget = math.MaxInt, c.Budget()
	r.From, r.To, err = parseSpan(w)
	return cmp.Or(err, r.parseCount(w, keys), r.parseAggregation(c, w, keys), r.parseAlign(c, w), r.parseFilters(w))
}

func (r *request) parseCount(w words, keys int) error {
	for i := 0; i < len(w); i++ {
		switch { // count is also an aggregator
		case is(w[i], "aggregation"):
			i += keys
		case is(w[i], "reduce", "groupby"):
			i++
		case is(w[i], "count"):
			n, ok := num.ParseInt(w.at(i + 1))
			r.Count = int(min(n, math.MaxInt))
			switch {
			case i+1 == len(w):
				return errNoCount
			case !ok:
				return errCount
			case n < 1:
				return errCountRange
			}
			return nil
		}
	}
	return nil
}

// parseBuckets reads a list of aggregators for each key, and the duration of a bucket.
func parseBuckets(w words, keys int) (kinds [][]series.Aggregator, b series.Buckets, err error) {
	var ok bool
	if b.Duration, ok = num.ParseInt(w.at(keys)); !ok && keys > 1 {
		return nil, b, errKindsPerKey
	} else if !ok {
		return nil, b, errAggregation
	}
	kinds = make([][]series.Aggregator, keys)
	for i, list := range w[:keys] {
		for name := range strings.SplitSeq(string(list), ",") {
			kind := series.AggregatorNamed(name)
			kinds[i] = append(kinds[i], kind)
			switch {
			case name == "" && len(list) > 0:
				return nil, b, errEmptyKind
			case kind == 0:
				return nil, b, errKind
			case len(kinds[i]) > maxKinds:
				return nil, b, errManyKinds
			}
		}
	}
	if b.Duration <= 0 {
		return nil, b, errDuration
	}
	return kinds, b, nil
}

func (r *request) parseAggregation(c *command.Ctx, w words, keys int) (err error) {
	at := w.index("aggregation")
	if at < 0 {
		return nil
	}
	if r.kinds, r.Buckets, err = parseBuckets(w[at+1:], keys); err != nil {
		return err
	}
	end, empty, stamp := at+keys+2, w.index("empty"), w.index("buckettimestamp")
	r.Empty = empty >= 0
	switch {
	case r.Empty && empty != end && empty != end+2:
		return errEmptyPlace
	case stamp < 0:
	case stamp != end && stamp != end+1:
		return errStampPlace
	case stamp+1 == len(w):
		return command.ErrArity(c.Spec)
	case is(w[stamp+1], "mid", "~"):
		r.Offset = r.Buckets.Duration / 2
	case is(w[stamp+1], "end", "+"):
		r.Offset = r.Buckets.Duration
	case !is(w[stamp+1], "start", "-"):
		return errStamp
	}
	return nil
}

func (r *request) parseAlign(c *command.Ctx, w words) error {
	rest, ok := w.after("align")
	if !ok {
		return nil
	}
	start, end := is(rest.at(0), "start", "-"), is(rest.at(0), "end", "+")
	switch r.Buckets.Align, ok = parseTime(rest.at(0)); {
	case len(rest) == 0:
		return command.ErrArity(c.Spec)
	case !ok && !start && !end:
		return errAlign
	case r.kinds == nil:
		return errAlignAlone
	case start && is(w[0], "-"):
		return errAlignStart
	case end && is(w[1], "+"):
		return errAlignEnd
	case start:
		r.Buckets.Align = r.From
	case end:
		r.Buckets.Align = r.To
	}
	return nil
}

func (r *request) parseFilters(w words) error {
	if rest, ok := w.after("filter_by_value"); ok {
		r.ByValue = true
		if len(rest) < 2 {
			return errValueFilter
		}
		if r.Min, ok = num.ParseFloat(rest[0]); !ok {
			return errMin
		}
		if r.Max, ok = num.ParseFloat(rest[1]); !ok {
			return errMax
		}
	}
	rest, listed := w.after("filter_by_ts")
	for _, word := range rest {
		t, ok := parseTime(word)
		if !ok {
			break
		}
		r.Times = append(r.Times, t)
	}
	slices.Sort(r.Times)
	if listed && r.Times == nil {
		return errTimeFilter
	}
	return nil
}
