package searcher

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/postings"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/schema"
)

// planner turns the tree of a query into nodes. A nil node matches nothing.
type planner struct {
	*Options
	out      *Matches
	schema   *schema.Schema
	expanded int // terms that patterns have added
	listed   int // ids that lists may take
	err      error
}

func (p *planner) failf(format string, a ...any) *node {
	p.err = cmp.Or(p.err, command.Errorf(format, a...))
	return nil
}

// field returns the indexed field that q names, if it has one of the types.
func (p *planner) field(q *query.Node, types schema.Type) *schema.Field {
	f := p.schema.Field(q.Field)
	if f == nil {
		p.unknown(q.Field)
	}
	if f == nil || f.Type&types == 0 || f.Is(schema.NoIndex) {
		return nil
	}
	return f
}

func (p *planner) unknown(field string) {
	if w := fmt.Sprintf("Unknown field `%.128s`", field); len(p.out.Warnings) < 16 && !slices.Contains(p.out.Warnings, w) {
		p.out.Warnings = append(p.out.Warnings, w)
	}
}

// addNode reports whether there is memory for one more node.
func (p *planner) addNode() bool {
	p.out.Nodes++
	return p.Memory.Take(nodeBytes)
}

func (p *planner) plan(q *query.Node) *node {
	if p.err != nil || !p.Time.Work(1) || !p.addNode() {
		return nil
	}
	if q.UnknownField != "" {
		p.unknown(q.UnknownField)
	}
	switch q.Kind {
	case query.MatchNone:
		return nil
	case query.MatchAll:
		return p.passing(q, func(uint64) bool { return true })
	case query.And, query.Phrase:
		return p.intersect(q, p.planAll(q))
	case query.Or:
		return p.either(q, p.planAll(q))
	case query.Not, query.Optional:
		return p.unary(q)
	case query.Synonyms:
		return p.synonyms(q)
	case query.Tags:
		return p.tags(q)
	case query.Missing:
		return p.missing(q)
	case query.NumericRange:
		return p.between(q)
	case query.GeoRadius:
		return p.near(q)
	case query.GeoShape:
		return p.related(q)
	case query.VectorRange:
		return p.within(q)
	}
	if q.Kind == query.Term && q.Text == "" && q.Mask != (schema.Mask{}) && q.Mask != schema.AllFields && !q.Mask.Intersects(p.schema.MaskWith(schema.IndexEmpty)) {
		return p.failf(needsIndexEmpty)
	}
	return p.words(q, &p.Index.Terms, q.Text)
}

const needsIndexEmpty = "Use `INDEXEMPTY` in field creation in order to index and query for empty strings"

func (p *planner) planAll(q *query.Node) []*node {
	kids := make([]*node, len(q.Children))
	for i, c := range q.Children {
		kids[i] = p.plan(c)
	}
	return kids
}

// passing returns a node that tries all documents.
func (p *planner) passing(q *query.Node, test func(id uint64) bool) *node {
	return &node{set: &tested{Options: p.Options, test: test}, source: q, size: p.Index.Len(), weight: q.Weight}
}

func (p *planner) unary(q *query.Node) *node {
	kid := p.plan(q.Children[0])
	var n *node
	n = p.passing(q, func(id uint64) bool {
		found := kid != nil && p.Time.Work(1) && kid.has(id)
		n.active = nil
		if found {
			n.active = n.kids
		}
		return !found || q.Kind == query.Optional
	})
	n.size = int(p.Index.Stats.LastID)
	if kid != nil {
		n.kids = []*node{kid}
		if q.Kind == query.Optional {
			kid.weight *= q.Weight
		}
	}
	return n
}

func (p *planner) intersect(q *query.Node, kids []*node) *node {
	switch {
	case len(kids) == 0 || slices.Contains(kids, nil):
		return nil
	case len(kids) == 1:
		return kids[0]
	}
	x := &intersection{time: p.Time, written: kids, bySize: slices.Clone(kids), slop: q.Slop, inOrder: q.InOrder || p.InOrder, places: &p.out.scoring.places}
	if q.Kind == query.Phrase {
		x.slop, x.inOrder = 0, true
	} else if x.slop < 0 {
		x.slop = p.Slop
	}
	if x.inOrder && x.slop < 0 {
		x.slop = math.MaxInt
	}
	slices.SortStableFunc(x.bySize, func(a, b *node) int { return cmp.Compare(a.size, b.size) })
	if !x.inOrder { // scores depend on which parts are neighbours, so this is the order of Redis Search
		rank := func(n *node) int {
			if _, nested := n.set.(*intersection); nested {
				return 0
			}
			return p.extent(n)
		}
		slices.SortStableFunc(kids, func(a, b *node) int { return cmp.Compare(rank(a), rank(b)) })
	}
	return &node{set: x, source: q, size: x.bySize[0].size, weight: q.Weight, kids: kids, active: kids}
}

// either is unite, but a single part stands for itself.
func (p *planner) either(q *query.Node, kids []*node) *node {
	kids = slices.DeleteFunc(kids, func(n *node) bool { return n == nil })
	if len(kids) == 1 {
		kids[0].weight *= q.Weight
		return kids[0]
	}
	return p.unite(q, kids)
}

