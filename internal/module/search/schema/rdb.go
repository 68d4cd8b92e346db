package schema

import (
	"cmp"
	"errors"
	"maps"
	"math"
	"math/bits"
	"slices"
	"strings"

	"sigrun/internal/ds/vec"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/document"
	"sigrun/internal/storage/rdb"
)

// Versions of the encoding of definitions in RDB files, by what they added.
const (
	versionVectorSize = 20
	versionMulti      = 21
	versionShapes     = 23 // Redis Stack 7.2 and 7.4
	versionIndexAll   = 24
	versionVamana     = 25
	versionRerank     = 27

	// CompleteVersion is the first in which Write leaves out no option.
	CompleteVersion = versionVamana
	// LatestVersion is the last one that Read knows.
	LatestVersion = versionRerank
)

// Flags that only files have. They repeat what the rest of the definition says.
const (
	hasStopWords Flag = 0x08
	hasSynonyms  Flag = 0x100
	hasPhonetics Flag = 0x400
	hasAliases   Flag = 0x4000
	hasVectors   Flag = 0x8000
	hasSuffixes  Flag = 0x10000
	hasShapes    Flag = 0x40000
	hasNonEmpty  Flag = 0x80000
)

const (
	algorithmFlat = iota
	algorithmHNSW
	algorithmTiered
	algorithmVamana

	defaultCapacity = 1024
)

// Version is the oldest version whose readers can build the index.
func (s *Schema) Version() int {
	if slices.ContainsFunc(s.Fields, func(f *Field) bool { return f.Vector.Type >= vec.Int8 }) {
		return versionVamana
	}
	return versionShapes
}

func when[T Flag | Option | int](condition bool, v T) T {
	if condition {
		return v
	}
	return 0
}

type encoder struct {
	*rdb.ModuleWriter
	version int
}

func (w encoder) ints(list ...int) {
	for _, n := range list {
		w.Int(int64(n))
	}
}

func (w encoder) optional(s string) {
	w.ints(when(s != "", 1))
	if s != "" {
		w.CString([]byte(s))
	}
}

func (w encoder) list(list []string) {
	w.ints(len(list))
	for _, s := range list {
		w.CString([]byte(s))
	}
}

// Write appends s in a version that Version returns, and that is not below its own.
func (s *Schema) Write(to *rdb.ModuleWriter, version int) {
	w := encoder{to, version}
	flags := s.Flags | when(s.StopWords != nil, hasStopWords) | when(s.Synonyms != nil, hasSynonyms)
	for _, f := range s.Fields {
		flags |= when(f.Is(Phonetic), hasPhonetics) | when(f.Name != f.Path.Text, hasAliases) | when(f.Type == Vector, hasVectors) |
			when(f.Type == Text && f.Is(SuffixTrie), hasSuffixes) | when(f.Type == Shape, hasShapes) |
			when(f.Type&(Text|Tag) != 0 && !f.Is(IndexEmpty), hasNonEmpty)
	}
	w.CString([]byte(s.Name))
	w.ints(int(flags), len(s.Fields))
	columns := 0
	for _, f := range s.Fields {
		columns += when(f.Is(Sortable), 1)
		w.field(f, when(f.Is(Sortable), columns)-1, s.JSON && f.Path.Multiple())
	}
	w.rule(s)
	if s.StopWords != nil {
		w.ints(len(s.StopWords))
		for _, word := range slices.Sorted(maps.Keys(s.StopWords)) {
			w.String([]byte(word))
		}
	}
	if s.Synonyms != nil {
		w.ints(len(s.Synonyms))
		for _, word := range slices.Sorted(maps.Keys(s.Synonyms)) {
			w.CString([]byte(word))
			w.list(s.Synonyms[word])
		}
	}
	w.Int(s.Idle - int64(when(!s.Has(Temporary), 1000)))
	w.list(s.Aliases)
}

func (w encoder) rule(s *Schema) {
	w.CString([]byte(s.KeyType()))
	w.list(s.Prefixes)
	w.optional(s.Filter.Source)
	for _, p := range []*document.Path{s.LanguageField, s.ScoreField, s.PayloadField} {
		w.path(p, p != nil)
	}
	w.Double(s.Score)
	w.ints(int(s.Language))
	if w.version >= versionIndexAll {
		w.ints(0)
	}
}

func (w encoder) path(p *document.Path, present bool) {
	w.ints(when(present, 1))
	if present {
		w.CString([]byte(p.Text))
	}
}

func (w encoder) field(f *Field, column int, multi bool) {
	w.CString([]byte(f.Name))
	w.path(f.Path, f.Path.Text != f.Name)
	w.ints(int(f.Type), int(uint16(f.Options)), column)
	switch f.Type {
	case Text:
		id := bits.Len64(f.Mask[0]) + when(f.Mask[1] != 0, 64+bits.Len64(f.Mask[1])) - 1
		w.ints(int(uint16(id)))
		w.Double(f.Weight)
	case Tag:
		const trimmedWithoutAccents = 6
		w.ints(trimmedWithoutAccents | when(f.Is(CaseSensitive), 1))
		w.String([]byte(f.Separator + "\x00")[:1])
	case Shape:
		w.ints(when(!f.Is(Flat), 1))
	case Vector:
		w.vector(&f.Vector, multi)
	}
}

