package searcher

import (
	"bytes"
	"fmt"
	"math"
	"math/bits"
	"slices"

	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/query"
)

// Scorer is a formula for relevance.
type Scorer uint8

// The scorers. Their constants and their rounding are those of Redis Search 2.10.
const (
	TFIDF Scorer = iota
	TFIDFDocNorm
	BM25
	DisMax
	DocScore
	Hamming
	BM25Std
	BM25StdNorm // divided by the best score
	BM25StdTanh
)

// ParseScorer reads the name of a scorer.
func ParseScorer(name string) (Scorer, bool) {
	i := slices.Index([]string{"TFIDF", "TFIDF.DOCNORM", "BM25", "DISMAX", "DOCSCORE", "HAMMING", "BM25STD", "BM25STD.NORM", "BM25STD.TANH"}, name)
	return Scorer(i), i >= 0
}

const (
	k1        = float64(float32(1.2))
	k1PlusOne = float64(float32(k1 + 1))
)

// Explanation is how a score came about.
type Explanation struct {
	Text  string
	Parts []Explanation
}

type scoring struct {
	*Options
	id            uint64
	doc           index.Figures
	averageLength float64
	best          float64
	places        places
}

// idf is the inverse document frequency of a term in n documents.
func (s *scoring) idf(n int) float64 {
	all, _ := s.size()
	n = max(1, min(n, all))
	if s.Scorer >= BM25Std {
		return math.Log(float64(1 + (float32(all-n)+0.5)/(float32(n)+0.5)))
	}
	return math.Logb(1 + float64(all+1)/float64(n))
}

// counted returns the kids whose scores count. Of the words that a pattern has matched, that is the first.
func (n *node) counted() []*node {
	if k := n.source.Kind; len(n.active) < 2 || k < query.Prefix || k > query.Fuzzy {
		return n.active
	}
	first := 0
	for i, k := range n.active {
		if bytes.Compare(k.term.text, n.active[first].term.text) < 0 {
			first = i
		}
	}
	return n.active[first : first+1]
}

// resolved looks through optional clauses that have matched.
func (n *node) resolved() *node {
	for len(n.active) > 0 && n.source.Kind == query.Optional {
		n = n.active[0]
	}
	return n
}

// factors returns the frequency and the weight of a leaf.
func (n *node) factors() (freq, weight float64) {
	if n.term != nil {
		return float64(n.term.occurrence().Freq()), n.weight
	}
	switch n.source.Kind {
	case query.Optional:
		return 1, 0
	case query.MatchAll, query.NumericRange, query.GeoRadius, query.Missing:
		return 1, n.weight
	}
	return 0, n.weight
}

// words is the score of the match below n.
func (s *scoring) words(n *node) float64 {
	n = n.resolved()
	if len(n.active) == 0 {
		return s.leaf(n)
	}
	return n.weight * s.sum(n)
}

func (s *scoring) sum(n *node) (sum float64) {
	_, either := n.set.(*union)
	for _, k := range n.counted() {
		if either && s.Scorer == DisMax {
			sum = max(sum, s.words(k))
		} else {
			sum += s.words(k)
		}
	}
	return sum
}

func (s *scoring) leaf(n *node) float64 {
	f, weight := n.factors()
	idf := 1.0
	if n.term != nil {
		idf = n.term.idf
	}
	switch {
	case s.Scorer <= TFIDFDocNorm:
		return weight * f * idf
	case s.Scorer == DisMax:
		return weight * f
	case s.Scorer == BM25:
		return weight * idf * f / (f + float64(k1*(0.5+0.5*s.averageLength)))
	case n.term == nil && n.source.Kind != query.MatchAll:
		return 0
	}
	relative := 0.5 * float64(s.doc.Length) / max(s.averageLength, math.SmallestNonzeroFloat32)
	return weight * idf * f * k1PlusOne / (f + float64(k1*(0.5+relative)))
}

// slop is how far apart the parts of a match are: the Euclidean norm of the gaps between neighbours.
func (s *scoring) slop(root *node) float64 {
	parts := root.resolved().counted()
	if len(parts) < 2 {
		return 1
	}
	squares, lists := 0.0, s.places.of(parts, s.Time)
	for i := 1; i < len(lists); i++ {
		g := float64(gap(lists[i-1], lists[i]))
		squares += g * g
	}
	if squares == 0 {
		return float64(len(parts) - 1)
	}
	return math.Floor(math.Sqrt(squares))
}

func (s *scoring) norm() uint32 {
	if s.Scorer == TFIDF {
		return s.doc.MaxFreq
	}
	return s.doc.Length
}

