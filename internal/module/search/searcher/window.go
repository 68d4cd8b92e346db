package searcher

import (
	"slices"

	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search/arena"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/postings"
)

// The tree of iterators takes several calls for each document and term. Most queries have to see all their matches, if
// only to count them, and a window does that with a few short loops. Like Lucene's bulk scorers, it takes a range of
// ids at a time, and lists one clause after the other:
//
//	a term           reads its blocks, and turns the frequencies into scores
//	a union          joins the lists of its children, and adds up the scores of each document
//	an intersection  lists its rarest child, and then each other one only among the documents that are left
//	any other clause asks its iterator about those documents, so it cannot be the first
//
// It does the same arithmetic in the same order as scoring.clause, so the scores are equal to the last bit.

type hit = postings.Hit

const (
	// usualWindowHits is the target number of hits per window. They fit into the L1 cache.
	usualWindowHits = 2048
	// maxWindowHits is the most hits that a window may hold, at all levels of the tree together. Beyond that it retries
	// with a narrower range.
	maxWindowHits = 4 * usualWindowHits
	// maxWindowNodes is the largest plan for a window. The hits of a single id always fit.
	maxWindowNodes = maxWindowHits / 2
	// hitsPerStep is how many hits a loop handles in one step of the budget.
	hitsPerStep = 4
	// prefetchedDocs is how many records are loaded together.
	prefetchedDocs = 32
)

// windowBuffers are too large to allocate for each query.
type windowBuffers struct {
	hits    [2 * (maxWindowHits + postings.BlockLen)]hit // a merge needs the second half
	slots   [2 * slotsPerHit * maxWindowHits]uint16
	norms   [postings.BlockLen]index.Norm
	lengths lengthFactors
}

var windowBufferPool arena.Pool[windowBuffers]

// window lists the matches of a query, one range of ids at a time. They may include deleted documents.
type window struct {
	scoring *scoring
	docs    *index.DocTable
	time    *budget.Budget
	root    *node
	scored  bool // compute scores; if false, the values of the hits are meaningless

	first, last uint64 // the current range of ids, inclusive
	width       uint64 // number of ids in the next range

	buffers   *windowBuffers
	hits      []hit // a stack of hit lists; after next, the root's hits in any order
	peak      int   // the most hits that the range has had
	ownScores bool  // scoreByLength has met a document in the range whose own score is not 1
}

// canList reports whether a window can list n without being told which documents to try.
func (n *node) canList() bool {
	switch iter := n.iter.(type) {
	case *termIterator:
		return n.term != nil && !iter.wideMasks
	case *disjunction:
		return !slices.ContainsFunc(n.children, func(child *node) bool { return !child.canList() })
	case *conjunction:
		return iter.slop < 0 && n.children[0] == iter.bySize[0] && n.children[0].canList()
	}
	return false
}

// open prepares w for the matches of m, and reports whether it can list them. If so, it has to be closed.
func (w *window) open(m *Matches, scored bool) bool {
	if m.root == nil || m.ByDistance || m.Nodes > maxWindowNodes || !m.root.canList() {
		return false
	}
	o := m.options
	*w = window{scoring: &m.scoring, docs: &o.Index.Docs, time: o.Time, root: m.root, scored: scored}
	w.width = o.Index.Stats.LastID/uint64(m.root.size/usualWindowHits+1) + 1
	w.buffers = windowBufferPool.Get()
	return true
}

func (w *window) close() {
	if w.time.Spent() {
		w.root.reset(nil) // the plan is small, and an interrupted query must not pause
	}
	windowBufferPool.Put(w.buffers)
}

// next lists the matches in the next range. It returns false after the last, and when the time is over.
func (w *window) next() bool {
	lastID := w.scoring.Index.Stats.LastID
	w.first = w.last + 1
	for w.first <= lastID {
		w.last = min(w.first+w.width-1, lastID)
		w.hits, w.peak, w.ownScores = w.buffers.hits[:0], 0, false
		w.list(w.root, nil)
		if !w.overflows() {
			if w.peak < usualWindowHits/2 {
				w.width *= 2
			}
			return !w.time.Spent()
		}
		w.width = max(w.width/4, 1)
	}
	return false
}

