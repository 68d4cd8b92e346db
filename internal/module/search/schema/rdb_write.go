package schema

import (
	"cmp"
	"maps"
	"slices"

	"sigrun/internal/module/search/document"
	"sigrun/internal/storage/rdb"
)

// Write appends s in the given version of the encoding. That must be a value that Version can return, and at least
// s.Version().
func (s *Schema) Write(to *rdb.ModuleWriter, version int) {
	w := encoder{to, version}
	w.text(s.Name)
	w.ints(int(s.fileFlags()))
	w.fields(s)
	w.rule(s)
	if words := s.fileStopWords(); words != nil {
		w.stopWords(words)
	}
	if s.Synonyms != nil {
		w.synonyms(s.Synonyms)
	}
	if s.Has(Temporary) {
		w.Int(s.Idle)
	} else {
		w.Int(s.Idle + notTemporary*millisPerSecond)
	}
	w.list(s.Aliases)
}

// fileFlags returns the flags of s, and those that follow from the rest of it.
func (s *Schema) fileFlags() Flag {
	flags := s.Flags & ownFlags
	setIf := func(flag Flag, condition bool) {
		if condition {
			flags |= flag
		}
	}
	setIf(hasStopWords, s.fileStopWords() != nil)
	setIf(hasSynonyms, s.Synonyms != nil)
	for _, f := range s.Fields {
		setIf(hasPhonetics, f.Is(Phonetic))
		setIf(hasAliases, f.hasAlias())
		setIf(hasVectors, f.Type == Vector)
		setIf(hasSuffixes, f.Type == Text && f.Is(SuffixTrie))
		setIf(hasShapes, f.Type == Shape)
		setIf(hasNonEmpty, f.Type&(Text|Tag) != 0 && !f.Is(IndexEmpty))
	}
	return flags
}

// encoder writes the layout that rdb.go describes. Nothing in it has a name or a tag, so the order of the calls is the
// format, and must match rdb_read.go. Maps are written in sorted order, so that a definition always gives the same
// bytes.
type encoder struct {
	*rdb.ModuleWriter
	version int
}

func (w encoder) ints(list ...int) {
	for _, n := range list {
		w.Int(int64(n))
	}
}

func (w encoder) bool(b bool) {
	if b {
		w.Int(1)
	} else {
		w.Int(0)
	}
}

func (w encoder) text(s string) { w.CString([]byte(s)) }

func (w encoder) optionalText(s string, present bool) {
	w.bool(present)
	if present {
		w.text(s)
	}
}

func (w encoder) optionalPath(p *document.Path) {
	w.bool(p != nil)
	if p != nil {
		w.text(p.Text)
	}
}

func (w encoder) list(list []string) {
	w.ints(len(list))
	for _, s := range list {
		w.text(s)
	}
}

// rule writes which keys the index covers, and where a document has its own language, score and payload.
func (w encoder) rule(s *Schema) {
	w.text(s.KeyType())
	w.list(s.Prefixes)
	w.optionalText(s.Filter.Source, s.Filter.Source != "")
	w.optionalPath(s.LanguageField)
	w.optionalPath(s.ScoreField)
	w.optionalPath(s.PayloadField)
	w.Double(s.Score)
	w.ints(int(s.Language))
	if w.version >= versionIndexAll {
		w.bool(s.Has(IndexAll))
	}
}

func (w encoder) stopWords(words []string) {
	w.ints(len(words))
	for _, word := range words {
		w.String([]byte(word))
	}
}

func (w encoder) synonyms(groupsOf map[string][]string) {
	w.ints(len(groupsOf))
	for _, word := range slices.Sorted(maps.Keys(groupsOf)) {
		w.text(word)
		w.list(groupsOf[word])
	}
}

func (w encoder) fields(s *Schema) {
	w.ints(len(s.Fields))
	sortables := 0
	for _, f := range s.Fields {
		column := -1 // the field's number among the sortable fields
		if f.Is(Sortable) {
			column = sortables
			sortables++
		}
		w.text(f.Name)
		w.optionalText(f.Path.Text, f.hasAlias())
		w.ints(int(f.Type), int(uint16(f.Options)), column)
		w.typeOptions(f, s.JSON)
	}
}

// typeOptions writes the part of a field that depends on its type.
func (w encoder) typeOptions(f *Field, json bool) {
	switch f.Type {
	case Text:
		w.ints(int(uint16(f.Mask.bit())))
		w.Double(f.Weight)
	case Tag:
		flags := tagTrimSpace | tagRemoveAccents
		if f.Is(CaseSensitive) {
			flags |= tagCaseSensitive
		}
		w.ints(flags)
		separator := cmp.Or(f.Separator, "\x00")
		w.String([]byte(separator[:1]))
	case Shape:
		coords := coordsSpherical
		if f.Is(Flat) {
			coords = coordsFlat
		}
		w.ints(coords)
	case Vector:
		w.vector(&f.Vector, json && f.Path.Multiple())
	}
}

// vector writes a vector field. multi says that a document may have several vectors in it.
func (w encoder) vector(v *VectorOptions, multi bool) {
	const swapThreshold, initialCapacity, blockSize = 0, 1024, 1024 // only Redis Search has a use for these

	w.ints(v.Bytes())
	if v.Graph {
		w.ints(algorithmTiered, algorithmHNSW, swapThreshold)
	} else {
		w.ints(algorithmFlat)
	}
	w.ints(int(v.Type), v.Dim, int(v.Metric))
	w.bool(multi)

	switch hasCapacity := w.version < versionVamana; {
	case hasCapacity && v.Graph:
		w.ints(initialCapacity, v.M, v.EFConstruction, v.EFRuntime)
	case hasCapacity:
		w.ints(initialCapacity, blockSize)
	case v.Graph:
		w.ints(v.M, v.EFConstruction, v.EFRuntime)
		w.Double(v.Epsilon)
	}
}
