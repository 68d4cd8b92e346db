package aggregatecmd

import (
	"cmp"
	"math"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/ds/vec"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/expr"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/module/search/searcher"
)

// fusedBytes is about what a document takes on its way through the rankings and the fusion.
const fusedBytes = 512

type ranked struct {
	id    uint64
	score float64
}

func byScore(a, b ranked) int { return cmp.Or(cmp.Compare(b.score, a.score), cmp.Compare(a.id, b.id)) }

// rankings are the results of the text query and of the vector query.
type rankings struct {
	sides   [fusedScore][]ranked // the text and vector rankings, best first
	details []textDetails        // indexed by text rank; nil unless the query needs details
}

// textDetails is what the text query knows about a document besides its score. What nobody has asked for is missing.
type textDetails struct{ explanation, terms expr.Value }

func (h *hybrid) needsDetails() bool { return h.format.explanations || h.plan.Terms }

// best returns the matches that are within the window, best first.
func (h *hybrid) best(b *budget.Budget, m *searcher.Matches, score func() float64) (top []ranked) {
	trimmed := false
	for m.Next() {
		next := ranked{m.ID(), score()}
		if trimmed && byScore(next, top[h.window-1]) >= 0 {
			continue
		}
		top = budget.Append(b, top, next)
		if len(top) <= h.window {
			b.Take(fusedBytes) // if the budget refuses, m.Next stops
		}
		if len(top) == 2*h.window {
			budget.SortFunc(b, top, byScore)
			top = top[:h.window]
			trimmed = true
		}
	}
	budget.SortFunc(b, top, byScore)
	return top[:min(len(top), h.window)]
}

// rank runs the two queries. What they have found when their time is over can still be fused and written.
func (h *hybrid) rank(v *search.View) (both rankings, err error) {
	field := v.Index().Schema().Field(h.field)
	if field == nil || field.Type != schema.Vector {
		return both, command.Errorf("Expected a VECTOR field `%s`", h.field)
	}
	r, err := h.vectorRequest(v, field)
	if err != nil {
		return both, err
	}
	b := v.Budget()
	text, err := v.Match(h.request)
	if err != nil {
		return both, err
	}
	both.sides[textScore] = h.best(b, text, text.Score)

	near, err := v.Match(r)
	if err != nil {
		return both, err
	}
	both.sides[vectorScore] = h.best(b, near, func() float64 {
		if i := slices.Index(near.DistanceNames, distanceName); i >= 0 {
			d, _ := near.Distance(i)
			return similarity(field.Vector.Metric, d)
		}
		return 0
	})

	if !h.format.explanations { // explanations can be slow, so keep the timeout running for them
		v.EndSearch()
	}
	if h.needsDetails() {
		both.details = h.describe(v, text, both.sides[textScore])
	}
	v.EndSearch()
	return both, b.Err()
}