func (w *window) overflows() bool { return w.peak > maxWindowHits }

// canContinue charges steps, and reports whether there is time left and buffer space for another block.
func (w *window) canContinue(steps int) bool {
	w.peak = max(w.peak, len(w.hits))
	return !w.overflows() && w.time.Work(steps)
}

// list pushes the matches of n in the range, each with the score of the clause. Unless among is nil, it tries only
// those documents, which are sorted.
func (w *window) list(n *node, among []hit) {
	start := len(w.hits)
	c, isConjunction := n.iter.(*conjunction)
	switch {
	case n.term != nil:
		w.listTerm(n, among)
	case n.isDisjunction():
		w.unite(n, among)
	case isConjunction && c.slop < 0:
		w.intersect(n, among)
	default:
		w.askIterator(n, among)
		return
	}
	n.forget() // the iterators have moved, so the cached position is stale
	if w.canContinue(1) {
		n.listed += len(w.hits) - start
	}
}

func (w *window) listTerm(n *node, among []hit) {
	start, t := len(w.hits), n.term
	if among == nil {
		w.readPostings(t)
	} else {
		w.seekPostings(t, among)
	}
	switch {
	case !w.scored:
	case w.scoring.Scorer.isBM25Std():
		w.keep(start, w.scoreByLength(n, w.hits[start:]))
	default:
		w.scoreWithoutLength(n, w.hits[start:])
	}
}

func (w *window) readPostings(t *termIterator) {
	fields := postings.AnyField
	if t.masked {
		fields = t.mask[0]
	}
	for t.move(w.first); t.postings.ID <= w.last && w.canContinue(postings.BlockLen/hitsPerStep); {
		w.hits = t.postings.AppendHits(w.hits, w.last, fields)
		t.move(t.postings.ID + 1)
	}
}

func (w *window) seekPostings(t *termIterator, among []hit) {
	for len(among) > 0 && w.canContinue(1) {
		id := t.move(among[0].ID)
		if id != among[0].ID {
			among = skipTo(among, id)
			continue
		}
		if !t.masked || t.inFields() {
			w.hits = append(w.hits, hit{ID: id, Value: float64(t.postings.Freq())})
		}
		among = among[1:]
	}
}

// scoreWithoutLength replaces the frequencies of a term's hits by scores.
func (w *window) scoreWithoutLength(n *node, hits []hit) {
	s, weight, idf := w.scoring, n.weight, n.term.idf
	for i := range hits {
		hits[i].Value = s.withoutLength(weight, hits[i].Value, idf)
	}
}

// scoreByLength replaces the frequencies of a term's hits by BM25STD scores. As it looks at each document anyway, it
// keeps only those that exist and have not expired.
func (w *window) scoreByLength(n *node, hits []hit) []hit {
	lengths := &w.buffers.lengths
	lengths.setAverage(w.scoring.averageLength)
	allVisible := true
	for chunk := range slices.Chunk(hits, postings.BlockLen) {
		norms := w.norms(chunk)
		if scoreByNorms(chunk, norms, lengths, n.weight, n.term.idf) {
			continue
		}
		for i, norm := range norms {
			if norm == index.NoNorm && !w.scoreByMetadata(n, &chunk[i]) {
				chunk[i].ID = 0
				allVisible = false
			}
		}
	}
	if allVisible {
		return hits
	}
	return slices.DeleteFunc(hits, func(h hit) bool { return h.ID == 0 })
}

