package knn

import (
	"iter"
	"math"
	"slices"
	"sync"

	"sigrun/internal/ds/hnsw"
	"sigrun/internal/ds/vec"
	"sigrun/internal/memory/budget"
)

// A query with a filter is answered in one of three ways:
//
//   - Pre-filtering measures just the documents that pass (Query.Candidates). It is exact, and best if they are few.
//   - Post-filtering searches the graph without the filter, and drops the results that fail. It is tried first, for it
//     is cheapest if most documents pass.
//   - Otherwise the graph search applies the filter itself. It walks through the nodes that fail, but does not keep
//     them, and is repeated with a larger EF until it has enough.
//
// If the graph does not lead to K documents, all vectors are measured. So a filter never starves a search.

// Hit is a document, and the distance of its nearest vector.
type Hit struct {
	Doc      uint64
	Distance float64
}

// Query says what to search for. All its functions are optional.
type Query struct {
	Vector []byte // one vector of the index's type and dimension
	// K is how many documents to find. A graph is searched for at least EF vectors.
	K, EF int
	// Range asks for all documents within Radius instead. A graph is searched as far as
	// Radius × (1 + Epsilon).
	Range           bool
	Radius, Epsilon float64
	// Accept filters documents during the search, in no order.
	Accept func(doc uint64) bool
	// Candidates restricts the search to some documents, and makes it exact.
	Candidates iter.Seq[Handle]
	// Original returns a document's vectors as Add got them, or nil to drop it. The view
	// must last until the next call of any of these functions, or of Budget.
	Original func(doc uint64) []byte
	// Prefetch announces the next calls of Original, up to PrefetchMax.
	Prefetch func([]Hit)
	// Stop is asked now and then whether to give up with the hits so far.
	Stop func() bool
	// Budget may be nil. Long lists of candidates are sorted through it.
	Budget *budget.Budget

	// LastDoc and Retired give a search point-in-time results, although the index changes meanwhile.

	// LastDoc, unless 0, leaves out the documents with higher numbers.
	LastDoc uint64
	// Retired yields the documents that pass the filters, but whose vectors have been deleted or relabelled since the
	// caller's snapshot. Their distances are computed from Original, after the others.
	Retired iter.Seq[uint64]
}

// PrefetchMax is the most hits that Query.Prefetch gets.
const PrefetchMax = 16

// searchState is the memory of one running query.
type searchState struct {
	scratch      hnsw.Scratch
	collector    collector
	query, other vec.Buffer
	code         vec.Code
	codes        []vec.Code
	ids          []hnsw.ID
	distances    []float64
}

var searchStates = sync.Pool{New: func() any { return new(searchState) }}

// visitsPerEF is about how many vectors a graph search measures for each that it keeps.
const visitsPerEF = 24

// PreferPrefilter reports whether Query.Candidates is the better way to apply a filter that so many
// documents pass. It measures p vectors, whereas a graph search with Query.Accept measures about
// visitsPerEF × EF divided by the share p/n that passes.
func (x *Index) PreferPrefilter(passing, k, ef int) bool {
	p := float64(passing)
	return !x.hasGraph() || p*p <= visitsPerEF*float64(max(k, ef))*float64(x.live)
}

// Search appends the documents nearest to q.Vector, by distance and then by number. NaN
// comes last. It finds K documents if so many pass the filters.
//
// Without q.Original, the hits may be a few too many and their distances a little too low,
// until the caller passes them to Refine.
func (x *Index) Search(dst []Hit, q *Query) []Hit {
	if !q.Range && q.K <= 0 {
		return dst
	}
	s := searchStates.Get().(*searchState)
	s.code = x.graph.Space.Encode(&s.query, q.Vector)
	s.collector.reset(q, x.options.Multi)
	if q.Candidates != nil {
		x.scan(s, q, x.nodesOf(q.Candidates))
	} else if x.graph.M == 0 || !x.searchGraph(s, q) {
		x.scan(s, q, x.graph.All())
	}
	old := len(dst)
	dst = s.collector.appendHits(dst)
	searchStates.Put(s)
	if q.Original == nil {
		return dst
	}
	hits := x.addRetired(x.Refine(dst[old:], q), q)
	return append(dst[:old], hits...)
}

