package searchcmd

import (
	"cmp"
	"math"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/module/search/searcher"
	"sigrun/internal/net/resp"
)

// FT.SEARCH index query [options]

func (f *family) search(c *command.Ctx) error {
	ix, s, err := f.parseSearch(c)
	if err != nil {
		return err
	}
	return f.svc.Read(c, ix, s.request, func(v *search.View) (err error) {
		r := s.results(c, ix, v)
		if r.matches, err = v.Match(s.request); err != nil {
			return err
		}
		if err = r.resolve(); err == nil {
			r.reply(r.rank())
		}
		return cmp.Or(err, r.overflow())
	})
}

func (f *family) parseSearch(c *command.Ctx) (*search.Index, *searchArgs, error) {
	s, a := &searchArgs{request: f.svc.NewRequest(c.Arg(2))}, command.NewArgs(c.Argv[3:])
	s.parse(a, int(f.svc.Config.Int(search.SettingMaxSearchResults)))
	if a.Err() != nil {
		return nil, nil, a.Err()
	}
	ix, err := f.svc.Open(c, c.Arg(1))
	return ix, s, err
}

// results is a running FT.SEARCH.
type results struct {
	*searchArgs
	schema  *schema.Schema
	view    *search.View
	matches *searcher.Matches
	w       *resp.Writer
	limit   int // where in w the reply has to end

	order   output   // what SORTBY names
	outputs []output // all of RETURN, or what precedes the whole document
	written int      // attributes of the current document
}

func (s *searchArgs) results(c *command.Ctx, ix *search.Index, v *search.View) results {
	return results{searchArgs: s, schema: ix.Schema(), view: v, w: c.W, limit: c.W.Mark() + int(min(c.Settings.MaxBulk, math.MaxInt32))}
}

func (r *results) overflow() error {
	if r.w.Mark() > r.limit {
		return command.ReplyError("The reply would exceed proto-max-bulk-len. Use LIMIT or RETURN to ask for less")
	}
	return nil
}

// output is a value of each document.
type output struct {
	name   []byte
	yield  int // its place among the distances, or -1
	column search.Column
}

func (r *results) output(path, name []byte) output {
	o := output{name: name, yield: slices.Index(r.matches.Yields, string(path))}
	if o.yield < 0 {
		o.column = r.view.Column(string(path))
		o.column.Original = true
	}
	return o
}

func (r *results) value(o *output) document.Value {
	if o.yield < 0 {
		return r.view.Value(r.matches.Doc(), &o.column)
	}
	if d, ok := r.matches.Distance(o.yield); ok {
		return document.Value{Kind: document.Number, Number: d}
	}
	return document.Value{}
}

// resolve finds what the options name. Distances come first in a reply, and then what is sorted by.
func (r *results) resolve() error {
	if r.sortBy != nil {
		r.order = r.output(r.sortBy, r.sortBy)
		if r.order.yield < 0 && r.schema.Field(string(r.sortBy)) == nil {
			return command.Errorf("Property `%s` not loaded nor in schema", r.sortBy)
		}
	}
	if r.returned == nil && !r.noContent {
		for i, name := range r.matches.Yields {
			r.outputs = append(r.outputs, output{name: []byte(name), yield: i})
		}
		if r.order.yield < 0 {
			r.outputs = append(r.outputs, output{r.sortBy, -1, r.view.Untyped(r.order.column)})
		}
	}
	r.order.column.Original = false
	for _, o := range r.returned {
		r.outputs = append(r.outputs, r.output(o.path, o.name))
	}
	slices.SortStableFunc(r.outputs, func(a, b output) int { return r.place(&a) - r.place(&b) })
	if r.treated() && !r.schema.Has(schema.Highlights) {
		return command.ReplyError("Cannot use highlight/summarize because NOOFSETS was specified at index level")
	}
	if r.explain && !r.view.Budget().Take(r.matches.Nodes*search.ReportBytes) {
		return r.view.Budget().Err()
	}
	return cmp.Or(checkFields(r.highlights, r.schema), checkFields(r.summaries, r.schema))
}

func (r *results) place(o *output) int {
	switch {
	case o.yield >= 0:
		return o.yield - len(r.matches.Yields)
	case slices.Equal(o.name, r.sortBy):
		return 0
	}
	return 1
}

func (r *results) treated() bool { return len(r.highlights)+len(r.summaries) > 0 }

// rank counts all matches and returns the page that LIMIT asks for.
func (r *results) rank() (total int, page []hit) {
	m, best := r.matches, ranking{want: r.offset + r.count, descending: r.descending, budget: r.view.Budget()}
	best.hits = make([]hit, 0, min(best.want, fewHits))
	for ; m.Next(); total++ {
		switch id := m.ID(); {
		case r.count == 0:
		case r.sortBy != nil:
			best.offer(hit{id, r.value(&r.order)})
		case m.ByDistance:
			best.offerScore(id, -float64(total))
		default:
			best.offerScore(id, m.Score())
			if best.cut {
				total += m.SkipUpTo(best.lowestScore())
			}
		}
	}
	if r.sortBy == nil && !m.ByDistance {
		r.view.Stage("Scorer", total)
	}
	page = best.sorted()
	r.view.Stage("Sorter", len(page))
	return total, page[min(r.offset, len(page)):]
}

func (r *results) reply(total int, page []hit) {
	r.frame(total, len(page), func(i int) {
		if i%search.PrefetchBatch == 0 && r.loadsKeys() {
			r.prefetch(page[i:])
		}
		r.result(&page[i])
	})
}

