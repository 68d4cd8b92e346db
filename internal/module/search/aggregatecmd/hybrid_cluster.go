package aggregatecmd

import (
	"cmp"

	"sigrun/internal/command"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/expr"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/net/client"
)

// Positions in a row of HybridPart, after the document's text score and vector score.
const (
	atKey = fusedScore + iota
	atExplanation
	atTerms
)

// hybridProperties are what a cluster shard says about each document in one of its two rankings.
var hybridProperties = []string{
	textScore: "text", vectorScore: "vector", atKey: schema.KeyProperty, atExplanation: "explanation", atTerms: "terms",
}

// HybridPart runs one cluster shard's part of FT.HYBRID. It replies with a table of the documents in its text and
// vector rankings.
func (f Commands) HybridPart(c *command.Ctx, profiler *search.Profiler) error {
	ix, h, err := f.openHybrid(c, profiler)
	if err != nil {
		return err
	}
	return f.svc.ReadPart(c, ix, h.request, func(v *search.View) error {
		if needed := v.NeedScores(); needed != nil {
			_, err := v.Match(h.request) // this gathers the statistics
			return cmp.Or(err, needed)
		}
		rankings, err := h.rank(v)
		if err != nil {
			return err
		}
		docs := h.fuse(v.Budget(), rankings)
		// Send the rows in id order, so that the merging node breaks ties as this node would.
		budget.SortFunc(v.Budget(), docs, func(a, b *fusedDoc) int { return cmp.Compare(a.id, b.id) })

		out, err := newTableWriter(rowWriter{w: c.W, view: v}, &h.plan, h.localSource(v)(docs), hybridProperties)
		if err != nil {
			return err
		}
		for i, d := range docs {
			key := expr.String(string(v.Index().Docs.ByID(d.id).Key()))
			if !out.send(uint64(i), d.scores[textScore], d.scores[vectorScore], key, d.explanation, d.terms) {
				break
			}
		}
		return out.finish()
	})
}

// MergeHybrid combines the cluster shards' parts of FT.HYBRID. It merges the text rankings and the vector rankings
// before it fuses the two, because ranks from different shards are not comparable.
func (f Commands) MergeHybrid(c *command.Ctx, parts []client.Reply) error {
	began := f.svc.Clock.Mono()
	ix, h, err := f.openHybrid(c, nil)
	if err != nil {
		return err
	}
	merge := func(v *search.View, tables []client.Reply) error {
		s, err := receive(v, tables)
		if err != nil || s.sent != len(hybridProperties) {
			return cmp.Or[error](err, errBadTable)
		}
		v.EndSearch()
		return f.replyHybrid(c, v, h, h.mergeRankings(s), h.receivedSource(s), began)
	}
	return f.withCursors(c, h, func() error { return f.svc.Merge(c, ix, h.request, parts, merge) })
}

// mergeRankings returns rankings whose ids are the numbers of rows.
func (h *hybrid) mergeRankings(s *tableSource) (both rankings) {
	nearest := h.window
	if !h.ranged {
		nearest = min(h.k, h.window)
	}
	both.sides[textScore] = s.rank(textScore, 1, h.window)
	both.sides[vectorScore] = s.rank(vectorScore, 1, nearest)
	if h.needsDetails() {
		for _, r := range both.sides[textScore] {
			row := s.row(s.rows[r.id])
			both.details = append(both.details, textDetails{row[atExplanation], row[atTerms]})
		}
	}
	return both
}

// receivedSource returns a makeSource that reads the rows sent by the cluster shards. It expects the ids of
// mergeRankings, which are row numbers.
func (h *hybrid) receivedSource(all *tableSource) makeSource {
	properties, values := h.shown()
	return func(docs []*fusedDoc) fused {
		s := &tableSource{
			keyList: newKeyList(all.view, properties),
			columns: all.columns,
			sent:    all.sent,
			cells:   make([]expr.Value, len(all.cells)),
		}
		s.bytes = all.bytes // a row keeps its whole table alive
		for _, d := range docs {
			s.rows = append(s.rows, all.rows[d.id])
		}
		s.shown = func(doc uint64) []expr.Value { return values(s.row(s.rows[doc])[atKey].Text(), docs[doc]) }
		return fused{s, docs}
	}
}
