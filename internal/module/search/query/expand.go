package query

import (
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/schema"
)

// expand replaces words by the union of their forms. As in Redis Search, it leaves phrases
// alone, and what is negated, optional or the filter of a KNN query.
func (p *parser) expand(n *Node) *Node {
	switch {
	case n.Kind == And || n.Kind == Or:
		for i, c := range n.Children {
			n.Children[i] = p.expand(c)
		}
	case n.Kind != Term || n.verbatim || n.Text == "":
	case p.Language == analysis.Chinese:
		phrase := p.phrase(n.Text)
		phrase.restrict(n.Mask)
		phrase.Weight = n.Weight
		return phrase
	default:
		return p.forms(n)
	}
	return n
}

func (p *parser) forms(word *Node) *Node {
	union := New(Or, word)
	union.Mask = word.Mask
	add := func(expander string, k Kind, term string) {
		if p.Expander != "" && p.Expander != "DEFAULT" && p.Expander != expander {
			return
		}
		n := leaf(k, term)
		n.Expanded, n.Mask = true, word.Mask
		union.Children = append(union.Children, n)
	}
	for _, group := range p.schema.Synonyms[word.Text] {
		p.count()
		if p.err == nil {
			add("SYNONYM", Synonyms, group)
		}
	}
	if phonetic := word.Mask.Intersects(p.schema.MaskWith(schema.Phonetic)); phonetic && word.phonetic >= 0 {
		add("PHONETIC", Term, string(analysis.PhoneticMark)+analysis.PhoneticCode(word.Text))
	} else if !phonetic && word.phonetic != 0 {
		p.failf("field does not support phonetics")
	}
	stem := p.Language.Stem(word.Text)
	add("SBSTEM", Term, string(analysis.StemMark)+stem)
	if stem != word.Text {
		add("SBSTEM", Term, stem)
	}
	return union
}
