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
		if w.hasResults() {
			collectResults(top, w.hits)
			total += len(w.hits)
			continue
		}
		for hits := range slices.Chunk(w.hits, postings.BlockLen) {
			total += m.collectHits(top, &w, hits)
		}
	}
	return total
}

func collectResults(top *collector.TopN, hits []hit) {
	for _, h := range hits {
		if top.Admits(h.ID, h.Value) {
			top.CollectScore(h.ID, finite(h.Value))
		}
	}
}

// collectHits offers up to BlockLen hits of a window to top, and returns how many are visible to the query. Most hits
// can be ruled out by their norms alone.
func (m *Matches) collectHits(top *collector.TopN, w *window, hits []hit) (visible int) {
	norms := w.norms(hits)
	for {
		skipped := m.scoring.onlyCount(top, hits, norms)
		visible += skipped
		if skipped == len(hits) {
			return visible
		}
		if h := hits[skipped]; m.moveTo(h.ID, norms[skipped]) {
			visible++
			if top != nil {
				m.offer(top, h.Value)
			}
		}
		hits, norms = hits[skipped+1:], norms[skipped+1:]
	}
}

// onlyCount returns the number of leading hits that only need counting, because they score too low to enter top. It
// stops at a hit without a norm, whose document may be gone and has to be looked up.
func (s *scoring) onlyCount(top *collector.TopN, hits []hit, norms []index.Norm) int {
	if s.Hidden != nil || top != nil && !s.Scorer.isProportional() {
		return 0
	}
	for i, h := range hits {
		if norms[i] == index.NoNorm || top != nil && top.Admits(h.ID, h.Value/s.divisor(norms[i])) {
			return i
		}
	}
	return len(hits)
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
	top.CollectScore(s.id, finite(score))
}
