package searchcmd

import (
	"slices"
	"strconv"

	"sigrun/internal/command"
	"sigrun/internal/module"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/aggregatecmd"
	"sigrun/internal/module/search/searcher"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
)

// queryHandler is the handler of a command that FT.PROFILE can run. profiler may be nil.
type queryHandler func(c *command.Ctx, profiler *search.Profiler) error

func unprofiled(run queryHandler) command.Handler {
	return func(c *command.Ctx) error { return run(c, nil) }
}

// profiledQuery is the command that FT.PROFILE is asked to run.
type profiledQuery struct {
	run, part queryHandler
	merge     func(c *command.Ctx, parts []client.Reply) error
	argv      [][]byte // as if the client had sent that command, except for its name
	limited   bool
	hybrid    bool
	valkey    bool // reply in valkey-search's format; see profile_valkey.go
}

func (f queryCommands) parseProfile(c *command.Ctx) (q profiledQuery, err error) {
	a, p := c.Args(2), aggregatecmd.New(f.svc)
	switch {
	case a.Flag("SEARCH"):
		q = profiledQuery{run: f.search, part: f.searchPart, merge: f.mergeSearch}
	case a.Flag("AGGREGATE"):
		q = profiledQuery{run: p.Aggregate, part: p.AggregatePart, merge: p.MergeAggregate}
	case a.Flag("HYBRID"):
		q = profiledQuery{run: p.Hybrid, part: p.HybridPart, merge: p.MergeHybrid, hybrid: true}
	default:
		return q, command.ReplyError("No `SEARCH`, `AGGREGATE`, or `HYBRID` provided")
	}
	q.valkey = module.ForValkey(c)
	q.limited = a.Flag("LIMITED")
	if !a.Flag("QUERY") || !a.More() {
		return q, command.ReplyError("The QUERY keyword is expected")
	}
	q.argv = slices.Concat(c.Argv[:2], a.Rest())
	return q, nil
}

// useArguments gives c other arguments, until the caller calls restore.
func useArguments(c *command.Ctx, argv [][]byte) (restore func()) {
	own := c.Argv
	c.Argv = argv
	return func() { c.Argv = own }
}

// profile is FT.PROFILE index SEARCH|AGGREGATE|HYBRID [LIMITED] QUERY query [option ...].
func (f queryCommands) profile(c *command.Ctx) error {
	q, err := f.parseProfile(c)
	if err != nil {
		return err
	}
	mark := c.W.Mark()
	report, err := f.runProfiled(c, q, q.run)
	switch {
	case err != nil:
	case q.valkey:
		appendSecond(c.W, mark, report.clusterShard)
	default:
		q.appendProfile(c.W, mark, list{report.clusterShard}, report.coordinator)
	}
	return err
}

// profilePart runs one cluster shard's part of FT.PROFILE. It writes the shard's part of the query, and then its
// profile.
func (f queryCommands) profilePart(c *command.Ctx) error {
	q, err := f.parseProfile(c)
	if err != nil {
		return err
	}
	mark := c.W.Mark()
	report, err := f.runProfiled(c, q, q.part)
	if err == nil {
		appendSecond(c.W, mark, report.clusterShard)
	}
	return err
}

func profilesOnlyCorpus(part client.Reply) bool { return search.HasOnlyCorpus(part.At(0)) }

// appendSecond wraps the reply that begins at mark in a two-element array, with tree as the second element.
func appendSecond(w *resp.Writer, mark int, tree any) {
	write(w, tree)
	w.PatchArray(mark, 2)
}

func (f queryCommands) runProfiled(c *command.Ctx, q profiledQuery, run queryHandler) (report, error) {
	restore := useArguments(c, q.argv)
	defer restore()

	var profiler search.Profiler
	began := f.svc.Clock.Mono()
	if err := run(c, &profiler); err != nil {
		return report{}, err
	}
	format := profileFormat{
		total:   search.Millis(f.svc.Clock.Mono().Sub(began)),
		limited: q.limited,
		timed:   f.svc.Config.Bool(search.SettingPrintProfileClock),
	}
	if q.valkey {
		return report{clusterShard: timesOnly(&profiler, format.total)}, nil
	}
	return format.report(&profiler, q.hybrid), nil
}

