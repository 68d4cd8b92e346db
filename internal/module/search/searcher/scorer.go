package searcher

import (
	"bytes"
	"math"
	"math/bits"
	"slices"

	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/query"
)

// Scorer is a formula for relevance. Its constants and its rounding are those of Redis 8.
//
// Most scorers add up a value for each term of the match, times the weights of the term and of the clauses around it.
// f is the term's weighted frequency in the document, N the number of documents, and n that of those with the term.
//
//	TFIDF    f × idf, where idf = ⌊log2(1 + (N+1)/n)⌋ (Spärck Jones, 1972). The sum is divided by the frequency of
//	         the document's most frequent term, or with DOCNORM by the document's length.
//	BM25STD  idf × f × (k1+1) / (f + k1 × (1 − b + b × length/average length)), where
//	         idf = ln(1 + (N − n + 0.5)/(n + 0.5)). This is Okapi BM25 (Robertson and Zaragoza, "The Probabilistic
//	         Relevance Framework: BM25 and Beyond", 2009) with Lucene's idf, which is never negative.
//	         k1 is 1.2, and b is 0.75.
//	BM25     idf × f / (f + k1 × (1 − b + b × average length)), with the idf of TFIDF and b = 0.5. It ignores the
//	         document's length.
//	DISMAX   f, but a union counts only its best child.
//
// All but DISMAX multiply the sum by the document's own score. TFIDF and BM25 also divide it by how far apart the terms
// are. DOCSCORE is just the document's score, and HAMMING is 1 / (1 + the bits in which two payloads differ).
//
// A score is always finite. TFIDF gives 0 to a document without text.
type Scorer uint8

// The values of Scorer.
const (
	TFIDF Scorer = iota
	TFIDFDocNorm
	BM25
	DisMax
	DocScore
	Hamming
	BM25Std
	BM25StdNorm // divided by the best score
	BM25StdTanh // squeezed into (0, 1)
)

var scorerNames = [...]string{
	TFIDF:        "TFIDF",
	TFIDFDocNorm: "TFIDF.DOCNORM",
	BM25:         "BM25",
	DisMax:       "DISMAX",
	DocScore:     "DOCSCORE",
	Hamming:      "HAMMING",
	BM25Std:      "BM25STD",
	BM25StdNorm:  "BM25STD.NORM",
	BM25StdTanh:  "BM25STD.TANH",
}

// ParseScorer reads the name of a scorer, which is in upper case.
func ParseScorer(name string) (Scorer, bool) {
	i := slices.Index(scorerNames[:], name)
	return Scorer(i), i >= 0
}

func (s Scorer) isTFIDF() bool       { return s <= TFIDFDocNorm }
func (s Scorer) isBM25Std() bool     { return s >= BM25Std }
func (s Scorer) addsTerms() bool     { return s != DocScore && s != Hamming }
func (s Scorer) dividesBySlop() bool { return s <= BM25 }

// isProportional reports whether the score grows in proportion to the sum of the terms.
func (s Scorer) isProportional() bool { return s.addsTerms() && s != BM25StdTanh }

// The parameters of BM25. Redis Search has them in single precision.
const (
	k1        = float64(float32(1.2))
	k1PlusOne = float64(float32(k1 + 1))
	bm25B     = 0.5
	bm25StdB  = 0.75
)

// scoring scores the current document.
type scoring struct {
	*Options
	stats         statistics
	id            uint64
	doc           index.Metadata
	averageLength float64
	best          float64 // the best score for BM25STD.NORM, otherwise 1
	positions     positionBuffer
}

// idf is the inverse document frequency of a term in n documents.
func (s *scoring) idf(n int) float64 {
	all, _ := s.stats.size()
	n = max(1, min(n, all))
	if s.Scorer.isBM25Std() {
		return math.Log(1 + (float64(all-n)+0.5)/(float64(n)+0.5))
	}
	return math.Logb(1 + float64(all+1)/float64(n))
}

// scoredChildren returns the children whose scores count. Of the terms that a pattern has matched, that is only the
// first in byte order.
func (n *node) scoredChildren() []*node {
	if len(n.active) < 2 || !n.source.Kind.IsPattern() {
		return n.active
	}
	first := 0
	for i, child := range n.active {
		if bytes.Compare(child.term.text, n.active[first].term.text) < 0 {
			first = i
		}
	}
	return n.active[first : first+1]
}

// unwrapOptional looks through optional clauses that have matched.
func (n *node) unwrapOptional() *node {
	for len(n.active) > 0 && n.source.Kind == query.Optional {
		n = n.active[0]
	}
	return n
}

// factors returns the frequency and the weight of a leaf.
func (n *node) factors() (freq, weight float64) {
	if n.term != nil {
		return float64(n.term.postings.Freq()), n.weight
	}
	switch n.source.Kind {
	case query.Optional:
		return 1, 0
	case query.MatchAll, query.NumericRange, query.GeoRadius, query.Missing:
		return 1, n.weight
	}
	return 0, n.weight
}

// clause is the weighted score of the match below n.
func (s *scoring) clause(n *node) float64 {
	n = n.unwrapOptional()
	if len(n.active) == 0 {
		return s.leaf(n)
	}
	return n.weight * s.children(n)
}

func (s *scoring) children(n *node) (score float64) {
	bestOnly := s.Scorer == DisMax && n.isDisjunction()
	for _, child := range n.scoredChildren() {
		if bestOnly {
			score = max(score, s.clause(child))
		} else {
			score += s.clause(child)
		}
	}
	return score
}

