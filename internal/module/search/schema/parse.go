package schema

import (
	"errors"
	"math"
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/expr"
)

// Limits on the fields of an index.
const (
	maxFields     = 1024
	maxTextFields = 128 // the bits of a Mask
	// maxNarrowTextFields is how many text fields an index may have without the flag Wide.
	maxNarrowTextFields = 32
)

// defaultFlags are those of an index whose definition turns nothing off.
const defaultFlags = Offsets | FieldMasks | Freqs | Highlights

// KeyProperty is the name by which filters and queries refer to the key of a document.
const KeyProperty = "__key"

// Parse reads the arguments of FT.CREATE that follow the name. Errors are replies.
func Parse(name string, argv [][]byte) (*Schema, error) {
	s := &Schema{Name: name, Score: 1, Flags: defaultFlags}
	a := command.NewArgs(argv)
	noStem := false
	for a.More() {
		if a.Flag("NOSTEM") {
			noStem = true
		} else if !s.parseFlag(a) && !s.parseOption(a) && !s.Text.parseOption(a) {
			break
		}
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
	for _, f := range s.Fields {
		if noStem && f.Type == Text {
			f.Options |= NoStem
		}
	}
	s.widen()
	return s, a.Err()
}

// ParseParts is like Parse, but takes the index options (ending with SCHEMA) and each field's arguments separately. So
// a field may have any name, even the name of an option.
func ParseParts(name string, options []string, fields [][]string) (*Schema, error) {
	if len(fields) == 0 {
		return nil, errors.New("it has no fields")
	}
	s, err := Parse(name, argvOf(slices.Concat(options, fields[0])))
	for i := 1; i < len(fields) && err == nil; i++ {
		a := command.NewArgs(argvOf(fields[i]))
		s.parseFields(a)
		err = a.Err()
	}
	if err != nil {
		return nil, err
	}
	if len(s.Fields) != len(fields) {
		return nil, errors.New("a field has an unknown option")
	}
	s.widen()
	return s, nil
}

func argvOf(words []string) (argv [][]byte) {
	for _, word := range words {
		argv = append(argv, []byte(word))
	}
	return argv
}

func (s *Schema) widen() {
	if s.needsWide() {
		s.Flags |= Wide
	}
}

// Alter returns a copy of s with the further fields that argv defines. Errors are replies.
func (s *Schema) Alter(argv [][]byte) (*Schema, error) {
	altered := s.Clone()
	a := command.NewArgs(argv)
	altered.parseFields(a)
	if altered.needsWide() && !altered.Has(Wide) {
		a.Failf("Cannot add more fields. Declare index with wide fields to allow adding unlimited fields")
	}
	return altered, a.Err()
}

// CheckNew applies the stricter rules for definitions from clients to the fields from firstField on, and returns a
// reply error. Definitions that break these rules still load from files and from primaries. An invalid path then
// matches nothing.
func (s *Schema) CheckNew(firstField int) error {
	if err := s.checkNewOptions(); err != nil && firstField == 0 {
		return err
	}
	for _, f := range s.Fields[firstField:] {
		switch {
		case f.Name == "":
			return command.Errorf("Field name cannot be empty")
		case strings.Contains(f.Name, "\x00"):
			return command.Errorf("Field name cannot contain null bytes")
		case strings.Contains(f.Path.Text, "\x00"):
			return command.Errorf("Field path cannot contain null bytes")
		case s.JSON && !f.Path.Valid():
			return command.Errorf("Invalid JSONPath '%s' in attribute '%s' in index '%s'", f.Path.Text, f.Name, s.Name)
		}
	}
	return nil
}

// checkNewOptions checks the index-level options for CheckNew.
func (s *Schema) checkNewOptions() error {
	if s.Has(Wide) && !s.Has(FieldMasks) {
		return command.Errorf("MAXTEXTFIELDS cannot be used with NOFIELDS")
	}
	for _, path := range [...]*document.Path{s.LanguageField, s.ScoreField, s.PayloadField} {
		if s.JSON && path != nil && !path.Valid() {
			return command.Errorf("Invalid JSONPath '%s' in index '%s'", path.Text, s.Name)
		}
	}
	return nil
}

// needsWide reports whether Redis Search would need its wide field masks for s.
func (s *Schema) needsWide() bool { return s.textFields > maxNarrowTextFields && s.Has(FieldMasks) }

// flagWords are the keywords of FT.CREATE that take no value, in the order of FT.INFO.
var flagWords = [...]struct {
	word       string
	set, clear Flag
}{
	{word: "NOFREQS", clear: Freqs},
	{word: "NOFIELDS", clear: FieldMasks},
	{word: "NOOFFSETS", clear: Offsets | Highlights},
	{word: "NOHL", clear: Highlights},
	{word: "MAXTEXTFIELDS", set: Wide},
	{word: "SKIPINITIALSCAN", set: SkipScan},

	// These are accepted and have no effect.
	{word: "NOSCOREIDX"},
	{word: "ASYNC"},
	{word: "WITHOFFSETS"},
}

// parseFlag takes the next argument if it is one of flagWords.
func (s *Schema) parseFlag(a *command.Args) bool {
	for _, f := range flagWords {
		if a.Flag(f.word) {
			s.Flags = s.Flags&^f.clear | f.set
			return true
		}
	}
	return false
}

// parseOption takes the next option of the index with its value, if there is one.
func (s *Schema) parseOption(a *command.Args) bool {
	switch {
	case a.Flag("ON"):
		s.parseKeyType(a)
	case a.Flag("PREFIX"):
		s.parsePrefixes(a)
	case a.Flag("FILTER"):
		s.Filter.Source = string(args.Value(a, "FILTER"))
	case a.Flag("LANGUAGE"):
		s.parseLanguage(a)
	case a.Flag("SCORE"):
		s.parseScore(a)
	case a.Flag("LANGUAGE_FIELD"):
		s.LanguageField = parsePath(a, "LANGUAGE_FIELD")
	case a.Flag("SCORE_FIELD"):
		s.ScoreField = parsePath(a, "SCORE_FIELD")
	case a.Flag("PAYLOAD_FIELD"):
		s.PayloadField = parsePath(a, "PAYLOAD_FIELD")
	case a.Flag("TEMPORARY"):
		s.parseIdleTime(a)
	case a.Flag("STOPWORDS"):
		s.parseStopWords(a)
	case a.Flag("NOSTOPWORDS"):
		s.StopWords = analysis.StopWords{}
	case a.Flag("INDEXALL"):
		if a.Flag("ENABLE") {
			s.Flags |= IndexAll
		} else if !a.Flag("DISABLE") {
			a.Failf("Invalid argument for `INDEXALL`, use ENABLE/DISABLE")
		}
	default:
		return false
	}
	return true
}

func parsePath(a *command.Args, option string) *document.Path {
	return document.NewPath(string(args.Value(a, option)))
}

func (s *Schema) parseKeyType(a *command.Args) {
	s.JSON = a.Flag("JSON")
	if !s.JSON && !a.Flag("HASH") {
		a.Failf("Invalid rule type: %s", args.Value(a, "ON"))
	}
}

func (s *Schema) parsePrefixes(a *command.Args) {
	s.Prefixes = nil
	for _, prefix := range args.List(a, "PREFIX") {
		s.Prefixes = append(s.Prefixes, string(prefix))
	}
}

func (s *Schema) parseLanguage(a *command.Args) {
	language, ok := analysis.ParseLanguage(args.Value(a, "LANGUAGE"))
	if !ok {
		a.Failf("Invalid language")
	}
	s.Language = language
}

func (s *Schema) parseScore(a *command.Args) {
	score, ok := args.ParseFloat(args.Value(a, "SCORE"))
	if !ok || score < 0 || score > 1 {
		a.Failf("Invalid score")
	}
	s.Score = score
}

const (
	millisPerSecond = 1000
	// notTemporary is the idle time, in seconds, that stands for an ordinary index.
	notTemporary = -1
	// maxIdleSeconds is small enough that a time plus the idle time cannot overflow.
	maxIdleSeconds = math.MaxInt64 / (2 * millisPerSecond)
)

func (s *Schema) parseIdleTime(a *command.Args) {
	if seconds := args.Int(a, "TEMPORARY", notTemporary, maxIdleSeconds); seconds != notTemporary {
		s.Flags |= Temporary
		s.Idle = seconds * millisPerSecond
	}
}

func (s *Schema) parseStopWords(a *command.Args) {
	s.StopWords = analysis.StopWords{}
	for _, word := range args.List(a, "STOPWORDS") {
		s.StopWords[analysis.Fold(string(word))] = true
	}
}

// compileFilter compiles the FILTER expression. It has to run again whenever s gets new fields, because a name in the
// filter may then mean one of those.
func (s *Schema) compileFilter() error {
	if s.Filter.Source == "" {
		return nil
	}

	s.Filter.Inputs = nil
	slots := map[string]int{} // each input costs a copy of its value, so a repeated name shares a slot
	slotOf := func(name string) (int, error) {
		if _, seen := slots[name]; !seen {
			slots[name] = len(s.Filter.Inputs)
			s.Filter.Inputs = append(s.Filter.Inputs, s.filterInput(name))
		}
		return slots[name], nil
	}

	var err error
	s.Filter.Expr, err = expr.Compile(s.Filter.Source, slotOf)
	if err != nil {
		return command.Errorf("%v", err)
	}
	return nil
}

// filterInput returns the field that a name in the filter stands for, or nil for the key. A filter may also read
// what is not in the schema.
func (s *Schema) filterInput(name string) *Field {
	f := s.Field(name)
	if f == nil && name != KeyProperty {
		f = &Field{Name: name, Path: document.NewPath(name)}
	}
	return f
}
