package searcher

import (
	"fmt"

	"sigrun/internal/module/search/query"
)

// Profile is what a part of a query has done.
type Profile struct {
	Type          string
	Label, Detail string // a further pair, unless empty
	Visits        int    // documents that it has matched
	Size          int    // of a leaf; otherwise -1
	Unary         bool
	Parts         []Profile
}

var profileTypes = [...]string{
	query.MatchNone: "ID-LIST", query.MatchAll: "WILDCARD", query.And: "INTERSECT", query.Phrase: "INTERSECT", query.Or: "UNION",
	query.Not: "NOT", query.Optional: "OPTIONAL", query.Synonyms: "UNION", query.Prefix: "PREFIX", query.Suffix: "PREFIX",
	query.Infix: "PREFIX", query.Wildcard: "WILDCARD", query.Fuzzy: "FUZZY", query.Tags: "TAG", query.Missing: "MISSING",
	query.NumericRange: "NUMERIC", query.GeoRadius: "GEO", query.GeoShape: "GEOSHAPE", query.KNN: "VECTOR", query.VectorRange: "METRIC - VECTOR DISTANCE",
}

// Profile describes the work so far.
func (m *Matches) Profile() Profile {
	p := m.root.profile()
	if m.knn.policy != "" {
		p.Label, p.Detail = "Vector search mode", m.knn.policy
	}
	return p
}

func (n *node) profile() Profile {
	if n == nil {
		return Profile{Type: "EMPTY", Size: -1}
	}
	q := n.source
	p := Profile{Type: profileTypes[q.Kind], Visits: n.visits, Size: -1}
	for _, k := range n.kids {
		p.Parts = append(p.Parts, k.profile())
	}
	switch _, either := n.set.(*union); {
	case n.term != nil:
		p.Type, p.Label, p.Detail, p.Size = "TEXT", "Term", string(n.term.text), n.size
		if n.term.tag {
			p.Type = "TAG"
		}
	case either:
		p.Type, p.Label, p.Detail = "UNION", "Query type", p.Type
		if q.Text != "" {
			p.Detail += " - " + q.Text
		}
	case q.Kind == query.NumericRange:
		p.Label, p.Detail, p.Size = "Term", fmt.Sprintf("%g - %g", q.Range.Min, q.Range.Max), n.size
	case q.Kind == query.GeoRadius:
		p.Label, p.Detail, p.Size = "Term", fmt.Sprintf("%g,%g", q.Circle.Center.Lon, q.Circle.Center.Lat), n.size
	case q.Kind == query.KNN:
		p.Unary = true
	case q.Kind == query.Not || q.Kind == query.Optional:
		p.Unary = true
		if p.Parts == nil {
			p.Parts = []Profile{(*node).profile(nil)}
		}
	}
	return p
}
