package searcher

import (
	"bytes"
	"iter"

	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/postings"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/schema"
)

// Words, tags and missing fields are all terms in a dictionary, each with a list of its documents. All text fields
// share one dictionary, and masks tell them apart. Each tag field has its own, and one more lists the documents that
// lack a field. So the same functions plan all three: a term becomes an iterator over its list, and a pattern becomes
// the union of the terms that it matches.

const needsIndexEmpty = "Use `INDEXEMPTY` in field creation in order to index and query for empty strings"

// text plans a term or a pattern in text fields.
func (p *planner) text(q *query.Node) *node {
	isEmptyTerm := q.Kind == query.Term && q.Text == ""
	namesFields := !q.Mask.IsEmpty() && q.Mask != schema.AllFields
	if isEmptyTerm && namesFields && !q.Mask.Intersects(p.schema.MaskWith(schema.IndexEmpty)) {
		return p.failf(needsIndexEmpty)
	}
	return p.termOrPattern(q, &p.Index.Terms)
}

// termNode returns the node of a term of a dictionary. t may be nil.
func (p *planner) termNode(q *query.Node, terms *postings.TermDict, text []byte, t *postings.Term) *node {
	mask := q.Mask.And(p.Fields)
	if q.IsStem && !p.schema.MaskWith(schema.NoStem).IsEmpty() {
		mask = mask.And(p.schema.MaskWithout(schema.NoStem))
	}
	isText := terms == &p.Index.Terms
	searchesNoField := isText && mask.IsEmpty()
	if t == nil || searchesNoField || !p.countNode() {
		return nil
	}

	both := p.Arena.terms.New()
	documents := p.stats.documentFrequency(terms, text, t.Len())
	masked := isText && mask != schema.AllFields && p.schema.Has(schema.FieldMasks)
	both.iter = termIterator{
		postings:  t.Iterator(p.Index.Heap),
		text:      text,
		mask:      mask,
		masked:    masked,
		wideMasks: masked && index.MayHaveWideMasks(p.schema),
		tag:       !isText,
		time:      p.Time,
		documents: documents,
		idf:       p.out.scoring.idf(documents),
	}
	both.node = node{iter: &both.iter, term: &both.iter, source: q, size: t.Len(), weight: 1}
	return &both.node
}

func (p *planner) lookUp(q *query.Node, terms *postings.TermDict, term string) *node {
	text := []byte(term)
	return p.termNode(q, terms, text, terms.Find(p.Index.Heap, text))
}

func (p *planner) termOrPattern(q *query.Node, terms *postings.TermDict) *node {
	if q.Kind != query.Term {
		return p.expand(q, terms)
	}
	n := p.lookUp(q, terms, q.Text)
	if n != nil {
		n.weight = q.Weight
	}
	return n
}

// expand returns the union of all terms that a pattern matches.
func (p *planner) expand(q *query.Node, terms *postings.TermDict) *node {
	isAffix := q.Kind != query.Wildcard && q.Kind != query.Fuzzy
	if isAffix && len(q.Text) < p.MinPrefix {
		return nil
	}

	var children []*node
	for text, t := range p.matching(q, terms) {
		if terms == &p.Index.Terms && analysis.IsDerived(text) {
			continue
		}
		if !p.countExpansion() {
			break
		}
		if n := p.termNode(q, terms, text, t); n != nil {
			children = budget.Append(p.Memory, children, n)
		}
	}
	return p.uniteOrSingle(q, children)
}

// matching yields the terms that a pattern matches. It scans the range of the dictionary that begins with the pattern's
// literal prefix. For a suffix or an infix, that is all of it.
func (p *planner) matching(q *query.Node, terms *postings.TermDict) iter.Seq2[[]byte, *postings.Term] {
	const bytesPerStep = 16
	charge := func(text []byte) bool { return p.Time.Work(1 + len(text)/bytesPerStep) }
	if q.Kind == query.Fuzzy {
		return p.Index.TermsNear(terms, analysis.NewFuzzyMatcher(q.Text, int(q.Edits)), charge)
	}
	prefix, matches := p.matcher(q)
	return func(yield func([]byte, *postings.Term) bool) {
		for text, t := range p.Index.TermsFrom(terms, prefix) {
			if !bytes.HasPrefix(text, prefix) || !charge(text) || matches(text) && !yield(text, t) {
				return
			}
		}
	}
}

// countExpansion reports whether the query may add one more term.
func (p *planner) countExpansion() bool {
	p.expanded++
	if p.expanded > p.MaxExpansions {
		p.out.Truncated = true
		return false
	}
	return true
}

// matcher returns what all terms that match a pattern begin with, and the test for them.
func (p *planner) matcher(q *query.Node) (prefix []byte, matches func(term []byte) bool) {
	pattern := []byte(q.Text)
	switch q.Kind {
	case query.Prefix:
		return pattern, func([]byte) bool { return true }
	case query.Suffix:
		return nil, func(term []byte) bool { return bytes.HasSuffix(term, pattern) }
	case query.Infix:
		return nil, func(term []byte) bool { return bytes.Contains(term, pattern) }
	}
	prefix = pattern
	if i := bytes.IndexAny(pattern, `*?\`); i >= 0 {
		prefix = pattern[:i]
	}
	return prefix, func(term []byte) bool { return analysis.MatchWildcard(q.Text, term, p.expired) }
}

// synonyms looks for all words of a group, which score as one term. So a new group needs no indexing.
func (p *planner) synonyms(q *query.Node) *node {
	var children []*node
	documents := 0
	for _, word := range p.schema.Groups[q.Text] {
		if !p.countExpansion() {
			break
		}
		if n := p.lookUp(q, &p.Index.Terms, word); n != nil {
			children = append(children, n)
			documents += n.size
		}
	}
	for _, child := range children {
		child.term.idf = p.out.scoring.idf(p.stats.documentFrequency(nil, []byte(q.Text), documents))
	}
	return p.uniteOrSingle(q, children)
}

func (p *planner) tags(q *query.Node) *node {
	f := p.field(q, schema.Tag)
	if f == nil {
		return nil
	}
	children := make([]*node, len(q.Children))
	for i, tag := range q.Children {
		if tag.Kind == query.Term && tag.Text == "" && !f.Is(schema.IndexEmpty) {
			return p.failf(needsIndexEmpty)
		}
		children[i] = p.termOrPattern(tag, &p.Index.Fields[f.Number].Tags)
	}
	if len(q.Children) == 1 {
		return p.uniteOrSingle(q, children)
	}
	return p.unite(q, withoutNil(children))
}

// missing plans ismissing(@field). The name of the field is the term.
func (p *planner) missing(q *query.Node) *node {
	n := p.lookUp(q, &p.Index.Missing, q.Field)
	if n != nil { // ismissing does not contribute to the score
		n.term = nil
		n.weight = 0
	}
	return n
}
