package aggregatecmd

import (
	"math"
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/aggregate"
	"sigrun/internal/module/search/args"
)

// newPlan returns a plan without steps. rows names the setting that caps its LIMIT.
func (f Commands) newPlan(rows config.ID, profiler *search.Profiler) aggregate.Plan {
	limit := func(id config.ID) int { return int(f.svc.Config.Int(id)) }
	plan := aggregate.Plan{Limits: aggregate.Limits{
		Rows:   limit(rows),
		Offset: limit(search.SettingMaxSearchResults),
		Groups: limit(search.SettingMaxAggregateGroups),
	}}
	if profiler != nil {
		plan.Clock = f.svc.Clock
	}
	return plan
}

// aggregation is FT.AGGREGATE parsed.
type aggregation struct {
	request   *search.Request
	plan      aggregate.Plan
	format    rowFormat
	addScores bool
	cursor    *cursor // nil without WITHCURSOR
}

func (q *aggregation) needsScores() bool { return q.addScores || q.format.scores }

// searchOptions are the options of FT.SEARCH that an aggregation refuses by name.
var searchOptions = []string{"RETURN", "HIGHLIGHT", "SUMMARIZE"}

func (f Commands) parseOption(a *command.Args, q *aggregation) {
	switch {
	case a.Flag("withcount"):
		q.plan.WithCount = true
	case a.Flag("withoutcount"):
		q.plan.WithCount = false
	case q.plan.ParseStep(a) || q.request.ParseOption(a) || q.format.parseOption(a):
	case a.Flag("addscores"):
		q.addScores = true
	case a.Flag("withcursor"):
		q.cursor = f.parseCursor(a)
	default:
		if name := strings.ToUpper(string(a.Peek())); slices.Contains(searchOptions, name) {
			a.Failf("%s is not supported on FT.AGGREGATE", name)
		}
		args.Unknown(a)
	}
}

func (f Commands) parseAggregate(c *command.Ctx, profiler *search.Profiler) (*search.Index, *aggregation, error) {
	q := &aggregation{request: f.svc.NewRequestFor(c, c.Arg(2))}
	q.plan = f.newPlan(search.SettingMaxAggregateResults, profiler)
	q.request.Profiler = profiler
	a := command.NewArgs(c.Argv[3:])
	for a.More() {
		f.parseOption(a, q)
	}
	if q.format.explanations && !q.format.scores {
		a.Failf("EXPLAINSCORE must be accompanied with WITHSCORES")
	}
	if a.Err() != nil {
		return nil, nil, a.Err()
	}
	ix, err := f.svc.Catalog.Open(c, c.Arg(1))
	if err != nil {
		return nil, nil, err
	}
	q.format.follow(q.request)
	q.plan.Params = q.request.Params
	if q.cursor == nil {
		q.plan.Finish(q.plan.Rows)
	} else { // a cursor is the way to get more rows than one reply may have
		q.plan.Finish(math.MaxInt)
		q.cursor.adopt(c, ix, q.request, q.format)
	}
	return ix, q, nil
}

// Aggregate is FT.AGGREGATE index query [step | option…].
func (f Commands) Aggregate(c *command.Ctx, profiler *search.Profiler) error {
	ix, q, err := f.parseAggregate(c, profiler)
	if err != nil {
		return err
	}
	run := func(v *search.View) error {
		if q.cursor != nil {
			q.cursor.markStart(v)
		}
		m, err := v.Match(q.request)
		if err != nil {
			return err
		}
		found := q.source(v, m)
		if q.cursor != nil {
			return q.cursor.start(c, &q.plan, found)
		}
		p, err := q.plan.Start(found)
		if err == nil {
			_, err = rowWriter{c.W, v, q.format}.chunk(p, math.MaxInt)
			profile(profiler, p)
		}
		return err
	}
	return f.withCursor(c, q.cursor, func() error { return f.svc.Read(c, ix, q.request, run) })
}
