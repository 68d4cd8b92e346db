package aggregatecmd

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"strings"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/aggregate"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/schema"
)

// Hybrid is FT.HYBRID index SEARCH query VSIM @field vector [COMBINE …] [step…]. It
// fuses the best documents of a text query and of a vector query, and runs the steps on them.
func (f Commands) Hybrid(c *command.Ctx, profiler *search.Profiler) error {
	began := f.svc.Clock.Mono()
	ix, h, err := f.openHybrid(c, profiler)
	if err != nil {
		return err
	}
	return f.withCursors(c, h, func() error {
		return f.svc.Read(c, ix, h.request, func(v *search.View) error {
			both, err := h.rank(v)
			if err != nil {
				return err
			}
			return f.replyHybrid(c, v, h, both, h.localSource(v), began)
		})
	})
}

func (f Commands) openHybrid(c *command.Ctx, profiler *search.Profiler) (*search.Index, *hybrid, error) {
	ix, err := f.svc.Catalog.Open(c, c.Arg(1))
	if err != nil {
		return nil, nil, err
	}
	h, err := f.parseHybrid(c, profiler)
	h.index = ix
	return ix, h, err
}

// replyHybrid writes the results. With WITHCURSOR it only prepares the cursors.
func (f Commands) replyHybrid(
	c *command.Ctx, v *search.View, h *hybrid, both rankings, source makeSource, began clock.Mono,
) error {
	if h.request.Valkey {
		return h.replyForValkey(c, v, h.fuse(v.Budget(), both), source)
	}
	if h.cursor != nil {
		return h.startCursors(c, v, both, source)
	}
	p, err := h.plan.Start(source(h.fuse(v.Budget(), both)))
	if err == nil {
		err = rowWriter{c.W, v, h.format}.hybrid(p)
		profile(h.request.Profiler, p)
		c.W.Double(search.Millis(f.svc.Clock.Mono().Sub(began)))
	}
	return err
}

// hybrid writes a reply of FT.HYBRID, except for the execution time at its end.
func (r rowWriter) hybrid(p *aggregate.Pipeline) error {
	fields, more := p.Next()
	r.w.Map(4)
	r.w.SimpleString("total_results")
	r.w.Int(int64(p.Total()))
	r.w.SimpleString("results")
	mark, n := r.w.Mark(), 0
	for ; more; fields, more = p.Next() {
		if !r.fits(fields, mark) {
			return aggregate.ErrTooLarge
		}
		if r.scores {
			r.w.Map(1 + len(fields))
			r.w.SimpleString("score")
			r.score(p)
		} else {
			r.w.Map(len(fields))
		}
		r.fields(fields)
		n++
	}
	search.InsertHeader(r.w, mark, r.view.Budget(), func() { r.w.PatchArray(mark, n) })
	writeWarnings(r.w, "warnings", r.view.Warnings())
	r.w.SimpleString("execution_time")
	return p.Err()
}

// subqueries are the text query and the vector query of FT.HYBRID, in the order in which they run.
var subqueries = []search.Subquery{{Name: "SEARCH", Adjust: adjustText}, {Name: "VSIM"}}

// adjustText validates the text query of FT.HYBRID, and sets the weight of tags to 0, so that they only filter.
func adjustText(n *query.Node) error {
	switch n.Kind {
	case query.KNN, query.VectorRange:
		return command.ReplyError("Vector expressions are not allowed in FT.HYBRID SEARCH")
	case query.Tags:
		n.Weight = 0
		for _, tag := range n.Children {
			tag.Weight = 0
		}
		return nil
	}
	return adjustChildren(n, adjustText)
}

// checkFilter validates the FILTER of the vector query, which must not affect scores.
func checkFilter(n *query.Node) error {
	switch {
	case n.Kind == query.KNN || n.Kind == query.VectorRange:
		return command.ReplyError("Vector expressions are not allowed in FT.HYBRID VSIM FILTER")
	case n.Weight != 1 && !n.Expanded:
		return command.ReplyError("Weight attributes are not allowed in FT.HYBRID VSIM FILTER")
	}
	return adjustChildren(n, checkFilter)
}

func adjustChildren(n *query.Node, adjust func(*query.Node) error) error {
	for _, child := range n.Children {
		if err := adjust(child); err != nil {
			return err
		}
	}
	return nil
}

// escaped returns the name of a field as a query has to spell it.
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

// distanceName is the name under which the vector query yields its distance.
const distanceName = "__distance"

// vectorRequest writes the VSIM clause in the query language. Its values go as parameters.
func (h *hybrid) vectorRequest(v *search.View, field *schema.Field) (*search.Request, error) {
	vector := h.vector
	name, isParam := bytes.CutPrefix(vector, []byte("$"))
	if value := h.request.Params[string(name)]; isParam && value != nil {
		vector = value
	} else if isParam && len(vector) != field.Vector.Bytes() { // a raw vector may begin with '$'
		return nil, command.Errorf("Parameter not found `%s`", name)
	}

	// The filter has to be a query by itself, or else its parentheses could pair with those around it.
	r := *h.request
	r.Query = []byte(h.filter)
	root, err := r.Parse(v.Index().Schema(), v.Budget())
	if err == nil {
		err = checkFilter(root)
	}
	if err != nil {
		return nil, err
	}
	r.Params = map[string][]byte{}
	maps.Copy(r.Params, h.request.Params)
	r.Params["__vector"] = vector
	r.Params["__radius"] = fmt.Append(nil, h.radius)
	attributes := "$yield_distance_as: " + distanceName
	for _, option := range h.tuning {
		attributes += fmt.Sprintf("; $%s: $__%[1]s", option.Name)
		r.Params["__"+option.Name] = []byte(option.Value)
	}

	filter := ""
	if h.filter != "*" {
		filter = "(" + h.filter + ")"
	}
	fieldName := escaped(h.field)
	if h.ranged {
		r.Query = fmt.Appendf(nil, "@%s:[VECTOR_RANGE $__radius $__vector]=>{%s} %s", fieldName, attributes, filter)
	} else {
		k := min(h.k, h.window)
		r.Query = fmt.Appendf(nil, "%s=>[KNN %d @%s $__vector]=>{%s}", cmp.Or(filter, "*"), k, fieldName, attributes)
	}
	return &r, nil
}
