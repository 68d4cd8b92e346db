package aggregatecmd

import (
	"cmp"
	"math"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/aggregate"
	"sigrun/internal/module/search/expr"
	"sigrun/internal/net/client"
)

// For FT.AGGREGATE, each cluster shard sends its groups, or else the fields that the steps read, and the client's node
// does the rest. So all reducers stay exact, and a cursor needs no other node.

// Positions in the atExtra list of a cluster shard's FT.AGGREGATE table.
const (
	atExtraK       = iota // K of a KNN query, or search.NotKNN
	atExtraDropped        // the documents that count towards the total but are not sent
)

// AggregatePart runs one cluster shard's part of FT.AGGREGATE, and replies with a table of rows (see table.go). For a
// KNN query, the last property of a row is its distance.
func (f Commands) AggregatePart(c *command.Ctx, profiler *search.Profiler) error {
	ix, q, err := f.parseAggregate(c, profiler)
	if err != nil {
		return err
	}
	return f.svc.ReadPart(c, ix, q.request, func(v *search.View) error {
		m, err := v.Match(q.request)
		if err == nil && q.needsScores() {
			err = v.NeedScores()
		}
		if err != nil {
			return err
		}
		found := q.source(v, m)
		names := found.properties
		if m.ByDistance {
			names = append(slices.Clip(names), "")
		} else if head, _ := q.plan.Split(); head != nil {
			return sendGroups(c, head, found, profiler)
		}
		out, err := newTableWriter(rowWriter{w: c.W, view: v}, &q.plan, found, names)
		if err != nil {
			return err
		}
		return q.send(out, found, make([]expr.Value, len(names)))
	})
}

// sendGroups runs the head of a split plan, and writes its groups as a table that has only properties.
func sendGroups(c *command.Ctx, head *aggregate.Plan, found *matchSource, profiler *search.Profiler) error {
	p, err := head.Start(found)
	if err != nil {
		return err
	}
	out := tableWriter{view: found.view, w: c.W}
	out.begin(p.Columns())
	p.Rows(func(values []expr.Value) bool { return out.send(0, values...) })
	profile(profiler, p)
	return cmp.Or(p.Err(), out.finish(search.NotKNN, 0))
}

// send writes a row for each match that can reach the result. values is scratch space for its properties.
func (q *aggregation) send(out *tableWriter, found *matchSource, values []expr.Value) error {
	m := found.matches
	send := func() bool {
		clear(values)
		found.describe(values)
		if m.ByDistance {
			values[len(values)-1] = expr.Number(m.KNNDistance())
		}
		return out.send(m.Doc().ID(), values...)
	}
	if m.ByDistance {
		for m.Next() && send() {
		}
		return out.finish(m.K(), 0)
	}
	docs, dropped, limited, err := q.plan.Candidates(found)
	if err != nil {
		return err
	}
	for more := !limited; more; clear(values) {
		doc, ok := found.Next(values)
		more = ok && out.send(doc, values...)
	}
	found.view.EndSearch()
	for _, doc := range docs {
		m.Revisit(doc, q.needsScores() || q.plan.Terms)
		if !send() {
			break
		}
	}
	return out.finish(search.NotKNN, dropped)
}

// MergeAggregate runs the plan on the rows of all cluster shards. If they have sent groups, only the tail of the plan
// is left to run. Plan.Split makes the same decision on every node.
func (f Commands) MergeAggregate(c *command.Ctx, parts []client.Reply) error {
	ix, q, err := f.parseAggregate(c, nil)
	if err != nil {
		return err
	}
	merge := func(v *search.View, tables []client.Reply) error {
		source, err := receive(v, tables)
		if err != nil {
			return err
		}
		plan := &q.plan
		if k := int(tables[0].At(atExtra).At(atExtraK).Int()); k >= 0 && source.sent > 0 {
			source.keepNearest(k)
		} else if _, tail := q.plan.Split(); tail != nil {
			plan = tail
		}
		p, err := plan.Start(source)
		if err != nil {
			return err
		}
		for _, t := range tables {
			p.AddDropped(int(t.At(atExtra).At(atExtraDropped).Int()))
		}
		if k := q.cursor; k != nil {
			k.source = source
			k.pipeline = p
			return k.read(c, v)
		}
		_, err = rowWriter{c.W, v, q.format}.chunk(p, math.MaxInt)
		return err
	}
	return f.withCursor(c, q.cursor, func() error { return f.svc.Merge(c, ix, q.request, parts, merge) })
}

// rank returns the n rows with the highest factor * property. It skips rows in which the property is not a number.
func (s *tableSource) rank(property int, factor float64, n int) (top []ranked) {
	for i, row := range s.rows {
		if x, ok := s.row(row)[property].Float(); ok && s.Budget().Work(len(s.cells)) {
			top = append(top, ranked{uint64(i), factor * x})
		}
	}
	budget.SortFunc(s.Budget(), top, byScore)
	return top[:min(len(top), n)]
}

// keepNearest keeps the k rows with the least distance, and drops that property.
func (s *tableSource) keepNearest(k int) {
	var rows []string
	for _, r := range s.rank(s.sent-1, -1, k) {
		rows = append(rows, s.rows[r.id])
	}
	s.rows = rows
	s.properties = s.properties[:s.sent-1]
}
