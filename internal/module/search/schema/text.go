package schema

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/args"
)

// TextOptions are the options of an index that come from valkey-search. The zero value has the defaults.
type TextOptions struct {
	Punctuation string               // what ends a word, besides white space
	Separators  *analysis.Separators // Punctuation and white space as a lookup table
	MinStemSize int                  // bytes of the shortest word that is stemmed
}

// parseOption consumes PUNCTUATION or MINSTEMSIZE with its value, and reports whether it did.
func (o *TextOptions) parseOption(a *command.Args) bool {
	switch {
	case a.Flag("PUNCTUATION"):
		o.Punctuation = string(args.Value(a, "PUNCTUATION"))
		o.Separators = analysis.NewSeparators(o.Punctuation)
		if o.Punctuation == "" {
			a.Failf("PUNCTUATION string cannot be empty")
		}
	case a.Flag("MINSTEMSIZE"):
		o.MinStemSize = int(args.Int(a, "MINSTEMSIZE", 1, math.MaxInt32))
	default:
		return false
	}
	return true
}

// words returns the names and values of the options that are set.
func (o *TextOptions) words() (words []string) {
	if o.Punctuation != "" {
		words = append(words, "PUNCTUATION", o.Punctuation)
	}
	if o.MinStemSize != 0 {
		words = append(words, "MINSTEMSIZE", strconv.Itoa(o.MinStemSize))
	}
	return words
}

// Redis Search's layout in RDB files has no place for these options, and a record of our own would make other servers
// refuse the whole file. So each is saved as a stop word: its name, a blank and its value. No real stop word looks
// like that, since those are in lower case. Other servers just never find it in a text.

// fileStopWords returns the stop words to save in an RDB file, with the TextOptions encoded as extra entries. It
// returns nil if no list is needed.
func (s *Schema) fileStopWords() []string {
	options := s.Text.words()
	if s.StopWords == nil && options == nil {
		return nil
	}
	list := s.StopWords.Sorted()
	for option := range slices.Chunk(options, 2) {
		list = append(list, strings.Join(option, " "))
	}
	return list
}

// setFileStopWords restores the stop words and TextOptions from a list made by fileStopWords.
func (s *Schema) setFileStopWords(list []string) error {
	s.StopWords = analysis.StopWords{}
	for _, word := range list {
		name, value, hasValue := strings.Cut(word, " ")
		a := command.NewArgs(argvOf([]string{name, value}))
		isOption := hasValue && name == strings.ToUpper(name) && s.Text.parseOption(a)
		if a.Err() != nil {
			return a.Err()
		}
		if !isOption {
			s.StopWords[analysis.Fold(word)] = true
		}
	}
	isDefault := slices.Equal(s.StopWords.Sorted(), analysis.StopWords(nil).Sorted())
	if isDefault && s.Text != (TextOptions{}) {
		s.StopWords = nil
	}
	return nil
}