// frame writes a reply around n results.
func (r *results) frame(total, n int, result func(i int)) {
	w := r.w
	r.view.Conclude()
	if w.Proto3 {
		w.Raw("%5\r\n+attributes\r\n*0\r\n+total_results\r\n")
		w.Int(int64(total))
		if r.request.Expand {
			w.Raw("+format\r\n+EXPAND\r\n+results\r\n")
		} else {
			w.Raw("+format\r\n+STRING\r\n+results\r\n")
		}
		w.Array(n)
	} else {
		w.Array(1 + n*r.parts())
		w.Int(int64(total))
	}
	for i := 0; i < n && !r.stopped(); i++ {
		result(i)
	}
	if !r.noContent {
		r.view.Stage("Loader", n)
	}
	if w.Proto3 {
		write(w, "warning", words(r.view.Warnings()))
	}
}

// stopped reports whether the reply is going to be thrown away.
func (r *results) stopped() bool { return r.view.Late() || !r.view.Fits(0) || r.w.Mark() > r.limit }

func (r *results) loadsKeys() bool {
	return !r.noContent && (r.returned == nil || r.outputs[len(r.outputs)-1].yield < 0)
}

func (r *results) prefetch(page []hit) {
	ids := make([]uint64, 0, search.PrefetchBatch)
	for _, h := range page[:min(len(page), cap(ids))] {
		ids = append(ids, h.id)
	}
	r.view.Prefetch(ids)
}

// parts is the number of things that the reply says about each document.
func (r *results) parts() (n int) {
	for _, sent := range [...]bool{true, r.scores, r.payloads, r.sortKeys, !r.noContent} {
		if sent {
			n++
		}
	}
	return n
}

// part reports whether a part is sent, and names it in RESP3.
func (r *results) part(sent bool, name string) bool {
	if sent && r.w.Proto3 {
		r.w.SimpleString(name)
	}
	return sent
}

func (r *results) result(h *hit) {
	w, m := r.w, r.matches
	m.Revisit(h.id, r.scores || r.treated())
	if w.Proto3 {
		w.Map(r.parts() + 1)
	}
	r.part(true, "id")
	w.Bulk(m.Doc().Key())
	if r.part(r.explain, "score") {
		write(w, list{m.Score(), explanation(m.Explain())})
	} else if r.part(r.scores, "score") {
		w.Double(m.Score())
	}
	if r.part(r.payloads, "payload") {
		r.bulkOrNull(m.Doc().Payload())
	}
	if r.part(r.sortKeys, "sortkey") {
		r.bulkOrNull(r.sortKey(h.key))
	}
	if r.part(!r.noContent, "extra_attributes") {
		r.content()
	}
	if r.part(w.Proto3, "values") {
		w.Array(0)
	}
}

func (r *results) bulkOrNull(b []byte) {
	if b == nil {
		r.w.Null()
	} else {
		r.w.Bulk(b)
	}
}

func (r *results) sortKey(v document.Value) []byte {
	switch {
	case r.sortBy == nil || v.Kind == document.Missing:
		return nil
	case v.Kind == document.Number:
		return document.AppendNumber([]byte("#"), v.Number, 17)
	}
	return append([]byte("$"), v.Bytes...)
}

func explanation(e searcher.Explanation) any {
	if e.Parts == nil {
		return e.Text
	}
	var parts list
	for _, p := range e.Parts {
		parts = append(parts, explanation(p))
	}
	return list{e.Text, parts}
}

func (r *results) content() {
	mark := r.w.Mark()
	r.written = 0
	for i := 0; i < len(r.outputs) && !r.stopped(); i++ {
		r.attribute(r.outputs[i].name, r.value(&r.outputs[i]))
	}
	if r.returned == nil {
		r.view.Each(r.matches.Doc(), func(name []byte, v document.Value) {
			if !slices.ContainsFunc(r.outputs, func(o output) bool { return slices.Equal(o.name, name) }) {
				r.attribute(name, v)
			}
		})
	}
	r.w.PatchMap(mark, r.written)
}

func (r *results) attribute(name []byte, v document.Value) {
	if v.Kind == document.Missing && !v.Null {
		return
	}
	if v.Kind == document.Text && r.treated() {
		v.Bytes = r.treat(name, v.Bytes)
	}
	if !r.view.Fits(len(name) + len(v.Bytes)) {
		return
	}
	r.written++
	r.w.Bulk(name)
	v.Write(r.w, r.request.Expand)
}

// treat highlights and summarizes the value of a text field.
func (r *results) treat(name, value []byte) []byte {
	tags, highlight := treatmentOf(r.highlights, name)
	summary, summarize := treatmentOf(r.summaries, name)
	f := r.schema.Field(string(name))
	if f == nil || f.Type != schema.Text || !highlight && !summarize {
		return value
	}
	b := r.view.Budget()
	forms := analysis.Analyzer{Language: r.request.Language, StopWords: r.schema.StopWords,
		Stems: !f.Is(schema.NoStem), Phonetic: f.Is(schema.Phonetic)}
	hits := forms.Hits(value, r.matches.Rarities(), b)
	defer b.Release(len(hits) * analysis.HitBytes)

	const copies = 3 // while a summary is put together
	size := copies * (len(value) + len(hits)*(len(tags.Open)+len(tags.Close)+len(summary.Separator)))
	if !b.Take(size) {
		return nil
	}
	defer b.Release(size)
	if summarize {
		return summary.Summarize(value, hits, tags)
	}
	return tags.Highlight(value, hits)
}