// addRetired merges the documents of q.Retired into the final hits.
func (x *Index) addRetired(hits []Hit, q *Query) []Hit {
	if q.Retired == nil {
		return hits
	}
	retired := slices.Collect(q.Retired)
	if len(retired) == 0 {
		return hits
	}
	s := searchStates.Get().(*searchState)
	defer searchStates.Put(s)
	s.collector.reset(q, true) // the search may have seen a document before it was retired
	for _, hit := range hits {
		s.collector.add(candidate{hit.Doc, hit.Distance, hit.Distance})
	}
	code := x.exact.Encode(&s.query, q.Vector)
	for _, doc := range retired {
		x.measureOriginal(s, code, doc, q.Original(doc))
	}
	s.collector.trim()
	return s.collector.appendHits(hits[:0])
}

func (x *Index) nodesOf(handles iter.Seq[Handle]) iter.Seq[hnsw.ID] {
	return func(yield func(hnsw.ID) bool) {
		for h := range handles {
			for id := hnsw.ID(h); id != 0; id = x.next(id) {
				if !yield(id) {
					return
				}
			}
		}
	}
}

func (q *Query) accepts(doc uint64) bool {
	isNewer := q.LastDoc != 0 && doc > q.LastDoc
	return doc != deleted && !isNewer && (q.Accept == nil || q.Accept(doc))
}

func (q *Query) stopped() bool { return q.Stop != nil && q.Stop() }

// scan computes the distance of each node, offers the nodes to the collector, and trims the collector.
func (x *Index) scan(s *searchState, q *Query, nodes iter.Seq[hnsw.ID]) {
	const bytesPerCheck, nodeBytes = 512 << 10, 128 // nodeBytes is the fixed cost of a node, besides its code
	space := &x.graph.Space
	bounds := space.Bounds(s.code)
	unchecked := 0 // bytes scanned since the last call of q.stopped
	for ids := range s.scratch.Batches(nodes) {
		unchecked += len(ids) * (nodeBytes + space.CodeSize())
		ids = s.dropFar(&x.graph, ids)
		s.codes = x.graph.Codes(s.codes[:0], ids)
		s.distances = space.Distances(s.distances[:0], s.code, s.codes)
		for i, id := range ids {
			low, high := bounds.Around(s.distances[i], s.codes[i])
			// A node that was deleted before the search began may have been freed during Accept.
			if !s.collector.wants(low) || !x.graph.Has(id) {
				continue
			}
			if doc := x.doc(id); q.accepts(doc) {
				s.collector.add(candidate{doc, low, high})
			}
		}
		if unchecked < bytesPerCheck {
			continue
		}
		unchecked = 0
		if q.stopped() {
			break
		}
	}
	s.collector.trim()
}

// dropFar removes the nodes whose coarse codes prove that the collector does not want them. It overwrites ids.
func (s *searchState) dropFar(g *hnsw.Graph, ids []hnsw.ID) []hnsw.ID {
	coarse := g.Space.Coarse()
	if coarse == nil || math.IsInf(s.collector.bound, 1) {
		return ids
	}
	bounds := coarse.Bounds(s.code)
	s.codes = g.Codes(s.codes[:0], ids)
	s.distances = coarse.Distances(s.distances[:0], s.code, s.codes)
	near := ids[:0]
	for i, id := range ids {
		if low, _ := bounds.Around(s.distances[i], s.codes[i]); !(low > s.collector.bound) { // NaN proves nothing
			near = append(near, id)
		}
	}
	return near
}

const (
	// rangeEF is the EF at which a search for a range begins.
	rangeEF = 64
	// efGrowth is the factor by which EF grows after a search that has found too little.
	efGrowth = 4
)

// collect adds what the graph has found to the collector.
func (x *Index) collect(s *searchState, q *Query, found []hnsw.Match) {
	s.ids = s.ids[:0]
	for _, m := range found {
		s.ids = append(s.ids, m.ID())
	}
	nearest := min(s.collector.k, len(s.ids)) // scanned first, so their bound rules out most others
	x.scan(s, q, slices.Values(s.ids[:nearest]))
	x.scan(s, q, slices.Values(s.ids[nearest:]))
}

