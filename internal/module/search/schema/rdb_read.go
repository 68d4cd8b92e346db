package schema

import (
	"cmp"
	"errors"
	"math"
	"strings"

	"sigrun/internal/ds/vec"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/document"
	"sigrun/internal/storage/rdb"
)

// Read reads one definition. The caller must check from.Err: if it is nil, from is positioned at the next definition.
// An error from Read itself says why this server does not support the definition.
func Read(from *rdb.ModuleReader) (*Schema, error) {
	r := decoder{from}
	s := &Schema{Name: r.text()}
	flags := Flag(r.Uint())
	s.Flags = flags & ownFlags

	unsupported := r.fields(s)
	r.rule(s)
	if flags&hasStopWords != 0 {
		unsupported = cmp.Or(s.setFileStopWords(r.stopWords()), unsupported)
	}
	if flags&hasSynonyms != 0 {
		r.synonyms(s)
	}
	s.Idle = max(r.Int(), 0)
	s.Aliases = r.list()
	return s, cmp.Or(unsupported, s.compileFilter())
}

// decoder reads the layout that rdb.go describes, in more versions than the encoder writes. The ModuleReader remembers
// its first error, so the methods need not check each step. The caller of Read checks it at the end.
type decoder struct{ *rdb.ModuleReader }

func (r decoder) since(version int) bool { return r.ID.Version() >= version }
func (r decoder) text() string           { return string(r.CString()) }
func (r decoder) bool() bool             { return r.Uint() != 0 }

// skipIf skips a number if the file has it.
func (r decoder) skipIf(present bool) {
	if present {
		r.Uint()
	}
}

// between reads a number. Outside of [lo, hi], the file is corrupt.
func (r decoder) between(lo, hi int) int {
	n := r.Int()
	if n < int64(lo) || n > int64(hi) {
		r.Corruptf("Invalid number %d in the definition of a search index", n)
		return lo
	}
	return int(n)
}

func (r decoder) positive() int { return r.between(1, math.MaxInt32) }

// elements reads the length of a list and yields that many times, or until the reader fails.
func (r decoder) elements(yield func() bool) {
	for n := r.Uint(); n > 0 && r.Err() == nil; n-- {
		if !yield() {
			return
		}
	}
}

func (r decoder) list() (list []string) {
	for range r.elements {
		list = append(list, r.text())
	}
	return list
}

func (r decoder) optionalPath() *document.Path {
	if !r.bool() {
		return nil
	}
	return document.NewPath(r.text())
}

// rule reads which keys the index covers, and where a document has its own language, score and payload.
func (r decoder) rule(s *Schema) {
	s.JSON = r.text() == "JSON"
	s.Prefixes = r.list()
	if r.bool() {
		s.Filter.Source = r.text()
	}
	s.LanguageField = r.optionalPath()
	s.ScoreField = r.optionalPath()
	s.PayloadField = r.optionalPath()
	s.Score = r.Double()
	s.Language = analysis.Language(r.between(0, analysis.Languages-1))
	if r.since(versionIndexAll) && r.bool() {
		s.Flags |= IndexAll
	}
}

func (r decoder) stopWords() (words []string) {
	for range r.elements {
		words = append(words, string(r.String()))
	}
	return words
}

func (r decoder) synonyms(s *Schema) {
	for range r.elements {
		word := r.text()
		for _, group := range r.list() {
			s.AddSynonym(group, word)
		}
	}
}

// fields reads all fields, even after one that s cannot take, so that the reader gets to the next definition.
func (r decoder) fields(s *Schema) (unsupported error) {
	for range r.elements {
		err := s.add(r.field())
		unsupported = cmp.Or(unsupported, err)
	}
	if len(s.Fields) == 0 {
		return errors.New("it has no fields")
	}
	return unsupported
}

func (r decoder) field() *Field {
	f := &Field{Name: r.text(), Weight: 1}
	f.Path = r.optionalPath()
	if f.Path == nil {
		f.Path = document.NewPath(f.Name)
	}
	f.Type = Type(r.between(int(Text), int(Shape)))
	f.Options = Option(uint16(r.Uint()))
	r.Int() // skip the field's number among the sortable fields

	switch f.Type {
	case Text:
		r.Uint() // skip the field's bit in masks
		f.Weight = r.Double()
	case Tag:
		if r.Uint()&tagCaseSensitive != 0 {
			f.Options |= CaseSensitive
		}
		f.Separator = strings.Trim(string(r.String()), "\x00")
	case Shape:
		if !r.since(versionShapes) || r.Uint() == coordsFlat {
			f.Options |= Flat
		}
	case Vector:
		r.vector(&f.Vector)
	case Numeric, Geo:
	default:
		r.Corruptf("Invalid type %d of a search field", f.Type)
	}
	return f
}

func (r decoder) vector(v *VectorOptions) {
	r.skipIf(r.since(versionVectorSize))
	algorithm := r.between(algorithmFlat, algorithmTiered)
	if algorithm == algorithmTiered {
		algorithm = r.between(algorithmHNSW, algorithmVamana)
		r.Uint() // a threshold of the flat buffer
	}

	v.Type = vec.Type(r.between(0, int(vec.Uint8)))
	v.Dim = r.between(1, vec.MaxDim)
	v.Metric = vec.Metric(r.between(0, int(vec.Cosine)))
	r.skipIf(r.since(versionMulti))
	r.skipIf(!r.since(versionVamana)) // the initial capacity

	if algorithm == algorithmFlat {
		r.skipIf(!r.since(versionVamana)) // the block size
		return
	}
	r.graph(v, algorithm)
}

// graph reads the options of a graph. A Vamana graph becomes an HNSW graph, which is the only kind that Sigrun builds.
func (r decoder) graph(v *VectorOptions, algorithm int) {
	v.Graph = true
	if algorithm == algorithmVamana {
		r.Uint() // the compression
		v.M = linksForDegree(r.positive())
		v.EFConstruction = r.positive()
		r.Uint() // the reduced dimension
	} else {
		v.M = r.positive()
		v.EFConstruction = r.positive()
	}
	v.EFRuntime = r.positive()

	v.Epsilon = defaultEpsilon
	if r.since(versionVamana) {
		v.Epsilon = r.Double()
	}
	r.skipIf(r.since(versionRerank) && algorithm == algorithmHNSW)
}
