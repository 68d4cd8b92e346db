package schema

import (
	"math"
	"slices"
	"strings"

	"sigrun/internal/ds/vec"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/expr"
)

const (
	maxFields      = 1024
	maxTexts       = 128
	maxNarrowTexts = 32
	defaultEpsilon = 0.01
)

// Parse reads the arguments of FT.CREATE that follow the name. Errors are replies.
func Parse(name string, argv [][]byte) (*Schema, error) {
	s := &Schema{Name: name, Score: 1, Flags: Offsets | FieldMasks | Freqs | Highlights}
	a := args.New(argv)
	for a.More() && (s.parseFlag(a) || s.parseRule(a)) {
	}
	if len(s.Prefixes) == 0 {
		s.Prefixes = []string{""}
	}
	switch {
	case !a.More():
		a.Failf("No schema found")
	case !a.Flag("SCHEMA"):
		a.Failf("Unknown argument `%s`", a.Peek())
	case !a.More():
		a.Failf("Fields arguments are missing")
	}
	s.parseFields(a)
	if s.texts > maxNarrowTexts && s.Has(FieldMasks) {
		s.Flags |= Wide
	}
	return s, a.Err()
}

// Alter returns a copy of s with the fields that argv defines.
func (s *Schema) Alter(argv [][]byte) (*Schema, error) {
	s = s.Clone()
	a := args.New(argv)
	s.parseFields(a)
	if s.texts > maxNarrowTexts && s.Has(FieldMasks) && !s.Has(Wide) {
		a.Failf("Cannot add more fields. Declare index with wide fields to allow adding unlimited fields")
	}
	return s, a.Err()
}

var flagWords = [...]struct {
	word       string
	set, clear Flag
}{
	{"NOFREQS", 0, Freqs}, {"NOFIELDS", 0, FieldMasks}, {"NOOFFSETS", 0, Offsets | Highlights}, {"NOHL", 0, Highlights},
	{"MAXTEXTFIELDS", Wide, 0}, {"SKIPINITIALSCAN", SkipScan, 0}, {"NOSCOREIDX", 0, 0}, {"ASYNC", 0, 0}, {"WITHOFFSETS", 0, 0},
}

func (s *Schema) parseFlag(a *args.Reader) bool {
	for _, f := range flagWords {
		if a.Flag(f.word) {
			s.Flags = s.Flags&^f.clear | f.set
			return true
		}
	}
	return false
}

func (s *Schema) parseRule(a *args.Reader) bool {
	var ok bool
	switch {
	case a.Flag("ON"):
		s.JSON = a.Flag("JSON")
		if !s.JSON && !a.Flag("HASH") {
			a.Failf("Invalid rule type: %s", a.Next("ON"))
		}
	case a.Flag("PREFIX"):
		s.Prefixes = nil
		for _, p := range a.List("PREFIX") {
			s.Prefixes = append(s.Prefixes, string(p))
		}
	case a.Flag("FILTER"):
		s.Filter.Source = string(a.Next("FILTER"))
	case a.Flag("LANGUAGE"):
		if s.Language, ok = analysis.ParseLanguage(a.Next("LANGUAGE")); !ok {
			a.Failf("Invalid language")
		}
	case a.Flag("SCORE"):
		if s.Score, ok = args.ParseFloat(a.Next("SCORE")); !ok || s.Score < 0 || s.Score > 1 {
			a.Failf("Invalid score")
		}
	case a.Flag("LANGUAGE_FIELD"):
		s.LanguageField = document.NewPath(string(a.Next("LANGUAGE_FIELD")))
	case a.Flag("SCORE_FIELD"):
		s.ScoreField = document.NewPath(string(a.Next("SCORE_FIELD")))
	case a.Flag("PAYLOAD_FIELD"):
		s.PayloadField = document.NewPath(string(a.Next("PAYLOAD_FIELD")))
	case a.Flag("TEMPORARY"):
		if n := a.Int("TEMPORARY", -1, math.MaxInt64/2000); n >= 0 {
			s.Flags, s.Idle = s.Flags|Temporary, n*1000
		}
	case a.Flag("STOPWORDS"):
		s.StopWords = analysis.StopWords{}
		for _, w := range a.List("STOPWORDS") {
			s.StopWords[analysis.Fold(string(w))] = true
		}
	case a.Flag("NOSTOPWORDS"):
		s.StopWords = analysis.StopWords{}
	case a.Flag("INDEXALL"): // the table of documents always serves that purpose
		if !a.Flag("ENABLE") && !a.Flag("DISABLE") {
			a.Failf("Invalid argument for `INDEXALL`, use ENABLE/DISABLE")
		}
	default:
		return false
	}
	return true
}