// searchGraph collects what the graph finds, and the vectors that wait for it. It returns false if a
// scan is cheaper, or if the graph does not lead to enough nodes.
func (x *Index) searchGraph(s *searchState, q *Query) bool {
	queued := x.queued() // first, or a node that is linked meanwhile could be missed
	if !x.hasGraph() {   // check after queued, because abandonGraph empties the queue
		return false
	}
	// From this EF on, a graph search would measure about as many vectors as a scan.
	maxEF := (x.live - len(queued)) / visitsPerEF
	if !x.postFilter(s, q, maxEF) && !x.filterInGraph(s, q, maxEF) {
		return false
	}
	if len(queued) > 0 {
		x.scan(s, q, slices.Values(queued))
	}
	return true
}

// postFilter searches without the filter, which costs less. It reports whether K documents pass
// among the nearer two thirds of what it finds. The rest is less reliable.
func (x *Index) postFilter(s *searchState, q *Query, maxEF int) bool {
	isFilteredKNN := q.Accept != nil && !q.Range
	hasSpareResults := q.EF/3 >= q.K
	if !isFilteredKNN || !hasSpareResults || q.EF >= maxEF {
		return false
	}
	found, _ := x.graph.Search(&s.scratch, &hnsw.Query{Code: s.code, EF: q.EF, Stop: q.Stop})
	x.collect(s, q, found[:len(found)*2/3])
	return len(s.collector.candidates) >= q.K
}

// filterInGraph searches with the filter, and with a growing EF until it has found enough. For a range, that is when
// half of what it finds lies beyond the radius.
func (x *Index) filterInGraph(s *searchState, q *Query, maxEF int) (enough bool) {
	ask := hnsw.Query{Code: s.code, EF: max(q.K, q.EF), Stop: q.Stop, Effort: x.graph.Len() / 2}
	if q.Accept != nil || x.live < x.graph.Len() {
		ask.Accept = func(id hnsw.ID) bool { return q.accepts(x.doc(id)) }
	}
	if q.Range {
		ask.EF = max(q.EF, rangeEF)
	} else {
		ask.K = q.K
	}
	for ; !enough && ask.EF < maxEF; ask.EF *= efGrowth {
		found, complete := x.graph.Search(&s.scratch, &ask)
		x.collect(s, q, found)
		switch {
		case !complete || len(found) < ask.EF:
			return q.stopped()
		case q.Range:
			enough = float64(found[len(found)/2].Distance()) > q.Radius+math.Abs(q.Radius)*q.Epsilon
		default:
			enough = len(s.collector.candidates) >= q.K
		}
	}
	return enough
}

// Refine ranks the hits of Search by q.Original, in place. It needs no lock.
func (x *Index) Refine(hits []Hit, q *Query) []Hit {
	if !x.compact || len(hits) == 0 {
		return hits
	}
	s := searchStates.Get().(*searchState)
	defer searchStates.Put(s)
	code := x.exact.Encode(&s.query, q.Vector)
	s.collector.reset(q, x.options.Multi)
	for i, hit := range hits {
		if i%PrefetchMax == 0 && q.Prefetch != nil {
			q.Prefetch(hits[i:min(i+PrefetchMax, len(hits))])
		}
		x.measureOriginal(s, code, hit.Doc, q.Original(hit.Doc))
	}
	s.collector.trim()
	return s.collector.appendHits(hits[:0])
}

// measureOriginal offers a document to the collector, with the distance of the nearest of its vectors. It finishes
// reading vectors before it calls the collector, which may release locks.
func (x *Index) measureOriginal(s *searchState, query vec.Code, doc uint64, vectors []byte) {
	size := x.options.vectorSize()
	if len(vectors) < size {
		return
	}
	nearest := math.NaN()
	for ; len(vectors) >= size; vectors = vectors[size:] {
		if d := x.exact.Distance(query, x.exact.Encode(&s.other, vectors[:size])); byDistance(d, nearest) < 0 {
			nearest = d
		}
	}
	if s.collector.wants(nearest) {
		s.collector.add(candidate{doc, nearest, nearest})
	}
}
