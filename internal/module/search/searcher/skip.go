package searcher

// The most common queries are a tag or a few words with their stems. Most of their matches are only
// counted, and this file does that without going through the tree. A cheap upper bound on a document's score shows
// that it cannot be among the best. No document is left out unseen, because the total has to be exact.

// maxUnionTerms bounds the terms of such a query, because SkipUpTo looks at each of them for each document.
const maxUnionTerms = 32

// unionTerms returns the terms of a query that is nothing but their union, if SkipUpTo can bound its scores.
func (m *Matches) unionTerms() []*node {
	o := m.options
	canBound := o.Scorer == TFIDF || o.Scorer == BM25Std
	if m.root == nil || o.Hidden != nil || !canBound {
		return nil
	}
	if terms, ok := m.root.flatten(make([]*node, 0, 3)); ok && len(terms) <= maxUnionTerms {
		return terms
	}
	return nil
}

// flatten appends the terms below n, and reports whether only disjunctions without weights lie between.
func (n *node) flatten(dst []*node) (_ []*node, ok bool) {
	if n.term != nil {
		return append(dst, n), true
	}
	ok = n.isDisjunction()
	for i := 0; ok && i < len(n.children); i++ {
		dst, ok = n.children[i].flatten(dst)
	}
	return dst, ok && n.weight == 1
}

// SkipUpTo passes over some of the next documents whose scores are at most bound, and counts them.
func (m *Matches) SkipUpTo(bound float64) (skipped int) {
	if m.union == nil || bound < 0 {
		return 0
	}
	s, first := &m.scoring, uint64(end)
	for _, n := range m.union {
		first = min(first, n.term.seek(m.next+1))
	}
	for first != end && m.options.Time.Work(1) {
		id := first
		s.doc = m.options.Index.Docs.Metadata(id)
		if s.doc.Expiry >= m.options.Now {
			if m.upperBound(id) > bound {
				break
			}
			skipped++
		}
		m.next = id
		first = end
		for _, n := range m.union {
			if t := n.term; t.postings.ID == id {
				n.visits++
				t.seek(id + 1)
			}
			first = min(first, n.term.postings.ID)
		}
	}
	if m.root.term == nil {
		m.root.visits += skipped
	}
	return skipped
}

// upperBound is the score of a document if all its terms count and stand side by side.
func (m *Matches) upperBound(id uint64) (sum float64) {
	s := &m.scoring
	for _, n := range m.union {
		switch t := n.term; {
		case t.postings.ID != id:
		case s.Scorer == TFIDF:
			sum += n.weight * float64(t.postings.Freq()) * t.idf
		default:
			sum += s.leaf(n)
		}
	}
	if s.Scorer == TFIDF {
		return s.doc.Score * sum / float64(s.doc.MaxFreq)
	}
	return s.doc.Score * sum
}
