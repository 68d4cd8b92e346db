package searchcmd

import (
	"cmp"
	"math"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/command/gather"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/aggregate"
	"sigrun/internal/module/search/expr"
	"sigrun/internal/net/client"
)

// AggregateRules says how the family's queries work across the shards of a cluster. Each shard sends its
// groups, or else the fields that the steps read, and the client's node does the rest. So all
// reducers stay exact, and a cursor needs no other node.
func AggregateRules(s *search.Service) map[string]gather.Rule {
	f := aggregator{s}
	return map[string]gather.Rule{
		"ft.aggregate": {Part: f.aggregatePart, Merge: f.mergeAggregate},
		"ft.hybrid":    {Part: f.hybridPart, Merge: f.mergeHybrid},
	}
}

// aggregatePart writes a table, with K or -1 and the number of dropped documents. The last
// property of a KNN query is its distance.
func (f aggregator) aggregatePart(c *command.Ctx) error {
	ix, q, err := f.openAggregate(c)
	if err != nil {
		return err
	}
	return f.svc.ReadPart(c, ix, q.request, func(v *search.View) error {
		m, err := v.Match(q.request)
		if err == nil && q.scores {
			err = v.NeedScores()
		}
		if err != nil {
			return err
		}
		found := newMatched(ix, v, m, q.scores, q.plan.Terms)
		names := found.properties
		if m.ByDistance {
			names = append(slices.Clip(names), "")
		} else if head, _ := q.plan.Split(); head != nil {
			return sendGroups(c, head, found)
		}
		out, err := newSender(replier{w: c.W, view: v}, &q.plan, found, names)
		if err != nil {
			return err
		}
		return q.send(out, found, make([]expr.Value, len(names)))
	})
}

func sendGroups(c *command.Ctx, head *aggregate.Plan, found *matched) error {
	p, err := head.Start(found)
	if err != nil {
		return err
	}
	out := sender{view: found.view, w: c.W}
	out.begin(p.Columns())
	p.Rows(func(values []expr.Value) bool { return out.send(0, values...) })
	return cmp.Or(p.Err(), out.finish(-1, 0))
}

func (q *aggregation) send(out *sender, found *matched, values []expr.Value) error {
	m := found.matches
	send := func() bool {
		clear(values)
		found.describe(values)
		if m.ByDistance {
			values[len(values)-1] = expr.Number(m.Remoteness())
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
	for !limited && m.Next() && send() {
	}
	found.view.Conclude()
	for _, doc := range docs {
		m.Revisit(doc, found.scores || found.terms)
		if !send() {
			break
		}
	}
	return out.finish(-1, dropped)
}

func (f aggregator) mergeAggregate(c *command.Ctx, parts []client.Reply) error {
	ix, q, err := f.openAggregate(c)
	if err != nil {
		return err
	}
	merge := func(v *search.View, tables []client.Reply) error {
		source, err := receive(ix, v, tables)
		if err != nil {
			return err
		}
		plan := &q.plan
		if k := int(tables[0].At(atExtra).At(0).Int()); k >= 0 && source.sent > 0 {
			source.keepNearest(k)
		} else if _, tail := q.plan.Split(); tail != nil {
			plan = tail
		}
		p, err := plan.Start(source)
		if err != nil {
			return err
		}
		for _, t := range tables {
			p.AddDropped(int(t.At(atExtra).At(1).Int()))
		}
		if k := q.cursor; k != nil {
			k.source, k.pipeline = source, p
			return k.read(c, v)
		}
		_, err = replier{c.W, v, q.request.Expand}.chunk(p, math.MaxInt)
		return err
	}
	return f.withCursor(c, q.cursor, func() error { return f.svc.Merge(c, ix, q.request, parts, merge) })
}

// rank returns the n rows with the highest multiple of a property, among those that have it.
func (s *received) rank(property int, factor float64, n int) (top []ranked) {
	for i, row := range s.rows {
		if x, ok := s.row(row)[property].Float(); ok {
			top = append(top, ranked{uint64(i), factor * x})
		}
	}
	slices.SortFunc(top, byScore)
	return top[:min(len(top), n)]
}

func (s *received) keepNearest(k int) {
	var rows []string
	for _, r := range s.rank(s.sent-1, -1, k) {
		rows = append(rows, s.rows[r.id])
	}
	s.rows, s.properties = rows, s.properties[:s.sent-1]
}

// hybridProperties are what a shard says about each document in one of its two rankings.
var hybridProperties = []string{textScore: "text", vectorScore: "vector", atKey: keyName}

const atKey = fusedScore

func (f aggregator) hybridPart(c *command.Ctx) error {
	ix, h, err := f.openHybrid(c)
	if err != nil {
		return err
	}
	return f.svc.ReadPart(c, ix, h.request, func(v *search.View) error {
		if needed := v.NeedScores(); needed != nil {
			_, err := v.Match(h.request)
			return cmp.Or(err, needed)
		}
		rankings, err := h.rank(ix, v)
		if err != nil {
			return err
		}
		docs := h.fuse(rankings)
		slices.SortFunc(docs, func(a, b *fusedDoc) int { return cmp.Compare(a.id, b.id) }) // ties keep their order
		out, err := newSender(replier{w: c.W, view: v}, &h.plan, h.source(ix, v, docs), hybridProperties)
		if err != nil {
			return err
		}
		for i, d := range docs {
			if !out.send(uint64(i), d.scores[textScore], d.scores[vectorScore], expr.String(string(ix.Doc(d.id).Key()))) {
				break
			}
		}
		return out.finish()
	})
}

// mergeHybrid merges each of the two rankings before it fuses them.
func (f aggregator) mergeHybrid(c *command.Ctx, parts []client.Reply) error {
	began := f.svc.Clock.Mono()
	ix, h, err := f.openHybrid(c)
	if err != nil {
		return err
	}
	return f.svc.Merge(c, ix, h.request, parts, func(v *search.View, tables []client.Reply) error {
		s, err := receive(ix, v, tables)
		if err != nil || s.sent != len(hybridProperties) {
			return cmp.Or[error](err, errBadTable)
		}
		nearest := h.window
		if !h.ranged {
			nearest = min(h.k, h.window)
		}
		docs := h.fuse([...][]ranked{s.rank(textScore, 1, h.window), s.rank(vectorScore, 1, nearest)})
		rows := make([]string, len(docs))
		for i, d := range docs {
			rows[i] = s.rows[d.id]
		}
		names, show := h.shown()
		s.rows, s.properties = rows, names
		s.shown = func(doc uint64) []expr.Value { return show(s.row(rows[doc])[atKey].Text(), docs[doc]) }
		return f.replyHybrid(c, v, h, fused{s, docs}, began)
	})
}
