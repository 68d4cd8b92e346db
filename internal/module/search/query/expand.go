package query

import (
	"slices"

	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/schema"
)

// expander adds stems, phonetic codes and synonyms to the words of a query tree.
type expander struct {
	parser   *parser // enforces the limits and records errors
	options  *Options
	schema   *schema.Schema
	phonetic phoneticMode // the innermost $phonetic attribute in effect
}

// expanders are the valid values of Options.Expander. NOEXPANDER disables all expansion, as any unknown name does in
// Redis.
var expanders = []string{"DEFAULT", "SBSTEM", "PHONETIC", "SYNONYM", "NOEXPANDER"}

// IsExpander reports whether name, which must be in upper case, is a valid EXPANDER.
func IsExpander(name string) bool { return slices.Contains(expanders, name) }

// expand replaces each word by the union of its forms. A word means the same wherever it stands, except in a phrase.
func (e expander) expand(n *Node) *Node {
	if n.phonetic != phoneticAsDefined {
		e.phonetic = n.phonetic
	}
	switch {
	case n.Kind == Tags:
	case e.options.Language == analysis.Chinese && (n.Kind == Phrase || n.Kind.isText()):
		return e.chinese(n)
	case n.Kind == Term && e.mayExpand(n):
		return e.forms(n)
	case n.Kind != Phrase:
		for i, c := range n.Children {
			n.Children[i] = e.expand(c)
		}
	}
	return n
}

func (e expander) mayExpand(word *Node) bool {
	return !e.options.Verbatim && !word.verbatim && word.Text != ""
}

// uses reports whether the options allow the expander with that name.
func (e expander) uses(name string) bool {
	asked := e.options.Expander
	return asked == "" || asked == "DEFAULT" || asked == name
}

// derive returns a node that stands for word, or for a part of it, in the same fields.
func (e expander) derive(word *Node, k Kind, text string) *Node {
	n := newIn(e.parser.shortcuts.Arena, k, text)
	n.Mask = word.Mask
	return n
}

// forms returns the union of a word with its synonyms, its phonetic code and its stem. All have its weight.
func (e expander) forms(word *Node) *Node {
	const usualForms = 3
	union := e.derive(word, Or, "")
	union.Children = append(make([]*Node, 0, usualForms), word)
	add := func(k Kind, term string) *Node {
		n := e.derive(word, k, term)
		n.Expanded, n.Weight = true, word.Weight
		union.Children = append(union.Children, n)
		return n
	}

	for _, group := range e.synonymGroups(word.Text) {
		e.parser.countToken()
		if e.parser.err == nil {
			add(Synonyms, group)
		}
	}
	if e.isPhonetic(word) && e.uses("PHONETIC") {
		add(Term, string(analysis.PhoneticMark)+analysis.PhoneticCode(word.Text))
	}

	// If the word names no fields, keep AllFields so that FT.EXPLAIN shows none. The planner then excludes the NOSTEM
	// fields for its stem.
	stemmed := word.Mask
	if stemmed != schema.AllFields {
		stemmed = stemmed.And(e.schema.MaskWithout(schema.NoStem))
	}
	if !stemmed.IsEmpty() && e.uses("SBSTEM") {
		stem := e.parser.shortcuts.stem(e.options.Language, word.Text)
		add(Term, string(analysis.StemMark)+stem).Mask = stemmed
		if stem != word.Text { // a word that is its own stem is indexed without the mark
			unmarked := add(Term, stem)
			unmarked.Mask, unmarked.IsStem = stemmed, true
		}
	}
	return orOnlyChild(union)
}

func orOnlyChild(n *Node) *Node {
	if len(n.Children) == 1 {
		return n.Children[0]
	}
	return n
}

func (e expander) synonymGroups(word string) []string {
	if !e.uses("SYNONYM") {
		return nil
	}
	return e.schema.Synonyms[word]
}

// isPhonetic reports whether a word is to be found by its sound too.
func (e expander) isPhonetic(word *Node) bool {
	inPhoneticField := word.Mask.Intersects(e.schema.MaskWith(schema.Phonetic))
	if !inPhoneticField && word.phonetic != phoneticAsDefined {
		e.parser.failf("field does not support phonetics")
	}
	return inPhoneticField && e.phonetic != phoneticOff
}

func (c Shortcuts) stem(l analysis.Language, word string) string {
	if c.Stemmer == nil {
		return l.Stem(word)
	}
	return c.Stemmer.Stem(l, word)
}
