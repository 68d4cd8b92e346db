package analysis

import (
	"strings"
	"unicode/utf8"

	"github.com/blevesearch/snowballstem"
	"github.com/blevesearch/snowballstem/arabic"
	"github.com/blevesearch/snowballstem/danish"
	"github.com/blevesearch/snowballstem/dutch"
	"github.com/blevesearch/snowballstem/english"
	"github.com/blevesearch/snowballstem/finnish"
	"github.com/blevesearch/snowballstem/french"
	"github.com/blevesearch/snowballstem/german"
	"github.com/blevesearch/snowballstem/hungarian"
	"github.com/blevesearch/snowballstem/irish"
	"github.com/blevesearch/snowballstem/italian"
	"github.com/blevesearch/snowballstem/norwegian"
	"github.com/blevesearch/snowballstem/portuguese"
	"github.com/blevesearch/snowballstem/romanian"
	"github.com/blevesearch/snowballstem/russian"
	"github.com/blevesearch/snowballstem/spanish"
	"github.com/blevesearch/snowballstem/swedish"
	"github.com/blevesearch/snowballstem/tamil"
	"github.com/blevesearch/snowballstem/turkish"
)

// Language is a language, with the number that RDB files use.
type Language uint8

// The languages that the code names.
const (
	English Language = 0
	Chinese Language = 4
)

// languages is indexed by Language, so its order is part of the RDB format.
var languages = [...]struct {
	name string
	stem func(*snowballstem.Env) bool // nil: words stay as they are
}{
	{"english", english.Stem},
	{"arabic", arabic.Stem},
	{"basque", nil},
	{"catalan", nil},
	{"chinese", nil},
	{"danish", danish.Stem},
	{"dutch", dutch.Stem},
	{"finnish", finnish.Stem},
	{"french", french.Stem},
	{"german", german.Stem},
	{"greek", nil},
	{"hindi", nil},
	{"hungarian", hungarian.Stem},
	{"italian", italian.Stem},
	{"indonesian", nil},
	{"irish", irish.Stem},
	{"lithuanian", nil},
	{"nepali", nil},
	{"norwegian", norwegian.Stem},
	{"portuguese", portuguese.Stem},
	{"romanian", romanian.Stem},
	{"russian", russian.Stem},
	{"spanish", spanish.Stem},
	{"swedish", swedish.Stem},
	{"tamil", tamil.Stem},
	{"turkish", turkish.Stem},
	{"armenian", nil},
	{"serbian", nil},
	{"yiddish", nil},
}

// Languages is the number of languages.
const Languages = len(languages)

// ParseLanguage reads the name of a language in any case.
func ParseLanguage(name []byte) (Language, bool) {
	for i, l := range languages {
		if strings.EqualFold(l.name, string(name)) {
			return Language(i), true
		}
	}
	return English, false
}

// String is the English name in lower case.
func (l Language) String() string { return languages[l].name }

// LacksStemmer reports whether the language inflects its words, but Stem does not know how.
func (l Language) LacksStemmer() bool { return languages[l].stem == nil && l != Chinese }

// maxWordBytes bounds the work on one token. A longer one is hardly a word of any language.
const maxWordBytes = 128

// Stem returns the stem of a folded word, by the Snowball stemmer of the language (Porter, 2001). Without a stemmer
// it returns the word.
func (l Language) Stem(word string) string {
	stem := languages[l].stem
	if stem == nil || len(word) > maxWordBytes || !utf8.ValidString(word) {
		return word
	}
	env := snowballstem.NewEnv(word)
	stem(env)
	return env.Current()
}
