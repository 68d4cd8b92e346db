// Package schema defines an index: which keys it covers and which fields it has. It reads
// definitions from commands and RDB files, and writes them back to both.
package schema

import (
	"slices"

	"sigrun/internal/ds/vec"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/expr"
)

// Type is the type of a field, with the number that RDB files use.
type Type uint8

// The types.
const (
	Text Type = 1 << iota
	Numeric
	Geo
	Tag
	Vector
	Shape
)

var typeNames = [...]string{Text: "TEXT", Numeric: "NUMERIC", Geo: "GEO", Tag: "TAG", Vector: "VECTOR", Shape: "GEOSHAPE"}

// String is the keyword of t.
func (t Type) String() string { return typeNames[t] }

// Option is a set of a field's options. The low 16 bits are those of RDB files.
type Option uint32

// The options.
const (
	Sortable      Option = 0x01
	NoStem        Option = 0x02
	NoIndex       Option = 0x04
	Phonetic      Option = 0x08
	Unnormalized  Option = 0x20
	SuffixTrie    Option = 0x40
	IndexEmpty    Option = 0x100
	IndexMissing  Option = 0x200
	CaseSensitive Option = 1 << 16
	Flat          Option = 1 << 17 // shapes lie in a plane
)

// Flag is a set of an index's options, with the bits of RDB files.
type Flag uint32

// The flags.
const (
	Offsets    Flag = 0x01
	FieldMasks Flag = 0x02
	Freqs      Flag = 0x10
	Highlights Flag = 0x40
	Wide       Flag = 0x80
	Temporary  Flag = 0x200
	SkipScan   Flag = 0x1000
)

// Mask is a set of text fields.
type Mask [2]uint64

// AllFields has every text field, also future ones.
var AllFields = Mask{^uint64(0), ^uint64(0)}

// And is the intersection.
func (m Mask) And(o Mask) Mask { return Mask{m[0] & o[0], m[1] & o[1]} }

// Or is the union.
func (m Mask) Or(o Mask) Mask { return Mask{m[0] | o[0], m[1] | o[1]} }

// Intersects reports whether the masks share a field.
func (m Mask) Intersects(o Mask) bool { return m[0]&o[0]|m[1]&o[1] != 0 }

// VectorOptions describe a vector field.
type VectorOptions struct {
	Graph                        bool // HNSW rather than FLAT
	Type                         vec.Type
	Metric                       vec.Metric
	Dim                          int
	M, EFConstruction, EFRuntime int
	Epsilon                      float64
}

// Bytes is the size of one vector.
func (v *VectorOptions) Bytes() int { return v.Dim * v.Type.Size() }

// Algorithm is the keyword of the kind of index.
func (v *VectorOptions) Algorithm() string {
	if v.Graph {
		return "HNSW"
	}
	return "FLAT"
}

// Field is an attribute of documents.
type Field struct {
	Name      string
	Path      *document.Path
	Number    int // its place in the schema
	Type      Type
	Options   Option
	Weight    float64 // of a text
	Mask      Mask    // of an indexed text
	Separator string  // of tags: one byte, or none
	Vector    VectorOptions
}

// Is reports whether f has any of the options.
func (f *Field) Is(o Option) bool { return f.Options&o != 0 }

// Filter is the condition that documents meet.
type Filter struct {
	Source string
	Expr   *expr.Expr
	Inputs []*Field // by slot; nil stands for the key's name
}

// Schema is the definition of an index. Once an index has it, changes are made to a Clone.
type Schema struct {
	Name      string
	JSON      bool
	Prefixes  []string
	Filter    Filter
	Flags     Flag
	Language  analysis.Language
	Score     float64
	Idle      int64 // milliseconds after which a Temporary index goes
	StopWords analysis.StopWords
	Fields    []*Field
	Synonyms  map[string][]string // the groups of each word
	Groups    map[string][]string // the words of each group
	Aliases   []string

	LanguageField, ScoreField, PayloadField *document.Path // nil if there is none

	texts        int // indexed text fields
	synonymBytes int
}

// Has reports whether s has the flag.
func (s *Schema) Has(f Flag) bool { return s.Flags&f != 0 }

// Field returns the field with that name, or nil.
func (s *Schema) Field(name string) *Field {
	for _, f := range s.Fields {
		if f.Name == name {
			return f
		}
	}
	return nil
}

// MaskOf returns the mask of the named field. It is empty unless that is an indexed text.
func (s *Schema) MaskOf(name string) Mask {
	if f := s.Field(name); f != nil {
		return f.Mask
	}
	return Mask{}
}

// MaskWith returns the text fields that have the option.
func (s *Schema) MaskWith(o Option) (m Mask) {
	for _, f := range s.Fields {
		if f.Is(o) {
			m = m.Or(f.Mask)
		}
	}
	return m
}

// Covers reports whether key has one of the prefixes.
func (s *Schema) Covers(key []byte) bool {
	for _, p := range s.Prefixes {
		if len(key) >= len(p) && string(key[:len(p)]) == p {
			return true
		}
	}
	return false
}

// KeyType is the keyword for the type of the keys.
func (s *Schema) KeyType() string {
	if s.JSON {
		return "JSON"
	}
	return "HASH"
}

// Clone returns a copy whose fields and aliases may be changed.
func (s *Schema) Clone() *Schema {
	c := *s
	c.Fields, c.Aliases = slices.Clone(s.Fields), slices.Clone(s.Aliases)
	return &c
}

// AddSynonym puts a word into a group. Unlike all other changes, it is made in place, while no
// query runs.
func (s *Schema) AddSynonym(group, word string) {
	s.synonymBytes += s.SynonymBytes(group, word)
	word = analysis.Fold(word)
	if s.Synonyms == nil {
		s.Synonyms, s.Groups = map[string][]string{}, map[string][]string{}
	}
	if !slices.Contains(s.Synonyms[word], group) {
		s.Synonyms[word], s.Groups[group] = append(s.Synonyms[word], group), append(s.Groups[group], word)
	}
}