func (p *planner) unite(q *query.Node, kids []*node) *node {
	if len(kids) == 0 {
		return nil
	}
	n := &node{source: q, weight: q.Weight, kids: kids}
	n.set = &union{node: n, time: p.Time}
	for _, k := range kids {
		n.size += k.size
	}
	return n
}

// list returns the node of a term, which may be nil.
func (p *planner) list(q *query.Node, in *postings.TermDict, word []byte, t *postings.Term) *node {
	mask, tag := q.Mask.And(p.Fields), in != &p.Index.Terms
	if t == nil || !tag && mask == (schema.Mask{}) || !p.addNode() {
		return nil
	}
	both := &struct {
		n node
		t term
	}{}
	both.t = term{cursor: t.Iterator(p.Index.Heap), text: word, mask: mask, tag: tag, time: p.Time, documents: p.frequency(in, word, t.Len()),
		masked: !tag && mask != schema.AllFields && p.schema.Has(schema.FieldMasks)}
	both.t.idf = p.out.scoring.idf(both.t.documents)
	both.n = node{set: &both.t, term: &both.t, source: q, size: t.Len(), weight: 1}
	return &both.n
}

func (p *planner) lookUp(q *query.Node, in *postings.TermDict, word string) *node {
	b := []byte(word)
	return p.list(q, in, b, in.Find(p.Index.Heap, b))
}

// words returns the node of a word, or of all words that a pattern matches.
func (p *planner) words(q *query.Node, in *postings.TermDict, word string) *node {
	if q.Kind == query.Term {
		n := p.lookUp(q, in, word)
		if n != nil {
			n.weight = q.Weight
		}
		return n
	}
	if q.Kind != query.Wildcard && q.Kind != query.Fuzzy && len(word) < p.MinPrefix {
		return nil
	}
	var kids []*node
	prefix, matches := p.pattern(q, []byte(word))
	for word, t := range in.From(p.Index.Heap, prefix) {
		if !bytes.HasPrefix(word, prefix) || !p.Time.Work(1+len(word)/16) {
			break
		}
		if in == &p.Index.Terms && analysis.IsDerived(word) || !matches(word) {
			continue
		}
		p.expanded++
		if p.expanded > p.MaxExpansions {
			p.out.Truncated = true
			break
		}
		if n := p.list(q, in, word, t); n != nil {
			kids = append(kids, n)
		}
	}
	return p.unite(q, kids)
}

// pattern returns what all matching words begin with, and the test for them.
func (p *planner) pattern(q *query.Node, part []byte) (prefix []byte, matches func([]byte) bool) {
	switch q.Kind {
	case query.Prefix:
		return part, func([]byte) bool { return true }
	case query.Suffix:
		return nil, func(word []byte) bool { return bytes.HasSuffix(word, part) }
	case query.Infix:
		return nil, func(word []byte) bool { return bytes.Contains(word, part) }
	case query.Fuzzy:
		return nil, analysis.NewFuzzyMatcher(string(part), int(q.Edits)).Matches
	}
	pattern := string(part)
	if i := bytes.IndexAny(part, `*?\`); i >= 0 {
		part = part[:i]
	}
	return part, func(word []byte) bool { return analysis.MatchWildcard(pattern, word, p.late) }
}

// synonyms looks for all words of a group, which score as one term. So a new group needs no indexing.
func (p *planner) synonyms(q *query.Node) *node {
	var kids []*node
	documents := 0
	for _, word := range p.schema.Groups[q.Text] {
		p.expanded++
		if p.expanded > p.MaxExpansions {
			p.out.Truncated = true
			break
		}
		if n := p.lookUp(q, &p.Index.Terms, word); n != nil {
			kids, documents = append(kids, n), documents+n.size
		}
	}
	for _, k := range kids {
		k.term.idf = p.out.scoring.idf(p.frequency(nil, []byte(q.Text), documents))
	}
	return p.either(q, kids)
}

func (p *planner) tags(q *query.Node) *node {
	f := p.field(q, schema.Tag)
	if f == nil {
		return nil
	}
	kids := make([]*node, len(q.Children))
	for i, c := range q.Children {
		if c.Text == "" && !f.Is(schema.IndexEmpty) {
			return p.failf(needsIndexEmpty)
		}
		kids[i] = p.words(c, &p.Index.Parts[f.Number].Tags, c.Text)
	}
	kids = slices.DeleteFunc(kids, func(n *node) bool { return n == nil })
	if len(q.Children) == 1 {
		return p.either(q, kids)
	}
	return p.unite(q, kids)
}

func (p *planner) missing(q *query.Node) *node {
	f := p.field(q, ^schema.Type(0))
	if f != nil && !f.Is(schema.IndexMissing) {
		return p.failf("'ismissing' requires field '%s' to be defined with 'INDEXMISSING'", f.Name)
	}
	n := p.lookUp(q, &p.Index.Missing, q.Field)
	if n != nil {
		n.term, n.weight = nil, 0
	}
	return n
}

// restrict limits n to the documents of Keys.
func (p *planner) restrict(n *node) *node {
	var ids []uint64
	for _, key := range p.Keys {
		if d := p.Index.Find(key); d.Exists() {
			ids = append(ids, d.ID())
		}
	}
	keys := &node{set: newListed(ids), source: query.New(query.MatchNone), size: len(ids), weight: 1}
	return p.intersect(query.New(query.And), []*node{keys, n})
}
