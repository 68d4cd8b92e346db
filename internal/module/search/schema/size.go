package schema

import (
	"slices"

	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/document"
)

// About how many bytes the parts of a definition take on the Go heap, with what an index and the
// catalog need for them.
const (
	indexBytes = 4096
	fieldBytes = 512
	entryBytes = 160 // a prefix, a stop word, an alias, or a word in a group of synonyms

	textCopies = 2 // a snapshot begins with a copy of all definitions

	// CompiledFactor is the bytes of a compiled JSON path or filter for each byte of its text.
	CompiledFactor = 64
)

func pathBytes(p *document.Path) int {
	switch {
	case p == nil:
		return 0
	case p.Valid():
		return CompiledFactor * len(p.Text)
	}
	return (1 + textCopies) * len(p.Text)
}

// entry is the size of an entry with that much text. Commands repeats the index's name for each.
func (s *Schema) entry(size int) int { return entryBytes + textCopies*(len(s.Name)+size) }

// Bytes is about how much memory s takes.
func (s *Schema) Bytes() int {
	size := indexBytes + s.synonymBytes + CompiledFactor*len(s.Filter.Source) + fieldBytes*len(s.Filter.Inputs)
	size += pathBytes(s.LanguageField) + pathBytes(s.ScoreField) + pathBytes(s.PayloadField)
	for _, f := range s.Fields {
		size += fieldBytes + s.entry(len(f.Name)) + pathBytes(f.Path)
	}
	for _, list := range [][]string{s.Prefixes, s.Aliases} {
		for _, entry := range list {
			size += s.entry(len(entry))
		}
	}
	for word := range s.StopWords {
		size += entryBytes + textCopies*len(word)
	}
	return size
}

// SynonymBytes is by how much AddSynonym would make Bytes grow.
func (s *Schema) SynonymBytes(group, word string) int {
	if slices.Contains(s.Synonyms[analysis.Fold(word)], group) {
		return 0
	}
	return s.entry(len(group) + len(word))
}