// leaf is the value of one term.
func (s *scoring) leaf(n *node) float64 {
	f, weight := n.factors()
	idf := 1.0
	if n.term != nil {
		idf = n.term.idf
	}
	switch {
	case !s.Scorer.isBM25Std():
		return s.withoutLength(weight, f, idf)
	case n.term == nil && n.source.Kind != query.MatchAll:
		return 0
	}
	return bm25Std(weight, f, idf, lengthFactor(s.doc.Length, s.averageLength))
}

// withoutLength is the value of a term for the scorers that do not look at the document. Here and below, the
// conversions to float64 keep the compiler from fusing operations, which would round differently on some processors.
func (s *scoring) withoutLength(weight, f, idf float64) float64 {
	switch s.Scorer {
	case DisMax:
		return weight * f
	case BM25:
		return weight * idf * f / (f + float64(k1*(1-bm25B+float64(bm25B*s.averageLength))))
	}
	return weight * f * idf
}

// bm25Std is the value of a term in a document with that lengthFactor.
func bm25Std(weight, f, idf, lengthFactor float64) float64 {
	return weight * idf * f * k1PlusOne / (f + lengthFactor)
}

// lengthFactor is the part of BM25STD that depends on the length of the document. If no document has text, the formula
// has no value, and all scores are to be 0.
func lengthFactor(length uint32, average float64) float64 {
	if average == 0 {
		return math.Inf(1)
	}
	lengthTerm := bm25StdB * float64(length) / average
	return float64(k1 * (1 - bm25StdB + lengthTerm))
}

// lengthFactors caches lengthFactor for the lengths of norms, as Lucene does. It spares one of two divisions.
type lengthFactors struct {
	average float64
	known   uint32 // factors[:known] have been computed
	factors [index.MaxNormLength + 1]float64
}

func (c *lengthFactors) setAverage(average float64) {
	if average != c.average {
		c.average, c.known = average, 0
	}
}

func (c *lengthFactors) of(length uint32) float64 {
	for ; c.known <= length; c.known++ {
		c.factors[c.known] = lengthFactor(c.known, c.average)
	}
	return c.factors[length]
}

// mayHaveSlop reports whether more than one child of n can count for a score.
func (n *node) mayHaveSlop() bool { return n.term == nil && !n.source.Kind.IsPattern() }

// slop is how far apart the clauses of a match are: the Euclidean norm of the distances between neighbors.
func (s *scoring) slop(root *node) float64 {
	matched := root.unwrapOptional().scoredChildren()
	if len(matched) < 2 {
		return 1
	}
	lists := s.positions.of(matched, allPositions, s.Time)
	squares := 0.0
	for i := 1; i < len(lists); i++ {
		distance := float64(minDistance(lists[i-1], lists[i]))
		squares += distance * distance
	}
	if squares == 0 {
		return float64(len(matched) - 1)
	}
	return math.Floor(math.Sqrt(squares))
}

// norm is what TFIDF divides by.
func (s *scoring) norm() uint32 {
	if s.Scorer == TFIDF {
		return s.doc.MaxFreq
	}
	return s.doc.Length
}

// hammingDistance compares the payloads of the document and the query, if they have the same length.
func (s *scoring) hammingDistance() (distance int, ok bool) {
	own := s.Index.Docs.ByID(s.id).Payload()
	if len(own) == 0 || len(own) != len(s.Payload) {
		return 0, false
	}
	for i, b := range own {
		distance += bits.OnesCount8(b ^ s.Payload[i])
	}
	return distance, true
}

// total is the score of the current match.
func (s *scoring) total(root *node) float64 {
	score := s.withoutSlop(s.sum(root))
	if s.Scorer.dividesBySlop() {
		return score / s.slop(root)
	}
	return score
}

// sum is what the clauses of the current match add up to, if the scorer asks for that.
func (s *scoring) sum(root *node) float64 {
	if !s.Scorer.addsTerms() {
		return 0
	}
	return s.clause(root)
}

// divisor is what a proportional scorer divides the sum by in withoutSlop, for a document with that norm.
func (s *scoring) divisor(n index.Norm) float64 {
	switch s.Scorer {
	case TFIDF:
		return float64(n.MaxFreq())
	case TFIDFDocNorm:
		return float64(n.Length())
	}
	return s.best
}

// withoutSlop is the score of the current document if its terms stand side by side.
func (s *scoring) withoutSlop(sum float64) float64 {
	switch s.Scorer {
	case TFIDF, TFIDFDocNorm:
		if s.norm() == 0 {
			return 0
		}
		return s.doc.Score * sum / float64(s.norm())
	case BM25:
		return s.doc.Score * sum
	case DisMax:
		return sum
	case DocScore:
		return s.doc.Score
	case Hamming:
		if distance, ok := s.hammingDistance(); ok {
			return 1 / float64(distance+1)
		}
		return 0
	case BM25StdTanh:
		return math.Tanh(1 / s.TanhFactor * (s.doc.Score * sum))
	}
	return finite(s.doc.Score*sum) / s.best
}

// finite returns the nearest finite score, and 0 for NaN. Weights and the scores of documents may be infinite.
func finite(score float64) float64 {
	switch {
	case math.Abs(score) <= math.MaxFloat64:
		return score
	case math.IsNaN(score):
		return 0
	}
	return math.Copysign(math.MaxFloat64, score)
}
