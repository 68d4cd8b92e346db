package searchcmd

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/ds/vec"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/aggregate"
	"sigrun/internal/module/search/expr"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/module/search/searcher"
)

// runHybrid answers FT.HYBRID index SEARCH query VSIM @field vector [COMBINE …] [step…]. It
// fuses the best documents of a text query and of a vector query, and runs the steps on them.
func (f aggregator) runHybrid(c *command.Ctx) error {
	began := f.svc.Clock.Mono()
	ix, h, err := f.openHybrid(c)
	if err != nil {
		return err
	}
	return f.svc.Read(c, ix, h.request, func(v *search.View) error {
		rankings, err := h.rank(ix, v)
		if err != nil {
			return err
		}
		return f.replyHybrid(c, v, h, h.source(ix, v, h.fuse(rankings)), began)
	})
}

func (f aggregator) openHybrid(c *command.Ctx) (ix *search.Index, h *hybrid, err error) {
	if ix, err = f.svc.Open(c, c.Arg(1)); err == nil {
		h, err = f.parseHybrid(c)
	}
	return ix, h, err
}

func (f aggregator) replyHybrid(c *command.Ctx, v *search.View, h *hybrid, source fused, began int64) error {
	p, err := h.plan.Start(source)
	if err == nil {
		err = replier{c.W, v, h.request.Expand}.hybrid(p, len(source.docs))
		c.W.Double(float64(f.svc.Clock.Mono()-began) / 1e6)
	}
	return err
}

// hybrid writes a reply of FT.HYBRID, but for the milliseconds at its end.
func (r replier) hybrid(p *aggregate.Pipeline, total int) error {
	fields, more := p.Next()
	if p.Grouped() {
		total = p.TakeTotal()
	}
	r.w.Map(4)
	r.w.SimpleString("total_results")
	r.w.Int(int64(total))
	r.w.SimpleString("results")
	mark, n := r.w.Mark(), 0
	for ; more; fields, more = p.Next() {
		if !r.fits(fields, mark) {
			return aggregate.ErrTooLarge
		}
		r.fields(fields)
		n++
	}
	r.w.PatchArray(mark, n)
	r.warnings("warnings")
	r.w.SimpleString("execution_time")
	return p.Err()
}

func escaped(name string) string {
	var b strings.Builder
	for _, c := range []byte(name) {
		if strings.IndexByte(" \t!\"#$%&'()*+,-./:;<=>?@[\\]^`{|}~", c) >= 0 {
			b.WriteByte('\\')
		}
		b.WriteByte(c)
	}
	return b.String()
}

// vectorRequest writes the VSIM clause in the query language. Its values go as parameters.
func (h *hybrid) vectorRequest(field *schema.Field) (*search.Request, error) {
	r, vector := *h.request, h.vector
	if name, ok := bytes.CutPrefix(vector, []byte("$")); ok && r.Params[string(name)] != nil {
		vector = r.Params[string(name)]
	} else if ok && len(vector) != field.Vector.Bytes() {
		return nil, command.Errorf("No such parameter `%s`", name)
	}
	r.Params = map[string][]byte{}
	maps.Copy(r.Params, h.request.Params)
	r.Params["__vector"], r.Params["__radius"] = vector, fmt.Append(nil, h.radius)
	attributes := "$yield_distance_as: __distance"
	for _, t := range h.tuning {
		attributes += fmt.Sprintf("; $%s: $__%[1]s", t[0])
		r.Params["__"+t[0]] = []byte(t[1])
	}
	filter := ""
	if h.filter != "*" {
		filter = "(" + h.filter + ")"
	}
	if h.ranged {
		r.Query = fmt.Appendf(nil, "@%s:[VECTOR_RANGE $__radius $__vector]=>{%s} %s", escaped(h.field), attributes, filter)
	} else {
		r.Query = fmt.Appendf(nil, "%s=>[KNN %d @%s $__vector]=>{%s}", cmp.Or(filter, "*"), min(h.k, h.window), escaped(h.field), attributes)
	}
	return &r, nil
}

// fusedBytes is about what a document takes on its way through the rankings and the fusion.
const fusedBytes = 512

type ranked struct {
	id    uint64
	score float64
}

func byScore(a, b ranked) int { return cmp.Or(cmp.Compare(b.score, a.score), cmp.Compare(a.id, b.id)) }

