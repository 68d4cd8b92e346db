// Package schema defines an index: which keys it covers and which fields it has. It reads
// definitions from commands and RDB files, and writes them back to both.
package schema

import (
	"math/bits"
	"slices"

	"sigrun/internal/ds/vec"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/expr"
)

// Type is the type of a field, with the number that RDB files use.
type Type uint8

// The types of fields. Each is one bit, so a Type can also be a set of them.
const (
	Text Type = 1 << iota
	Numeric
	Geo
	Tag
	Vector
	Shape

	AnyType = ^Type(0)
)

var typeNames = [...]string{
	Text:    "TEXT",
	Numeric: "NUMERIC",
	Geo:     "GEO",
	Tag:     "TAG",
	Vector:  "VECTOR",
	Shape:   "GEOSHAPE",
}

// String is the keyword of t.
func (t Type) String() string { return typeNames[t] }

// Option is a set of a field's options. The low 16 bits are those of RDB files.
type Option uint32

// The options of fields.
const (
	Sortable      Option = 0x01 // the index keeps a copy of the value
	NoStem        Option = 0x02
	NoIndex       Option = 0x04 // queries cannot match the field
	Phonetic      Option = 0x08
	Unnormalized  Option = 0x20  // the sortable copy keeps its case
	SuffixTrie    Option = 0x40  // accepted, but has no effect
	IndexEmpty    Option = 0x100 // the empty string is a term
	IndexMissing  Option = 0x200 // ismissing() finds the documents without the field
	CaseSensitive Option = 1 << 16
	Flat          Option = 1 << 17 // shapes lie in a plane
)

// Flag is a set of an index's options, with the bits of RDB files.
type Flag uint32

// The flags of indexes.
const (
	Offsets    Flag = 0x01   // postings have the positions of a term
	FieldMasks Flag = 0x02   // postings record the fields in which a term occurs
	Freqs      Flag = 0x10   // postings record term frequencies
	Highlights Flag = 0x40   // HIGHLIGHT and SUMMARIZE are allowed
	Wide       Flag = 0x80   // there may be more than 32 text fields
	Temporary  Flag = 0x200  // the index is dropped once it has been idle for a time
	SkipScan   Flag = 0x1000 // SKIPINITIALSCAN: FT.CREATE does not index existing keys

	// IndexAll changes nothing, since the document table always lists all documents. Only newer files have it, outside
	// of their flags.
	IndexAll Flag = 1 << 31
)

// Mask is a set of text fields. Bit i stands for the i-th indexed text field of a schema.
type Mask [2]uint64

func maskOfBit(i int) (m Mask) {
	m[i/64] = 1 << (i % 64)
	return m
}

// bit is the inverse of maskOfBit. It returns -1 for the empty mask.
func (m Mask) bit() int {
	if m[1] != 0 {
		return 64 + bits.Len64(m[1]) - 1
	}
	return bits.Len64(m[0]) - 1
}

// IsEmpty reports whether m has no field.
func (m Mask) IsEmpty() bool { return m == Mask{} }

// Len is the number of fields in m.
func (m Mask) Len() int { return bits.OnesCount64(m[0]) + bits.OnesCount64(m[1]) }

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
	Type   vec.Type
	Metric vec.Metric
	Dim    int

	Graph          bool    // HNSW rather than FLAT; only then are the following set
	M              int     // the links of a new node
	EFConstruction int     // candidates considered when linking a new node
	EFRuntime      int     // the candidates that a search keeps
	Epsilon        float64 // fraction by which a range search looks beyond its radius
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
	Name      string         // the name used in queries
	Path      *document.Path // the hash field or JSON path that holds the value
	Number    int            // position in Schema.Fields
	Type      Type
	Options   Option
	Weight    float64 // scoring weight of a text field
	Mask      Mask    // the bit of an indexed text field; empty for other fields
	Separator string  // tag separator: one byte, or none
	Vector    VectorOptions
}

// hasAlias reports whether queries know f by another name than its path.
func (f *Field) hasAlias() bool { return f.Name != f.Path.Text }

// Is reports whether f has any of the options.
func (f *Field) Is(o Option) bool { return f.Options&o != 0 }

// Filter is an index's FILTER expression, which a key must satisfy to be indexed.
type Filter struct {
	Source string
	Expr   *expr.Expr
	Inputs []*Field // the field for each slot of Expr; nil stands for the key's name
}

// Schema is the definition of an index. Once an index has it, changes are made to a Clone.
type Schema struct {
	Name    string
	Aliases []string
	Flags   Flag
	Idle    int64 // milliseconds after which a Temporary index is dropped
	Fields  []*Field

	// Which keys are documents.
	JSON     bool // JSON documents rather than hashes
	Prefixes []string
	Filter   Filter

	// A document has this language and this score, unless it has its own at these paths. A path may be nil.
	Language                                analysis.Language
	Score                                   float64
	LanguageField, ScoreField, PayloadField *document.Path

	Text      TextOptions
	StopWords analysis.StopWords
	Synonyms  map[string][]string // the groups of each word
	Groups    map[string][]string // the words of each group

	textFields   int // number of indexed text fields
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

// MaskWithout returns the text fields that lack the option.
func (s *Schema) MaskWithout(o Option) (m Mask) {
	for _, f := range s.Fields {
		if !f.Is(o) {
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

// Clone returns a copy whose lists of fields and aliases may be changed. It shares everything else with s.
func (s *Schema) Clone() *Schema {
	c := *s
	c.Fields = slices.Clone(s.Fields)
	c.Aliases = slices.Clone(s.Aliases)
	return &c
}

// AddSynonym puts a word into a group. Unlike all other changes, it is made in place, so no query may run meanwhile.
func (s *Schema) AddSynonym(group, word string) {
	s.synonymBytes += s.SynonymBytes(group, word)
	if s.Synonyms == nil {
		s.Synonyms = map[string][]string{}
		s.Groups = map[string][]string{}
	}

	word = analysis.Fold(word)
	if !slices.Contains(s.Synonyms[word], group) {
		s.Synonyms[word] = append(s.Synonyms[word], group)
		s.Groups[group] = append(s.Groups[group], word)
	}
}