// scoreByNorms scores the hits that have a norm, and reports whether all have. Its loop calls nothing, and so keeps its
// variables in registers.
func scoreByNorms(hits []hit, norms []index.Norm, lengths *lengthFactors, weight, idf float64) (all bool) {
	all = true
	for i, norm := range norms[:len(hits)] {
		if norm == index.NoNorm {
			all = false
			continue
		}
		hits[i].Value = bm25Std(weight, hits[i].Value, idf, lengths.of(norm.Length()))
	}
	return all
}

// scoreByMetadata scores a hit that has no norm, and reports whether its document exists and has not expired.
func (w *window) scoreByMetadata(n *node, h *hit) bool {
	doc := w.docs.Metadata(h.ID)
	if doc.Expiry < w.scoring.Now {
		return false
	}
	h.Value = bm25Std(n.weight, h.Value, n.term.idf, lengthFactor(doc.Length, w.scoring.averageLength))
	w.ownScores = w.ownScores || doc.Score != 1
	return true
}

// hasResults reports whether all hits of the range are visible, and their values are their final scores.
func (w *window) hasResults() bool {
	return w.scored && w.scoring.Scorer == BM25Std && !w.ownScores && w.scoring.Hidden == nil
}

// norms returns the norms of up to BlockLen hits. They are valid until the next call.
func (w *window) norms(hits []hit) []index.Norm {
	norms := w.buffers.norms[:len(hits)]
	w.time.Work(len(hits) / hitsPerStep)
	w.docs.ReadNorms(norms, hits)
	return norms
}

func (w *window) unite(n *node, among []hit) {
	start, lists := len(w.hits), 0
	for _, child := range n.children {
		before := len(w.hits)
		w.list(child, among)
		if len(w.hits) > before {
			lists++
		}
	}
	if lists > 1 && w.canContinue((len(w.hits)-start)/hitsPerStep) {
		w.keep(start, fold(w.hits[start:], w.buffers.slots[:], w.combinationOf(n)))
	}
	scale(w.hits[start:], n.weight)
}

// combinationOf says how the scores of the children of a union count.
func (w *window) combinationOf(n *node) combination {
	switch {
	case n.source.Kind.IsPattern(): // only the first matching term, in byte order, scores
		return takeFirst
	case w.scoring.Scorer == DisMax:
		return takeBest
	}
	return addAll
}

// keep shortens the list at start to kept, which is a view of it.
func (w *window) keep(start int, kept []hit) { w.hits = w.hits[:start+len(kept)] }

func (w *window) intersect(n *node, among []hit) {
	start := len(w.hits)
	for i, child := range n.children {
		hits, ok := w.listSorted(child, among)
		if !ok {
			return
		}
		if i > 0 {
			w.keep(start, addScores(among, hits))
		}
		among = w.hits[start:]
		if len(among) == 0 {
			return
		}
	}
	scale(among, n.weight)
}

// listSorted pushes the matches of n like list, sorts them by id, and returns them. ok is false after a timeout or an
// overflow.
func (w *window) listSorted(n *node, among []hit) (hits []hit, ok bool) {
	start := len(w.hits)
	w.list(n, among)
	hits = w.hits[start:]
	for w.canContinue(len(hits) / hitsPerStep) {
		if !n.isDisjunction() || mergeRuns(hits) {
			return hits, true
		}
	}
	return nil, false
}

// prefetchDocs starts loading the records of up to prefetchedDocs hits.
func (w *window) prefetchDocs(hits []hit) {
	for _, h := range hits[:min(len(hits), prefetchedDocs)] {
		w.docs.Prefetch(h.ID)
	}
}

func (w *window) askIterator(n *node, among []hit) {
	readsRecords := len(n.children) == 0
	for i, h := range among {
		if !w.canContinue(1) {
			return
		}
		if readsRecords && i%prefetchedDocs == 0 {
			w.prefetchDocs(among[i:])
		}
		if !n.has(h.ID) {
			continue
		}
		if w.scored {
			w.scoring.doc = w.docs.Metadata(h.ID)
			h.Value = w.scoring.clause(n)
		}
		w.hits = append(w.hits, h)
	}
}
