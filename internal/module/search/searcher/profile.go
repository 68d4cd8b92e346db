package searcher

import (
	"cmp"
	"fmt"

	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search/query"
)

// Profile is what an iterator has done, for FT.PROFILE.
type Profile struct {
	Type          string
	Label, Detail string // an optional extra name and value to show
	Visits        int    // documents that the iterator has matched
	Size          int    // estimated matches of a leaf; otherwise NoSize
	Unary         bool   // this type of iterator has at most one child
	Children      []Profile
}

// NoSize is the Size of a Profile that shows none.
const NoSize = -1

var emptyProfile = Profile{Type: "EMPTY", Size: NoSize}

// profileTypes are the names that Redis Search gives to its iterators.
var profileTypes = [...]string{
	query.MatchNone:    "ID-LIST",
	query.MatchAll:     "WILDCARD",
	query.And:          "INTERSECT",
	query.Phrase:       "INTERSECT",
	query.Or:           "UNION",
	query.Not:          "NOT",
	query.Optional:     "OPTIONAL",
	query.Synonyms:     "UNION",
	query.Prefix:       "PREFIX",
	query.Suffix:       "PREFIX",
	query.Infix:        "PREFIX",
	query.Wildcard:     "WILDCARD",
	query.Fuzzy:        "FUZZY",
	query.Tags:         "TAG",
	query.Missing:      "MISSING",
	query.NumericRange: "NUMERIC",
	query.GeoRadius:    "GEO",
	query.GeoShape:     "GEOSHAPE",
	query.KNN:          "VECTOR",
	query.VectorRange:  "METRIC - VECTOR DISTANCE",
}

// Profile describes the work so far.
func (m *Matches) Profile() Profile {
	p := m.root.profile(m.options.Memory)
	if m.knn.policy != "" {
		p.Label, p.Detail = "Vector search mode", m.knn.policy
	}
	return p
}

func (n *node) profile(b *budget.Budget) Profile {
	const nodeSteps = 32
	if n == nil || !b.Work(nodeSteps) {
		return emptyProfile
	}
	q := n.source
	p := Profile{Type: profileTypes[q.Kind], Visits: cmp.Or(n.listed, n.visits), Size: NoSize}
	for _, child := range n.children {
		p.Children = budget.Append(b, p.Children, child.profile(b))
	}
	leaf := func(term string) {
		p.Label, p.Detail = "Term", term
		p.Size = n.size
	}

	switch {
	case n.term != nil:
		leaf(string(n.term.text))
		p.Type = "TEXT"
		if n.term.tag {
			p.Type = "TAG"
		}
	case n.isDisjunction():
		p.Label, p.Detail = "Query type", p.Type
		p.Type = "UNION"
		if q.Text != "" {
			p.Detail += " - " + q.Text
		}
	case q.Kind == query.NumericRange:
		leaf(fmt.Sprintf("%g - %g", q.Range.Min, q.Range.Max))
	case q.Kind == query.GeoRadius:
		leaf(fmt.Sprintf("%g,%g", q.Circle.Center.Lon, q.Circle.Center.Lat))
	case q.Kind == query.KNN:
		p.Unary = true
	case q.Kind == query.Not || q.Kind == query.Optional:
		p.Unary = true
		if p.Children == nil {
			p.Children = []Profile{emptyProfile}
		}
	}
	return p
}
