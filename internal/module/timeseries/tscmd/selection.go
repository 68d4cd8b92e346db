package tscmd

import (
	"bytes"
	"math"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/timeseries/series"
)

const (
	errNoFilter     = tsErr + "missing FILTER argument"
	errEmptyFilter  = tsErr + "missing labels for filter argument"
	errBothLabels   = tsErr + "cannot accept WITHLABELS and SELECT_LABELS together"
	errNoSelected   = tsErr + "SELECT_LABELS should have at least 1 parameter"
	errManySelected = tsErr + "reached max size for SELECT_LABELS"
	errGroupPlace   = tsErr + "GROUPBY should always come after filter"
	errGroupKinds   = tsErr + "GROUPBY is not allowed when multiple aggregators are specified"
	errGroupExclude = tsErr + "EXCLUDEEMPTY is not allowed with GROUPBY"
	errReducer      = tsErr + "Invalid reducer type"
	errDenied       = "NOPERM " + bareErr +
		"current user doesn't have read permission to one or more keys that match the specified filter"
)

// maxSelected is the most names after SELECTED_LABELS.
const maxSelected = 50

// endsOfSelected are the keywords that end the list of SELECTED_LABELS.
var endsOfSelected = []string{
	"aggregation", "align", "limit", "groupby", "reduce", "filter", "filter_by_value", "filter_by_ts", "count",
	"excludeempty",
}

// selection is a TS.MGET, TS.MRANGE or TS.MREVRANGE: a request for all series that a filter selects.
type selection struct {
	request
	pacer        *pacer
	filter       filter
	newestOnly   bool     // TS.MGET
	allLabels    bool     // WITHLABELS
	someLabels   [][]byte // SELECTED_LABELS
	excludeEmpty bool
	groupBy      []byte            // the name of a label; nil without GROUPBY
	reducer      series.Aggregator // None without GROUPBY
}

// parseSelection parses TS.MGET, TS.MRANGE or TS.MREVRANGE. The order of its steps decides which of several errors the
// client gets.
func parseSelection(c *command.Ctx) (*selection, error) {
	s := &selection{pacer: newPacer(c), newestOnly: c.Spec.Name == "ts.mget"}
	s.Pacer = s.pacer.spend
	a := c.Args(1)
	if s.newestOnly {
		s.parseMGet(c, &a)
	} else {
		s.parseMRange(c, &a)
	}
	return s, a.Err()
}

func (s *selection) parseMGet(c *command.Ctx, a *command.Args) {
	s.latest = a.Has("latest")
	if !a.Has("filter") {
		a.Fail(command.ErrArity(c.Spec))
	}
	s.parseLabels(a)
	if a.Seek("filter") {
		s.setFilter(a, a.Rest())
	}
	checkOptions(c, a, 1, newestOptions)
}

func (s *selection) parseMRange(c *command.Ctx, a *command.Args) {
	// The options end at FILTER, so that the label of GROUPBY may be any word.
	const firstOption = 3
	end := len(c.Argv)
	if i := a.Index("filter"); 1+i >= firstOption {
		end = 1 + i
	}
	options := c.ArgsTo(1, end)
	s.parse(c, &options, 1)
	if !a.Has("filter") {
		options.Fail(errNoFilter)
	}
	s.parseLabels(&options)
	s.excludeEmpty = options.Has("excludeempty")
	if options.Has("groupby") {
		options.Fail(errGroupPlace)
	}
	a.Fail(options.Err())

	if a.Seek("filter") {
		expressions := takeUntil(a, "groupby", "excludeempty")
		if len(expressions) == 0 {
			a.Fail(errEmptyFilter)
		}
		s.setFilter(a, expressions)
	}
	s.excludeEmpty = a.Flag("excludeempty") || s.excludeEmpty
	if a.Flag("groupby") {
		s.parseGroupBy(c, a)
	}
	if a.More() {
		a.Fail(unknownOption(a.Next()))
	}
	checkOptions(c, a, firstOption, selectionOptions)
}

// takeUntil takes the arguments before the first of the keywords.
func takeUntil(a *command.Args, keywords ...string) [][]byte {
	ahead := *a
	return a.Take(countUntil(ahead.Rest(), keywords...))
}

