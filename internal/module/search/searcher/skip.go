package searcher

// The most common queries are a tag or a few words with their stems. Most of their matches are only
// counted, and this file does that without going through the tree.

// plainTerms returns the terms of a query that is nothing but their union, if SkipUpTo can bound its scores.
func (m *Matches) plainTerms() []*node {
	if m.root == nil || m.options.Hidden != nil || m.options.Scorer != TFIDF && m.options.Scorer != BM25Std {
		return nil
	}
	if terms, ok := m.root.flatten(make([]*node, 0, 3)); ok && len(terms) <= 4*fewParts {
		return terms
	}
	return nil
}

func (n *node) flatten(dst []*node) (_ []*node, ok bool) {
	if n.term != nil {
		return append(dst, n), true
	}
	_, ok = n.set.(*union)
	for i := 0; ok && i < len(n.kids); i++ {
		dst, ok = n.kids[i].flatten(dst)
	}
	return dst, ok && n.weight == 1
}

// SkipUpTo passes over some of the next documents whose scores are at most bound, and counts them.
func (m *Matches) SkipUpTo(bound float64) (skipped int) {
	if m.plain == nil || bound < 0 {
		return 0
	}
	s, first := &m.scoring, uint64(end)
	for _, n := range m.plain {
		first = min(first, n.term.seek(m.next+1))
	}
	for first != end && m.options.Time.Work(1) {
		id := first
		s.doc = m.options.Index.Figures(id)
		if s.doc.Expiry >= m.options.Now {
			if m.ceiling(id) > bound {
				break
			}
			skipped++
		}
		m.next, first = id, end
		for _, n := range m.plain {
			if t := n.term; t.cursor.ID == id {
				n.visits++
				t.seek(id + 1)
			}
			first = min(first, n.term.cursor.ID)
		}
	}
	if m.root.term == nil {
		m.root.visits += skipped
	}
	return skipped
}

// ceiling is the score of a document if all its terms count and stand side by side.
func (m *Matches) ceiling(id uint64) (sum float64) {
	s := &m.scoring
	for _, n := range m.plain {
		switch t := n.term; {
		case t.cursor.ID != id:
		case s.Scorer == TFIDF:
			sum += n.weight * float64(t.occurrence().Freq()) * t.idf
		default:
			sum += s.leaf(n)
		}
	}
	if s.Scorer == TFIDF {
		return s.doc.Score * sum / float64(s.doc.MaxFreq)
	}
	return s.doc.Score * sum
}
