// Package searcher runs a query on an index and scores what it finds.
//
// The planner turns the query into a tree of iterators over document ids, which is evaluated one document at a time.
// A conjunction goes through its smallest child and only asks the others about membership. The graph search of a KNN
// query asks its filter in the same way, so a filter is never listed just to be looked up. The scorer then reads the
// terms of the current match from the tree.
//
// Collect wants all matches at once. Where it can, it evaluates the same tree for thousands of documents at a time
// (window.go).
package searcher

import (
	"cmp"
	"math"
	"slices"

	"sigrun/internal/base/clock"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search/collector"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/knn"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/schema"
)

// Keyspace is what a query needs from the keys themselves.
type Keyspace interface {
	// Vectors returns the vectors of a document at full precision, valid until the next call or pause.
	Vectors(d index.Doc, f *schema.Field) []byte
	// PrefetchVectors starts loading what Vectors will read for up to knn.PrefetchMax hits.
	PrefetchVectors(hits []knn.Hit, f *schema.Field)
}

// Options are the context of a query.
type Options struct {
	// Index must stay open while the matches are in use. It may pause whenever a budget counts work.
	Index    *index.Snapshot
	Keyspace Keyspace
	Arena    *Arena         // outlives the matches
	Time     *budget.Budget // has the deadline, which also passes once Memory is spent
	Memory   *budget.Budget
	Batch    int                   // unless 0, about how many matches are going to be read
	Now      clock.UnixMilli       // documents that expired before are left out
	Hidden   func(key []byte) bool // reports keys to exclude from the results; may be nil

	Fields  schema.Mask // the text fields to search
	Keys    [][]byte    // unless nil, the only keys that may match
	Slop    int         // words allowed between query terms; -1 for any number
	InOrder bool

	Scorer        Scorer
	Corpus        *Corpus // nil outside a cluster
	Payload       []byte  // the query's payload, for the HAMMING scorer
	TanhFactor    float64
	MinPrefix     int // shortest prefix, suffix or infix to expand, in bytes
	MaxExpansions int // most terms that all patterns together may expand to
}

func (o *Options) expired() bool { return !o.Time.Work(1) }
func (o *Options) stopped() bool { return o.Memory.Spent() || !o.Time.Check() }

// visible reports whether a document exists, has not expired, and is not hidden.
func (o *Options) visible(id uint64) bool {
	return o.Index.Docs.Metadata(id).Expiry >= o.Now && (o.Hidden == nil || !o.isHidden(id))
}

func (o *Options) isHidden(id uint64) bool { return o.Hidden(o.Index.Docs.ByID(id).Key()) }

// Matches goes through the documents that a query finds.
type Matches struct {
	DistanceNames []string // result field name of each vector distance
	ByDistance    bool     // ordered by KNN distance rather than by document id
	Truncated     bool     // patterns matched more than MaxExpansions
	Expensive     bool     // Run has searched vectors, or gone through all matches
	Nodes         int      // the size of the plan
	Warnings      []string

	options   *Options
	root      *node
	next      uint64      // last id that Next visited; if ByDistance, the number of neighbors visited
	knn       neighbors   // the KNN result, if ByDistance
	distances [][]knn.Hit // hits for each of DistanceNames, sorted by id
	scoring   scoring
}

// neighbors is the result of a KNN query.
type neighbors struct {
	k      int
	ranked []knn.Hit
	byID   map[uint64]float64 // distance of each document; built on first use
	policy string
}

// K is how many neighbors a KNN query asks for.
func (m *Matches) K() int { return m.knn.k }

// Run plans a query and does its vector searches. The matches live in options.Arena. Errors are replies.
func Run(q *query.Node, options *Options) (*Matches, error) {
	r := options.Arena.runs.New()
	r.options = *options
	o, m := &r.options, &r.matches
	m.options = o

	stats := statistics{o.Index, o.Corpus}
	documents, length := stats.size()
	m.scoring = scoring{
		Options:       o,
		stats:         stats,
		best:          1,
		averageLength: float64(length) / float64(max(documents, 1)),
		positions:     positionBuffer{index: o.Index, memory: o.Memory},
	}

	p := planner{Options: o, out: m, schema: o.Index.Schema(), stats: stats}
	if q.Kind == query.KNN {
		m.root = p.knn(q)
	} else {
		m.root = p.planRoot(q)
	}
	if o.Scorer == BM25StdNorm && p.err == nil {
		m.findBestScore()
	}
	return m, p.err
}

