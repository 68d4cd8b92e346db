package query

import (
	"slices"

	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/schema"
)

// expander adds to a tree what the index has made of its words.
type expander struct {
	parser   *parser // for its limits and its error
	options  *Options
	schema   *schema.Schema
	phonetic phoneticMode // of the innermost clause that has the attribute
}

// expanders are the names that Options.Expander may have. The last turns all off, as any unknown one does in Redis.
var expanders = []string{"DEFAULT", "SBSTEM", "PHONETIC", "SYNONYM", "NOEXPANDER"}

// IsExpander reports whether name is that of an expander, which is in upper case.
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

	// FT.EXPLAIN shows no fields for a word that names none, so the planner narrows such a stem down.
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
