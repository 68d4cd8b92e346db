package searcher

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"strings"

	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/knn"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/schema"
)

// A vector clause cannot be searched lazily in the order of ids, as other clauses are. So the planner runs the whole
// vector search (package knn) while it plans, and puts a sorted list of the hits into the tree. A range clause may then
// stand anywhere in a query. A KNN clause is always the root, and the rest of the query is its filter.

// vectorSearch is a KNN or range clause with its options.
type vectorSearch struct {
	knn.Query
	field   *schema.Field
	vectors *knn.Index
	policy  string // HYBRID_POLICY in upper case
	filter  *node  // nil if all documents count
}

// The values of HYBRID_POLICY. The first asks for pre-filtering, and the second for filtering in the graph.
const (
	policyAdHoc   = "ADHOC_BF"
	policyBatches = "BATCHES"
)

// vectorSearch checks a vector clause. It returns nil if that is invalid or names no vector field.
func (p *planner) vectorSearch(q *query.Node) *vectorSearch {
	f, v := p.field(q, schema.Vector), q.Vector
	if f == nil {
		return nil
	}
	s := &vectorSearch{field: f, vectors: p.Index.Fields[f.Number].Vectors}
	s.Query = knn.Query{
		Vector:   v.Blob,
		K:        v.K,
		EF:       f.Vector.EFRuntime,
		Range:    q.Kind == query.VectorRange,
		Radius:   v.Radius,
		Epsilon:  f.Vector.Epsilon,
		Stop:     p.stopped,
		Original: func(id uint64) []byte { return p.Keyspace.Vectors(p.Index.Docs.ByID(id), f) },
		Prefetch: func(hits []knn.Hit) { p.Keyspace.PrefetchVectors(hits, f) },
		Budget:   p.Memory,
		LastDoc:  p.Index.Stats.LastID,
		Retired:  s.retired(p.Options),
	}
	problem := s.setOptions(v.Options, len(q.Children) > 0)

	const badQuery = "Error parsing vector similarity query: "
	switch {
	case len(v.Blob) != f.Vector.Bytes():
		p.failf(badQuery+"query vector blob size (%d) does not match index's expected size (%d).",
			len(v.Blob), f.Vector.Bytes())
	case v.Radius < 0:
		p.failf(badQuery+"negative radius (%.6g) given in a range query", v.Radius)
	case problem != "":
		p.failf("Error parsing vector similarity parameters: %s", problem)
	case v.DistanceName != "" && p.schema.Field(v.DistanceName) != nil:
		p.failf("Property `%s` already exists in schema", v.DistanceName)
	case slices.Contains(p.out.DistanceNames, v.DistanceName):
		p.failf("Property `%s` specified more than once", v.DistanceName)
	case s.Range || p.Memory.Take(min(s.K, s.vectors.Len())*hitBytes):
		p.out.Expensive = true
		return s
	}
	return nil
}

// retired yields the documents that pass the filter of s, but were changed or deleted after the snapshot. It supplies
// knn.Query.Retired.
func (s *vectorSearch) retired(o *Options) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for d := range o.Index.Retired {
			id := d.ID()
			counts := o.Time.Work(8) && d.Handle(s.field) != 0 && o.visible(id)
			if counts && (s.filter == nil || s.filter.has(id)) && !yield(id) {
				return
			}
		}
	}
}

// setOptions returns what is wrong with the options, if anything.
func (s *vectorSearch) setOptions(options []query.Attribute, filtered bool) (why string) {
	var seen []string
	for _, o := range options {
		name := strings.ToUpper(o.Name)
		if slices.Contains(seen, name) {
			return "Parameter was specified twice"
		}
		seen = append(seen, name)
		if why := s.setOption(name, o.Value); why != "" {
			return why
		}
	}
	switch batched := slices.Contains(seen, "BATCH_SIZE"); {
	case !filtered && (batched || s.policy != ""):
		return "hybrid query attributes were sent for a non-hybrid query"
	case s.policy == policyAdHoc && batched:
		return "'batch size' is irrelevant for 'ADHOC_BF' policy"
	case s.policy == policyAdHoc && slices.Contains(seen, "EF_RUNTIME"):
		return "'EF_RUNTIME' is irrelevant for 'ADHOC_BF' policy"
	}
	return ""
}

// setOption applies one option, whose name is in upper case, or returns what is wrong with it. BATCH_SIZE is checked,
// but has no effect.
func (s *vectorSearch) setOption(name, value string) (why string) {
	x, _ := args.ParseFloat([]byte(value))
	valid := x > 0 && x == math.Trunc(x)
	switch graph := s.field.Vector.Graph; {
	case (name == "EF_RUNTIME" || name == "SEARCH_WINDOW_SIZE") && graph && !s.Range:
		s.EF = int(min(x, math.MaxInt32))
	case name == "EPSILON" && graph && !s.Range:
		return "range query attributes were sent for a non-range query"
	case name == "EPSILON" && graph:
		s.Epsilon = x
		valid = x > 0
	case name == "HYBRID_POLICY":
		s.policy = strings.ToUpper(value)
		if s.policy != policyAdHoc && s.policy != policyBatches {
			return "invalid hybrid policy was given"
		}
		return ""
	case name != "BATCH_SIZE":
		return "Invalid option"
	}
	if !valid {
		return "Invalid value was given"
	}
	return ""
}

