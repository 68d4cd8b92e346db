package schema

import (
	"maps"
	"slices"
	"strconv"

	"sigrun/internal/module/search/document"
)

// Words returns the keywords of the options in o.
func (o Option) Words() (words []string) {
	for _, w := range optionWords {
		if o&w.option != 0 {
			words = append(words, w.word)
		}
	}
	return words
}

// Words returns the keywords that lead to f, except for those about the first scan and idle time.
func (f Flag) Words() (words []string) {
	for _, w := range flagWords {
		if f&w.set&^SkipScan != 0 || w.clear != 0 && f&w.clear == 0 {
			words = append(words, w.word)
		}
	}
	return words
}

// CoordSystem is the keyword of a shape field's coordinates.
func (f *Field) CoordSystem() string {
	if f.Is(Flat) {
		return "FLAT"
	}
	return "SPHERICAL"
}

func decimal(f float64) string { return strconv.FormatFloat(f, 'g', -1, 64) }

// Words returns the arguments from which Parse makes s again, without synonyms and aliases.
func (s *Schema) Words() []string {
	w := append([]string{"ON", s.KeyType(), "PREFIX", strconv.Itoa(len(s.Prefixes))}, s.Prefixes...)
	w = append(w, "LANGUAGE", s.Language.String(), "SCORE", decimal(s.Score))
	if s.Filter.Source != "" {
		w = append(w, "FILTER", s.Filter.Source)
	}
	for i, p := range []*document.Path{s.LanguageField, s.ScoreField, s.PayloadField} {
		if p != nil {
			w = append(w, []string{"LANGUAGE_FIELD", "SCORE_FIELD", "PAYLOAD_FIELD"}[i], p.Text)
		}
	}
	if s.Has(Temporary) {
		w = append(w, "TEMPORARY", strconv.FormatInt(s.Idle/1000, 10))
	}
	if s.StopWords != nil {
		w = append(append(w, "STOPWORDS", strconv.Itoa(len(s.StopWords))), slices.Sorted(maps.Keys(s.StopWords))...)
	}
	w = append(append(w, s.Flags.Words()...), "SCHEMA")
	for _, f := range s.Fields {
		w = append(w, f.Words()...)
	}
	return w
}

// Words returns the arguments that define f.
func (f *Field) Words() []string {
	w := []string{f.Path.Text, "AS", f.Name, f.Type.String()}
	switch v := &f.Vector; {
	case f.Type == Text:
		w = append(w, "WEIGHT", decimal(f.Weight))
	case f.Separator != "":
		w = append(w, "SEPARATOR", f.Separator)
	case f.Type == Shape:
		w = append(w, f.CoordSystem())
	case f.Type == Vector:
		pairs := []string{"TYPE", v.Type.String(), "DIM", strconv.Itoa(v.Dim), "DISTANCE_METRIC", v.Metric.String()}
		if v.Graph {
			pairs = append(pairs, "M", strconv.Itoa(v.M), "EF_CONSTRUCTION", strconv.Itoa(v.EFConstruction),
				"EF_RUNTIME", strconv.Itoa(v.EFRuntime), "EPSILON", decimal(v.Epsilon))
		}
		w = append(append(w, v.Algorithm(), strconv.Itoa(len(pairs))), pairs...)
	}
	if f.Is(Phonetic) {
		w = append(w, "PHONETIC", "dm:en")
	}
	return slices.Concat(w, (f.Options &^ lateOptions).Words(), (f.Options & lateOptions).Words())
}

// Commands returns the commands that create the index with its synonyms and aliases.
func (s *Schema) Commands() [][]string {
	// The other fields follow one by one, since a name such as "weight" would read as an option.
	first := *s
	first.Fields = s.Fields[:1]
	all := [][]string{append([]string{"FT.CREATE", s.Name}, first.Words()...)}
	for _, f := range s.Fields[1:] {
		all = append(all, append([]string{"FT.ALTER", s.Name, "SCHEMA", "ADD"}, f.Words()...))
	}
	for _, word := range slices.Sorted(maps.Keys(s.Synonyms)) {
		for _, group := range s.Synonyms[word] {
			all = append(all, []string{"FT.SYNUPDATE", s.Name, group, "SKIPINITIALSCAN", word})
		}
	}
	for _, alias := range s.Aliases {
		all = append(all, []string{"FT.ALIASADD", alias, s.Name})
	}
	return all
}
