package searchcmd

import (
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/collector"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/module/search/searcher"
	"sigrun/internal/net/resp"
)

// FT.SEARCH has four steps:
//
//  1. parseSearch reads the options (search_parse.go).
//  2. match plans the query, and resolves the names in the options.
//  3. collect walks the matches, and keeps the ids and sort keys of the best.
//  4. writePage reads the documents of the page, and writes them (search_reply.go).
//
// Service.Read may run the last three again, so they keep their state in results, which is new for each attempt.

// search is FT.SEARCH index query [option ...].
func (f queryCommands) search(c *command.Ctx, profiler *search.Profiler) error {
	ix, s, err := f.parseSearch(c, profiler)
	if err != nil {
		return err
	}
	return f.svc.Read(c, ix, s.request, func(v *search.View) error {
		r := s.newResults(c, v)
		if err := r.match(); err != nil {
			return err
		}
		total, page := r.collect()
		r.writePage(total, page)
		return nil
	})
}

func (f queryCommands) parseSearch(c *command.Ctx, profiler *search.Profiler) (*search.Index, *searchArgs, error) {
	s := &searchArgs{request: f.svc.NewRequestFor(c, c.Arg(2))}
	s.request.Profiler = profiler
	a := c.Args(3)
	maxResults := int(f.svc.Config.Int(search.SettingMaxSearchResults))
	s.parse(&a, maxResults)
	if !f.svc.Config.IsDefault(search.SettingMaxSearchResults) { // only a limit that somebody has set cuts a page short
		s.count = min(s.count, maxResults-s.offset)
	}
	if a.Err() != nil {
		return nil, nil, a.Err()
	}
	ix, err := f.svc.Catalog.Open(c, c.Arg(1))
	return ix, s, err
}

// results is a running FT.SEARCH.
type results struct {
	*searchArgs
	schema  *schema.Schema
	view    *search.View
	matches *searcher.Matches
	w       *resp.Writer

	sortOutput output    // what SORTBY names
	outputs    []output  // the RETURN fields, or else distances and the SORTBY field
	doc        index.Doc // the document being written
	written    int       // number of attributes written for doc
}

func (s *searchArgs) newResults(c *command.Ctx, v *search.View) results {
	return results{searchArgs: s, schema: v.Index().Schema(), view: v, w: c.W}
}

// output is a value of each document: a distance, or else a column.
type output struct {
	name     []byte
	distance int // index into Matches.DistanceNames, or notDistance
	column   search.Column
	own      *search.Column // a field of the hash with the same name, which is shown instead if it exists
	present  bool           // the current document has this value
}

const notDistance = -1

func (r *results) newOutput(path, name []byte) output {
	o := output{name: name, distance: slices.Index(r.matches.DistanceNames, string(path))}
	if o.distance == notDistance {
		o.column = r.view.Column(string(path))
		o.column.Original = true
	}
	return o
}

// value returns an output of the current document.
func (r *results) value(o *output) document.Value {
	if o.own != nil {
		if v := r.view.Value(r.doc, o.own); v.Kind != document.Missing {
			return v
		}
	}
	if o.distance == notDistance {
		return r.view.Value(r.doc, &o.column)
	}
	if d, ok := r.matches.Distance(o.distance); ok {
		return document.NumberValue(d)
	}
	return document.Value{}
}

// match starts the query, and checks the options against the index.
func (r *results) match() (err error) {
	if r.matches, err = r.view.Match(r.request); err != nil {
		return err
	}
	if err := r.resolveOutputs(); err != nil {
		return err
	}
	if r.explain && !r.view.Budget().Take(r.matches.Nodes*search.ReportBytes) {
		return r.view.Budget().Err()
	}
	return r.checkMarkup()
}

// resolveOutputs finds what SORTBY and RETURN name.
func (r *results) resolveOutputs() error {
	sortsByColumn := false
	if r.sortBy != nil {
		r.sortOutput = r.newOutput(r.sortBy, r.sortBy)
		sortsByColumn = r.sortOutput.distance == notDistance
		if sortsByColumn && r.schema.Field(string(r.sortBy)) == nil {
			return command.Errorf("Property `%s` not loaded nor in schema", r.sortBy)
		}
	}

	if r.returned == nil && !r.noContent {
		for i, name := range r.matches.DistanceNames {
			r.outputs = append(r.outputs, output{name: []byte(name), distance: i})
		}
		if sortsByColumn {
			sorted := output{name: r.sortBy, distance: notDistance, column: r.view.Untyped(r.sortOutput.column)}
			if !r.schema.JSON { // the reply promises all fields of the hash
				sorted.own = r.sortOutput.column.Shadowed()
			}
			r.outputs = append(r.outputs, sorted)
		}
	}
	r.sortOutput.column.Original = false // sort by the index's normalized copy
	for _, o := range r.returned {
		out := r.newOutput(o.path, o.name)
		if err := out.column.Err(); err != nil {
			return err
		}
		r.outputs = append(r.outputs, out)
	}
	slices.SortStableFunc(r.outputs, func(a, b output) int { return r.replyOrder(&a) - r.replyOrder(&b) })
	return nil
}

// replyOrder puts the distances first, and then what is sorted by.
func (r *results) replyOrder(o *output) int {
	switch {
	case o.distance != notDistance:
		return o.distance - len(r.matches.DistanceNames)
	case slices.Equal(o.name, r.sortBy):
		return 0
	}
	return 1
}

// sortsByScore reports whether the order of the results is that of their relevance.
func (r *results) sortsByScore() bool { return r.sortBy == nil && !r.matches.ByDistance }

// collect counts all matches and returns the page that LIMIT asks for.
func (r *results) collect() (total int, page []collector.Hit) {
	m := r.matches
	top := r.view.NewTopN(r.offset+r.count, r.order)
	switch {
	case r.count == 0:
		total = m.Collect(nil)
	case r.sortBy != nil:
		total = r.collectSorted(&top)
	case m.ByDistance: // KNN matches are already in their final order
		for ; m.Next(); total++ {
			top.CollectScore(m.ID(), -float64(total))
		}
	default:
		total = m.Collect(&top)
	}
	if r.sortsByScore() {
		r.view.EndStage("Scorer", total)
	}
	page = top.Sorted()
	r.view.EndStage("Sorter", len(page))
	return total, page[min(r.offset, len(page)):]
}

// collectSorted gives top each match with the value that SORTBY names, and counts them.
func (r *results) collectSorted(top *collector.TopN) (total int) {
	m, by := r.matches, &r.sortOutput
	if by.distance != notDistance {
		for ; m.Next(); total++ {
			top.Collect(collector.Hit{ID: m.ID(), Key: r.value(by)})
		}
		return total
	}

	ahead, docs := search.NewLookahead(m, r.view), &r.view.Index().Docs
	for id, ok := ahead.Next(); ok; id, ok = ahead.Next() {
		top.Collect(collector.Hit{ID: id, Key: r.view.Value(docs.ByID(id), &by.column)})
		total++
	}
	return total
}