// hitsNode makes a node of hits, which it sorts by id, and publishes their distances.
func (p *planner) hitsNode(q *query.Node, hits []knn.Hit) *node {
	p.listed += len(hits)
	if p.listed > 2*maxListed+p.Index.Docs.Len() {
		return p.failf("The vector ranges of the query match too many documents")
	}
	budget.SortFunc(p.Memory, hits, func(a, b knn.Hit) int { return cmp.Compare(a.Doc, b.Doc) })
	ids := budget.Reserve(p.Memory, []uint64{}, len(hits))[:len(hits)]
	for i, h := range hits {
		p.Memory.Work(1)
		ids[i] = h.Doc
	}
	if q.Vector.DistanceName != "" {
		p.out.DistanceNames = append(p.out.DistanceNames, q.Vector.DistanceName)
		p.out.distances = append(p.out.distances, hits)
	}
	return &node{iter: &idList{ids: ids}, source: q, size: len(ids), weight: 1}
}

func (p *planner) vectorRange(q *query.Node) *node {
	s := p.vectorSearch(q)
	if s == nil || !p.Time.Check() {
		return nil
	}
	s.Accept = func(uint64) bool { return p.Memory.Take(hitBytes) } // the count is unknown, so charge per hit
	return p.hitsNode(q, s.vectors.Search(nil, &s.Query))
}

// knn plans a KNN query, which is always the root.
func (p *planner) knn(q *query.Node) *node {
	var filter *node
	filtered := len(q.Children) > 0 || p.Keys != nil
	if len(q.Children) > 0 {
		filter = p.planRoot(q.Children[0])
	} else if filtered {
		filter = p.planRoot(query.New(query.MatchAll))
	}
	s := p.vectorSearch(q)
	if s == nil {
		return nil
	}
	p.out.ByDistance = true
	p.out.knn.k = s.K
	s.filter = filter
	if s.K > 0 && filter != nil {
		p.out.knn.ranked = p.searchFiltered(s, filter)
	} else if s.K > 0 && !filtered {
		p.out.knn.ranked = p.searchVisible(s, nil)
	}
	ranked := p.out.knn.ranked
	n := p.hitsNode(q, append(budget.Reserve(p.Memory, []knn.Hit{}, len(ranked)), ranked...))
	if filter == nil || n == nil {
		return n
	}

	// The filter stays in the tree, because the scores of the neighbors come from it.
	both := []*node{n, filter}
	iter := &conjunction{time: p.Time, bySize: both, slop: query.AnySlop}
	return &node{iter: iter, source: q, size: n.size, weight: 1, children: both[1:], active: both}
}

// searchVisible searches the whole index for what accept, which may be nil, lets through. Hidden
// documents are rare, so the first attempt does not look for them.
func (p *planner) searchVisible(s *vectorSearch, accept func(id uint64) bool) []knn.Hit {
	s.Accept = accept
	hits := s.vectors.Search(nil, &s.Query)
	if !slices.ContainsFunc(hits, func(h knn.Hit) bool { return p.Memory.Work(4) && !p.visible(h.Doc) }) {
		return hits
	}
	s.Accept = func(id uint64) bool { return p.visible(id) && (accept == nil || accept(id)) }
	return s.vectors.Search(hits[:0], &s.Query)
}

// searchFiltered either measures all documents that pass the filter, or applies it inside the graph search.
func (p *planner) searchFiltered(s *vectorSearch, filter *node) []knn.Hit {
	if p.filtersInGraph(s, filter) {
		p.out.knn.policy = "HYBRID_BATCHES"
		return p.searchVisible(s, filter.has)
	}
	p.out.knn.policy = "HYBRID_ADHOC_BF"
	s.Candidates = func(yield func(knn.Handle) bool) {
		for id := filter.seek(1); id != end && p.Time.Work(1); id = filter.seek(id + 1) {
			// The handle of a retired document is dead.
			if p.visible(id) && !p.Index.IsRetired(id) && !yield(p.Index.Docs.ByID(id).Handle(s.field)) {
				return
			}
		}
	}
	return s.vectors.Search(nil, &s.Query)
}

// filtersInGraph chooses between the two ways of searchFiltered. HYBRID_POLICY overrides the estimate of their costs.
func (p *planner) filtersInGraph(s *vectorSearch, filter *node) bool {
	switch {
	case !s.field.Vector.Graph:
		return false
	case s.policy != "":
		return s.policy == policyBatches
	}
	return !s.vectors.PreferPrefilter(p.estimate(filter), s.K, s.EF)
}

// estimate guesses how many documents n matches. The size of a compound node is only a bound, so it samples documents.
// Multiples of the golden ratio spread them evenly, however early the sampling stops.
func (p *planner) estimate(n *node) int {
	const maxSamples, enoughPassed, minSize = 128, 8, 2048
	if len(n.children) == 0 || n.size < minSize {
		return n.size
	}
	docs := &p.Index.Docs
	first := docs.Next(1)
	samples, passed := 0, 0
	for ; samples < maxSamples && passed < enoughPassed && first != end; samples++ {
		_, fraction := math.Modf(float64(samples) * math.Phi)
		id := docs.Next(first + uint64(fraction*float64(p.Index.Stats.LastID-first)))
		if id != end && n.has(id) {
			passed++
		}
	}
	return min(n.size, docs.Len()*passed/max(samples, 1))
}