// mergeProfile gives the merged result, and the profile of each cluster shard.
func (f queryCommands) mergeProfile(c *command.Ctx, parts []client.Reply) error {
	q, err := f.parseProfile(c)
	if err != nil {
		return err
	}
	restore := useArguments(c, q.argv)
	defer restore()

	var results []client.Reply
	var reports list
	for _, part := range parts {
		results = append(results, part.At(0))
		reports = append(reports, part.At(1))
	}
	mark := c.W.Mark()
	if err := q.merge(c, results); err != nil {
		return err
	}
	if q.valkey {
		appendSecond(c.W, mark, slowest(parts))
	} else {
		q.appendProfile(c.W, mark, reports, nil)
	}
	return nil
}

// appendProfile adds the profiles of all cluster shards to the reply that begins at mark. An FT.HYBRID reply gets them
// as its last entry. Any other reply becomes the first of two entries.
func (q profiledQuery) appendProfile(w *resp.Writer, mark int, reports list, coordinator pairs) {
	switch {
	case q.hybrid:
		w.Lengthen(mark)
	case w.Proto3:
		w.Buf = slices.Insert(w.Buf, mark, []byte("%2\r\n+Results\r\n")...)
	default:
		w.PatchArray(mark, 2)
	}
	if w.Proto3 {
		write(w, "Profile")
	}
	write(w, pairs{"Shards", reports, "Coordinator", coordinator})
}

// profileFormat lays out a profile as Redis 8 does.
type profileFormat struct {
	total          float64 // milliseconds
	limited, timed bool
}

// times returns its arguments, which are names and times, or nil if the profile shows no times.
func (f profileFormat) times(all ...any) pairs {
	if !f.timed {
		return nil
	}
	return all
}

// report is the profile of one node. Only a hybrid query has a coordinator there, for the steps after the fusion.
type report struct {
	clusterShard any
	coordinator  pairs
}

func (f profileFormat) report(p *search.Profiler, hybrid bool) report {
	if !hybrid || len(p.Profiles) < 2 { // in a cluster, the first round runs only the text query
		return report{clusterShard: f.section(p, p.Profiles, slices.Concat(p.Stages, p.Steps))}
	}
	text, vector := f.section(p, p.Profiles[:1], p.Stages[:1]), f.section(p, p.Profiles[1:], p.Stages[1:])
	return report{pairs{"SEARCH", text, "VSIM", vector}, f.section(p, nil, p.Steps)}
}

// section describes the first of roots, if there is one, and the stages that follow it.
func (f profileFormat) section(p *search.Profiler, roots []searcher.Profile, stages []search.Stage) pairs {
	out := f.times("Total profile time", f.total, "Parsing time", p.Parsing, "Workers queue time", 0.0,
		"Pipeline creation time", p.Planning)
	warnings := simpleStrings(p.Warnings)
	if warnings == nil {
		warnings = list{"None"}
	}
	out = append(out, "Warning", warnings)
	if len(roots) > 0 {
		out = append(out, "Iterators profile", f.iterator(roots[0]))
	}

	var processors list
	for _, s := range stages {
		processor := append(pairs{"Type", s.Name}, f.times("Time", s.Millis)...)
		processors = append(processors, append(processor, "Results processed", s.Count))
	}
	return append(out, "Result processors profile", processors)
}

// iterator describes a clause of the query. Timing each would cost more than running it, so its time is 0.
func (f profileFormat) iterator(p searcher.Profile) pairs {
	out := pairs{"Type", p.Type}
	if p.Label != "" {
		out = append(out, p.Label, p.Detail)
	}
	out = append(out, f.times("Time", 0.0)...)
	out = append(out, "Number of reading operations", p.Visits)
	if p.Size != searcher.NoSize {
		out = append(out, "Estimated number of matches", p.Size)
	}

	var children list
	for _, child := range p.Children {
		children = append(children, f.iterator(child))
	}
	isExpansion := p.Type == "UNION" && p.Detail != "UNION"
	switch {
	case children == nil:
		return out
	case p.Unary:
		return append(out, "Child iterator", children[0])
	case f.limited && isExpansion:
		return append(out, "Child iterators", "The number of iterators in the union is "+strconv.Itoa(len(children)))
	}
	return append(out, "Child iterators", children)
}
