package tscmd

import (
	"bytes"
	"math"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/timeseries"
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
	errDenied       = "NOPERM " + bareErr + "current user doesn't have read permission to one or more keys that match the specified filter"
)

const maxSelected = 50

// selection is a TS.MGET, TS.MRANGE or TS.MREVRANGE.
type selection struct {
	request
	filter       filter
	newestOnly   bool // TS.MGET
	allLabels    bool
	someLabels   words
	excludeEmpty bool
	groupBy      []byte
	reducer      series.Aggregator // 0 without GROUPBY
}

func parseSelection(c *command.Ctx) (s *selection, err error) {
	s = &selection{newestOnly: c.Spec.Name == "ts.mget"}
	w := words(c.Argv[1:])
	s.latest = w.has("latest")
	if !s.newestOnly {
		err = s.parse(c, w, 1)
	}
	expressions, filtered := w.after("filter")
	switch {
	case err != nil:
		return nil, err
	case !filtered && s.newestOnly:
		return nil, command.ErrArity(c.Spec)
	case !filtered:
		return nil, errNoFilter
	}
	if err := s.parseLabels(w); err != nil {
		return nil, err
	}
	if s.newestOnly {
		s.filter, err = parseFilter(expressions)
		return s, err
	}
	expressions = expressions.until("groupby", "excludeempty")
	if w.until("filter").has("groupby") {
		return nil, errGroupPlace
	} else if len(expressions) == 0 {
		return nil, errEmptyFilter
	}
	if s.filter, err = parseFilter(expressions); err != nil {
		return nil, err
	}
	s.excludeEmpty = w.has("excludeempty")
	return s, s.parseGroups(c, w)
}

func (s *selection) parseLabels(w words) error {
	rest, some := w.after("selected_labels")
	s.allLabels = w.has("withlabels")
	s.someLabels = rest.until("aggregation", "limit", "groupby", "reduce", "filter", "filter_by_value", "filter_by_ts", "count", "excludeempty")
	switch {
	case some && s.allLabels:
		return errBothLabels
	case some && len(s.someLabels) == 0:
		return errNoSelected
	case len(s.someLabels) > maxSelected:
		return errManySelected
	}
	return nil
}

func (s *selection) parseGroups(c *command.Ctx, w words) error {
	rest, ok := w.after("groupby")
	s.groupBy, s.reducer = rest.at(0), series.AggregatorNamed(string(rest.at(2)))
	switch {
	case !ok:
	case s.excludeEmpty:
		return errGroupExclude
	case len(rest) != 3 || !is(rest[1], "reduce"):
		return command.ErrArity(c.Spec)
	case s.reducer == 0 || s.reducer == series.First || s.reducer == series.Last || s.reducer == series.TWA:
		return errReducer
	case len(s.kindsOf(0)) > 1:
		return errGroupKinds
	}
	return nil
}

// compareGroups orders series by the group that they belong to. Without GROUPBY all are equal.
func (s *selection) compareGroups(a, b series.Labels) int {
	if s.reducer == 0 {
		return 0
	}
	return bytes.Compare(a.Get(s.groupBy), b.Get(s.groupBy))
}

// each passes the result for each of this server's series to visit, in the order of their groups
// and keys. It stops when the budget is spent.
func (s *selection) each(c *command.Ctx, visit func(key []byte, labels series.Labels, t *table)) error {
	r, t := s.request, tables.Get().(*table)
	defer t.release()
	if s.reducer != 0 && r.Reverse && r.kinds != nil { // the buckets of a group are filled forwards
		r.Reverse, r.Count = false, math.MaxInt
	}
	return s.filter.with(c, func(found []match, denied bool) error {
		if denied {
			return errDenied
		}
		if s.reducer != 0 {
			slices.SortStableFunc(found, func(a, b match) int {
				return s.compareGroups(timeseries.Of(a.Object).Labels(), timeseries.Of(b.Object).Labels())
			})
		}
		for _, m := range found {
			one := m.series()
			t.reset()
			if s.newestOnly {
				t.samples = newest(c, one, t.samples, s.latest)
				t.endColumn(0, 0)
			} else if err := r.run(c, t, one, 0); err != nil {
				return err
			}
			if len(t.samples) > 0 || !s.excludeEmpty {
				visit(one.key.B, one.Labels(), t)
			}
			if !c.ChargeReply(0) {
				return c.Budget().Err()
			}
		}
		return nil
	})
}
