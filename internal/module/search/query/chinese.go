package query

import "sigrun/internal/module/search/analysis"

// chinese expands a phrase, a word or a pattern for a Chinese index, whose terms are single characters. A word becomes
// the phrase of its characters. That also matches inside longer words, so prefix and suffix queries need nothing more.
func (e expander) chinese(n *Node) *Node {
	var result *Node
	switch {
	case n.Kind == Phrase:
		words := n.Children
		n.Children = nil
		for _, word := range words {
			n.Children = append(n.Children, e.characters(n, word.Text).Children...)
		}
		return n
	case n.Kind != Term && !analysis.HasChinese(n.Text), n.Text == "":
		return n
	case n.Kind == Wildcard:
		e.parser.failf("A wildcard pattern cannot have Chinese characters")
		return n
	case e.mayExpand(n):
		result = e.withSynonyms(n, n.Text, e.segmented(n))
	default:
		result = e.spelled(n, n.Text)
	}
	result.Weight, result.UnknownField = n.Weight, n.UnknownField
	return result
}

// segmented returns the intersection of the words in a clause.
func (e expander) segmented(clause *Node) *Node {
	all := e.derive(clause, And, "")
	for word := range analysis.ChineseWords(clause.Text) {
		n := e.spelled(clause, word)
		if e.parser.err != nil || word == clause.Text {
			return n
		}
		all.Children = append(all.Children, e.withSynonyms(clause, word, n))
	}
	if len(all.Children) == 0 { // the clause is only punctuation
		return e.spelled(clause, clause.Text)
	}
	return orOnlyChild(all)
}

// withSynonyms returns the union of n, which finds a word of a clause, with the synonyms of that word.
func (e expander) withSynonyms(clause *Node, word string, n *Node) *Node {
	union := e.derive(clause, Or, "")
	union.Children = []*Node{n}
	for _, group := range e.synonymGroups(word) {
		for _, synonym := range e.schema.Groups[group] {
			if synonym != word && e.parser.err == nil {
				union.Children = append(union.Children, e.spelled(clause, synonym))
			}
		}
	}
	return orOnlyChild(union)
}

// spelled returns a node that matches exactly word, in the fields of clause.
func (e expander) spelled(clause *Node, word string) *Node {
	return orOnlyChild(e.characters(clause, word))
}

// characters returns the phrase of the terms of a word.
func (e expander) characters(clause *Node, word string) *Node {
	phrase := e.derive(clause, Phrase, "")
	for term := range analysis.ChineseTerms(word) {
		e.parser.countToken()
		if e.parser.err != nil {
			break
		}
		phrase.Children = append(phrase.Children, e.derive(clause, Term, term))
	}
	return phrase
}