// differingBits compares the payloads. It is -1 if their lengths differ.
func (s *scoring) differingBits() (n int) {
	own := s.Index.Doc(s.id).Payload()
	if len(own) == 0 || len(own) != len(s.Payload) {
		return -1
	}
	for i, b := range own {
		n += bits.OnesCount8(b ^ s.Payload[i])
	}
	return n
}

func (s *scoring) total(root *node) float64 {
	switch s.Scorer {
	case TFIDF, TFIDFDocNorm:
		return s.doc.Score * s.words(root) / float64(s.norm()) / s.slop(root)
	case BM25:
		return s.doc.Score * s.words(root) / s.slop(root)
	case DisMax:
		return s.words(root)
	case DocScore:
		return s.doc.Score
	case Hamming:
		if n := s.differingBits(); n >= 0 {
			return 1 / float64(n+1)
		}
		return 0
	case BM25StdTanh:
		return math.Tanh(s.doc.Score * s.words(root) / s.TanhFactor)
	}
	return s.doc.Score * s.words(root) / s.best
}

func because(parts []Explanation, format string, a ...any) Explanation {
	return Explanation{fmt.Sprintf(format, a...), parts}
}

func (s *scoring) explainTotal(root *node) Explanation {
	parts, words, own := []Explanation{s.explain(root)}, s.words(root), s.doc.Score
	switch {
	case s.Scorer <= TFIDFDocNorm && own == 0:
		return because(nil, "Document score is 0")
	case s.Scorer <= TFIDFDocNorm:
		return because(parts, "Final TFIDF : words TFIDF %.2f * document score %.2f / norm %d / slop %.0f", words, own, s.norm(), s.slop(root))
	case s.Scorer == BM25:
		return because(parts, "Final BM25 : words BM25 %.2f * document score %.2f / slop %.0f", words, own, s.slop(root))
	case s.Scorer == DisMax:
		return parts[0]
	case s.Scorer == DocScore:
		return because(nil, "Document's score is %.2f", own)
	case s.Scorer == Hamming && s.differingBits() < 0:
		return because(nil, "Payloads provided to scorer vary in length")
	case s.Scorer == Hamming:
		return because(nil, "String length is %d. Bit count is %d. Result is (1 / count + 1) = %.2f", len(s.Payload), s.differingBits(), s.total(root))
	}
	return because(parts, "Final BM25 : words BM25 %.2f * document score %.2f", words, own)
}

func (s *scoring) explain(n *node) Explanation {
	n = n.resolved()
	if len(n.active) == 0 {
		return s.explainLeaf(n)
	}
	var parts []Explanation
	for _, k := range n.counted() {
		parts = append(parts, s.explain(k))
	}
	switch s.Scorer {
	case TFIDF, TFIDFDocNorm:
		return because(parts, "(Weight %.2f * total children TFIDF %.2f)", n.weight, s.sum(n))
	case DisMax:
		return because(parts, "%.2f = Weight %.2f * children DISMAX %.2f", s.words(n), n.weight, s.sum(n))
	}
	return because(parts, "(Weight %.2f * children BM25 %.2f)", n.weight, s.sum(n))
}

func (s *scoring) explainLeaf(n *node) Explanation {
	const old = "(%.2f = %s %.2f * F %.0f / (F %.0f + k1 1.2 * (1 - b 0.5 + b 0.5 * Average Len %.2f)))"
	f, weight := n.factors()
	score, t := s.leaf(n), n.term
	switch {
	case s.Scorer <= TFIDFDocNorm && t != nil:
		return because(nil, "(TFIDF %.2f = Weight %.2f * TF %.0f * IDF %.2f)", score, weight, f, t.idf)
	case s.Scorer <= TFIDFDocNorm:
		return because(nil, "(TFIDF %.2f = Weight %.2f * Frequency %.0f)", score, weight, f)
	case s.Scorer == DisMax:
		return because(nil, "DISMAX %.2f = Weight %.2f * Frequency %.0f", score, weight, f)
	case s.Scorer == BM25 && t != nil:
		return because(nil, old, score, "IDF", t.idf, f, f, s.averageLength)
	case s.Scorer == BM25 && f > 0:
		return because(nil, old, score, "Weight", weight, f, f, s.averageLength)
	case s.Scorer == BM25:
		return because(nil, "Frequency 0 -> value 0")
	case n.source.Kind == query.MatchAll:
		t = &term{text: []byte("*"), idf: 1}
	case t == nil:
		return because(nil, "Irrelevant token -> score is 0")
	}
	return because(nil, "%s: (%.2f = IDF %.2f * (F %.2f * (k1 1.2 + 1)) / (F %.2f + k1 1.2 * (1 - b 0.5 + b 0.5 * Doc Len %d / Average Doc Len %.2f)))",
		t.text, score, t.idf, f, f, s.doc.Length, s.averageLength)
}
