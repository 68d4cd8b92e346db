package searchcmd

import (
	"math"
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/datatype/geo"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/schema"
)

// searchArgs is FT.SEARCH parsed.
type searchArgs struct {
	request       *search.Request
	offset, count int
	sortBy        []byte // nil: by score
	descending    bool
	returned      []returned // nil: the whole document

	noContent, scores, payloads, sortKeys, explain bool

	highlights []treatment[analysis.Tags]
	summaries  []treatment[analysis.Summary]
}

type returned struct{ path, name []byte }

// treatment is a HIGHLIGHT or SUMMARIZE clause.
type treatment[T any] struct {
	fields [][]byte // none: all
	how    T
}

// treatmentOf returns what the last clause says that covers a field.
func treatmentOf[T any](all []treatment[T], field []byte) (how T, ok bool) {
	for _, t := range all {
		if len(t.fields) == 0 || slices.ContainsFunc(t.fields, func(f []byte) bool { return string(f) == string(field) }) {
			how, ok = t.how, true
		}
	}
	return how, ok
}

func checkFields[T any](all []treatment[T], s *schema.Schema) error {
	for _, t := range all {
		for _, name := range t.fields {
			if s.Field(string(name)) == nil {
				return command.Errorf("No such property `%s`", name)
			}
		}
	}
	return nil
}

func (s *searchArgs) parse(a *command.Args, maxResults int) {
	for s.count = min(10, maxResults); a.More(); {
		switch {
		case a.Flag("NOCONTENT"):
			s.noContent = true
		case a.Flag("LIMIT"):
			s.parseLimit(a, maxResults)
		case a.Flag("RETURN"):
			s.parseReturn(a)
		case a.Flag("SORTBY"):
			s.parseSortBy(a)
		case s.request.Option(a):
		case a.Flag("WITHSCORES"):
			s.scores = true
		case a.Flag("WITHPAYLOADS"):
			s.payloads = true
		case a.Flag("WITHSORTKEYS"):
			s.sortKeys = true
		case a.Flag("EXPLAINSCORE"):
			s.explain = true
		case a.Flag("FILTER"):
			s.request.Filters = append(s.request.Filters, parseFilter(a))
		case a.Flag("GEOFILTER"):
			s.request.Filters = append(s.request.Filters, parseGeoFilter(a))
		case a.Flag("HIGHLIGHT"):
			s.highlights = append(s.highlights, parseTreatment(a, "HIGHLIGHT", parseTags))
		case a.Flag("SUMMARIZE"):
			s.summaries = append(s.summaries, parseTreatment(a, "SUMMARIZE", parseSummary))
		case a.Flag("ADDSCORES"):
			a.Failf("ADDSCORES is not supported on FT.SEARCH")
		default:
			args.Unknown(a)
		}
	}
	if s.explain && !s.scores {
		a.Failf("EXPLAINSCORE must be accompanied with WITHSCORES")
	}
}

func (s *searchArgs) parseLimit(a *command.Args, maxResults int) {
	const bad = "LIMIT needs two numeric arguments"
	if a.Left() < 2 {
		a.Failf("LIMIT requires two arguments")
	}
	s.offset, s.count = int(args.IntOr(a, 0, math.MaxInt, bad, bad)), int(args.IntOr(a, 0, math.MaxInt, bad, bad))
	switch {
	case s.count == 0:
		s.offset = 0
	case s.count > maxResults:
		a.Failf("LIMIT exceeds maximum of %d", maxResults)
	case s.offset > maxResults:
		a.Failf("OFFSET exceeds maximum of %d", maxResults)
	}
}

func (s *searchArgs) parseSortBy(a *command.Args) {
	if s.sortBy != nil {
		a.Failf("Multiple SORTBY steps are not allowed")
	} else if !a.More() {
		a.Failf("Bad SORTBY arguments")
	}
	s.sortBy, s.descending = args.Value(a, ""), !a.Flag("ASC") && a.Flag("DESC")
	if a.Flag("MAX") {
		a.Failf("SORTBY MAX is not supported by FT.SEARCH")
	}
}

func (s *searchArgs) parseReturn(a *command.Args) {
	names, seen := command.NewArgs(args.List(a, "RETURN")), map[string]bool{}
	for s.returned = make([]returned, 0, names.Left()); names.More(); {
		path := args.Value(names, "")
		r := returned{path, path}
		if names.Flag("AS") {
			r.name = args.Value(names, "")
			if names.Err() != nil {
				a.Failf("RETURN path AS name - must be accompanied with NAME")
			} else if command.Is(r.name, "as") {
				a.Failf("Alias for RETURN cannot be `AS`")
			}
		}
		if !seen[string(r.name)] {
			s.returned, seen[string(r.name)] = append(s.returned, r), true
		}
	}
	s.noContent = s.noContent || len(s.returned) == 0
}

func parseFilter(a *command.Args) *query.Node {
	if a.Left() < 3 {
		a.Failf("FILTER requires 3 arguments")
	}
	bound := func(side string) (float64, bool) {
		x, open, err := query.ParseBound(string(args.Value(a, "")), side)
		a.Fail(err)
		return x, open
	}
	n := query.New(query.NumericRange)
	n.Field = string(args.Value(a, ""))
	n.Range.Min, n.Range.OpenMin = bound("lower")
	n.Range.Max, n.Range.OpenMax = bound("upper")
	return n
}

func parseGeoFilter(a *command.Args) *query.Node {
	if a.Left() < 5 {
		a.Failf("GEOFILTER requires 5 arguments")
	}
	n := query.New(query.GeoRadius)
	n.Field = string(args.Value(a, ""))
	n.Circle = &query.Circle{Center: geo.Point{Lon: args.Float(a, "<lon>"), Lat: args.Float(a, "<lat>")}, Radius: args.Float(a, "<radius>")}
	unit := args.Value(a, "")
	n.Circle.Unit = strings.ToLower(string(unit))
	if n.Circle.Meters() == 0 {
		a.Failf("Unknown distance unit %s", unit)
	}
	a.Fail(n.Circle.Check())
	return n
}

func parseTreatment[T any](a *command.Args, keyword string, parse func(*command.Args) T) (t treatment[T]) {
	trial := *a
	if trial.Flag("FIELDS") {
		t.fields = args.List(&trial, "")
	}
	t.how = parse(&trial)
	if trial.Err() != nil {
		a.Failf("Bad arguments for %s", keyword)
	} else {
		*a = trial
	}
	return t
}

// marker takes a tag or a separator. Replies repeat it for each word, so its size is bounded.
func marker(a *command.Args) []byte {
	if len(a.Peek()) > 256 {
		args.Bad(a, "", args.OutOfBounds)
	}
	return args.Value(a, "")
}

func parseTags(a *command.Args) analysis.Tags {
	if a.Flag("TAGS") {
		return analysis.Tags{Open: marker(a), Close: marker(a)}
	}
	return analysis.Tags{Open: []byte("<b>"), Close: []byte("</b>")}
}

func parseSummary(a *command.Args) analysis.Summary {
	s := analysis.Summary{Fragments: 3, Words: 20, Separator: []byte("... ")}
	for {
		switch {
		case a.Flag("FRAGS"):
			s.Fragments = int(args.Int(a, "", 0, math.MaxInt32))
		case a.Flag("LEN"):
			s.Words = int(args.Int(a, "", 0, math.MaxInt32))
		case a.Flag("SEPARATOR"):
			s.Separator = marker(a)
		default:
			return s
		}
	}
}
