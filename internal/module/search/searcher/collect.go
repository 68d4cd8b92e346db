package searcher

import (
	"slices"

	"sigrun/internal/module/search/collector"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/postings"
)

// Collect gives top the matches that may have the best scores, and returns the number of all. It takes the place of
// Next. With a nil top, it only counts.
func (m *Matches) Collect(top *collector.TopN) (total int) {
	s := &m.scoring
	scored := top != nil && s.Scorer.addsTerms()
	var w window
	if !w.open(m, scored) {
		for ; m.Next(); total++ {
			if top != nil {
				m.offer(top, s.sum(m.root))
			}
		}
		return total
	}

	defer w.close()
	for w.next() {
		for hits := range slices.Chunk(w.hits, postings.BlockLen) {
			total += m.collectHits(top, &w, hits)
		}
	}
	return total
}

// collectHits is Collect for up to BlockLen hits of a window. Most need no more than their norms.
func (m *Matches) collectHits(top *collector.TopN, w *window, hits []hit) (visible int) {
	s := &m.scoring
	normsSuffice := s.Hidden == nil && (top == nil || s.Scorer.isProportional())
	for i, norm := range w.norms(hits) {
		h := hits[i]
		if normsSuffice && norm != index.NoNorm && (top == nil || !top.Admits(h.ID, h.Value/s.divisor(norm))) {
			visible++
			continue
		}

		s.id, s.doc = h.ID, norm.Metadata()
		if norm == index.NoNorm {
			s.doc = s.Index.Docs.Metadata(h.ID)
		}
		if s.doc.Expiry < s.Now || s.Hidden != nil && s.isHidden(h.ID) {
			continue
		}
		visible++
		if top != nil {
			m.offer(top, h.Value)
		}
	}
	return visible
}

// offer gives top the current document, whose clauses add up to sum.
//
// The distance between the terms can only lower a score. Reading their positions costs more than all the rest, so it is
// left out if the document has no chance even without that.
func (m *Matches) offer(top *collector.TopN, sum float64) {
	s := &m.scoring
	score := s.withoutSlop(sum)
	if !top.Admits(s.id, max(score, 0)) {
		return
	}
	if s.Scorer.dividesBySlop() && m.root.mayHaveSlop() {
		m.root.has(s.id)
		score /= s.slop(m.root)
		if s.Time.Spent() { // some positions may be missing
			return
		}
	}
	top.CollectScore(s.id, zeroIfNaN(score))
}