func (w encoder) vector(v *VectorOptions, multi bool) {
	w.ints(v.Bytes(), when(v.Graph, algorithmTiered))
	if v.Graph {
		w.ints(algorithmHNSW, 0)
	}
	w.ints(int(v.Type), v.Dim, int(v.Metric), when(multi, 1))
	switch old := w.version < versionVamana; {
	case old && v.Graph:
		w.ints(defaultCapacity, v.M, v.EFConstruction, v.EFRuntime)
	case old:
		w.ints(defaultCapacity, defaultCapacity)
	case v.Graph:
		w.ints(v.M, v.EFConstruction, v.EFRuntime)
		w.Double(v.Epsilon)
	}
}

type decoder struct{ *rdb.ModuleReader }

func (r decoder) since(version int) bool { return r.ID.Version() >= version }
func (r decoder) text() string           { return string(r.CString()) }

func (r decoder) skipIf(condition bool) {
	if condition {
		r.Uint()
	}
}

func (r decoder) between(lo, hi int) int {
	n := r.Int()
	if n < int64(lo) || n > int64(hi) {
		r.Corruptf("Invalid number %d in the definition of a search index", n)
		return lo
	}
	return int(n)
}

// each reads a count and yields that many times.
func (r decoder) each(yield func() bool) {
	for n := r.Uint(); n > 0 && r.Err() == nil && yield(); n-- {
	}
}

func (r decoder) list() (list []string) {
	for range r.each {
		list = append(list, r.text())
	}
	return list
}

func (r decoder) path() *document.Path {
	if r.Uint() == 0 {
		return nil
	}
	return document.NewPath(r.text())
}

// Read reads one definition. If the reader has no error afterwards, it stands at the next one. The
// definition is then valid unless Read returns an error, which says what this server lacks.
func Read(from *rdb.ModuleReader) (*Schema, error) {
	r := decoder{from}
	s := &Schema{Name: r.text()}
	flags := Flag(r.Uint())
	s.Flags = flags & (Offsets | FieldMasks | Freqs | Highlights | Wide | Temporary | SkipScan)
	var unfit error
	for range r.each {
		unfit = cmp.Or(unfit, s.add(r.field()))
	}
	if len(s.Fields) == 0 {
		unfit = errors.New("it has no fields")
	}
	s.JSON, s.Prefixes = r.text() == "JSON", r.list()
	if r.Uint() != 0 {
		s.Filter.Source = r.text()
	}
	s.LanguageField, s.ScoreField, s.PayloadField = r.path(), r.path(), r.path()
	s.Score, s.Language = r.Double(), analysis.Language(r.between(0, analysis.Languages-1))
	r.skipIf(r.since(versionIndexAll))
	if flags&hasStopWords != 0 {
		s.StopWords = analysis.StopWords{}
		for range r.each {
			s.StopWords[analysis.Fold(string(r.String()))] = true
		}
	}
	if flags&hasSynonyms != 0 {
		for range r.each {
			word := r.text()
			for _, group := range r.list() {
				s.AddSynonym(group, word)
			}
		}
	}
	s.Idle, s.Aliases = max(r.Int(), 0), r.list()
	return s, cmp.Or(unfit, s.compileFilter())
}

func (r decoder) field() *Field {
	f := &Field{Name: r.text(), Path: r.path(), Weight: 1}
	if f.Path == nil {
		f.Path = document.NewPath(f.Name)
	}
	f.Type, f.Options = Type(r.between(1, int(Shape))), Option(uint16(r.Uint()))
	r.Int() // its column
	switch f.Type {
	case Text:
		r.Uint() // its bit
		f.Weight = r.Double()
	case Tag:
		f.Options |= when(r.Uint()&1 != 0, CaseSensitive)
		f.Separator = strings.Trim(string(r.String()), "\x00")
	case Shape:
		f.Options |= when(!r.since(versionShapes) || r.Uint() == 0, Flat)
	case Vector:
		r.vector(&f.Vector)
	case Numeric, Geo:
	default:
		r.Corruptf("Invalid type %d of a search field", f.Type)
	}
	return f
}

func (r decoder) vector(v *VectorOptions) {
	size := func() int { return r.between(1, math.MaxInt32) }
	r.skipIf(r.since(versionVectorSize))
	algorithm := r.between(algorithmFlat, algorithmTiered)
	if algorithm == algorithmTiered {
		algorithm = r.between(algorithmHNSW, algorithmVamana)
		r.Uint() // a threshold
	}
	v.Type, v.Dim, v.Metric = vec.Type(r.between(0, int(vec.Uint8))), r.between(1, vec.MaxDim), vec.Metric(r.between(0, int(vec.Cosine)))
	r.skipIf(r.since(versionMulti))
	r.skipIf(!r.since(versionVamana)) // the capacity
	switch algorithm {
	case algorithmFlat:
		r.skipIf(!r.since(versionVamana)) // the size of blocks
		return
	case algorithmVamana:
		r.Uint() // the compression
		v.M, v.EFConstruction = (size()+1)/2, size()
		r.Uint() // the reduced dimension
	default:
		v.M, v.EFConstruction = size(), size()
	}
	v.Graph, v.EFRuntime, v.Epsilon = true, size(), defaultEpsilon
	if r.since(versionVamana) {
		v.Epsilon = r.Double()
	}
	r.skipIf(r.since(versionRerank) && algorithm == algorithmHNSW)
}
