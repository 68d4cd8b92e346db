package tscmd

import (
	"math"
	"slices"
	"strings"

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

// maxKinds is the most aggregators for one key.
const maxKinds = 16

// request is the range and the options of TS.RANGE and its relatives.
type request struct {
	series.Query
	latest bool                  // the destination of a rule also shows the open bucket
	kinds  [][]series.Aggregator // the aggregators for each key; nil without AGGREGATION
}

var unaggregated = []series.Aggregator{series.None}

// kindsOf returns the aggregators for the key with the given index, one per column.
func (r *request) kindsOf(key int) []series.Aggregator {
	if r.kinds == nil {
		return unaggregated
	}
	return r.kinds[key]
}

// span is a range of times, both included.
type span struct {
	from, to           int64
	openStart, openEnd bool // the client has written - or +
}

func takeSpan(a *command.Args) span {
	s := span{to: math.MaxInt64}
	s.openStart = a.Flag("-")
	if !s.openStart {
		s.from = takeTime(a, errFrom)
	}
	s.openEnd = a.Flag("+")
	if !s.openEnd {
		s.to = takeTime(a, errTo)
	}
	return s
}

// parse reads the time range and the options from a. keys is the number of aggregator lists that AGGREGATION takes. The
// order of the steps decides which of several errors is reported.
func (r *request) parse(c *command.Ctx, a *command.Args, keys int) {
	r.Budget = c.Budget()
	r.Reverse = strings.HasSuffix(c.Spec.Name, "revrange")
	r.latest = a.Has("latest")

	times := takeSpan(a)
	r.From, r.To = times.from, times.to
	r.Count = findCount(a, keys)
	if a.Seek("aggregation") {
		r.kinds, r.Buckets = takeAggregation(a, keys)
		r.parseBucketOptions(a)
	}
	if a.Seek("buckettimestamp") { // clients also send it without AGGREGATION
		r.parseBucketTimestamp(c, a)
	}
	if a.Seek("align") {
		r.parseAlign(c, a, times)
	}
	if a.Seek("filter_by_value") {
		if a.Left() < 2 {
			a.Fail(errValueFilter)
		}
		r.ByValue = true
		r.Min = a.FloatOr(errMin)
		r.Max = a.FloatOr(errMax)
	}
	if a.Seek("filter_by_ts") {
		r.Times = takeTimes(a)
	}
}

// findCount returns the value of the option COUNT. Seek would not do, because count may also be the name of an
// aggregator.
func findCount(a *command.Args, keys int) int {
	for a.More() {
		switch {
		case a.Flag("aggregation"):
			a.Take(min(keys, a.Left()))
		case a.Flag("count"):
			a.Need(errNoCount)
			n := a.IntOr(errCount)
			if n < 1 {
				a.Fail(errCountRange)
			}
			return int(min(n, math.MaxInt))
		default:
			a.Next()
		}
	}
	return math.MaxInt
}

// takeAggregation takes a list of aggregators for each key, and the duration of a bucket.
func takeAggregation(a *command.Args, keys int) (kinds [][]series.Aggregator, b series.Buckets) {
	lists := a.Take(min(keys, a.Left()))
	if keys > 1 {
		b.Duration = a.IntOr(errKindsPerKey)
	} else {
		b.Duration = a.IntOr(errAggregation)
	}

	kinds = make([][]series.Aggregator, keys)
	for i, list := range lists {
		var err error
		if kinds[i], err = parseAggregators(string(list)); err != nil {
			a.Fail(err)
		}
	}
	if b.Duration <= 0 {
		a.Fail(errDuration)
	}
	return kinds, b
}

// parseAggregators reads names that commas separate.
func parseAggregators(list string) (kinds []series.Aggregator, err error) {
	for name := range strings.SplitSeq(list, ",") {
		kind := series.AggregatorNamed(name)
		switch {
		case name == "" && list != "":
			return nil, errEmptyKind
		case kind == series.None:
			return nil, errKind
		case len(kinds) == maxKinds:
			return nil, errManyKinds
		}
		kinds = append(kinds, kind)
	}
	return kinds, nil
}

// parseBucketOptions reads EMPTY. It and BUCKETTIMESTAMP must follow the duration, which a has just taken, in either
// order.
func (r *request) parseBucketOptions(a *command.Args) {
	next := a.Pos()
	empty, stamp := a.Index("empty"), a.Index("buckettimestamp")
	r.Empty = empty >= 0
	if r.Empty && empty != next && empty != next+2 {
		a.Fail(errEmptyPlace)
	}
	if stamp >= 0 && stamp != next && stamp != next+1 {
		a.Fail(errStampPlace)
	}
}

// parseBucketTimestamp takes the value of BUCKETTIMESTAMP: which time of a bucket its row has.
func (r *request) parseBucketTimestamp(c *command.Ctx, a *command.Args) {
	switch {
	case !a.More():
		a.Fail(command.ErrArity(c.Spec))
	case a.Flag("start"), a.Flag("-"):
		r.Offset = 0
	case a.Flag("mid"), a.Flag("~"):
		r.Offset = r.Buckets.Duration / 2
	case a.Flag("end"), a.Flag("+"):
		r.Offset = r.Buckets.Duration
	default:
		a.Fail(errStamp)
	}
}

// parseAlign takes the value of ALIGN: a time at which a bucket starts.
func (r *request) parseAlign(c *command.Ctx, a *command.Args, times span) {
	var atStart, atEnd bool
	switch {
	case !a.More():
		a.Fail(command.ErrArity(c.Spec))
	case a.Flag("start"), a.Flag("-"):
		atStart = true
		r.Buckets.Align = times.from
	case a.Flag("end"), a.Flag("+"):
		atEnd = true
		r.Buckets.Align = times.to
	default:
		r.Buckets.Align = takeTime(a, errAlign)
	}

	switch {
	case r.kinds == nil:
		a.Fail(errAlignAlone)
	case atStart && times.openStart:
		a.Fail(errAlignStart)
	case atEnd && times.openEnd:
		a.Fail(errAlignEnd)
	}
}

// takeTimes takes the list of FILTER_BY_TS, which ends at the first argument that is no time, and sorts it.
func takeTimes(a *command.Args) (times []int64) {
	for isTime(a.Peek()) {
		times = append(times, a.Int())
	}
	if times == nil {
		a.Fail(errTimeFilter)
	}
	slices.Sort(times)
	return times
}
