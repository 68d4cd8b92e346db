package vsetcmd

import (
	"cmp"
	"math"

	"sigrun/internal/command"
	"sigrun/internal/ds/hnsw"
	"sigrun/internal/ds/vec"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/vectorset/filter"
)

// The defaults of VSIM.
const (
	defaultCount    = 10
	defaultSearchEF = 100
)

// simOptions are the options of VSIM.
type simOptions struct {
	withScores     bool
	withAttributes bool
	exact          bool // TRUTH
	count, ef      int
	epsilon        float32 // the greatest dissimilarity in the reply
	filter         *filter.Filter
	filterEF       int // 0 if not given
}

// parseSimOptions parses the options of VSIM, and records any error in a. The filter is charged to b.
func parseSimOptions(a *command.Args, b *budget.Budget) simOptions {
	const errEpsilon = command.ReplyError("ERR invalid EPSILON")
	o := simOptions{count: defaultCount, ef: defaultSearchEF, epsilon: 1}
	for a.More() {
		switch {
		case a.Flag("nothread"): // asks Redis not to use a thread
		case a.Flag("withscores"):
			o.withScores = true
		case a.Flag("withattribs"):
			o.withAttributes = true
		case a.Flag("truth"):
			o.exact = true
		case a.Option("count"):
			o.count = int(a.IntIn(1, math.MaxInt, "ERR invalid COUNT"))
		case a.Option("ef"):
			o.ef = int(a.IntIn(1, maxEF, errEF))
		case a.Option("filter-ef"):
			o.filterEF = int(a.IntIn(1, math.MaxInt, "ERR invalid FILTER-EF"))
		case a.Option("epsilon"):
			epsilon := a.FloatOr(errEpsilon)
			if epsilon <= 0 {
				a.Fail(errEpsilon)
			}
			o.epsilon = float32(epsilon)
		case a.Option("filter"):
			var near []byte
			o.filter, near = filter.Compile(a.Next(), b)
			if o.filter == nil {
				a.Failf("ERR syntax error in FILTER expression near: %s", near)
			}
		default:
			a.Fail(command.ReplyError("ERR syntax error in VSIM command"))
		}
	}
	return o
}

// parseQuery takes "ELE element" or a vector, and returns its code.
func (w *workspace) parseQuery(a *command.Args) (vec.Code, error) {
	s := &w.set
	if a.Option("ele") {
		id := s.Find(a.Next())
		if id == 0 {
			return nil, command.ReplyError("ERR element not found in set")
		}
		return w.encode(w.decode(id))
	}

	v := w.parseVector(a)
	if err := a.Err(); err != nil {
		return nil, err
	}
	// A client may send a vector that is projected already, such as one from VEMB. Only the dimension shows that.
	alreadyProjected := v.dim() == s.Dim && s.Dim != s.InputDim
	if s.Projects() && !alreadyProjected {
		return w.encodeProjection(v)
	}
	return w.encode(v)
}

// runSim answers VSIM key vector [option ...] with the most similar elements, best first.
func runSim(c *command.Ctx, w *workspace) error {
	if found, err := w.read(c); !found {
		return orEmpty(c, err)
	}
	a := c.Args(2)
	code, err := w.parseQuery(&a)
	if err != nil {
		return err
	}
	o := parseSimOptions(&a, c.Budget())
	if err := cmp.Or(c.Budget().Err(), a.Err()); err != nil { // a refused filter looks like a syntax error
		return err
	}

	matches := w.search(code, &o)
	n := 0
	for n < min(len(matches), o.count) && dissimilarity(matches[n].Distance()) <= o.epsilon {
		n++
	}
	w.writeMatches(c, matches[:n], &o)
	return c.Budget().Err()
}

// scanSpeedup is about how many elements a scan measures in the time that a search of the graph needs for one.
const scanSpeedup = 8

// search returns the nearest elements that pass the filter, nearest first. It finds at least o.count of them if there
// are so many, unless FILTER-EF limits its work.
//
// It searches the graph if that promises to be faster than a scan of all elements. If too few pass the filter, the
// search gives up when it has cost as much as a scan would, and the scan follows.
func (w *workspace) search(code vec.Code, o *simOptions) []hnsw.Match {
	g := &w.set.Graph
	scanCost := g.Len() / scanSpeedup
	q := hnsw.Query{Code: code, EF: max(o.ef, o.count)}
	if f := o.filter; f != nil {
		q.Accept = func(id hnsw.ID) bool { return f.Match(w.set.Attributes(id)) }
		q.Effort = scanCost
		if o.filterEF > 0 { // Redis counts the nodes whose links it follows, and Effort those that it sees
			q.Effort = min(o.filterEF, g.Len()) * g.MaxLinks(0)
		}
	}

	if !o.exact && q.EF < scanCost {
		matches, complete := g.Search(&w.scratch, &q)
		enough := complete && len(matches) >= o.count
		if enough || o.filterEF > 0 {
			return matches
		}
	}
	q.EF = o.count
	return g.Scan(&w.scratch, &q)
}

// writeMatches writes an array of names, or a map from the names to their scores or attributes. With both, each value
// is a pair in RESP3, and RESP2 gets a flat array of triples.
func (w *workspace) writeMatches(c *command.Ctx, matches []hnsw.Match, o *simOptions) {
	out := c.W
	both := o.withScores && o.withAttributes
	switch {
	case both && !out.Proto3:
		out.Array(3 * len(matches))
	case o.withScores || o.withAttributes:
		out.Map(len(matches))
	default:
		out.Array(len(matches))
	}

	for _, m := range matches {
		out.Bulk(w.set.Name(m.ID()))
		if both && out.Proto3 {
			out.Array(2)
		}
		if o.withScores {
			out.Double(1 - float64(dissimilarity(m.Distance())))
		}
		if o.withAttributes {
			w.writeAttributes(out, m.ID())
		}
	}
}
