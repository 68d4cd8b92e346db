package searcher

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/postings"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/schema"
)

// planner turns the tree of a query into nodes. A nil node matches nothing.
//
// plan recurses over the tree, and gives each clause an iterator over document ids and an estimate of its size. It
// simplifies on the way: an intersection with a nil child is nil, a union drops such children, and a single child
// usually stands for its parent. terms.go, ranges.go and vector.go plan the leaves.
//
// A clause that fails gives nil too, and leaves the reason in err.
type planner struct {
	*Options
	out      *Matches
	schema   *schema.Schema
	stats    statistics
	expanded int // terms that patterns and synonyms have added
	listed   int // ids reserved so far for in-memory id lists
	err      error
}

func (p *planner) failf(format string, a ...any) *node {
	p.err = cmp.Or(p.err, command.Errorf(format, a...))
	return nil
}

// field returns the indexed field that q names, if it has the type.
func (p *planner) field(q *query.Node, t schema.Type) *schema.Field {
	f := p.schema.Field(q.Field)
	if f == nil || f.Type != t || f.Is(schema.NoIndex) {
		return nil
	}
	return f
}

func (p *planner) warnUnknown(field string) {
	const maxWarnings = 16
	warning := fmt.Sprintf("Unknown field `%.128s`", field)
	if len(p.out.Warnings) < maxWarnings && !slices.Contains(p.out.Warnings, warning) {
		p.out.Warnings = append(p.out.Warnings, warning)
	}
}

// countNode reports whether there is memory for one more node.
func (p *planner) countNode() bool {
	const nodeSteps = 16
	p.out.Nodes++
	return p.Memory.Work(nodeSteps) && p.Memory.Take(nodeBytes)
}

// planRoot plans a whole query, and restricts it to the keys of INKEYS, if given.
func (p *planner) planRoot(q *query.Node) *node {
	var terms postings.Prefetcher
	prefetchWords(p.Index, q, &terms)
	terms.Finish(p.Index.Heap)

	root := p.plan(q)
	if p.Keys == nil {
		return root
	}
	var ids []uint64
	for _, key := range p.Keys {
		if d := p.Index.Docs.ByKey(key); d.Exists() && p.Memory.Work(8) {
			ids = append(ids, d.ID())
		}
	}
	keys := &node{iter: newIDList(ids, p.Memory), source: query.New(query.MatchNone), size: len(ids), weight: 1}
	return p.intersect(query.New(query.And), []*node{keys, root})
}

// prefetchWords starts looking up the first words of q.
func prefetchWords(x *index.Snapshot, q *query.Node, terms *postings.Prefetcher) {
	if q.Kind == query.Term {
		terms.Add(x.Heap, &x.Terms, []byte(q.Text))
	}
	for _, child := range q.Children {
		if q.Kind == query.Tags || terms.Full() {
			return
		}
		prefetchWords(x, child, terms)
	}
}

func (p *planner) plan(q *query.Node) *node {
	if p.err != nil || !p.Time.Work(1) || !p.countNode() {
		return nil
	}
	if q.UnknownField != "" {
		p.warnUnknown(q.UnknownField)
	}
	switch q.Kind {
	case query.MatchNone:
		return nil
	case query.MatchAll:
		return p.tryAll(q, func(uint64) bool { return true })
	case query.And, query.Phrase:
		return p.intersect(q, p.planChildren(q))
	case query.Or:
		return p.uniteOrSingle(q, p.planChildren(q))
	case query.Not, query.Optional:
		return p.unary(q)
	case query.Synonyms:
		return p.synonyms(q)
	case query.Tags:
		return p.tags(q)
	case query.Missing:
		return p.missing(q)
	case query.NumericRange:
		return p.numericRange(q)
	case query.GeoRadius:
		return p.geoRadius(q)
	case query.GeoShape:
		return p.geoShape(q)
	case query.VectorRange:
		return p.vectorRange(q)
	}
	return p.text(q)
}

func (p *planner) planChildren(q *query.Node) []*node {
	children := make([]*node, len(q.Children))
	for i, child := range q.Children {
		children[i] = p.plan(child)
	}
	return children
}

// tryAll returns a node that tests each document.
func (p *planner) tryAll(q *query.Node, test func(id uint64) bool) *node {
	iter := &filterIterator{Options: p.Options, test: test}
	return &node{iter: iter, source: q, size: p.Index.Docs.Len(), weight: q.Weight}
}

// unary plans a negated or an optional clause. The latter matches all documents, and only adds to their scores.
func (p *planner) unary(q *query.Node) *node {
	child := p.plan(q.Children[0])
	var n *node
	n = p.tryAll(q, func(id uint64) bool {
		found := child != nil && p.Time.Work(1) && child.has(id)
		n.active = nil
		if found {
			n.active = n.children
		}
		return !found || q.Kind == query.Optional
	})
	n.size = int(p.Index.Stats.LastID)
	if child != nil {
		n.children = []*node{child}
		if q.Kind == query.Optional {
			child.weight *= q.Weight
		}
	}
	return n
}

// intersect plans an AND or a phrase. It keeps the children in two orders. The search goes by size, because the rarest
// child skips the most documents. Scores and positions go by the order of the query if that matters for a match, and
// else by scoringRank.
func (p *planner) intersect(q *query.Node, children []*node) *node {
	switch {
	case len(children) == 0 || slices.Contains(children, nil):
		return nil
	case len(children) == 1:
		children[0].weight *= q.Weight
		return children[0]
	}

	c := &conjunction{
		time:      p.Time,
		children:  children,
		bySize:    slices.Clone(children),
		isPhrase:  q.Kind == query.Phrase,
		positions: &p.out.scoring.positions,
	}
	c.slop, c.inOrder = p.proximity(q)
	slices.SortStableFunc(c.bySize, func(a, b *node) int { return cmp.Compare(a.size, b.size) })
	if !c.inOrder {
		rank := p.stats.scoringRank
		slices.SortStableFunc(children, func(a, b *node) int { return cmp.Compare(rank(a), rank(b)) })
	}
	return &node{iter: c, source: q, size: c.bySize[0].size, weight: q.Weight, children: children, active: children}
}

// proximity returns how close the terms of a conjunction have to be. Its own attributes override the query's options.
func (p *planner) proximity(q *query.Node) (slop int, inOrder bool) {
	if q.Kind == query.Phrase {
		return 0, true
	}
	slop = q.Slop
	if slop < 0 {
		slop = p.Slop
	}
	inOrder = q.InOrder || p.InOrder
	if inOrder && slop < 0 {
		slop = math.MaxInt
	}
	return slop, inOrder
}

func withoutNil(nodes []*node) []*node {
	return slices.DeleteFunc(nodes, func(n *node) bool { return n == nil })
}

// uniteOrSingle plans an OR of the non-nil children. If there is only one, it returns that child.
func (p *planner) uniteOrSingle(q *query.Node, children []*node) *node {
	children = withoutNil(children)
	if len(children) == 1 {
		children[0].weight *= q.Weight
		return children[0]
	}
	return p.unite(q, children)
}

// unite plans an OR of children that are not nil. Its size is only a bound, for they may share documents.
func (p *planner) unite(q *query.Node, children []*node) *node {
	if len(children) == 0 {
		return nil
	}
	both := p.Arena.unions.New()
	n := &both.node
	*n = node{iter: &both.iter, source: q, weight: q.Weight, children: children}
	both.iter = disjunction{node: n, time: p.Time}
	for i, child := range children {
		child.rank = i
		n.size += child.size
	}
	return n
}
