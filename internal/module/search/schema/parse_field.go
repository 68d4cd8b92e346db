package schema

import (
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/document"
)

// Nothing separates the fields of a SCHEMA from each other. A field ends at the first word that is not an option for
// its type, and that word is the path of the next one. So an option that does not suit a field gives no error of its
// own, and is read as the beginning of a field.

// parseFields reads definitions of fields up to the last argument, and adds them to s.
func (s *Schema) parseFields(a *command.Args) {
	for a.More() {
		f := s.parseField(a)
		a.Fail(s.add(f))
	}
	a.Fail(s.compileFilter())
}

// add makes f the last field. It gives f its number and, for an indexed text, its bit in masks.
func (s *Schema) add(f *Field) error {
	if len(s.Fields) == maxFields {
		return command.Errorf("Schema is limited to %d fields", maxFields)
	}
	if f.Type == Text && !f.Is(NoIndex) {
		if s.textFields == maxTextFields {
			return command.Errorf("Schema is limited to %d TEXT fields", maxTextFields)
		}
		f.Mask = maskOfBit(s.textFields)
		s.textFields++
	}
	f.Number = len(s.Fields)
	s.Fields = append(s.Fields, f)
	return nil
}

// parseField reads "path [AS name] type [option ...]".
func (s *Schema) parseField(a *command.Args) *Field {
	path := string(args.Value(a, ""))
	f := &Field{Name: path, Path: document.NewPath(path), Weight: 1}
	if a.Flag("AS") {
		f.Name = requiredValue(a, "AS")
	}
	if s.Field(f.Name) != nil {
		a.Failf("Duplicate field in schema - %s", f.Name)
	}

	s.parseFieldType(a, f)
	for a.More() && f.parseOption(a) {
	}

	sortsAsWritten := s.JSON || f.Type == Numeric || f.Is(CaseSensitive)
	if f.Is(Sortable) && sortsAsWritten {
		f.Options |= Unnormalized
	}
	if f.Is(NoIndex) && f.Is(IndexMissing) {
		a.Failf("Field cannot be defined with both `NOINDEX` and `INDEXMISSING` `%s`", f.Name)
	}
	return f
}

func requiredValue(a *command.Args, option string) string {
	if !a.More() {
		a.Failf("%s requires an argument", option)
	}
	return string(args.Value(a, option))
}

// parseFieldType reads the type of f, and the arguments that have to follow it at once.
func (s *Schema) parseFieldType(a *command.Args, f *Field) {
	if !a.More() {
		a.Failf("Field `%s` does not have a type", f.Name)
	}
	f.Type = typeNamed(string(args.Value(a, "")))
	switch f.Type {
	case 0:
		a.Failf("Invalid field type for field `%s`", f.Name)
	case Tag:
		if !s.JSON {
			f.Separator = ","
		}
	case Vector:
		f.Vector.parse(a)
	case Shape:
		if !a.Flag("SPHERICAL") && a.Flag("FLAT") {
			f.Options |= Flat
		}
	}
}

// typeNamed returns the type with that keyword in any case, or 0.
func typeNamed(keyword string) Type {
	i := slices.Index(typeNames[:], strings.ToUpper(keyword))
	return Type(max(i, 0))
}

// optionWords are the options of fields that take no value, in the order of FT.INFO.
var optionWords = [...]struct {
	word   string
	option Option
	types  Type // the field types that accept the option
}{
	{"CASESENSITIVE", CaseSensitive, Tag},
	{"SORTABLE", Sortable, ^Vector},
	{"UNF", Unnormalized, ^Vector},
	{"NOSTEM", NoStem, Text},
	{"NOINDEX", NoIndex, ^Vector},
	{"WITHSUFFIXTRIE", SuffixTrie, Text | Tag},
	{"INDEXEMPTY", IndexEmpty, Text | Tag},
	{"INDEXMISSING", IndexMissing, AnyType},
}

// trailingOptions come last in a field's definition. No option with a value may follow them.
const trailingOptions = Sortable | Unnormalized | NoIndex

// phoneticMatchers are the values of PHONETIC. All four select the same rules.
var phoneticMatchers = []string{"dm:en", "dm:fr", "dm:pt", "dm:es"}

// parseOption takes the next option of f, if there is one.
func (f *Field) parseOption(a *command.Args) bool {
	switch {
	case f.parseFlag(a):
	case f.Type == Vector && a.Flag("SORTABLE"): // valkey-search allows it, without effect
	case f.Type == Text && a.Flag("NOSUFFIXTRIE"):
		f.Options &^= SuffixTrie
	case f.Is(trailingOptions): // the next field may be called "weight"
		return false
	case f.Type == Text && a.Flag("WEIGHT"):
		f.Weight = args.Float(a, "weight")
	case f.Type == Text && a.Flag("PHONETIC"):
		f.Options |= Phonetic
		if !slices.Contains(phoneticMatchers, requiredValue(a, "PHONETIC")) {
			a.Failf("Matcher Format: <2 chars algorithm>:<2 chars language>. " +
				"Support algorithms: double metaphone (dm). " +
				"Supported languages: English (en), French (fr), Portuguese (pt) and Spanish (es)")
		}
	case f.Type == Tag && a.Flag("SEPARATOR"):
		f.Separator = requiredValue(a, "SEPARATOR")
		if len(f.Separator) != 1 {
			a.Failf("Tag separator must be a single character. Got `%s`", f.Separator)
		}
	default:
		return false
	}
	return true
}

// parseFlag takes the next argument if it is one of optionWords and suits f.
func (f *Field) parseFlag(a *command.Args) bool {
	for _, o := range optionWords {
		suitsType := f.Type&o.types != 0
		lacksSortable := o.option == Unnormalized && !f.Is(Sortable) // UNF must follow SORTABLE
		if suitsType && !lacksSortable && a.Flag(o.word) {
			f.Options |= o.option
			return true
		}
	}
	return false
}
