package vsetcmd

import (
	"cmp"
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/ds/hnsw"
	"sigrun/internal/ds/vec"
	"sigrun/internal/module/vectorset/filter"
	"sigrun/internal/sys/budget"
)

// simArgs are the options of VSIM.
type simArgs struct {
	scores, attributes, exact bool
	count, ef, effort         int
	epsilon                   float32
	filter                    *filter.Filter
}

func parseSim(a *command.Args, b *budget.Budget) simArgs {
	p := simArgs{count: 10, ef: 100, epsilon: 1}
	for a.More() {
		switch {
		case a.Flag("nothread"):
		case a.Flag("withscores"):
			p.scores = true
		case a.Flag("withattribs"):
			p.attributes = true
		case a.Flag("truth"):
			p.exact = true
		case a.Option("count"):
			p.count = bounded(a, 1, math.MaxInt, "ERR invalid COUNT")
		case a.Option("ef"):
			p.ef = bounded(a, 1, maxEF, errEF)
		case a.Option("filter-ef"):
			p.effort = bounded(a, 1, math.MaxInt, "ERR invalid FILTER-EF")
		case a.Option("epsilon"):
			x, ok := num.ParseFloat(a.Next())
			p.epsilon = float32(x)
			if !ok || x <= 0 {
				a.Fail(command.ReplyError("ERR invalid EPSILON"))
			}
		case a.Option("filter"):
			var near []byte
			p.filter, near = filter.Compile(a.Next(), b)
			if p.filter == nil {
				a.Fail(errorf("ERR syntax error in FILTER expression near: %s", near))
			}
		default:
			a.Fail(command.ReplyError("ERR syntax error in VSIM command"))
		}
	}
	return p
}

// query takes "ELE element" or a vector. That may be projected already.
func (w *work) query(a *command.Args) (vec.Code, error) {
	s := &w.set
	if a.Option("ele") {
		id := s.Find(a.Next())
		if id == 0 {
			return nil, command.ReplyError("ERR element not found in set")
		}
		return w.encode(w.decode(id), false)
	}
	v := w.vector(a)
	if err := a.Err(); err != nil {
		return nil, err
	}
	return w.encode(v, s.InputDim > 0 && (len(v)/4 != s.Dim || s.Dim == s.InputDim))
}

// runSim answers VSIM key vector [option…]: the most similar elements, best first.
func runSim(c *command.Ctx, w *work) error {
	if ok, err := w.read(c); !ok {
		return orEmpty(c, err)
	}
	a := c.Args(2)
	code, err := w.query(&a)
	if err != nil {
		return err
	}
	p := parseSim(&a, c.Budget())
	if err := cmp.Or(c.Budget().Err(), a.Err()); err != nil {
		return err
	}
	found, n := w.search(code, &p), 0
	for n < min(len(found), p.count) && dissimilarity(found[n].Distance()) <= p.epsilon {
		n++
	}
	w.replyMatches(c, found[:n], &p)
	return c.Budget().Err()
}

// scanPerEF is how many elements a scan measures in the time that a search needs per unit
// of EF.
const scanPerEF = 8

// search finds p.count elements if so many pass the filter, unless FILTER-EF limits it.
func (w *work) search(code vec.Code, p *simArgs) []hnsw.Match {
	g, q := &w.set.Graph, hnsw.Query{Code: code, EF: max(p.ef, p.count)}
	if filter := p.filter; filter != nil {
		q.Accept = func(id hnsw.ID) bool { return filter.Match(w.set.Attributes(id)) }
		q.Effort = g.Len() / 8
		if p.effort > 0 { // Redis counts the nodes whose links it follows
			q.Effort = min(p.effort, g.Len()) * g.Room(0)
		}
	}
	if !p.exact && q.EF < g.Len()/scanPerEF {
		if found, complete := g.Search(&w.scratch, &q); complete && len(found) >= p.count || p.effort > 0 {
			return found
		}
	}
	q.EF = p.count
	return g.Scan(&w.scratch, &q)
}

// replyMatches stops when the budget is spent.
func (w *work) replyMatches(c *command.Ctx, found []hnsw.Match, p *simArgs) {
	out := c.W
	both := p.scores && p.attributes
	switch {
	case both && !out.Proto3:
		out.Array(3 * len(found))
	case p.scores || p.attributes:
		out.Map(len(found))
	default:
		out.Array(len(found))
	}
	for _, m := range found {
		size := len(w.set.Name(m.ID()))
		if p.attributes {
			size += len(w.set.Attributes(m.ID()))
		}
		if !c.ChargeReply(size) {
			return
		}
		out.Bulk(w.set.Name(m.ID()))
		if both && out.Proto3 {
			out.Array(2)
		}
		if p.scores {
			out.Double(1 - float64(dissimilarity(m.Distance())))
		}
		if p.attributes {
			w.replyAttributes(out, m.ID())
		}
	}
}