func countUntil(args [][]byte, keywords ...string) int {
	if end := command.NewArgs(args).Index(keywords...); end >= 0 {
		return end
	}
	return len(args)
}

func (s *selection) setFilter(a *command.Args, expressions [][]byte) {
	var err error
	if s.filter, err = parseFilter(expressions); err != nil {
		a.Fail(err)
	}
}

func (s *selection) parseLabels(a *command.Args) {
	s.allLabels = a.Has("withlabels")
	if !a.Seek("selected_labels") {
		return
	}
	s.someLabels = takeUntil(a, endsOfSelected...)
	switch {
	case s.allLabels:
		a.Fail(errBothLabels)
	case len(s.someLabels) == 0:
		a.Fail(errNoSelected)
	case len(s.someLabels) > maxSelected:
		a.Fail(errManySelected)
	}
}

// parseGroupBy takes "label REDUCE reducer", which must end the command.
func (s *selection) parseGroupBy(c *command.Ctx, a *command.Args) {
	rest := a.Rest()
	if s.excludeEmpty || len(rest) > 3 && command.Is(rest[3], "excludeempty") {
		a.Fail(errGroupExclude)
		return
	}
	if len(rest) != 3 || !command.Is(rest[1], "reduce") {
		a.Fail(command.ErrArity(c.Spec))
		return
	}

	s.groupBy = rest[0]
	s.reducer = series.AggregatorNamed(string(rest[2]))
	switch s.reducer {
	case series.None, series.First, series.Last, series.TWA: // the series of a group have no order in time
		a.Fail(errReducer)
	}
	if len(s.kindsOf(0)) > 1 {
		a.Fail(errGroupKinds)
	}
}

func (s *selection) grouped() bool { return s.reducer != series.None }

// compareGroups orders series by the group that they belong to. Without GROUPBY all are equal.
func (s *selection) compareGroups(a, b series.Labels) int {
	if !s.grouped() {
		return 0
	}
	return bytes.Compare(a.Get(s.groupBy), b.Get(s.groupBy))
}

// needs returns what s reads.
func (s *selection) needs() needs {
	n := needs{filter: &s.filter, samples: !s.newestOnly, from: s.From, to: s.To, links: s.latest}
	kinds := s.kindsOf(0)
	if needsAllBuckets(kinds) || slices.ContainsFunc(kinds, s.LooksBeyondRange) {
		n.from, n.to = 0, math.MaxInt64
	}
	return n
}

// each passes the result for each of this server's series to visit, in the order of their groups and keys. visit runs
// without a partition lock, unless the command holds them all.
func (s *selection) each(visit func(key string, labels series.Labels, t *table)) error {
	r := newReader(s.pacer, s.needs())
	defer r.close()
	found, denied, err := r.findMatches(s.groupBy)
	if err != nil {
		return err
	}
	if denied {
		return errDenied
	}

	t := newTable()
	defer t.release()
	var labels series.Labels
	for i, m := range found {
		if i%prefetchBatch == 0 {
			r.prefetch(found[i:])
		}
		t.reset()
		labels = s.read(r, m.key, t, labels[:0])
		r.unlock()
		if err := r.check(); err != nil {
			return err
		}
		if len(t.samples) > 0 || !s.excludeEmpty {
			visit(m.key, labels, t)
		}
		if !r.c.ChargeReply(0) || !r.spend(stepsPerSeries+len(labels)/labelBytesPerStep) {
			break
		}
	}
	return r.err()
}

// read fills t with the result for the series of a key, and appends its labels to dst if s needs them.
func (s *selection) read(r *reader, key string, t *table, dst series.Labels) series.Labels {
	var open []series.Sample
	if s.latest {
		open = r.openBucket(key)
	}
	one, ok := r.lookup(key)
	if !ok { // the series changed, and there was no memory for its before-image
		return dst
	}
	if s.allLabels || s.someLabels != nil || s.grouped() {
		dst = append(dst, one.Labels()...)
	}

	if s.newestOnly {
		last, hasSamples := one.Last()
		t.samples = appendNewest(t.samples, open, last, hasSamples)
		t.endColumn(0)
	} else {
		r.withSamples(one, func(v *series.View) { s.addColumnsOf(t, v, open, 0) })
	}
	return dst
}
