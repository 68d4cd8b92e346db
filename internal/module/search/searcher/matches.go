// Package searcher runs a query on an index and scores what it finds.
//
// The query becomes a tree of sets of ids, which is evaluated one document at a time. An
// intersection goes through its smallest part and only asks the others about membership. The
// graph search of a KNN query asks its filter in the same way, so a filter is never listed
// just to be looked up.
package searcher

import (
	"cmp"
	"math"
	"slices"

	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/knn"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/sys/budget"
)

// Keyspace is what a query needs from the keys themselves.
type Keyspace interface {
	// Vectors returns the vectors of a document at full precision, valid until the next call.
	Vectors(d index.Doc, f *schema.Field) []byte
	// PrefetchVectors starts loading what Vectors will read for up to knn.PrefetchMax hits.
	PrefetchVectors(hits []knn.Hit, f *schema.Field)
}

// Options are the context of a query.
type Options struct {
	Index    *index.Index // locked for as long as the matches are in use
	Keyspace Keyspace
	Time     *budget.Budget // has the deadline, which also passes once Memory is spent
	Memory   *budget.Budget
	Batch    int                   // unless 0, about how many matches are going to be read
	Now      int64                 // Unix milliseconds; documents that expired before are left out
	Hidden   func(key []byte) bool // leaves out further ones; may be nil

	Fields  schema.Mask // where words may stand
	Keys    [][]byte    // unless nil, the only keys that may match
	Slop    int         // -1 for any
	InOrder bool

	Scorer        Scorer
	Corpus        *Corpus // nil outside a cluster
	Payload       []byte  // for Hamming
	TanhFactor    float64
	MinPrefix     int // bytes
	MaxExpansions int // terms for all patterns together
}

func (o *Options) late() bool    { return !o.Time.Work(1) }
func (o *Options) stopped() bool { return o.Memory.Spent() || !o.Time.Check() }

func (o *Options) visible(id uint64) bool {
	return o.Index.Figures(id).Expiry >= o.Now && (o.Hidden == nil || o.shown(id))
}
func (o *Options) shown(id uint64) bool { return !o.Hidden(o.Index.Doc(id).Key()) }

// Matches goes through the documents that a query finds.
type Matches struct {
	Yields     []string // the names of the distances
	ByDistance bool     // the nearest comes first; otherwise the oldest does
	Truncated  bool     // patterns matched more than MaxExpansions
	Costly     bool     // Run has searched vectors, or gone through all matches
	Nodes      int      // the size of the plan
	Warnings   []string

	options   *Options
	root      *node
	next      uint64      // an id minus 1, or a place in ranked
	knn       neighbours  // if ByDistance
	distances [][]knn.Hit // for each of Yields, by id
	plain     []*node     // see plainTerms
	scoring   scoring
}

// neighbours is the result of a KNN query.
type neighbours struct {
	k          int
	ranked     []knn.Hit
	remoteness map[uint64]float64 // by id, once it is needed
	policy     string
}

// K is how many neighbours a KNN query asks for.
func (m *Matches) K() int { return m.knn.k }

// Run plans a query and does its vector searches. Errors are replies.
func Run(q *query.Node, o *Options) (*Matches, error) {
	m := &Matches{options: o}
	documents, length := o.size()
	m.scoring = scoring{Options: o, best: 1, averageLength: float64(length) / float64(max(documents, 1))}
	m.scoring.places.memory = o.Memory
	p := planner{Options: o, out: m, schema: o.Index.Schema()}
	if q.Kind == query.KNN {
		m.root = p.nearest(q)
	} else {
		m.root = p.planRoot(q)
		m.plain = m.plainTerms()
	}
	if o.Scorer == BM25StdNorm && p.err == nil {
		m.Costly = true
		best := 0.0
		for m.Next() {
			best = max(best, m.Score())
		}
		m.next, m.scoring.best = 0, best
	}
	return m, p.err
}

