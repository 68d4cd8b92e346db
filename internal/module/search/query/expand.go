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

// forms returns the union of a word with its synonyms, its phonetic code and its stem.
func (p *parser) forms(word *Node) *Node {
	const usualForms = 3
	union := newIn(p.shortcuts.Arena, Or, "")
	union.Children = append(make([]*Node, 0, usualForms), word)
	union.Mask = word.Mask
	add := func(expander string, k Kind, term string) {
		if p.Expander != "" && p.Expander != "DEFAULT" && p.Expander != expander {
			return
		}
		n := newIn(p.shortcuts.Arena, k, term)
		n.Expanded = true
		n.Mask = word.Mask
		union.Children = append(union.Children, n)
	}

	for _, group := range p.schema.Synonyms[word.Text] {
		p.countToken()
		if p.err == nil {
			add("SYNONYM", Synonyms, group)
		}
	}

	inPhoneticField := word.Mask.Intersects(p.schema.MaskWith(schema.Phonetic))
	if inPhoneticField && word.phonetic != phoneticOff {
		add("PHONETIC", Term, string(analysis.PhoneticMark)+analysis.PhoneticCode(word.Text))
	} else if !inPhoneticField && word.phonetic != phoneticAsDefined {
		p.failf("field does not support phonetics")
	}

	// A word that is its own stem is indexed without the mark.
	stem := p.shortcuts.stem(p.Language, word.Text)
	add("SBSTEM", Term, string(analysis.StemMark)+stem)
	if stem != word.Text {
		add("SBSTEM", Term, stem)
	}
	return union
}

func (c Shortcuts) stem(l analysis.Language, word string) string {
	if c.Stemmer == nil {
		return l.Stem(word)
	}
	return c.Stemmer.Stem(l, word)
}