func (s *Schema) parseFields(a *args.Reader) {
	for a.More() {
		f := &Field{Name: string(a.Next("")), Weight: 1}
		f.Path = document.NewPath(f.Name)
		if a.Flag("AS") {
			f.Name = required(a, "AS")
		}
		if s.Field(f.Name) != nil {
			a.Failf("Duplicate field in schema - %s", f.Name)
		}
		s.parseField(a, f)
		a.Fail(s.add(f))
	}
	a.Fail(s.compileFilter())
}

func required(a *args.Reader, option string) string {
	if !a.More() {
		a.Failf("%s requires an argument", option)
	}
	return string(a.Next(option))
}

// add numbers f and makes it the last field.
func (s *Schema) add(f *Field) error {
	if len(s.Fields) == maxFields {
		return args.Errorf("Schema is limited to %d fields", maxFields)
	}
	if f.Type == Text && !f.Is(NoIndex) {
		if s.texts == maxTexts {
			return args.Errorf("Schema is limited to %d TEXT fields", maxTexts)
		}
		f.Mask[s.texts/64] = 1 << (s.texts % 64)
		s.texts++
	}
	f.Number = len(s.Fields)
	s.Fields = append(s.Fields, f)
	return nil
}

func (s *Schema) compileFilter() (err error) {
	if s.Filter.Source == "" {
		return nil
	}
	s.Filter.Inputs = nil
	slots := map[string]int{} // each input costs a copy of its value
	s.Filter.Expr, err = expr.Compile(s.Filter.Source, func(name string) (int, error) {
		if slot, seen := slots[name]; seen {
			return slot, nil
		}
		slots[name] = len(s.Filter.Inputs)
		f := s.Field(name)
		if f == nil && name != "__key" {
			f = &Field{Name: name, Path: document.NewPath(name)}
		}
		s.Filter.Inputs = append(s.Filter.Inputs, f)
		return slots[name], nil
	})
	if err != nil {
		return args.Errorf("%v", err)
	}
	return nil
}

func (s *Schema) parseField(a *args.Reader, f *Field) {
	if !a.More() {
		a.Failf("Field `%s` does not have a type", f.Name)
	}
	f.Type = Type(max(0, slices.Index(typeNames[:], strings.ToUpper(string(a.Next(""))))))
	switch {
	case f.Type == 0:
		a.Failf("Invalid field type for field `%s`", f.Name)
	case f.Type == Tag && !s.JSON:
		f.Separator = ","
	case f.Type == Vector:
		f.Vector.parse(a)
	case f.Type == Shape && !a.Flag("SPHERICAL") && a.Flag("FLAT"):
		f.Options |= Flat
	}
	for a.More() && f.parseOption(a) {
	}
	if f.Is(Sortable) && (s.JSON || f.Type == Numeric || f.Is(CaseSensitive)) {
		f.Options |= Unnormalized
	}
	if f.Is(NoIndex) && f.Is(IndexMissing) {
		a.Failf("'Field `%s` cannot be defined with both `NOINDEX` and `INDEXMISSING`'", f.Name)
	}
	if s.JSON && !f.Path.Valid() && (f.Type == Vector || f.Type == Text && f.Name != f.Path.Text) {
		a.Failf("Invalid JSONPath '%s' in attribute '%s' in index '%s'", f.Path.Text, f.Name, s.Name)
	}
}

// optionWords are in the order of FT.INFO. The late ones end a field in FT.CREATE.
var optionWords = [...]struct {
	word   string
	option Option
	types  Type
}{
	{"CASESENSITIVE", CaseSensitive, Tag}, {"SORTABLE", Sortable, ^Vector}, {"UNF", Unnormalized, ^Vector},
	{"NOSTEM", NoStem, Text}, {"NOINDEX", NoIndex, ^Vector}, {"WITHSUFFIXTRIE", SuffixTrie, Text | Tag},
	{"INDEXEMPTY", IndexEmpty, Text | Tag}, {"INDEXMISSING", IndexMissing, ^Type(0)},
}

const lateOptions = Sortable | Unnormalized | NoIndex