func (p *planner) planRoot(q *query.Node) *node {
	if p.Keys != nil {
		return p.restrict(p.plan(q))
	}
	return p.plan(q)
}

// Next moves to the next document. It returns false after the last, and when the time is over.
func (m *Matches) Next() bool {
	if m.root == nil {
		return false
	}
	if m.ByDistance {
		m.next++
		if m.next > uint64(len(m.knn.ranked)) {
			return false
		}
		m.Revisit(m.knn.ranked[m.next-1].Doc, true)
		return m.options.Time.Work(1)
	}
	for {
		id := m.root.seek(m.next + 1)
		if id == end || !m.options.Time.Work(1) {
			m.root.forget()
			return false
		}
		m.next, m.scoring.id, m.scoring.doc = id, id, m.options.Index.Figures(id)
		if m.scoring.doc.Expiry >= m.options.Now && (m.options.Hidden == nil || m.options.shown(id)) {
			return true
		}
	}
}

// SkipTo makes Next go on at id, which lies ahead. It is not for matches by distance.
func (m *Matches) SkipTo(id uint64) { m.next = id - 1 }

// Revisit returns to a document that Next has found. Its score and terms need rematch.
func (m *Matches) Revisit(id uint64, rematch bool) {
	m.scoring.id, m.scoring.doc = id, m.options.Index.Figures(id)
	if rematch {
		m.root.has(id)
	}
}

// forget drops what the nodes know. SkipUpTo and the end of the time make it unreliable.
func (n *node) forget() {
	if u, ok := n.set.(*union); ok {
		u.heap = nil
	}
	n.from, n.id = 0, 0
	for _, k := range n.kids {
		k.forget()
	}
}

// Doc is the current document.
func (m *Matches) Doc() index.Doc { return m.options.Index.Doc(m.ID()) }

// ID is that of Doc, but costs no look at its record.
func (m *Matches) ID() uint64 { return m.scoring.id }

// Score is the relevance of the current document. It may be infinite, but is never NaN.
func (m *Matches) Score() float64 {
	if score := m.scoring.total(m.root); !math.IsNaN(score) {
		return score
	}
	return 0
}

// Explain says how Score comes about.
func (m *Matches) Explain() Explanation { return m.scoring.explainTotal(m.root) }

// Distance returns Yields[i] of the current document, if its clause has matched.
func (m *Matches) Distance(i int) (float64, bool) {
	hits := m.distances[i]
	at, ok := slices.BinarySearchFunc(hits, m.ID(), func(h knn.Hit, id uint64) int { return cmp.Compare(h.Doc, id) })
	if !ok {
		return 0, false
	}
	return hits[at].Distance, true
}

// Remoteness is the distance by which a KNN query ranks the current document. It is 0 for other
// queries, and never NaN.
func (m *Matches) Remoteness() float64 {
	if m.knn.remoteness == nil && m.ByDistance {
		m.knn.remoteness = make(map[uint64]float64, len(m.knn.ranked))
		for _, h := range m.knn.ranked {
			m.knn.remoteness[h.Doc] = h.Distance
		}
	}
	if d := m.knn.remoteness[m.Doc().ID()]; !math.IsNaN(d) {
		return d
	}
	return math.Inf(1)
}

func (n *node) eachTerm(visit func(*term)) {
	if n.term != nil {
		visit(n.term)
	}
	for _, k := range n.active {
		k.eachTerm(visit)
	}
}

// Terms returns the words, stems and tags by which the current document was found.
func (m *Matches) Terms() (terms []string) {
	m.root.eachTerm(func(t *term) { terms = append(terms, string(t.text)) })
	return terms
}

// Rarities returns the inverse document frequencies of the terms that were found in text fields.
func (m *Matches) Rarities() map[string]float64 {
	terms := map[string]float64{}
	m.root.eachTerm(func(t *term) {
		if !t.tag {
			terms[string(t.text)] = t.idf
		}
	})
	return terms
}
