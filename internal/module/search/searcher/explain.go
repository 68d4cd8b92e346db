package searcher

import (
	"fmt"

	"sigrun/internal/module/search/query"
)

// EXPLAINSCORE shows a score as a tree with the shape of the query: the total, below it each clause that has matched,
// and the terms as leaves. The scores in it come from the same methods that rank the results, so the two cannot
// disagree. Only the formulas are spelled out here.

// Explanation is how a score came about, in the words of Redis Search.
type Explanation struct {
	Text     string
	Children []Explanation
}

func explainf(children []Explanation, format string, a ...any) Explanation {
	return Explanation{fmt.Sprintf(format, a...), children}
}

// explainTotal explains the score of the current document. DOCSCORE and HAMMING ignore the query, and show no clauses.
func (s *scoring) explainTotal(root *node) Explanation {
	children := []Explanation{s.explainClause(root)}
	sum, own := s.clause(root), s.doc.Score
	switch s.Scorer {
	case TFIDF, TFIDFDocNorm:
		if own == 0 {
			return explainf(nil, "Document score is 0")
		}
		if s.norm() == 0 {
			return explainf(nil, "Document %s is 0", normNames[s.Scorer])
		}
		return explainf(children, "Final TFIDF : words TFIDF %.2f * document score %.2f / norm %d / slop %.0f",
			sum, own, s.norm(), s.slop(root))
	case BM25:
		return explainf(children, "Final BM25 : words BM25 %.2f * document score %.2f / slop %.0f",
			sum, own, s.slop(root))
	case DisMax:
		return children[0]
	case DocScore:
		return explainf(nil, "Document's score is %.2f", own)
	case Hamming:
		distance, ok := s.hammingDistance()
		if !ok {
			return explainf(nil, "Payloads provided to scorer vary in length")
		}
		return explainf(nil, "String length is %d. Bit count is %d. Result is (1 / count + 1) = %.2f",
			len(s.Payload), distance, s.total(root))
	case BM25StdNorm:
		return explainf(children, "Final BM25STD.NORM: %.2f = Original Score: %.2f / Max Score: %.2f",
			s.total(root), own*sum, s.best)
	}

	standard := explainf(children, "Final BM25 : words BM25 %.2f * document score %.2f", sum, own)
	if s.Scorer == BM25Std {
		return standard
	}
	return explainf([]Explanation{standard}, "Final Normalized BM25 : tanh(stretch factor 1/%.0f * Final BM25 %.2f)",
		s.TanhFactor, own*sum)
}

// normNames name the divisor of each TFIDF scorer, for EXPLAINSCORE.
var normNames = [...]string{TFIDF: "max frequency", TFIDFDocNorm: "length"}

func (s *scoring) explainClause(n *node) Explanation {
	n = n.unwrapOptional()
	if len(n.active) == 0 {
		return s.explainLeaf(n)
	}
	var children []Explanation
	for _, child := range n.scoredChildren() {
		children = append(children, s.explainClause(child))
	}
	switch s.Scorer {
	case TFIDF, TFIDFDocNorm:
		return explainf(children, "(Weight %.2f * total children TFIDF %.2f)", n.weight, s.children(n))
	case DisMax:
		return explainf(children, "%.2f = Weight %.2f * children DISMAX %.2f", s.clause(n), n.weight, s.children(n))
	}
	return explainf(children, "(Weight %.2f * children BM25 %.2f)", n.weight, s.children(n))
}

const (
	bm25Format    = "(%.2f = Weight %.2f%s * F %.0f / (F %.0f + k1 1.2 * (1 - b 0.5 + b 0.5 * Average Len %.2f)))"
	bm25StdFormat = "%s: (%.2f = Weight %.2f * IDF %.2f * (F %.2f * (k1 1.2 + 1)) / " +
		"(F %.2f + k1 1.2 * (1 - b 0.75 + b 0.75 * Doc Len %d / Average Doc Len %.2f)))"
)

// explainLeaf explains a node without active children. That is a term, or a clause without an IDF, such as a range.
func (s *scoring) explainLeaf(n *node) Explanation {
	f, weight := n.factors()
	score, t := s.leaf(n), n.term
	switch {
	case s.Scorer.isTFIDF() && t != nil:
		return explainf(nil, "(TFIDF %.2f = Weight %.2f * TF %.0f * IDF %.2f)", score, weight, f, t.idf)
	case s.Scorer.isTFIDF():
		return explainf(nil, "(TFIDF %.2f = Weight %.2f * Frequency %.0f)", score, weight, f)
	case s.Scorer == DisMax:
		return explainf(nil, "DISMAX %.2f = Weight %.2f * Frequency %.0f", score, weight, f)
	case s.Scorer == BM25 && t != nil:
		return explainf(nil, bm25Format, score, weight, fmt.Sprintf(" * IDF %.2f", t.idf), f, f, s.averageLength)
	case s.Scorer == BM25 && f > 0:
		return explainf(nil, bm25Format, score, weight, "", f, f, s.averageLength)
	case s.Scorer == BM25:
		return explainf(nil, "Frequency 0 -> value 0")
	case n.source.Kind == query.MatchAll:
		t = &termIterator{text: []byte("*"), idf: 1}
	case t == nil:
		return explainf(nil, "Irrelevant token -> score is 0")
	}
	return explainf(nil, bm25StdFormat, t.text, score, weight, t.idf, f, f, s.doc.Length, s.averageLength)
}