func (f *Field) parseOption(a *args.Reader) bool {
	for _, o := range optionWords {
		if f.Type&o.types != 0 && (o.option != Unnormalized || f.Is(Sortable)) && a.Flag(o.word) {
			f.Options |= o.option
			return true
		}
	}
	switch {
	case f.Is(lateOptions): // a field called "weight" may follow
		return false
	case f.Type == Text && a.Flag("WEIGHT"):
		f.Weight = a.Float("weight")
	case f.Type == Text && a.Flag("PHONETIC"):
		f.Options |= Phonetic
		if !slices.Contains([]string{"dm:en", "dm:fr", "dm:pt", "dm:es"}, required(a, "PHONETIC")) {
			a.Failf("Matcher Format: <2 chars algorithm>:<2 chars language>. Support algorithms: double metaphone (dm). " +
				"Supported languages: English (en), French (fr), Portuguese (pt) and Spanish (es)")
		}
	case f.Type == Tag && a.Flag("SEPARATOR"):
		f.Separator = required(a, "SEPARATOR")
		if len(f.Separator) != 1 {
			a.Failf("Tag separator must be a single character. Got `%s`", f.Separator)
		}
	default:
		return false
	}
	return true
}

func (v *VectorOptions) parse(a *args.Reader) {
	const algorithm = "vector similarity algorithm"
	vamana := a.Flag("SVS-VAMANA")
	if vamana || a.Flag("HNSW") {
		*v = VectorOptions{Graph: true, M: 16, EFConstruction: 200, EFRuntime: 10, Epsilon: defaultEpsilon}
	} else if !a.Flag("FLAT") {
		a.Next(algorithm)
		a.Bad(algorithm, args.Unlisted)
	}
	n := int(a.Int("vector similarity number of parameters", 0, math.MaxInt64))
	const odd = "Bad number of arguments for vector similarity index: got %d but expected even number %sshould be submitted as named arguments)"
	if n%2 != 0 && v.Graph {
		a.Failf(odd, n, "(as algorithm parameters ")
	} else if n%2 != 0 {
		a.Failf(odd, n, "as algorithm parameters (")
	}
	var given []string
	for 2*len(given) < n && a.More() {
		given = append(given, strings.ToUpper(string(a.Peek())))
		if !v.parseOption(a) && !(vamana && v.parseVamana(a)) {
			a.Bad("algorithm "+v.Algorithm(), string(a.Peek()))
		}
	}
	if 2*len(given) < n {
		a.Failf("Expected %d parameters but got %d", n, 2*len(given))
	}
	for _, word := range []string{"TYPE", "DIM", "DISTANCE_METRIC"} {
		if !slices.Contains(given, word) {
			a.Failf("Missing mandatory parameter: cannot create %s index without specifying %s argument", v.Algorithm(), word)
		}
	}
}

func (v *VectorOptions) parseOption(a *args.Reader) bool {
	what := "vector similarity " + v.Algorithm() + " index "
	size := func(name string) int { return int(a.Int(what+name, 1, math.MaxInt32)) }
	var ok bool
	switch {
	case a.Flag("TYPE"):
		if v.Type, ok = vec.ParseType(string(a.Next(what + "type"))); !ok {
			a.Bad(what+"type", args.Unlisted)
		}
	case a.Flag("DISTANCE_METRIC"):
		if v.Metric, ok = vec.ParseMetric(string(a.Next(what + "metric"))); !ok {
			a.Bad(what+"metric", args.Unlisted)
		}
	case a.Flag("DIM"):
		v.Dim = int(a.Int(what+"dim", 1, vec.MaxDim))
	case a.Flag("INITIAL_CAP"):
		a.Int(what+"initial cap", 0, math.MaxInt64)
	case !v.Graph && a.Flag("BLOCK_SIZE"):
		size("blocksize")
	case v.Graph && a.Flag("M"):
		v.M = size("m")
	case v.Graph && a.Flag("EF_CONSTRUCTION"):
		v.EFConstruction = size("efConstruction")
	case v.Graph && a.Flag("EF_RUNTIME"):
		v.EFRuntime = size("efRuntime")
	case v.Graph && a.Flag("EPSILON"):
		v.Epsilon = a.Float(what + "epsilon")
		if v.Epsilon < 0 {
			a.Bad(what+"epsilon", args.OutOfBounds)
		}
	default:
		return false
	}
	return true
}

// parseVamana translates an option of SVS-VAMANA to HNSW.
func (v *VectorOptions) parseVamana(a *args.Reader) bool {
	what := "vector similarity SVS-VAMANA index " + string(a.Peek())
	switch {
	case a.Flag("GRAPH_MAX_DEGREE"):
		v.M = int(a.Int(what, 1, math.MaxInt32)+1) / 2
	case a.Flag("CONSTRUCTION_WINDOW_SIZE"):
		v.EFConstruction = int(a.Int(what, 1, math.MaxInt32))
	case a.Flag("SEARCH_WINDOW_SIZE"):
		v.EFRuntime = int(a.Int(what, 1, math.MaxInt32))
	case a.Flag("COMPRESSION"), a.Flag("TRAINING_THRESHOLD"), a.Flag("REDUCE"):
		a.Next(what)
	default:
		return false
	}
	return true
}
