package aggregatecmd

import (
	"fmt"
	"strings"

	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/expr"
	"sigrun/internal/module/search/searcher"
)

// The explanation of a score travels through a pipeline as a value. That is a string, or a list of a string and of the
// list of its children. Replies have the same shape.

func explanation(text string, children ...expr.Value) expr.Value {
	if len(children) == 0 {
		return expr.String(text)
	}
	return expr.List([]expr.Value{expr.String(text), expr.List(children)})
}

func explanationf(format string, a ...any) expr.Value { return expr.String(fmt.Sprintf(format, a...)) }

// explainScore explains the score of the current document. It gives up if the budget refuses.
func explainScore(m *searcher.Matches, b *budget.Budget) expr.Value {
	const stepsPerNode = 100
	size := m.Nodes * search.ReportBytes
	if !b.Work(m.Nodes*stepsPerNode) || !b.Take(size) {
		return expr.Value{}
	}
	defer b.Release(size) // a caller that keeps the value charges for it
	return explanationOf(m.Explain())
}

func explanationOf(e searcher.Explanation) expr.Value {
	var children []expr.Value
	for _, child := range e.Children {
		children = append(children, explanationOf(child))
	}
	return explanation(e.Text, children...)
}

// explain says how the score of d has come about, in the words of Redis Search.
func (h *hybrid) explain(d *fusedDoc) expr.Value {
	var terms [fusedScore]string
	for side, name := range [...]string{textScore: "text", vectorScore: "vector"} {
		score, _ := d.scores[side].Float()
		switch {
		case d.ranks[side] == 0:
			terms[side] = fmt.Sprintf("0 [%s: no match]", name)
		case h.linear:
			terms[side] = fmt.Sprintf("%.4f * %.4f", h.weights[side], score)
		default:
			terms[side] = fmt.Sprintf("1 / (constant %.2f + rank %d)", h.constant, d.ranks[side])
		}
	}
	method := fmt.Sprintf("Hybrid score (RRF: window=%d, constant=%.2f)", h.window, h.constant)
	if h.linear {
		method = fmt.Sprintf("Hybrid score (LINEAR: alpha=%.4f, beta=%.4f, window=%d)",
			h.weights[textScore], h.weights[vectorScore], h.window)
	}
	formula := fmt.Sprintf("final score: %s + %s = %.17g", terms[textScore], terms[vectorScore], d.score)
	return explanation(formula, explanation(method, h.explainText(d), h.explainVector(d)))
}

// contribution says what one of the two queries gives to the score of d.
func (h *hybrid) contribution(d *fusedDoc, side int, name string) string {
	score, _ := d.scores[side].Float()
	switch weight, found := h.weights[side], d.ranks[side] > 0; {
	case h.linear && found:
		return fmt.Sprintf("%s contribution = %.4f * %.4f = %.4f", name, weight, score, weight*score)
	case h.linear:
		return name + " contribution = <no match>"
	case found:
		return fmt.Sprintf("%s rank = %d", name, d.ranks[side])
	}
	return name + " rank = <no match>"
}

func (h *hybrid) explainText(d *fusedDoc) expr.Value {
	title := h.contribution(d, textScore, "text")
	if d.ranks[textScore] == 0 {
		return explanation(title)
	}
	var lines []expr.Value
	if h.linear {
		score, _ := d.scores[textScore].Float()
		lines = append(lines, explanationf("normalized text score = %.4f", score))
	}
	return explanation(title, explanation("Text scorer: "+h.request.Scorer, append(lines, d.explanation)...))
}

func (h *hybrid) explainVector(d *fusedDoc) expr.Value {
	title, found := "KNN", d.ranks[vectorScore] > 0
	var lines []expr.Value
	if h.ranged {
		title = fmt.Sprintf("RANGE: radius=%.4f", h.radius)
		lines = append(lines, explanationf("matched within radius = %t", found))
	}
	for _, option := range h.tuning {
		if option.Name == "epsilon" {
			title += ", epsilon=" + option.Value
		}
	}
	lines = append(lines, explanation(h.contribution(d, vectorScore, "vector")))
	if h.linear && found {
		score, _ := d.scores[vectorScore].Float()
		lines = append(lines, explanationf("normalized vector score = %.4f", score))
	}
	return explanation("vector branch ("+title+")", lines...)
}

// explanation writes the explanation of a score, or null for a row that has none.
func (r rowWriter) explanation(v expr.Value) {
	switch {
	case v.Kind() == expr.KindList:
		r.w.Array(len(v.Items()))
		for _, item := range v.Items() {
			r.explanation(item)
		}
	case v.Kind() != expr.KindString:
		r.w.Null()
	case strings.ContainsAny(v.Text(), "\r\n"):
		r.w.BulkString(v.Text())
	default:
		r.w.SimpleString(v.Text())
	}
}
