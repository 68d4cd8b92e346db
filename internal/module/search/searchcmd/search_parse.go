package searchcmd

import (
	"math"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/collector"
	"sigrun/internal/module/search/query"
)

// The options of FT.SEARCH may come in any order. Those that it shares with other commands go to search.Request, and
// the rest to searchArgs. The parsers return no errors: they leave them in command.Args, and parseSearch looks there at
// the end. They do not know the index, so the names of fields are checked later.

// searchArgs is FT.SEARCH parsed.
type searchArgs struct {
	request       *search.Request
	offset, count int
	sortBy        []byte // nil: by score
	order         collector.Order
	returned      []returned // nil: the whole document

	noContent, scores, payloads, sortKeys, explain bool
	localOnly                                      bool // no other node is asked

	highlights []markup[analysis.Tags]
	summaries  []markup[analysis.Summary]
}

// returned is an item of RETURN.
type returned struct{ path, name []byte }

func (s *searchArgs) parse(a *command.Args, maxResults int) {
	const defaultCount = 10
	s.count = min(defaultCount, maxResults)
	for a.More() {
		switch {
		case a.Flag("NOCONTENT"):
			s.noContent = true
		case a.Flag("LIMIT"):
			s.offset, s.count = args.Limit(a, maxResults, maxResults)
		case a.Flag("RETURN"):
			s.parseReturn(a)
		case a.Flag("SORTBY"):
			s.parseSortBy(a)
		case s.request.ParseOption(a):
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
			s.highlights = append(s.highlights, parseMarkup(a, "HIGHLIGHT", parseTags))
		case a.Flag("SUMMARIZE"):
			s.summaries = append(s.summaries, parseMarkup(a, "SUMMARIZE", parseSummary))
		case a.Flag("LOCALONLY"):
			s.localOnly = true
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

func (s *searchArgs) parseSortBy(a *command.Args) {
	if s.sortBy != nil {
		a.Failf("Multiple SORTBY steps are not allowed")
	} else if !a.More() {
		a.Failf("Bad SORTBY arguments")
	}
	s.sortBy = a.Next()
	s.order.Descending = !a.Flag("ASC") && a.Flag("DESC")
	if a.Flag("MAX") {
		a.Failf("SORTBY MAX is not supported by FT.SEARCH")
	}
}

// parseReturn takes a list of "path [AS name]". Of several items with one name, the first counts. An empty list is the
// same as NOCONTENT.
func (s *searchArgs) parseReturn(a *command.Args) {
	names := command.NewArgs(args.List(a, "RETURN"))
	seen := map[string]bool{}
	s.returned = make([]returned, 0, names.Left())
	for names.More() {
		path := names.Next()
		r := returned{path, path}
		if names.Flag("AS") {
			r.name = names.Next()
			if names.Err() != nil {
				a.Failf("RETURN path AS name - must be accompanied with NAME")
			} else if command.Is(r.name, "as") {
				a.Failf("Alias for RETURN cannot be `AS`")
			}
		}
		if !seen[string(r.name)] {
			seen[string(r.name)] = true
			s.returned = append(s.returned, r)
		}
	}
	s.noContent = s.noContent || len(s.returned) == 0
}

// parseFilter takes "field min max", and returns the node that @field:[min max] would have in the query.
func parseFilter(a *command.Args) *query.Node {
	if a.Left() < 3 {
		a.Failf("FILTER requires 3 arguments")
	}
	bound := func(side string) (float64, bool) {
		x, open, err := query.ParseBound(string(a.Next()), side)
		a.Fail(err)
		return x, open
	}
	n := query.New(query.NumericRange)
	n.Field = string(a.Next())
	n.Range.Min, n.Range.OpenMin = bound("lower")
	n.Range.Max, n.Range.OpenMax = bound("upper")
	return n
}

// parseGeoFilter takes GEOFILTER's "field longitude latitude radius unit", and returns the equivalent query node.
func parseGeoFilter(a *command.Args) *query.Node {
	if a.Left() < 5 {
		a.Failf("GEOFILTER requires 5 arguments")
	}
	n := query.New(query.GeoRadius)
	n.Field = string(a.Next())
	n.Circle = &query.Circle{}
	n.Circle.Center.Lon = args.Float(a, "<lon>")
	n.Circle.Center.Lat = args.Float(a, "<lat>")
	n.Circle.Radius = args.Float(a, "<radius>")
	unit := a.Next()
	n.Circle.Unit = strings.ToLower(string(unit))
	if n.Circle.Meters() == 0 {
		a.Failf("Unknown distance unit %s", unit)
	}
	a.Fail(n.Circle.Check())
	return n
}

// parseMarkup takes "[FIELDS count field…]", and leaves the rest of the clause to parse.
func parseMarkup[T any](a *command.Args, keyword string, parse func(*command.Args) T) (t markup[T]) {
	trial := *a // any error inside the clause gives the same reply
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
	const maxBytes = 256
	if len(a.Peek()) > maxBytes {
		args.Bad(a, "", args.OutOfBounds)
	}
	return a.Next()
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