// describe returns the details of some matches, until the query has to stop.
func (h *hybrid) describe(v *search.View, m *searcher.Matches, docs []ranked) (all []textDetails) {
	b := v.Budget()
	for i := 0; i < len(docs) && b.Work(m.Nodes); i++ {
		m.Revisit(docs[i].id, true)
		if v.Expired() { // the match may be incomplete
			break
		}
		var d textDetails
		if h.format.explanations {
			d.explanation = explainScore(m, b)
		}
		if h.plan.Terms {
			d.terms = termsOf(m)
		}
		b.Take(expr.Size(d.explanation, d.terms))
		all = append(all, d)
	}
	return all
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

// fusedDoc is a result of FT.HYBRID, with its scores and ranks from the text and vector queries.
type fusedDoc struct {
	ranked
	scores [scores]expr.Value
	ranks  [fusedScore]int // 1-based rank in each query; 0 if not found by it
	textDetails
}

// fuse merges the rankings, best first. LINEAR adds up a document's weighted scores. Reciprocal rank fusion adds up
// 1 / (constant + rank), so it does not matter that the scores of text and of vectors have different scales (Cormack,
// Clarke and Büttcher, "Reciprocal Rank Fusion outperforms Condorcet and individual Rank Learning Methods", 2009).
func (h *hybrid) fuse(b *budget.Budget, both rankings) []*fusedDoc {
	const docSteps = 8
	var list []*fusedDoc
	docs := map[uint64]*fusedDoc{}
	for side, ranking := range both.sides {
		for i, r := range ranking {
			b.Work(docSteps)
			d := docs[r.id]
			if d == nil {
				d = &fusedDoc{ranked: ranked{id: r.id}}
				docs[r.id] = d
				list = budget.Append(b, list, d)
			}
			d.ranks[side] = i + 1
			if h.linear {
				d.score += float64(h.weights[side] * r.score) // the conversion forbids a fused multiply-add
			} else {
				d.score += 1 / (h.constant + float64(d.ranks[side]))
			}
			d.scores[side] = expr.Number(r.score)
			d.scores[fusedScore] = expr.Number(d.score)
		}
	}
	for i, details := range both.details {
		list[i].textDetails = details // the list begins with the text ranking
	}
	budget.SortFunc(b, list, func(x, y *fusedDoc) int { return byScore(x.ranked, y.ranked) })
	return list
}

// fused is the source of a hybrid query. Steps may use __key and __score like fields.
type fused struct {
	resumable
	docs []*fusedDoc
}

// makeSource returns some documents of the rankings as a source.
type makeSource func(docs []*fusedDoc) fused

// shown returns the names of the results' properties, and a function that computes their values. The properties are the
// named scores, __key and __score if there is no LOAD, and any internal properties that the query needs.
func (h *hybrid) shown() (properties []string, values func(key string, d *fusedDoc) []expr.Value) {
	type getter func(key string, d *fusedDoc) expr.Value
	var getters []getter
	provide := func(wanted bool, name string, get getter) {
		if wanted {
			properties = append(properties, name)
			getters = append(getters, get)
		}
	}
	score := func(which int) getter { return func(_ string, d *fusedDoc) expr.Value { return d.scores[which] } }

	provide(!h.plan.Loads, schema.KeyProperty, func(key string, _ *fusedDoc) expr.Value { return expr.String(key) })
	provide(!h.plan.Loads && h.names[fusedScore] == "", scoreProperty, score(fusedScore))
	for which, name := range h.names {
		provide(name != "", name, score(which))
	}
	provide(h.plan.Terms, expr.Terms, func(_ string, d *fusedDoc) expr.Value { return d.terms })
	provide(h.format.scores, shownScore, score(fusedScore))
	provide(h.format.scores, shownExplanation, func(_ string, d *fusedDoc) expr.Value { return h.explain(d) })
	return properties, func(key string, d *fusedDoc) (shown []expr.Value) {
		for _, get := range getters {
			shown = append(shown, get(key, d))
		}
		return shown
	}
}

// localSource returns a makeSource that reads this server's keys. It expects the ids of documents in v.
func (h *hybrid) localSource(v *search.View) makeSource {
	properties, values := h.shown()
	return func(docs []*fusedDoc) fused {
		s := newKeyList(v, properties)
		for _, d := range docs {
			key := v.Index().Docs.ByID(d.id).Key()
			s.add(key, values(string(key), d))
		}
		return fused{s, docs}
	}
}

// Field implements aggregate.Source.
func (s fused) Field(name string) (known, sortable bool) {
	if name == schema.KeyProperty || name == scoreProperty {
		return true, true
	}
	return s.resumable.Field(name)
}

// Reader implements aggregate.Source.
func (s fused) Reader(path string, original bool) func(uint64) expr.Value {
	if path == scoreProperty {
		return func(doc uint64) expr.Value { return s.docs[doc].scores[fusedScore] }
	}
	return s.resumable.Reader(path, original)
}