// best returns the matches of a query that are within the window, best first.
func (h *hybrid) best(v *search.View, r *search.Request, score func(*searcher.Matches) float64) (top []ranked, err error) {
	m, err := v.Match(r)
	for trimmed := false; err == nil && m.Next(); {
		if next := (ranked{m.Doc().ID(), score(m)}); !trimmed || byScore(next, top[h.window-1]) < 0 {
			top = append(top, next)
			if !trimmed && len(top) <= h.window {
				v.Budget().Take(fusedBytes) // a refusal ends the matches
			}
		}
		if len(top) == 2*h.window {
			slices.SortFunc(top, byScore)
			top, trimmed = top[:h.window], true
		}
	}
	slices.SortFunc(top, byScore)
	return top[:min(len(top), h.window)], err
}

// rank runs the two queries.
func (h *hybrid) rank(ix *search.Index, v *search.View) (rankings [fusedScore][]ranked, err error) {
	field := ix.Schema().Field(h.field)
	if field == nil || field.Type != schema.Vector {
		return rankings, command.Errorf("Expected a VECTOR field `%s`", h.field)
	}
	r, err := h.vectorRequest(field)
	if err != nil {
		return rankings, err
	}
	if rankings[textScore], err = h.best(v, h.request, (*searcher.Matches).Score); err != nil {
		return rankings, err
	}
	rankings[vectorScore], err = h.best(v, r, func(m *searcher.Matches) float64 {
		if i := slices.Index(m.Yields, "__distance"); i >= 0 {
			d, _ := m.Distance(i)
			return similarity(field.Vector.Metric, d)
		}
		return 0
	})
	return rankings, err
}

// similarity is 1 for equal vectors of length 1, and falls towards 0.
func similarity(metric vec.Metric, distance float64) float64 {
	switch {
	case math.IsNaN(distance):
		return 0
	case metric == vec.L2:
		return 1 / (1 + distance)
	}
	return 1 - distance/2
}

// fusedDoc has the scores of the queries that found it.
type fusedDoc struct {
	ranked
	scores [scores]expr.Value
}

// fuse merges the rankings, by a weighted sum or by reciprocal rank fusion (Cormack, Clarke
// and Büttcher, 2009).
func (h *hybrid) fuse(rankings [fusedScore][]ranked) []*fusedDoc {
	docs := map[uint64]*fusedDoc{}
	for side, ranking := range rankings {
		for i, r := range ranking {
			d := cmp.Or(docs[r.id], &fusedDoc{ranked: ranked{id: r.id}})
			docs[r.id] = d
			if h.linear {
				d.score += h.weights[side] * r.score
			} else {
				d.score += 1 / (h.constant + float64(i+1))
			}
			d.scores[side], d.scores[fusedScore] = expr.Number(r.score), expr.Number(d.score)
		}
	}
	return slices.SortedFunc(maps.Values(docs), func(a, b *fusedDoc) int { return byScore(a.ranked, b.ranked) })
}

// fused is the source of a hybrid query. Steps may use __key and __score like fields.
type fused struct {
	aggregate.Source
	docs []*fusedDoc
}

// shown returns the properties of the results: the scores that have a name, and without a LOAD
// __key and __score too.
func (h *hybrid) shown() (properties []string, values func(key string, d *fusedDoc) []expr.Value) {
	names := append([]string{""}, h.names[:]...)
	if !h.plan.Loads {
		names[0], names[1+fusedScore] = keyName, cmp.Or(h.names[fusedScore], scoreName)
	}
	properties = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "" })
	return properties, func(key string, d *fusedDoc) (shown []expr.Value) {
		for i, value := range append([]expr.Value{expr.String(key)}, d.scores[:]...) {
			if names[i] != "" {
				shown = append(shown, value)
			}
		}
		return shown
	}
}

func (h *hybrid) source(ix *search.Index, v *search.View, docs []*fusedDoc) fused {
	properties, values := h.shown()
	s := newListed(ix, v, properties)
	for _, d := range docs {
		key := ix.Doc(d.id).Key()
		s.add(key, values(string(key), d))
	}
	return fused{s, docs}
}

// Field implements aggregate.Source.
func (s fused) Field(name string) (known, sortable bool) {
	if name == keyName || name == scoreName {
		return true, true
	}
	return s.Source.Field(name)
}

// Reader implements aggregate.Source.
func (s fused) Reader(path string, original bool) func(uint64) expr.Value {
	if path == scoreName {
		return func(doc uint64) expr.Value { return s.docs[doc].scores[fusedScore] }
	}
	return s.Source.Reader(path, original)
}