// findBestScore goes through all matches once, so that scores can be divided by the best.
func (m *Matches) findBestScore() {
	m.Expensive = true
	top := collector.NewTopN(1, collector.Order{}, m.options.Memory)
	m.Collect(&top)
	if top.Threshold() > 0 {
		m.scoring.best = top.Threshold()
	}
	m.next = 0
}

// Next moves to the next document. It returns false after the last, and when the time is over.
func (m *Matches) Next() bool {
	if m.root == nil {
		return false
	}
	if m.ByDistance {
		return m.nextNeighbor()
	}

	o := m.options
	for {
		id := m.root.seek(m.next + 1)
		if id == end || !o.Time.Work(1) {
			m.root.reset(o.Memory)
			return false
		}
		m.next = id
		if m.moveTo(id, o.Index.Docs.Norm(id)) {
			return true
		}
	}
}

// moveTo makes a document with that norm the current one, and reports whether the query can see it.
func (m *Matches) moveTo(id uint64, norm index.Norm) bool {
	s := &m.scoring
	s.id, s.doc = id, norm.Metadata()
	if norm == index.NoNorm {
		s.doc = s.Index.Docs.Metadata(id)
	}
	return s.doc.Expiry >= s.Now && (s.Hidden == nil || !s.isHidden(id))
}

func (m *Matches) nextNeighbor() bool {
	m.next++
	if m.next > uint64(len(m.knn.ranked)) {
		return false
	}
	m.Revisit(m.knn.ranked[m.next-1].Doc, true)
	return m.options.Time.Work(1)
}

// SkipTo makes Next continue at id, which must be after the current document. It must not be used if ByDistance is set.
func (m *Matches) SkipTo(id uint64) { m.next = id - 1 }

// Revisit returns to a document that Next has found. Its score and its terms are valid only with rematch.
func (m *Matches) Revisit(id uint64, rematch bool) {
	m.scoring.id, m.scoring.doc = id, m.options.Index.Docs.Metadata(id)
	if rematch {
		m.root.has(id)
	}
}

// PrefetchDocs starts loading what Doc will read for those ids.
func (m *Matches) PrefetchDocs(ids []uint64) {
	for _, id := range ids {
		m.options.Index.Docs.Prefetch(id)
	}
}

// Doc is the current document.
func (m *Matches) Doc() index.Doc { return m.options.Index.Docs.ByID(m.ID()) }

// ID returns the id of the current document, without reading its record.
func (m *Matches) ID() uint64 { return m.scoring.id }

// Score is the relevance of the current document. It is finite.
func (m *Matches) Score() float64 { return finite(m.scoring.total(m.root)) }

// Explain says how Score comes about.
func (m *Matches) Explain() Explanation { return m.scoring.explainTotal(m.root) }

// Distance returns DistanceNames[i] of the current document, if its clause has matched.
func (m *Matches) Distance(i int) (float64, bool) {
	hits := m.distances[i]
	at, ok := slices.BinarySearchFunc(hits, m.ID(), func(h knn.Hit, id uint64) int { return cmp.Compare(h.Doc, id) })
	if !ok {
		return 0, false
	}
	return hits[at].Distance, true
}

// KNNDistance is the distance by which a KNN query ranks the current document. It is 0 for other
// queries, and never NaN.
func (m *Matches) KNNDistance() float64 {
	if m.knn.byID == nil && m.ByDistance {
		m.knn.byID = map[uint64]float64{}
		for _, h := range m.knn.ranked {
			m.options.Memory.Work(4)
			m.knn.byID[h.Doc] = h.Distance
		}
	}
	if d := m.knn.byID[m.Doc().ID()]; !math.IsNaN(d) {
		return d
	}
	return math.Inf(1)
}

// Terms returns the words, stems and tags by which the current document was found.
func (m *Matches) Terms() (terms []string) {
	m.root.eachTerm(func(t *termIterator) { terms = append(terms, string(t.text)) })
	return terms
}

// IDFs returns the inverse document frequencies of the terms that were found in text fields.
func (m *Matches) IDFs() map[string]float64 {
	terms := map[string]float64{}
	m.root.eachTerm(func(t *termIterator) {
		if !t.tag {
			terms[string(t.text)] = t.idf
		}
	})
	return terms
}
